using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.Raft;

namespace Kv.Actors.Remoting;

/// <summary>
/// Decides which process to accept when two claim to be the same member: a copy of its data directory was started, or the previous process has not exited yet.
/// </summary>
/// <remarks>
/// The accepted ("heard") process stays accepted until it exits or falls silent. Otherwise the two would alternate, and each would find that the other members
/// know of runs that it does not.
/// <code>
///  run 7 begins                            heard
///  run 9 begins, 7 spoke a second ago      refused
///  run 7 ends, or is silent for long
///  run 9 begins                            heard
///  run 7 is back, and 9 is still in doubt  heard, and 9 is refused
/// </code>
/// A copy is in doubt until enough members have answered it. While one of them is missing, the copy would lock out the real member and so prevent a majority.
/// </remarks>
/// <param name="silence">Time after which a silent process counts as gone: its machine has lost power, or cannot be reached.</param>
internal sealed class HeardProcesses(TimeSpan silence)
{
    private readonly Dictionary<ulong, Heard> _heard = [];

    /// <summary>Returns the process that <see cref="Instead"/> would return, and changes nothing.</summary>
    public RunningMember? FindOther(NodeId member, ulong incarnation, MonotonicTime now) =>
        _heard.TryGetValue(member.Value, out var heard) && heard.Incarnation != incarnation
        && now.Since(heard.Last) < silence && !(heard.IsInDoubt && incarnation < heard.Incarnation)
            ? new RunningMember(member, heard.Incarnation, heard.At)
            : null;

    /// <summary>Accepts a process from now on, unless another process of its member is accepted.</summary>
    /// <returns>That other process; null if this process is accepted.</returns>
    public RunningMember? Instead(NodeId member, ulong incarnation, MonotonicTime now)
    {
        if (FindOther(member, incarnation, now) is { } other)
        {
            return other;
        }

        var heard = _heard.GetValueOrDefault(member.Value);
        if (heard?.Incarnation != incarnation)
        {
            _heard[member.Value] = heard = new Heard(incarnation);
        }

        heard.Last = now;
        return null;
    }

    /// <summary>Records that a message was received from a process.</summary>
    /// <param name="member">The member that it claims to be.</param>
    /// <param name="incarnation">Its incarnation; ignored if another incarnation is accepted.</param>
    /// <param name="at">Its address, which is reported to refused processes.</param>
    public void Spoke(NodeId member, ulong incarnation, string at, MonotonicTime now)
    {
        if (_heard.TryGetValue(member.Value, out var heard) && heard.Incarnation == incarnation)
        {
            (heard.Last, heard.At) = (now, at);
        }
    }

    /// <summary>Whether a message shows that its sender is in doubt and does not participate; null if the message does not say.</summary>
    public static bool? ShowsDoubt(PeerMessage message) =>
        message is PeerMessage.Consensus { Message: var raft } ? raft is RaftMessage.Handshake { InDoubt: true } : null;

    /// <summary>Records whether a process is in doubt; ignored if another process is accepted.</summary>
    public void Doubts(NodeId member, ulong incarnation, bool isInDoubt)
    {
        if (_heard.TryGetValue(member.Value, out var heard) && heard.Incarnation == incarnation)
        {
            heard.IsInDoubt = isInDoubt;
        }
    }

    /// <summary>Records that a process has ended, as its connections were closed.</summary>
    /// <returns>Whether it was the accepted process.</returns>
    public bool Ended(NodeId member, ulong incarnation) =>
        _heard.TryGetValue(member.Value, out var heard) && heard.Incarnation == incarnation && _heard.Remove(member.Value);

    private sealed class Heard(ulong incarnation)
    {
        public ulong Incarnation { get; } = incarnation;

        public MonotonicTime Last { get; set; }

        public bool IsInDoubt { get; set; }

        public string At { get; set; } = "an address that is not known yet";
    }
}
