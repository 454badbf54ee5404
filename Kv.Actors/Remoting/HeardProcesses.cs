using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.Raft;

namespace Kv.Actors.Remoting;

/// <summary>
/// Decides which process is heard as a member when two say that they are it: somebody has started a copy of its data directory, or the process before has yet to end.
/// </summary>
/// <remarks>
/// Whoever is heard stays, until it has ended or fallen silent. Otherwise the two would take turns, and each would find that the others know of runs that it does not.
/// <code>
///  run 7 begins                            heard
///  run 9 begins, 7 spoke a second ago      refused
///  run 7 ends, or is silent for long
///  run 9 begins                            heard
///  run 7 is back, and 9 is still in doubt  heard, and 9 is refused
/// </code>
/// A copy is in doubt until enough members have answered it. While one of them is missing, it would keep the real member out, and with it the majority.
/// </remarks>
/// <param name="silence">Time after which a silent process counts as gone: its machine has lost power, or cannot be reached.</param>
internal sealed class HeardProcesses(TimeSpan silence)
{
    private readonly Dictionary<ulong, Heard> _heard = [];

    /// <summary>Hears a process from now on, unless another one of its member is heard.</summary>
    /// <returns>That other one; null if the process is heard.</returns>
    public RunningMember? Instead(NodeId member, ulong incarnation, MonotonicTime now)
    {
        if (_heard.TryGetValue(member.Value, out var heard) && heard.Incarnation != incarnation && now.Since(heard.Last) < silence && !(heard.IsInDoubt && incarnation < heard.Incarnation))
        {
            return new RunningMember(member, heard.Incarnation, heard.At);
        }

        if (heard?.Incarnation != incarnation)
        {
            _heard[member.Value] = heard = new Heard(incarnation);
        }

        heard.Last = now;
        return null;
    }

    /// <summary>Records that a process has spoken.</summary>
    /// <param name="member">The member that it is.</param>
    /// <param name="incarnation">Its incarnation; ignored when another one is heard.</param>
    /// <param name="at">Where it is, for whoever is refused.</param>
    /// <param name="now">The time.</param>
    public void Spoke(NodeId member, ulong incarnation, string at, MonotonicTime now)
    {
        if (_heard.TryGetValue(member.Value, out var heard) && heard.Incarnation == incarnation)
        {
            (heard.Last, heard.At) = (now, at);
        }
    }

    /// <summary>Whether a message says that its sender is in doubt and takes no part; null for one that says nothing about it.</summary>
    public static bool? ShowsDoubt(PeerMessage message) => message is PeerMessage.Consensus { Message: var raft } ? raft is RaftMessage.Handshake { InDoubt: true } : null;

    /// <summary>Records whether a process is in doubt; ignored when another one is heard.</summary>
    public void Doubts(NodeId member, ulong incarnation, bool isInDoubt)
    {
        if (_heard.TryGetValue(member.Value, out var heard) && heard.Incarnation == incarnation)
        {
            heard.IsInDoubt = isInDoubt;
        }
    }

    /// <summary>Records that a process has ended, as its connections were closed.</summary>
    /// <returns>Whether it was the one that is heard.</returns>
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
