using System.Collections.Immutable;
using Akka.Actor;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Replication;

namespace Kv.Actors.Peers;

/// <content>Members of another lineage. Their messages are dropped; the two sides ask each other for their member lists, and
/// <see cref="LineageConflict"/> decides.</content>
internal sealed partial class PeersActor
{
    private const string DifferentRestoresAdvice = ". The two have restored different backups, or have different member lists. Stop all members, "
        + "choose one file with kvactors backups DIR, and run kvactors recover --restore-from=FILE with that file on each member";

    private static readonly TimeSpan QuestionInterval = TimeSpan.FromSeconds(2), QuestionLife = TimeSpan.FromSeconds(10);

    private readonly List<Question> _questions = [];
    private readonly Dictionary<ulong, MonotonicTime> _votersOfOtherLineage = [];
    private MonotonicTime? _loggedConflict;

    private Lineage Lineage => _setup.Member.Status.Lineage;

    /// <summary>Whether a message is from a member of this lineage.</summary>
    private bool IsOwnLineage(PeerMessage message)
    {
        var (own, tag) = (Lineage, message.Lineage);
        if (own.Tag == tag)
        {
            return true;
        }

        if (!own.Matches(tag))
        {
            return false;
        }

        if (own.IsPending && tag.Basis == LineageTag.ReleasedBasis)
        {
            // Only a member of this same bootstrap may run an older release. Any other sender belongs to the previous cluster at these addresses.
            var isMember = _peers.ContainsKey(message.From.Value) || PublishedMembers().Any(InitialCluster.IsBootstrapped);
            _setup.Member.HasPeerWithoutLineage |= isMember;
            return isMember;
        }

        var isPending = tag.Id == 0 && tag.Basis != LineageTag.ReleasedBasis;
        if (isPending && tag.Basis != LineageTag.EmptyBasis && !KnowsMembers)
        {
            return false;                                      // it may have served already; if not, its next message is accepted
        }

        return !isPending || !HasBegunAgain(tag, message.From, PublishedMembers(), _members.WasRemoved(message.From));
    }

    /// <summary>
    /// Whether a pending member has restored the same backup a second time, as opposed to joining the first restore late. A member stores the lineage's id
    /// before it publishes itself, so a member that has served is never pending. An empty member that has served is detected by its handshake.
    /// </summary>
    private static bool HasBegunAgain(LineageTag pending, NodeId id, IEnumerable<ClusterMember> members, bool wasRemoved) =>
        wasRemoved || (pending.Basis != LineageTag.EmptyBasis && members.Any(member => member.Id == id && InitialCluster.IsBootstrapped(member)));

    private void ReceiveFromOtherLineage(PeerMessage message)
    {
        _setup.Shared.Metrics.Peers.ReceivedFailures.With(default(NodeId).ToString()).Add();
        if (message is PeerMessage.Ping ping)
        {
            AskOtherLineage(ping.PeerUrls);
        }
    }

    /// <summary>
    /// Asks the process at these URLs for its lineage and members. Only its answer counts: a copy elsewhere may use the same URLs in its pings.
    /// </summary>
    private void AskOtherLineage(ImmutableArray<string> urls)
    {
        var now = Now;
        _questions.RemoveAll(question => now.Since(question.At) > QuestionLife);
        var open = _questions.FindAll(question => now.Since(question.At) < QuestionInterval);
        if (!KnowsMembers || urls.IsDefaultOrEmpty || open.Count >= _setup.Limits.MaxUnknownMembers
            || open.Exists(question => question.Urls.SequenceEqual(urls)))
        {
            return;
        }

        var number = _setup.QuestionBase + (ulong)++_started;
        _questions.Add(new Question(number, urls, now, _setup.Member.Status.CommitIndex));
        Tell(urls, default, new PeerMessage.MemberListRequest(_setup.PeerUrls, number));
    }

    private void Compare(PeerMessage.MemberListResponse answer)
    {
        var (status, own) = (_setup.Member.Status, Lineage);
        if (_questions.Find(question => question.Number == answer.Number) is not { } asked || answer.Cluster != status.Cluster || !MayObey(answer, asked))
        {
            return;
        }

        var hasBegunAgain = own.IsPending && answer.Lineage.Id != 0
            && HasBegunAgain(own.Tag, status.Self, answer.Members, answer.RemovedIds.Contains(status.Self.Value));
        var hasOldVolume = own.Id != 0 && answer.Lineage.Id == own.Id && (answer.RemovedIds.Contains(status.Self.Value) || HasMissedGrowth(answer, asked));
        if (!hasBegunAgain && !hasOldVolume && IsOwnLineage(answer) && answer.SenderLineage.Matches(own.Tag))
        {
            return;
        }

        var name = answer.Members.FirstOrDefault(member => member.Id == answer.From)?.Name ?? "";
        var here = new LineageSide(own, new ClusterMember(status.Self, "", _setup.PeerUrls, [], IsLearner: false), [.. PublishedMembers()]);
        var there = new LineageSide(answer.SenderLineage, new ClusterMember(answer.From, name, asked.Urls, [], IsLearner: false), answer.Members);
        if (hasOldVolume)
        {
            EndOnOldVolume(there);
            return;
        }

        if (!LineageConflict.Exists(here, there))
        {
            return;
        }

        Report(there);
        if (LineageConflict.MustStop(here, there))
        {
            Context.Parent.Tell(new NodeSupervisorCommand.OtherLineage(there));
        }
        else if (there.Lineage == Lineage.None && LineageConflict.MustStop(there, here))
        {
            Tell(asked.Urls, answer.From, new PeerMessage.Removed());              // the only way to stop a member of a release without lineages
        }
        else if (own.IsPending && !there.Lineage.IsPending)
        {
            GiveUpIfOutnumbered(here, there);
        }
    }

    private bool IsOnlyVoter(MemberSet members) =>
        members.All.Where(static member => !member.IsLearner).ToList() is [var voter] && voter.Id == _setup.Member.Status.Self;

    /// <summary>
    /// Whether this member is the leader and sole voter, and does not know the responding voter. A sole voter commits every change itself, so its volume must
    /// be older than that voter. The state must include the log of earlier runs, and everything that was committed when the other member pinged.
    /// </summary>
    private bool HasMissedGrowth(PeerMessage.MemberListResponse answer, Question asked)
    {
        var (raft, root) = (_setup.Member.Status.Raft, _setup.Member.PublishedState.Current);
        return raft.IsLeader && root.AppliedTerm == raft.Term && root.AppliedIndex >= asked.CommitIndex && IsOnlyVoter(root.Members)
            && root.Members.Find(answer.From) is null && !root.Members.WasRemoved(answer.From)
            && answer.Members.Any(member => member.Id == answer.From && !member.IsLearner);
    }

    /// <summary>
    /// Stops a member whose volume predates its replacement or the cluster's growth. A sole voter may have acknowledged writes of its own since.
    /// </summary>
    private void EndOnOldVolume(LineageSide there)
    {
        if (IsOnlyVoter(_setup.Member.PublishedState.Current.Members))
        {
            _setup.Shared.Metrics.Peers.LineageConflicts.Add();
            Context.Parent.Tell(new NodeSupervisorCommand.OtherLineage(there));
            return;
        }

        _log.Error("this member was removed from the cluster, according to member {0}", there.Self.Label);
        Context.Parent.Tell(NodeSupervisorCommand.SelfRemoved.Instance);
    }

    /// <summary>Abandons a pending lineage that cannot start because an established lineage runs in its place.</summary>
    private void GiveUpIfOutnumbered(LineageSide here, LineageSide there)
    {
        if (here.Lineage.StartedEmpty && _setup.Member.Status.Raft.Term <= 1)      // no election yet, so it has acknowledged nothing
        {
            Context.Parent.Tell(NodeSupervisorCommand.LostData.Instance);
            return;
        }

        var (now, voters) = (Now, here.Members.Where(static member => !member.IsLearner).ToList());
        if (voters.Find(voter => voter.IsAt(there.Self.PeerUrls)) is { } lost)
        {
            _votersOfOtherLineage[lost.Id.Value] = now;
        }

        if (_votersOfOtherLineage.Values.Count(heard => now.Since(heard) < QuestionLife) >= (voters.Count + 1) / 2)       // the rest are no majority
        {
            Context.Parent.Tell(new NodeSupervisorCommand.OtherHistory($"member {there.Self.Label} has lineage {there.Lineage.Description}"));
        }
    }

    private void Report(LineageSide other)
    {
        _setup.Shared.Metrics.Peers.LineageConflicts.Add();
        var now = Now;
        if (_loggedConflict is not { } logged || now.Since(logged) > QuietAfterLog)
        {
            _loggedConflict = now;
            _log.Error(
                "member {0} has data of lineage {1}, and this member of lineage {2}. Its messages are ignored{3}",
                other.Self.Label, other.Lineage.Description, Lineage.Description,
                LineageConflict.AreDifferentRestores(Lineage, other.Lineage) ? DifferentRestoresAdvice : "");
        }
    }

    private sealed record Question(ulong Number, ImmutableArray<string> Urls, MonotonicTime At, ulong CommitIndex);
}
