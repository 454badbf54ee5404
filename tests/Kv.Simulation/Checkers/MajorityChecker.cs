using System.Collections.Immutable;
using Kv.Actors.Raft;
using Kv.Simulation.Machines;

namespace Kv.Simulation.Checkers;

/// <summary>Checks against the disks' synced bytes that applied entries are durable on a majority, and that no checkpoint is ahead of its log.</summary>
/// <remarks>
/// An entry is checked when the first member applies it, which precedes any answer to a client. Any majority of voters will do: it need not include the leader
/// or the member that applies the entry. A disk that lost an entry in an accident still counts, because the others cannot know about the accident.
/// </remarks>
internal sealed class MajorityChecker
{
    /// <summary>The start of the message about an entry that is applied too early.</summary>
    public const string MajorityRule = "not durable on a majority";

    /// <summary>The start of the message about a checkpoint that is stored too early.</summary>
    public const string CheckpointRule = "checkpoint ahead of the log";

    /// <summary>The start of the message about a member that applies too much before its own disk has it.</summary>
    public const string UnsyncedRule = "applied too far ahead of the log";

    private readonly Dictionary<ulong, DurableLog> _logs = [];
    private readonly List<(ulong Member, DurableLog Log)> _beforeAccidents = [];

    /// <summary>Checks the size of the entries that a member has applied and not synced.</summary>
    /// <exception cref="ViolationException">It is over the limit.</exception>
    public static void CheckUnsynced(SimMachine machine, RaftLog log, ulong applied)
    {
        var bytes = 0L;
        for (var index = log.Stable + 1; index <= applied; index++)
        {
            bytes += log[index].Size;
        }

        if (bytes > machine.World.Setup.MaxUnsyncedBytes)
        {
            throw new ViolationException($"{UnsyncedRule}: n{machine.Number} has applied {applied}, {bytes} bytes beyond its last synced entry {log.Stable}");
        }
    }

    /// <summary>Reads the disk of a member that has replayed its log.</summary>
    public void Restarted(SimMachine machine, ulong member)
    {
        if (machine.IsRotten)
        {
            Lost(member);
        }

        _logs[member] = new DurableLog(machine.Disk, $"/{machine.Name}");
    }

    /// <summary>Records that a member's disk had an accident.</summary>
    public void Lost(ulong member)
    {
        if (_logs.TryGetValue(member, out var log))
        {
            _beforeAccidents.Add((member, log));
        }
    }

    /// <summary>Follows a member's disk after a turn, and checks the checkpoint that got its final name in that turn.</summary>
    /// <exception cref="ViolationException">The checkpoint is ahead of the log, or a manifest is ahead of its segments.</exception>
    public void Look(SimMachine machine, ulong member)
    {
        var log = _logs[member];
        log.Refresh();
        CheckNewCheckpoint(machine, log);
        if (machine.Segments.Violation is { } violation)
        {
            throw violation;
        }
    }

    private static void CheckNewCheckpoint(SimMachine machine, DurableLog log)
    {
        if (machine.TakeNewCheckpoint() is not { } path || !machine.Disk.FileExists(path))
        {
            return;
        }

        var (sequenceNr, raft) = DurableLog.ReadCheckpoint(path, machine.Disk.ReadAll(path));
        if (sequenceNr > log.SequenceNr || !log.Holds(raft.Meta.Index, raft.Meta.Term))
        {
            throw new ViolationException(
                $"{CheckpointRule}: n{machine.Number} stored a checkpoint of entry {raft.Meta.Term}/{raft.Meta.Index} and event {sequenceNr}, "
                    + $"but its durable log ends at entry {log.LastIndex} and event {log.SequenceNr}");
        }
    }

    /// <summary>Checks an entry that a member applies before any other does.</summary>
    /// <param name="machine">The member's machine.</param>
    /// <param name="entry">The entry.</param>
    /// <param name="after">The membership after the last change that precedes the entry in the log.</param>
    /// <param name="before">The membership before that change. A change takes effect when it is applied, so this one may have committed the entry.</param>
    /// <exception cref="ViolationException">Neither membership has a majority with the entry on disk.</exception>
    public void Applied(SimMachine machine, Entry entry, ConfState after, ConfState before)
    {
        if (HasQuorum(after) || HasQuorum(before))
        {
            return;
        }

        var ends = after.AllVoters.Union(before.AllVoters)
            .Select(id => $"{id} {(Holds(id) ? "has it" : "lacks it")}, log up to {_logs.GetValueOrDefault(id)?.LastIndex ?? 0}");
        throw new ViolationException($"{MajorityRule}: n{machine.Number} applies {entry.Term}/{entry.Index} with {after}; on disk: {string.Join("; ", ends)}");

        bool HasQuorum(ConfState conf) => HasMajority(conf.Voters) && (!conf.IsJoint || HasMajority(conf.VotersOutgoing));

        bool HasMajority(ImmutableArray<ulong> voters) => voters.Count(Holds) * 2 > voters.Length;

        bool Holds(ulong member) => _logs.GetValueOrDefault(member)?.Holds(entry.Index, entry.Term) == true
            || _beforeAccidents.Exists(lost => lost.Member == member && lost.Log.Holds(entry.Index, entry.Term));
    }
}
