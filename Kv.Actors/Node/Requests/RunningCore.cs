using Akka.Actor;
using Akka.Event;
using Kv.Actors.Node;
using Kv.Actors.Replication;

namespace Kv.Actors.Requests;

/// <summary>The running core of a member, on which each <see cref="NodeFeature"/> builds.</summary>
/// <param name="Setup">Settings, state and the proposer.</param>
/// <param name="Actors">Raft, the store and the other supervised actors.</param>
/// <param name="TopLevel">Starts actors that stop with the node.</param>
/// <param name="Reads">Linearizable reads.</param>
/// <param name="Leases">Lease calls.</param>
/// <param name="Membership">Membership changes.</param>
/// <param name="Transfer">Leadership transfers.</param>
internal sealed record RunningCore(
    ActorSystem System,
    NodeSetup Setup,
    NodeActors Actors,
    TopLevelActors TopLevel,
    LinearizableReader Reads,
    LeaseClient Leases,
    MembershipService Membership,
    LeaderTransfer Transfer)
{
    /// <summary>Creates the request handlers for a member whose actors have started.</summary>
    /// <param name="stopping">Cancelled when the node stops; fails the requests that still wait.</param>
    public static RunningCore Create(ActorSystem system, NodeSetup setup, NodeActors actors, TopLevelActors topLevel, CancellationToken stopping)
    {
        var (settings, member, shared) = (setup.Settings, setup.Member, setup.Shared);
        var reads = new LinearizableReader(
            actors.Raft, member.Status, member.PublishedState, settings.RequestTimeout, shared.Clock, shared.Metrics,
            Logging.GetLogger(system, nameof(LinearizableReader)), stopping);
        var dependencies = new MembershipDependencies(
            setup.Proposer.ProposeConfChangeAsync,
            other => setup.AskAsync<MemberProgress?>(actors.Raft, answer => new RaftCommand.AskProgress(other.Value, answer)),
            setup.AskLeader(actors));
        var membership = new MembershipService(settings, member.Status, member.PublishedState, member.Connected, dependencies, shared.Clock)
        {
            Executor = shared.Executor,
            Lost = member.Checkpoints.Segments.Lost,
        };
        var leases = new LeaseClient(setup, actors, reads, stopping);
        return new RunningCore(system, setup, actors, topLevel, reads, leases, membership, new LeaderTransfer(setup, actors));
    }

    /// <summary>Begins to answer the requests that other members forward to the leader.</summary>
    public void ServePeers()
    {
        Transfer.ServeTo(Setup.Handlers);
        LeaseForwarder.ServeTo(Setup.Handlers, Leases, Setup.Member, Setup.Shared.Clock);
        LeaseBatches.ServeTo(Setup.Handlers, Leases);
        Membership.ServeTo(Setup.Handlers);
    }

    /// <summary>Returns a logger of the node's actor system.</summary>
    public ILoggingAdapter Logger(string source) => Logging.GetLogger(System, source);
}
