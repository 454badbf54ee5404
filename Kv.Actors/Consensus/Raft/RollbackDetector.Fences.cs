using System.Collections.Immutable;
using Kv.Actors.Model;

namespace Kv.Actors.Raft;

/// <content>
/// Fences keep a copy of a member and its original from taking part at the same time. Before a member with data ends its doubt, the members that have answered
/// must save a new rollback marker for it: its fence. Each majority with the other process includes one of them, and either talks to that process, which is
/// then in doubt, or first passes the fence on to the leader or candidate that does.
/// </content>
internal sealed partial class RollbackDetector
{
    private ImmutableSortedDictionary<ulong, ulong> _fences = record.Fences;
    private ImmutableSortedDictionary<ulong, ulong> _savedFences = record.Fences;
    private ulong _fence;                                      // 0 unless the doubt waits only for the others to save it

    /// <summary>Whether a message may be sent. A reply that counts towards a majority waits until its receiver knows the fences that are saved here.</summary>
    public bool MaySend(RaftMessage message)
    {
        ArgumentNullException.ThrowIfNull(message);
        var counts = message is RaftMessage.AppendAccepted or RaftMessage.VoteReply or RaftMessage.HeartbeatReply;
        return MaySendTo(message.To) && (!counts || KnowsFences(_peers[message.To]));
    }

    private bool KnowsFences(Peer peer) =>
        peer.FirstWithFences == 0 || peer.Latest is not { Number: > 0 } latest || AnswersSince(latest, peer.FirstWithFences);

    /// <summary>Whether a member has answered that this one's fence is on its disk. Up to release 0.4.0, members save none, and any answer must do.</summary>
    private bool HasFence(ulong member) => AnswerOf(member) is { } answer
        && (answer.Number == 0 || (answer.AnswersIncarnation == record.Current.Value && FencesOf(answer).Contains((id, _fence))));

    /// <summary>
    /// Whether this member forms a majority with the voters whose fences it has taken since its disk was rolled back. The disk cannot have had a fence that
    /// is later than a run that it lacks. This compares the clocks of two members, so it decides only what is logged.
    /// </summary>
    private bool HasMajorityOfFencesAfter(RaftCore core, ulong forgottenRun)
    {
        var voters = VotersOf(core);
        var others = voters.Count(voter => _fences.GetValueOrDefault(voter) > forgottenRun);
        return others > 0 && voters.Contains(id) && others + 1 > voters.Length / 2;
    }

    private static IEnumerable<(ulong Member, ulong Fence)> FencesOf(RaftMessage.Handshake message) =>
        message.SavedFences.Chunk(2).Select(static pair => (pair[0], pair[^1]));

    /// <summary>Takes the sender's own fence, and those of third members that it passes on.</summary>
    private void TakeFences(RaftCore core, RaftMessage.Handshake message)
    {
        if (message.Fence != 0)
        {
            _fences = _fences.SetItem(message.From, message.Fence);
        }

        foreach (var (member, fence) in FencesOf(message).Where(passed => passed.Member != id))
        {
            var peer = Of(member);
            var wasKnown = peer.Incarnations.Contains(fence);
            peer.Incarnations = Add(peer.Incarnations, fence);
            if (!wasKnown && peer.Incarnations.Contains(fence) && peer.Latest is { } latest && latest.Fence != fence)
            {
                core.ForgetPromisesOf(member);
                (peer.IsUntold, peer.KnowsUs, peer.FirstHandshake) = (true, false, _handshakes + 1);
            }
        }
    }

    private void FencesSaved(IncarnationRecord saved)
    {
        foreach (var (member, fence) in saved.Fences.Except(_savedFences))
        {
            var owner = Of(member);
            owner.Incarnations = Add(owner.Incarnations, fence);
            foreach (var third in _peers.Values.Where(peer => peer != owner))
            {
                third.FirstWithFences = _handshakes + 1;
            }
        }

        _savedFences = saved.Fences;
    }
}
