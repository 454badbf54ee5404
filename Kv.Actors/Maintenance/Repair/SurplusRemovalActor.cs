using System.Text;
using Akka.Actor;
using Akka.Event;
using Kv.Actors.Messaging;
using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.Settings;

namespace Kv.Actors.Repair;

/// <summary>Checks for surplus members periodically, and whenever another member requests it. One check runs at a time.</summary>
internal sealed class SurplusRemovalActor : HandlerActor, IWithTimers
{
    private static readonly TimeSpan _interval = TimeSpan.FromSeconds(10), _askedAge = TimeSpan.FromMilliseconds(200);

    private readonly SurplusRemoval _removal;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private bool _isBusy;
    private bool _again;

    /// <summary>Creates the actor, which first checks after one interval.</summary>
    public SurplusRemovalActor(SurplusRemoval removal)
    {
        _removal = removal;
        Receive<Check>(Begin);
        Receive<Checked>(End);
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>Registers the handler of the members' calls.</summary>
    /// <param name="size">This member's setting, which is the answer to each call.</param>
    public static void ServeTo(PeerRpcHandlers handlers, IActorRef actor, SizeSetting size)
    {
        var said = Encoding.UTF8.GetBytes(size.ToString());
        handlers.Serve(PeerRpc.Size, _ =>
        {
            actor.Tell(new Check(_askedAge), ActorRefs.NoSender);
            return Task.FromResult(new PeerReply(KvError.None, said));
        });
    }

    /// <inheritdoc/>
    protected override void PreStart()
    {
        base.PreStart();
        Timers.StartPeriodicTimer(nameof(Check), new Check(TimeSpan.Zero), _interval);
    }

    private void Begin(Check check)
    {
        if (_isBusy)
        {
            _again = true;
            return;
        }

        (_isBusy, _again) = (true, false);
        _removal.StepAsync(check.MaxAge)
            .PipeTo(Self, success: static removed => new Checked(removed, null), failure: static failed => new Checked(false, failed.Message));
    }

    private void End(Checked result)
    {
        _isBusy = false;
        if (result.Failure is not null)
        {
            _log.Warning("failed to check for surplus members: {0}", result.Failure);
        }
        else if (result.HasRemoved || _again)
        {
            Self.Tell(new Check(_askedAge));
        }
    }

    /// <param name="MaxAge">Maximum age of a cached answer about the StatefulSet.</param>
    private sealed record Check(TimeSpan MaxAge);

    private sealed record Checked(bool HasRemoved, string? Failure);
}
