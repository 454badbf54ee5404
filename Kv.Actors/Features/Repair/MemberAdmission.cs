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
using Kv.Actors.Settings;

namespace Kv.Actors.Repair;

/// <summary>Takes in processes without data that ask for it, on the leader: in the place of the member that they were, or as one more where the cluster shall have more.</summary>
/// <remarks>Whoever asks goes on asking, and finds its new id in the member list. Others pass the question on to the leader, whom it may not know.</remarks>
/// <param name="settings">Limits, and how many members there shall be.</param>
/// <param name="member">This member's state.</param>
/// <param name="size">Which members there shall be.</param>
/// <param name="membership">Adds members.</param>
/// <param name="replace">Has Raft put a learner in the place of a member, if it can now.</param>
/// <param name="askLeader">Has the leader carry out a call.</param>
/// <param name="clock">Dates new ids, and measures silence.</param>
internal sealed class MemberAdmission(
    KvSettings settings, MemberState member, ClusterSize size, MembershipService membership, Action<NodeId, ClusterMember> replace, Func<PeerRpc, ReadOnlyMemory<byte>, Task<PeerReply>> askLeader,
    TimeProvider clock)
{
    private const string TooWeak = "a majority of the other members has to be connected for 5 s first";
    private static readonly TimeSpan _sizeAge = TimeSpan.FromSeconds(1);

    private readonly MonotonicTime _started = MonotonicTime.Now(clock);
    private int _isAdding;

    /// <summary>Registers the handler of the members' calls.</summary>
    public void ServeTo(PeerRpcHandlers handlers) => handlers.Serve(PeerRpc.Rejoin, AnswerAsync);

    private async Task<PeerReply> AnswerAsync(ReadOnlyMemory<byte> body)
    {
        var ask = MemberListRequest.Parser.ParseFrom(body.Span);
        var raft = member.Status.Raft;
        if (raft.IsLeader)
        {
            return new PeerReply(KvError.None, Encoding.UTF8.GetBytes(await TakeInAsync(ask.PeerUrls, WantedMembers.NameOf(new ClusterMember(default, ask.Name, [.. ask.PeerUrls], [], IsLearner: true))).ConfigureAwait(false)));
        }

        if (ask.Rejoins)
        {
            return new PeerReply(KvError.NotLeader, default);  // passed on to this member, which led a moment ago
        }

        if (!raft.HasLeader)
        {
            return new PeerReply(KvError.None, default);
        }

        ask.Rejoins = true;
        var reply = await askLeader(PeerRpc.Rejoin, ask.ToByteArray()).ConfigureAwait(false);
        return reply.Error == KvError.None ? reply : new PeerReply(KvError.None, default);
    }

    /// <summary>Takes a process in.</summary>
    /// <param name="peerUrls">Its URLs.</param>
    /// <param name="name">Its name.</param>
    /// <returns>Why that has to wait; empty when it is under way.</returns>
    private async Task<string> TakeInAsync(IReadOnlyList<string> peerUrls, string name)
    {
        var members = member.PublishedState.Current.Members;
        var here = members.All.FirstOrDefault(each => each.PeerUrls.Intersect(peerUrls).Any());
        if (here is not null && !InitialCluster.IsBootstrapped(here))
        {
            return "";                                         // this is the new id
        }

        var wanted = await size.ReadAsync(_sizeAge).ConfigureAwait(false);
        if (wanted?.Includes(name) == false)
        {
            return $"{name} is not among the {wanted.Count} members that {settings.Size} has";
        }

        if (here is not null)
        {
            return Replace(here, peerUrls, ReconfigHealthCheck.Settled, $"member {here.Label} has to be silent for 5 s first. If this message stays, another process runs at that URL: stop it");
        }

        var url = string.Join(',', peerUrls);
        if (!settings.Size.IsGiven || members.IsLeftOut(peerUrls))
        {
            return $"no member has the peer URL {url}: if it was removed, it has to be added again (etcdctl member add)";
        }

        if (name.Length > 0 && members.All.Where(each => each.Name == name).Take(2).ToList() is [var twin])
        {
            return Replace(
                twin, peerUrls, SurplusMembers.Gone,
                $"member {twin.Label} has the name {name} too: give this member another name. If that machine is lost, wait until it has been silent for a minute");
        }

        return wanted is null ? $"{settings.Size} cannot be read"
            : !wanted.HasNames && members.Count >= wanted.Count ? $"the cluster has {members.Count} members, and --cluster-size is {wanted.Count}: if one of them is lost for good, remove it (etcdctl member remove); to have one more, raise the number"
            : await AddAsync(NewLearner(peerUrls)).ConfigureAwait(false);
    }

    /// <summary>Puts a process in the place of a member that has not been heard for some time.</summary>
    private string Replace(ClusterMember lost, IReadOnlyList<string> peerUrls, TimeSpan silence, string stillHeard)
    {
        var heard = member.Connected.LastHeard(lost.Id) ?? (silence > ReconfigHealthCheck.Settled ? _started : null);
        if (lost.Id == member.Status.Self || (heard is { } last && MonotonicTime.Now(clock).Since(last) < silence))
        {
            return stillHeard;
        }

        if (membership.Rules().MayReplace(lost.Id) != KvError.None)
        {
            return TooWeak;
        }

        if (HasTooManyLearners(except: lost.Id) is { } full)
        {
            return full;
        }

        replace(lost.Id, NewLearner(peerUrls));
        return "";
    }

    /// <summary>Adds one member at a time.</summary>
    private async Task<string> AddAsync(ClusterMember learner)
    {
        if (HasTooManyLearners(except: default) is { } full)
        {
            return full;
        }

        if (membership.Rules().MayAdd(isLearner: true) != KvError.None)
        {
            return TooWeak;
        }

        if (Interlocked.Exchange(ref _isAdding, 1) != 0)
        {
            return "another member is being added";
        }

        try
        {
            return (await membership.AddLearnerAsync(learner).ConfigureAwait(false)).Error is var refused and not KvError.None ? $"the cluster refused to add it: {refused}" : "";
        }
        finally
        {
            Volatile.Write(ref _isAdding, 0);
        }
    }

    private string? HasTooManyLearners(NodeId except) =>
        member.PublishedState.Current.Members.All.Count(each => each.IsLearner && each.Id != except) >= settings.MaxLearners
            ? $"a member joins as a learner, and the cluster has reached its limit of learners (--max-learners={settings.MaxLearners}): promote or remove one, or raise the limit"
            : null;

    private ClusterMember NewLearner(IReadOnlyList<string> peerUrls)
    {
        ImmutableArray<string> urls = [.. peerUrls.Order(StringComparer.Ordinal)];
        return new ClusterMember(MemberIds.Added(urls, clock.GetUtcNow().ToUnixTimeSeconds()), "", urls, [], IsLearner: true);
    }
}
