using Kv.Actors.Membership;
using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Snapshots;
using Kv.Actors.State;
using Kv.Persistence.Threading;

namespace Kv.Actors.Replication;

/// <summary>The state of a member that its actors share with each other and with readers. Every part is thread-safe.</summary>
/// <param name="Status">Id, cluster, term, leader and indexes.</param>
/// <param name="PublishedState">The applied state, as it was last published.</param>
/// <param name="Waiting">Proposals of this member that wait for their answers.</param>
/// <param name="Connected">Which other members are connected, and since when.</param>
/// <param name="Snapshots">The incoming and outgoing snapshots on disk.</param>
internal sealed record MemberState(
    NodeStatus Status, PublishedState PublishedState, ProposalTable Waiting, PeerConnectivity Connected, ReceivedSnapshots Snapshots)
{
    private volatile bool _hasGivenUp, _hasPeerWithoutLineage, _isPublished, _canPeersKeepHistory = true;

    public ICheckpointStore Checkpoints { get; init; } = ICheckpointStore.For(Snapshots.Disk, Snapshots.Directory, RaftActor.Id);

    /// <summary>The applied entries that wait for the continuous backup; null without one.</summary>
    public AppliedLog? AppliedLog { get; init; }

    /// <summary>The member's identity at its start.</summary>
    public MemberIdentity Identity { get; init; } = new(Status.Self, Status.Cluster, [], []);

    /// <summary>Whether this run has published the member, so that its state has everything that was committed before the start.</summary>
    public bool IsPublished { get => _isPublished; set => _isPublished = value; }

    /// <summary>See <see cref="NodeStatus.HasCurrentData"/>.</summary>
    public bool HasCurrentData => Status.HasCurrentData;

    /// <summary>Whether a member of a release without lineages takes part in this member's bootstrap.</summary>
    public bool HasPeerWithoutLineage { get => _hasPeerWithoutLineage; set => _hasPeerWithoutLineage = value; }

    /// <summary>Whether all members that have answered can skip revisions without a compaction.</summary>
    public bool CanPeersKeepHistory { get => _canPeersKeepHistory; set => _canPeersKeepHistory = value; }

    /// <summary>
    /// Whether this member is stopping because its data has diverged from the others'. Its data is no longer compared, because that would raise the alarm
    /// again.
    /// </summary>
    public bool HasGivenUp { get => _hasGivenUp; set => _hasGivenUp = value; }

    /// <summary>The earlier states that clients' snapshots keep in memory.</summary>
    public RetainedStates Retained { get; } = new();

    /// <summary>Watchers and extensions that follow the changes on this member.</summary>
    public ChangeAudience Audience { get; } = new();

    /// <summary>Adapters that follow the events of the state machine's modules.</summary>
    public ModuleListeners ModuleListeners { get; } = new();
}

/// <summary>The clock, the executor and the metrics that all parts of a member use.</summary>
/// <param name="Clock">Wall and monotonic time.</param>
/// <param name="Executor">Runs work outside actors.</param>
internal sealed record SharedServices(TimeProvider Clock, BackgroundExecutor Executor, NodeMetrics Metrics);
