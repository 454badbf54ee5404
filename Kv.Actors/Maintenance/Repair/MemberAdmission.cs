using System.Collections.Immutable;
using System.Text;
using Google.Protobuf;
using Kv.Actors.Bootstrap;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Peers;
using Kv.Actors.Protos.Raft;
using Kv.Actors.Replication;
using Kv.Actors.Requests;
using Kv.Actors.Settings;

namespace Kv.Actors.Repair;

/// <summary>On the leader, admits processes without data: in place of the member that they were, to grow the cluster, or as a replica.</summary>
/// <remarks>The process repeats its request until the member list shows its new id. Followers forward the request to the leader.</remarks>
/// <param name="settings">The learner limit and the cluster size.</param>
/// <param name="size">The desired members.</param>
/// <param name="membership">Adds members.</param>
/// <param name="replace">Asks Raft to replace a member by a learner; Raft ignores this if it cannot do it now.</param>
/// <param name="askLeader">Sends a call to the leader.</param>
/// <param name="clock">Provides the time for new ids, and measures how long a member has been silent.</param>
internal sealed class MemberAdmission(
    KvSettings settings, MemberState member, ClusterSize size, MembershipService membership, Action<NodeId, ClusterMember> replace,
    Func<PeerRpc, ReadOnlyMemory<byte>, Task<PeerReply>> askLeader, TimeProvider clock)
{
    private static readonly Admission.Wait _unhealthy = new("a majority of the other members has to be connected for 5 s first");
    private static readonly TimeSpan _sizeAge = TimeSpan.FromSeconds(1);

    private readonly MonotonicTime _started = MonotonicTime.Now(clock);
    private int _isAdding;

    /// <summary>Prepares the cluster for its first replica.</summary>
    public required ReplicaRegistration Replicas { get; init; }

    /// <summary>Registers the handler of the members' calls.</summary>
    public void ServeTo(PeerRpcHandlers handlers) => handlers.Serve(PeerRpc.Rejoin, AnswerAsync);

    private async Task<PeerReply> AnswerAsync(ReadOnlyMemory<byte> body)
    {
        var ask = MemberListRequest.Parser.ParseFrom(body.Span);

        // Also on a follower, because a leader of an older release would ignore that the process is a replica.
        if (ask.IsReplica && await Replicas.CheckMembersAsync(ask.PeerUrls).ConfigureAwait(false) is { } obstacle)
        {
            return new PeerReply(KvError.None, Encoding.UTF8.GetBytes(obstacle.Reason));
        }

        var raft = member.Status.Raft;
        if (raft.IsLeader)
        {
            var name = WantedMembers.NameOf(new ClusterMember(default, ask.Name, [.. ask.PeerUrls], [], IsLearner: true));
            var admission = await AdmitAsync(NewLearner(ask.PeerUrls, ask.IsReplica), name).ConfigureAwait(false);
            return new PeerReply(KvError.None, admission is Admission.Wait wait ? Encoding.UTF8.GetBytes(wait.Reason) : []);
        }

        if (ask.Rejoins)
        {
            return new PeerReply(KvError.NotLeader, default);  // forwarded to this member, which is no longer the leader
        }

        if (!raft.HasLeader)
        {
            return new PeerReply(KvError.None, default);
        }

        ask.Rejoins = true;
        var reply = await askLeader(PeerRpc.Rejoin, ask.ToByteArray()).ConfigureAwait(false);
        return reply.Error == KvError.None ? reply : new PeerReply(KvError.None, default);
    }

    /// <summary>Admits a process, or says why it has to wait.</summary>
    /// <param name="learner">The member that the process would become.</param>
    private async Task<Admission> AdmitAsync(ClusterMember learner, string name)
    {
        var peerUrls = learner.PeerUrls;
        var members = member.PublishedState.Current.Members;
        var here = members.All.FirstOrDefault(each => each.PeerUrls.Intersect(peerUrls).Any());
        if (here is not null && !InitialCluster.IsBootstrapped(here))
        {
            return new Admission.Started();                    // the member list already has the new id
        }

        var wanted = await size.ReadAsync(_sizeAge).ConfigureAwait(false);
        if (!learner.IsReplica && wanted?.Includes(name) == false)
        {
            return new Admission.Wait($"{name} is not among the {wanted.Count} members that {settings.Size} has");
        }

        if (here is not null)
        {
            var stillHeard = $"member {here.Label} has to be silent for 5 s first. If this message stays, another process runs at that URL: stop it";
            return await ReplaceAsync(here, learner, ReconfigHealthCheck.Settled, stillHeard).ConfigureAwait(false);
        }

        var url = string.Join(',', peerUrls);
        if (!settings.Size.IsGiven || members.IsLeftOut(peerUrls))
        {
            return new Admission.Wait(learner.IsReplica
                ? $"no member has the peer URL {url}: add the replica (etcdctl member add NAME --learner --peer-urls={url})"
                : $"no member has the peer URL {url}: if it was removed, it has to be added again (etcdctl member add)");
        }

        if (name.Length > 0 && members.All.Where(each => each.Name == name).Take(2).ToList() is [var twin])
        {
            var clash = $"member {twin.Label} has the name {name} too: give this member another name";
            var twinHeard = $"{clash}. If that machine is lost, wait until it has been silent for a minute";
            return twin.IsReplica == learner.IsReplica
                ? await ReplaceAsync(twin, learner, SurplusMembers.Gone, twinHeard).ConfigureAwait(false)
                : new Admission.Wait(clash);
        }

        if (learner.IsReplica)
        {
            return await AddAsync(learner).ConfigureAwait(false);
        }

        if (wanted is null)
        {
            return new Admission.Wait($"{settings.Size} cannot be read");
        }

        var counted = members.WithoutReplicas.Count();
        if (!wanted.HasNames && counted >= wanted.Count)
        {
            return new Admission.Wait(
                $"the cluster has {counted} members, and --cluster-size is {wanted.Count}: "
                + "if one of them is lost for good, remove it (etcdctl member remove); to have one more, raise the number");
        }

        return await AddAsync(learner).ConfigureAwait(false);
    }

    /// <summary>Replaces a member that has been silent for long enough.</summary>
    private async Task<Admission> ReplaceAsync(ClusterMember lost, ClusterMember learner, TimeSpan silence, string stillHeard)
    {
        var heard = member.Connected.LastHeard(lost.Id) ?? (silence > ReconfigHealthCheck.Settled ? _started : null);
        if (lost.Id == member.Status.Self || (heard is { } last && MonotonicTime.Now(clock).Since(last) < silence))
        {
            return new Admission.Wait(stillHeard);
        }

        if (membership.Rules().MayReplace(lost.Id) != KvError.None)
        {
            return _unhealthy;
        }

        // A replica that has lost its flag along with its data must not become a voter either.
        var successor = learner with { IsReplica = learner.IsReplica || lost.IsReplica };
        if (CheckLearnerLimit(successor, except: lost.Id) is { } full)
        {
            return full;
        }

        if (await PrepareAsync(successor).ConfigureAwait(false) is { } unprepared)
        {
            return unprepared;
        }

        replace(lost.Id, successor);
        return new Admission.Started();
    }

    /// <summary>Adds one member at a time.</summary>
    private async Task<Admission> AddAsync(ClusterMember learner)
    {
        if (CheckLearnerLimit(learner, except: default) is { } full)
        {
            return full;
        }

        if (membership.Rules().MayAdd(isLearner: true) != KvError.None)
        {
            return _unhealthy;
        }

        if (Interlocked.Exchange(ref _isAdding, 1) != 0)
        {
            return new Admission.Wait("another member is being added");
        }

        try
        {
            if (await PrepareAsync(learner).ConfigureAwait(false) is { } unprepared)
            {
                return unprepared;
            }

            var added = await membership.AddLearnerAsync(learner).ConfigureAwait(false);
            return added.Error == KvError.None ? new Admission.Started() : new Admission.Wait($"the cluster refused to add it: {added.Error}");
        }
        finally
        {
            Volatile.Write(ref _isAdding, 0);
        }
    }

    /// <summary>The first replica ends the way back to older releases, so this is the last step before it is added.</summary>
    private async Task<Admission.Wait?> PrepareAsync(ClusterMember added) =>
        added.IsReplica && await Replicas.EnableAsync().ConfigureAwait(false) is { } obstacle ? new Admission.Wait(obstacle.Reason) : null;

    private Admission.Wait? CheckLearnerLimit(ClusterMember added, NodeId except) =>
        !added.IsReplica && member.PublishedState.Current.Members.WithoutReplicas.Count(each => each.IsLearner && each.Id != except) >= settings.MaxLearners
            ? new Admission.Wait(
                $"a member joins as a learner, and the cluster has reached its limit of learners (--max-learners={settings.MaxLearners}): "
                + "promote or remove one, or raise the limit")
            : null;

    private ClusterMember NewLearner(IReadOnlyList<string> peerUrls, bool isReplica)
    {
        ImmutableArray<string> urls = [.. peerUrls.Order(StringComparer.Ordinal)];
        return new ClusterMember(MemberIds.Added(urls, clock.GetUtcNow().ToUnixTimeSeconds()), "", urls, [], IsLearner: true) { IsReplica = isReplica };
    }

    /// <summary>The leader's answer to a request for admission.</summary>
    private abstract record Admission
    {
        /// <summary>The membership change is proposed or done.</summary>
        public sealed record Started : Admission;

        /// <summary>The process has to ask again. It logs the reason.</summary>
        public sealed record Wait(string Reason) : Admission;
    }
}
