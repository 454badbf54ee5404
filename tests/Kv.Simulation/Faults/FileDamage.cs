using Kv.Actors.Model;
using Kv.Actors.Raft;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.Incremental;
using Kv.Persistence.Io;
using Kv.Simulation.Machines;
using Kv.Testing;

namespace Kv.Simulation.Faults;

/// <summary>Damages the files of incremental checkpoints, on running and stopped members, and leaves the repair to the members and the operator.</summary>
/// <remarks>A file is damaged only when no member depends on the previous one any more. So a majority has intact data, and no write may be lost.</remarks>
internal sealed class FileDamage(SimWorld world, Prng random, Action<string, int> count)
{
    private const int MaxInterruptions = 3;
    private readonly HistoryDamage _history = new(world, random, count);
    private Original? _last;
    private int _interruptions;
    private bool _ended;

    /// <summary>Whether the segments of the damaged member's current state are intact. Without clients, only the scrub can bring that about.</summary>
    public bool IsMended => _last is not { Machine: var machine } last || machine.Disk != last.Disk || !world.IsMember(machine)
        || !last.Path.EndsWith(SegmentInfo.Suffix, StringComparison.Ordinal)
        || (!machine.Disk.HasCrashed && (StoredFiles.Manifests(machine) is not [.., var newest] || AreIntact(machine, newest)));

    /// <summary>Returns the name under which a kind of damage is counted.</summary>
    public static string NameOf(DamagedFile kind) => $"damage: {kind}";

    /// <summary>Returns the name under which damage is counted by the state of its member.</summary>
    public static string NameOf(bool isRunning, bool isLeader) => $"damage on a {(isRunning ? "running" : "stopped")} {(isLeader ? "leader" : "follower")}";

    /// <summary>Damages a file, if all members are healthy. A member with a leader's snapshot is preferred, because it has that only briefly.</summary>
    public void Damage(SimMachine machine)
    {
        if (!AreAllHealthy())
        {
            return;
        }

        machine = world.Used.FirstOrDefault(each => StoredFiles.Received(each).Count > 0 && random.NextBool(0.8)) ?? machine;
        if (_history.TryDamage(machine) is { } lost)
        {
            _last = new Original(machine, machine.Disk, lost, Bytes: null);
            return;
        }

        machine.HasHistoryDamage = false;
        var (isLeader, isRunning) = (machine.Process!.Raft!.Role == Role.Leader, random.NextBool(0.5));
        if (!isRunning)
        {
            (random.NextBool(0.5) ? (Action)machine.Kill : machine.PowerFail)();
        }

        if (Targets(machine) is not { Count: > 0 } targets)
        {
            return;
        }

        var (kind, path, segment) = targets[random.NextInt(targets.Count)];
        count(NameOf(isRunning, isLeader), machine.Number);
        if (kind == DamagedFile.FalseMarker)
        {
            Count(kind, machine, path);
            machine.Disk.Overwrite(path + StoredFiles.MarkerSuffix, [1]);
            return;
        }

        _last = new Original(machine, machine.Disk, path, machine.Disk.ReadAll(path));
        if (kind != DamagedFile.CreationRecord)
        {
            machine.DamagedFiles.Add(Path.GetFileName(path));  // the record of creation must never stop a member
        }

        Damage(kind, machine, path, segment);
        if (kind == DamagedFile.CreationRecord && isRunning)
        {
            machine.Kill();                                    // its next start waits for all members, so that must not come after another damage
        }
    }

    /// <summary>Sometimes kills a member in the middle of a leader's segment, and damages what it has received.</summary>
    public void Interrupt(SimMachine machine)
    {
        if (_ended || !random.NextBool(0.5))
        {
            return;
        }

        world.Timeline.After(TimeSpan.Zero, () =>
        {
            if (machine.Process is null || _interruptions == MaxInterruptions
                || StoredFiles.With(machine, StoredFiles.PartSuffix).Find(path => machine.Disk.ReadAll(path).Length > 0) is not { } part)
            {
                return;
            }

            _interruptions++;
            count("kill within a segment transfer", machine.Number);
            machine.Kill();
            if (random.NextBool(0.5))
            {
                Damage(DamagedFile.PartialSegment, machine, part, null);
            }
            else if (random.NextBool(0.5) && machine.Disk.Files().FirstOrDefault(ReceivedManifest.IsPartial) is { } manifest)
            {
                Damage(DamagedFile.PartialManifest, machine, manifest, null);
            }
        });
    }

    /// <summary>Sometimes deletes the marker that a process has left for the next start.</summary>
    public void ProcessEnded(SimMachine machine)
    {
        if (!_ended && _last?.Machine == machine && machine.Disk.FileExists(_last.Path + StoredFiles.MarkerSuffix) && random.NextBool(0.3))
        {
            Damage(DamagedFile.LostMarker, machine, _last.Path + StoredFiles.MarkerSuffix, null);
        }
    }

    /// <summary>Acts as the operator of a lone member, who puts an intact copy of the file back if the refusal names it.</summary>
    /// <returns>False if the member has to be replaced instead.</returns>
    public bool PutBack(SimMachine machine)
    {
        if (world.Members.Count != 1 || _last is not { Bytes: { } bytes } last || machine.Refusal?.Contains(last.Path, StringComparison.Ordinal) != true)
        {
            return false;
        }

        machine.Kill();
        machine.Disk.Overwrite(last.Path, bytes);
        machine.Repaired();
        world.Trace?.Write($"n{machine.Number} gets an intact copy of {last.Path}");
        return true;
    }

    /// <summary>Stops damaging files. It repairs none, but the operator of a single member compacts what that member reports as lost.</summary>
    public void End()
    {
        _ended = true;
        var hasDamage = _last is not null || world.Machines[0].HasHistoryDamage;
        if (hasDamage && world.Members.Count == 1)
        {
            _history.AnswerAlarms();
        }
    }

    private static bool AreIntact(SimMachine machine, List<SegmentInfo>? segments) =>
        segments?.TrueForAll(segment => StoredFiles.IsIntact(machine, segment)) == true;

    private bool AreAllHealthy() =>
        world.Used is var used && used.Count == world.Members.Count
        && world.Members.WithoutReplicas.Count() != 2 && !world.Members.WithoutReplicas.Any(static member => member.IsLearner)
        && used.All(each => each is { IsServing: true, NeedsHelp: false, Disk: { CrashAfter: long.MaxValue, FailAt: long.MaxValue } }
            && world.IsMember(each) && DiskAccidents.RecordOf(each) is { Doubt: null })
        && (_last is not { Machine: var last } || StoredFiles.Manifests(last).TrueForAll(segments => AreIntact(last, segments)));

    /// <summary>Lists one file for each kind of damage that is possible now.</summary>
    private List<(DamagedFile Kind, string Path, SegmentInfo? Segment)> Targets(SimMachine machine)
    {
        var targets = new List<(DamagedFile, string, SegmentInfo?)>();
        var checkpoints = StoredFiles.Checkpoints(machine);
        if (checkpoints is [.., var newest] && CheckpointFile.IsManifest(newest))
        {
            targets.Add((DamagedFile.NewestManifest, newest, null));
        }

        if (checkpoints is [.., var older, _] && CheckpointFile.IsManifest(older))
        {
            targets.Add((DamagedFile.OlderManifest, older, null));
        }

        if (StoredFiles.Received(machine) is [.., var received])
        {
            targets.AddRange(Enumerable.Repeat((DamagedFile.ReceivedManifest, received, (SegmentInfo?)null), 6));
        }

        if (StoredFiles.Manifests(machine).SelectMany(static listed => listed ?? []).ToList() is { Count: > 0 } segments)
        {
            var segment = segments[random.NextInt(segments.Count)];
            DamagedFile[] kinds =
            [
                DamagedFile.SegmentValues, DamagedFile.SegmentValues, DamagedFile.SegmentValues, DamagedFile.SegmentIndex, DamagedFile.MissingSegment,
                DamagedFile.TruncatedSegment, DamagedFile.FalseMarker,
            ];
            targets.AddRange(kinds.Select(kind => (kind, $"{StoredFiles.DirectoryOf(machine)}/{segment.Name}", (SegmentInfo?)segment)));
        }

        if (DataLayout.PathOf($"/{machine.Name}", DataLayout.Created) is var created && machine.Disk.FileExists(created)
            && machine.Disk.ReadAll(created).Length > 0)
        {
            targets.Add((DamagedFile.CreationRecord, created, null));
        }

        return targets;
    }

    private void Damage(DamagedFile kind, SimMachine machine, string path, SegmentInfo? segment)
    {
        Count(kind, machine, path);
        var (disk, bytes, isRecord) = (machine.Disk, machine.Disk.ReadAll(path), kind == DamagedFile.CreationRecord);
        if (kind is DamagedFile.MissingSegment or DamagedFile.LostMarker || (isRecord && random.NextBool(0.3)))
        {
            disk.Delete(path);
            disk.SyncDirectory(path[..path.LastIndexOf('/')]);
            return;
        }

        var offset = kind switch
        {
            DamagedFile.SegmentValues => random.NextInt((int)segment!.IndexOffset),
            DamagedFile.SegmentIndex => random.NextInt((int)segment!.IndexOffset, bytes.Length),
            _ => random.NextInt(Math.Max(1, bytes.Length)),
        };
        if (kind == DamagedFile.TruncatedSegment || bytes.Length == 0 || (segment is null && random.NextBool(0.2)))
        {
            disk.Overwrite(path, bytes[..offset]);
        }
        else if (!isRecord && random.NextBool(0.25))
        {
            disk.MakeUnreadable(path, offset);
        }
        else
        {
            bytes[offset] ^= (byte)(1 << random.NextInt(8));
            disk.Overwrite(path, bytes);
        }
    }

    private void Count(DamagedFile kind, SimMachine machine, string path)
    {
        count(NameOf(kind), machine.Number);
        world.Trace?.Write($"n{machine.Number} {path}");
    }

    /// <summary>A file as it was before its damage. The bytes are null if the operator has no copy.</summary>
    private sealed record Original(SimMachine Machine, SimDisk Disk, string Path, byte[]? Bytes);
}
