using System.Text;
using Akka.Actor;
using Akka.Event;
using Kv.Actors.Messaging;
using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.Settings;

namespace Kv.Actors.Repair;

/// <summary>Looks for surplus members from time to time, and whenever another member asks for it. One look at a time.</summary>
internal sealed class SurplusRemovalActor : HandlerActor, IWithTimers
{
    private static readonly TimeSpan _interval = TimeSpan.FromSeconds(10), _askedAge = TimeSpan.FromMilliseconds(200);

    private readonly SurplusRemoval _removal;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private bool _isBusy;
    private bool _again;

    /// <summary>Begins after a first interval.</summary>
    public SurplusRemovalActor(SurplusRemoval removal)
    {
        _removal = removal;
        Receive<Look>(Begin);
        Receive<Looked>(End);
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>Registers the handler of the members' calls.</summary>
    /// <param name="handlers">Where.</param>
    /// <param name="actor">This actor.</param>
    /// <param name="size">The answer.</param>
    public static void ServeTo(PeerRpcHandlers handlers, IActorRef actor, SizeSetting size)
    {
        var said = Encoding.UTF8.GetBytes(size.ToString());
        handlers.Serve(PeerRpc.Size, _ =>
        {
            actor.Tell(new Look(_askedAge), ActorRefs.NoSender);
            return Task.FromResult(new PeerReply(KvError.None, said));
        });
    }

    /// <inheritdoc/>
    protected override void PreStart()
    {
        base.PreStart();
        Timers.StartPeriodicTimer(nameof(Look), new Look(TimeSpan.Zero), _interval);
    }

    private void Begin(Look look)
    {
        if (_isBusy)
        {
            _again = true;
            return;
        }

        (_isBusy, _again) = (true, false);
        _removal.StepAsync(look.MaxAge).PipeTo(Self, success: static removed => new Looked(removed, null), failure: static failed => new Looked(false, failed.Message));
    }

    private void End(Looked looked)
    {
        _isBusy = false;
        if (looked.Failure is not null)
        {
            _log.Warning("failed to look for surplus members: {0}", looked.Failure);
        }
        else if (looked.HasRemoved || _again)
        {
            Self.Tell(new Look(_askedAge));
        }
    }

    /// <param name="MaxAge">Age up to which an earlier answer of the StatefulSet will do.</param>
    private sealed record Look(TimeSpan MaxAge);

    private sealed record Looked(bool HasRemoved, string? Failure);
}
