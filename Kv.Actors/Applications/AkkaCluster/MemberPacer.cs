using Akka.Actor;
using Akka.Event;
using Kv.Actors.Dispatch;
using Kv.Actors.Requests;
using Kv.Persistence.Threading;

namespace Kv.Actors.AkkaCluster;

/// <summary>Connects an <see cref="ActorPacer"/> with the store of this member.</summary>
internal static class MemberPacer
{
    /// <summary>Creates the pacer; null if throttling is off, or the operating system does not report the CPU time of threads.</summary>
    /// <param name="system">The node's own actor system, for the log.</param>
    public static ActorPacer? Create(NodeSetup setup, ActorSystem system)
    {
        var (rest, metrics) = (setup.Settings.Akka.BusyActorRest, setup.Shared.Metrics);
        if (rest == TimeSpan.Zero || ThreadUsage.OfSystem is not { } usage)
        {
            return null;
        }

        var queue = new BusyActorQueue<PacedTurns>(Math.Max(1, Environment.ProcessorCount - 1), rest);
        return new ActorPacer(
            queue, () => metrics.ServedRequests.Value, usage, setup.Shared.Clock, metrics.HeldTurns, Logging.GetLogger(system, nameof(ActorPacer)));
    }
}
