using Akka.Actor;
using Akka.Event;
using Kv.Actors.Messaging;

namespace Kv.Actors.Lineages;

/// <summary>Gives data of an earlier release a lineage as soon as all members are updated, and then stops.</summary>
internal sealed class LineageUpdateActor : HandlerActor, IWithTimers
{
    private static readonly TimeSpan _pause = TimeSpan.FromSeconds(1);

    private readonly ILoggingAdapter _log = Context.GetLogger();

    /// <summary>Checks once a second.</summary>
    public LineageUpdateActor(LineageAgreement agreement)
    {
        Receive<Tick>(_ =>
            agreement.AdvanceAsync().PipeTo(Self, success: static _ => new Advanced(null), failure: static cause => new Advanced(cause.Message)));
        Receive<Advanced>(advanced =>
        {
            if (advanced.Failure is not null)
            {
                _log.Warning("failed to store the cluster's lineage; retrying: {0}", advanced.Failure);
            }

            if (agreement.IsDone)
            {
                Context.Stop(Self);
                return;
            }

            TickLater();
        });
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <inheritdoc/>
    protected override void PreStart()
    {
        base.PreStart();
        Self.Tell(Tick.Instance);
    }

    private void TickLater() => Timers.StartSingleTimer(Tick.Instance, Tick.Instance, _pause);

    private sealed record Tick
    {
        public static readonly Tick Instance = new();
    }

    private sealed record Advanced(string? Failure);
}
