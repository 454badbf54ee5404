using System.Collections.Immutable;
using Google.Protobuf;
using Kv.Actors.Apply;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Raft;
using Kv.Actors.Replication;
using Kv.Actors.Settings;
using Kv.Actors.Snapshots;
using Kv.Actors.State;
using Kv.Persistence.Threading;

namespace Kv.Actors.Node;

/// <summary>The dependencies of a <see cref="MembershipService"/>.</summary>
/// <param name="Propose">Replicates a change and returns the members after it, or why it was refused.</param>
/// <param name="Progress">Returns the state of a member's log; null if this member is not the leader, or the member is unknown.</param>
/// <param name="AskLeader">Sends a call to the leader, which may be this member, with the request timeout.</param>
public sealed record MembershipDependencies(
    Func<ConfChange, Task<Outcome<MemberSet>>> Propose,
    Func<NodeId, Task<MemberProgress?>> Progress,
    Func<PeerRpc, ReadOnlyMemory<byte>, Task<PeerReply>> AskLeader);

/// <summary>Handles membership calls on any member: runs the local checks, proposes the change, and returns the result of applying it.</summary>
/// <remarks>Source: docs/reference/semantics/membership.md §3. <see cref="ReconfigHealthCheck"/> checks first; <see cref="MembershipRules"/> decides.</remarks>
public sealed class MembershipService(
    KvSettings settings, NodeStatus status, PublishedState published, PeerConnectivity peers, MembershipDependencies dependencies, TimeProvider clock)
{
    /// <summary>The longest time that a search for lost values delays a new voter. etcdctl waits 5 s for the answer.</summary>
    private static readonly TimeSpan _searchLimit = TimeSpan.FromSeconds(2);

    /// <summary>Runs that search.</summary>
    internal BackgroundExecutor Executor { get; init; } = BackgroundExecutor.Threads;

    /// <summary>The values that this member has lost. A new member could not get its data, and a new voter would then end the quorum.</summary>
    internal LostValues? Lost { get; init; }

    /// <summary>Registers the handlers of other members' calls that only the leader can answer.</summary>
    public void ServeTo(PeerRpcHandlers handlers)
    {
        ArgumentNullException.ThrowIfNull(handlers);
        handlers.Serve(PeerRpc.Promote, async body =>
        {
            var promoted = await PromoteAsLeaderAsync(new NodeId(MemberPromoteRequest.Parser.ParseFrom(body.Span).ID)).ConfigureAwait(false);
            if (!promoted.Ok)
            {
                return new PeerReply(promoted.Error, default);
            }

            var response = new MemberPromoteResponse();
            response.Members.AddRange(MemberMapper.ToMessage(promoted.Value));
            return new PeerReply(KvError.None, response.ToByteArray());
        });
    }

    /// <summary>Returns why the cluster is too unhealthy to add a member; None if it is not, or without <c>--strict-reconfig-check</c>.</summary>
    public KvError CheckAdd(bool isLearner) => settings.StrictReconfigCheck ? Rules().MayAdd(isLearner) : KvError.None;

    /// <summary>Returns why the cluster is too unhealthy to lose this member; None if it is not, or without <c>--strict-reconfig-check</c>.</summary>
    public KvError CheckRemove(NodeId id) => settings.StrictReconfigCheck ? Rules().MayRemove(id) : KvError.None;

    /// <summary>Adds a member, which may start after this has returned.</summary>
    /// <param name="peerUrls">Valid, at least one.</param>
    /// <param name="isLearner">Whether it has no vote until it is promoted.</param>
    /// <returns>All members, and the id of the new one.</returns>
    public async Task<(Outcome<MemberSet> Members, NodeId Added)> AddAsync(IReadOnlyList<string> peerUrls, bool isLearner)
    {
        ImmutableArray<string> urls = [.. peerUrls.Order(StringComparer.Ordinal)];
        var id = MemberIds.Added(urls, clock.GetUtcNow().ToUnixTimeSeconds());
        if (CheckAdd(isLearner) is var refused and not KvError.None)
        {
            return (refused, id);
        }

        if (!isLearner && Lost is { } lost && LostValues.IsAlone(status.Self, published.Current.Members))
        {
            await Executor.Run("lost value search", () => lost.Search(clock, _searchLimit)).ConfigureAwait(false);
        }

        if (Lost is { Count: > 0 })
        {
            return (KvError.ValueLost, id);
        }

        var member = new ClusterMember(id, "", urls, [], isLearner);
        return (await ProposeAsync(AdditionOf(member)).ConfigureAwait(false), id);
    }

    /// <summary>Removes a member at an operator's request. It stops when it learns of that, and is not readmitted automatically.</summary>
    public Task<Outcome<MemberSet>> RemoveAsync(NodeId id) =>
        CheckRemove(id) is var refused and not KvError.None
            ? Task.FromResult<Outcome<MemberSet>>(refused)
            : ProposeAsync(new MemberChange.Remove(id) { StaysOut = published.Current.DataVersion >= DataVersion.RemembersRemovals });

    /// <summary>Removes a surplus member, which may join again if the cluster grows.</summary>
    internal Task<Outcome<MemberSet>> RemoveSurplusAsync(NodeId id) => ProposeAsync(new MemberChange.Remove(id));

    /// <summary>Adds a learner that has asked to be admitted.</summary>
    internal Task<Outcome<MemberSet>> AddLearnerAsync(ClusterMember learner) => ProposeAsync(AdditionOf(learner));

    /// <summary>Creates the change that adds a member, with this member's limit of learners.</summary>
    internal MemberChange.Add AdditionOf(ClusterMember member) => MemberChange.Add.To(published.Current.Members, member, settings.MaxLearners);

    /// <summary>Changes a member's peer URLs, which keep their order.</summary>
    public Task<Outcome<MemberSet>> UpdateAsync(NodeId id, IReadOnlyList<string> peerUrls) =>
        ProposeAsync(new MemberChange.Update(id, [.. peerUrls]));

    /// <summary>Promotes a learner if it has most of the log. Only the leader can check that.</summary>
    public async Task<Outcome<MemberSet>> PromoteAsync(NodeId id)
    {
        var reply = await dependencies.AskLeader(PeerRpc.Promote, new MemberPromoteRequest { ID = id.Value }.ToByteArray()).ConfigureAwait(false);
        return reply.Error == KvError.None
            ? MemberMapper.SetOf(MemberPromoteResponse.Parser.ParseFrom(reply.Body.Span).Members)
            : reply.Error;
    }

    private async Task<Outcome<MemberSet>> PromoteAsLeaderAsync(NodeId id)
    {
        var ready = await IsReadyAsync(id).ConfigureAwait(false);
        if (ready != KvError.None)
        {
            return ready;
        }

        return settings.StrictReconfigCheck && Rules().MayPromote() is var refused and not KvError.None
            ? refused
            : await ProposeAsync(new MemberChange.Promote(id)).ConfigureAwait(false);
    }

    private async Task<KvError> IsReadyAsync(NodeId id)
    {
        if (!status.Raft.IsLeader)
        {
            return KvError.NotLeader;
        }

        if (KeyMemoryLimit.ForbidsPromotion(published.Current, id))
        {
            return KvError.LearnerNotReady;                    // the learner logs how much memory it needs
        }

        try
        {
            var progress = await dependencies.Progress(id).ConfigureAwait(false);
            return progress is null && !status.Raft.IsLeader ? KvError.NotLeader : LearnerReadiness.Check(progress?.Match, progress?.LeaderMatch ?? 0);
        }
        catch (TimeoutException)
        {
            return KvError.Timeout;
        }
    }

    private Task<Outcome<MemberSet>> ProposeAsync(MemberChange change) => dependencies.Propose(ConfChangeMapper.Encode(change));

    /// <summary>Returns the health checks for the current state.</summary>
    internal ReconfigHealthCheck Rules()
    {
        var now = MonotonicTime.Now(clock);
        return new ReconfigHealthCheck(published.Current.Members, status.Self, id => peers.ConnectedSince(id) is { } since ? now.Since(since) : null);
    }
}
