using System.Globalization;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Raft;
using Kv.Simulation.Machines;
using Kv.Testing;

namespace Kv.Simulation.Faults;

/// <summary>Injects disk accidents: a machine restarts with missing files or with an old copy, and storage hangs for minutes.</summary>
/// <remarks>
/// Except in <see cref="GoBackTogether"/>, fewer than half of the voters ever have lost data or still have to find out whether they have. So no
/// acknowledged write may be missing, and a majority always knows its promises.
/// </remarks>
internal sealed class DiskAccidents(SimWorld world, Prng random, Action<string, int> count)
{
    private const int MaxCopies = 3;

    private static readonly string[] _parts = ["", "/member/wal", "/member/snap"];

    private readonly Dictionary<SimMachine, List<Copied>> _copies = [];
    private readonly Dictionary<SimMachine, SimDiskCopy> _unmounted = [];
    private readonly HashSet<SimMachine> _unsure = [];
    private readonly List<string> _log = [];
    private bool _mostWentBack;
    private int _hanging;

    /// <summary>Data that disks have lost, in order.</summary>
    public IReadOnlyList<string> Log => _log;

    /// <summary>Whether all members were rolled back at once, so that none can know that anything is missing.</summary>
    public bool HaveAllGoneBack { get; private set; }

    /// <summary>Whether a disk hangs or a member is paused, and will resume by itself.</summary>
    public bool IsHanging => _hanging > 0;

    /// <summary>Takes a backup or a virtual machine snapshot of a disk's current content.</summary>
    public void Copy(SimMachine machine)
    {
        if (!world.IsMember(machine) || machine.HasForgotten)
        {
            return;
        }

        if (!_copies.TryGetValue(machine, out var copies))
        {
            _copies.Add(machine, copies = []);
        }

        copies.RemoveAll(copy => copy.Disk != machine.Disk);
        if (copies.Count == MaxCopies)
        {
            copies.RemoveAt(random.NextInt(MaxCopies));
        }

        copies.Add(
            new Copied(
                machine.Disk, _parts.ToDictionary(static part => part, part => machine.Disk.Copy(DataOf(machine) + part)),
                HeldBy(machine), RecordOf(machine)?.Incarnations[^1] ?? 0)
            {
                LogIncarnation = RecordOf(machine)?.LogIncarnation ?? 0,
                Member = machine.Self,
            });
        world.Trace?.Write($"n{machine.Number} is copied, with the log up to {copies[^1].Kept}");
    }

    /// <summary>Makes a directory or a file disappear, as if it were unmounted or deleted.</summary>
    public void Lose(SimMachine machine)
    {
        if (!MayForget(machine))
        {
            return;
        }

        End(machine);
        var disk = machine.Disk;
        var member = $"{DataOf(machine)}/member";
        var before = disk.Copy(DataOf(machine));
        var (what, path) = random.NextInt(6) switch
        {
            0 or 1 => ("log", $"{member}/wal"),
            2 => ("checkpoints", $"{member}/snap"),
            3 => ("identity", $"{member}/kvactors-member"),
            4 => ("log file", AnyOf(disk.Files().Where(file => file.StartsWith($"{member}/wal/", StringComparison.Ordinal)))),
            _ => ("everything", DataOf(machine)),
        };
        Count($"{what} gone", machine.Number);
        if (disk.FileExists(path))
        {
            disk.Delete(path);
            disk.SyncDirectory(path[..path.LastIndexOf('/')]);
        }
        else
        {
            disk.Remove(path);
            if (random.NextBool(0.5))
            {
                disk.CreateDirectory(path);         // a mount point stays, empty
            }
        }

        Forgot(machine, 0);
        if (random.NextBool(0.4))
        {
            _unmounted[machine] = before;
        }
    }

    /// <summary>Permanently replaces a machine's disk with an empty disk.</summary>
    /// <returns>False where too many members would be without their data.</returns>
    public bool LoseAll(SimMachine machine)
    {
        if (!MayForget(machine))
        {
            return false;
        }

        End(machine);
        Count("volume deleted", machine.Number);
        machine.Disk.Remove(DataOf(machine));
        Forgot(machine, 0);
        return true;
    }

    /// <summary>Rolls a disk, or only its log or checkpoints, back to a copy.</summary>
    public void GoBack(SimMachine machine)
    {
        if (!MayForget(machine) || CopyOf(machine) is not { } copy)
        {
            return;
        }

        End(machine);
        var (what, part) = random.NextInt(8) switch
        {
            0 => ("old log", _parts[1]),
            1 => ("old checkpoints", _parts[2]),
            _ => ("old disk", _parts[0]),
        };
        if (part == _parts[1] && RecordOf(machine)?.LogIncarnation == copy.LogIncarnation)
        {
            (what, part) = ("old disk", _parts[0]);            // even the member cannot tell a log of the same run from a log after a power failure
        }

        GoBack(machine, copy, what, part);
    }

    /// <summary>
    /// Copies a member's files while a second member is paused. Soon after, the member is rolled back to the copy, just as the second member resumes
    /// and the leader is paused. No reachable member knows what it acknowledged in between, so only the files can reveal that they are a copy.
    /// </summary>
    public void GoBackUnwitnessed(SimMachine machine)
    {
        var leader = world.Machines.FirstOrDefault(static each => each.Process?.Raft is { Role: Role.Leader });
        if (IsHanging || leader is null || leader == machine || !MayForget(machine)
            || world.Machines.Where(each => each != machine && each != leader && world.IsMember(each)).ToList() is not [{ Process: not null } away])
        {
            return;
        }

        Copy(machine);
        var copy = _copies[machine][^1];
        _hanging++;
        away.Pause();
        world.Timeline.After(TimeSpan.FromMilliseconds(random.NextInt(200, 3000)), () =>
        {
            away.Resume();
            if (copy.Disk != machine.Disk || !MayForget(machine))
            {
                _hanging--;
                return;
            }

            End(machine);
            PutFilesBack(machine, copy, "old disk, unwitnessed");
            Forgot(machine, copy.Kept);
            leader.Pause();
            world.Timeline.After(TimeSpan.FromSeconds(12), () =>
            {
                _hanging--;
                leader.Resume();
            });
        });
    }

    /// <summary>Makes one disk or all disks hang for longer than any time-out, and then resume.</summary>
    public void Hang(SimMachine machine)
    {
        if (IsHanging)
        {
            return;
        }

        var all = random.NextBool(0.25);
        Count(all ? "all disks hang for long" : "disk hangs for long", all ? 0 : machine.Number);
        _hanging++;
        IReadOnlyList<SimMachine> hanging = all ? world.Machines : [machine];
        foreach (var each in hanging)
        {
            each.Drive.Stick();
        }

        world.Timeline.After(TimeSpan.FromSeconds(random.NextInt(11, 240)), () =>
        {
            foreach (var each in hanging)
            {
                each.Drive.Unstick();
            }

            _hanging--;
        });
    }

    /// <summary>Gives up the disk that is not mounted, as the machine's member has started without it.</summary>
    public void LeaveUnmounted(SimMachine machine) => _unmounted.Remove(machine);

    /// <summary>Acts as an operator who reads why a member does not start: mounts the missing disk, or replaces the member.</summary>
    /// <returns>Whether the disk is restored, so that the member can continue.</returns>
    public bool MountAgain(SimMachine machine)
    {
        if (!_unmounted.Remove(machine, out var before))
        {
            return false;
        }

        machine.Kill();
        machine.Disk.PutBack(before, DataOf(machine), asFiles: false);
        machine.Repaired();
        world.Trace?.Write($"n{machine.Number} gets its original disk back");
        return true;
    }

    /// <summary>Rolls most machines back at once, each to its own copy, so that a majority loses writes. Happens at most once in a run.</summary>
    public void GoBackTogether(SimMachine machine)
    {
        if (_mostWentBack || world.Machines.Any(IsUnsure))
        {
            return;
        }

        // A copy from before a readmission belongs to a removed member. With it, a majority would have no usable data, which needs kvactors recover.
        foreach (var (owner, copies) in _copies)
        {
            copies.RemoveAll(copy => copy.Member != owner.Self);
        }

        var back = world.Machines.Where(each => world.IsMember(each) && CopyOf(each) is not null).ToList();
        if (back.Count * 2 <= world.Members.Count)
        {
            return;
        }

        if (back.Count > 2 && random.NextBool(0.8))
        {
            back.RemoveAt(random.NextInt(back.Count));
        }

        _mostWentBack = true;
        HaveAllGoneBack = back.Count == world.Members.Count;
        foreach (var each in back)
        {
            End(each);
            GoBack(each, CopyOf(each)!, "old disk, with others", _parts[0]);
        }

        // The member that kept its data may be away until the others have found each other.
        if (random.NextBool(0.5))
        {
            world.Machines.Except(back).FirstOrDefault(world.IsMember)?.Kill();
        }
    }

    /// <summary>
    /// An image is indistinguishable from the disk, and restored files keep their dates. An image that no member could detect is not restored: the
    /// only member that knew its later promises would have forgotten them, and the others would have to trust it, as after any power failure.
    /// </summary>
    private void GoBack(SimMachine machine, Copied copy, string what, string part)
    {
        var asFiles = random.NextBool(0.5) || (part.Length == 0 && !IsKnownToBeOld(machine, copy));
        if (asFiles && part.Length == 0)
        {
            PutFilesBack(machine, copy, what);
        }
        else
        {
            Count(asFiles ? $"{what}, copied back" : what, machine.Number);
            machine.Disk.PutBack(copy.Parts[part], DataOf(machine) + part, asFiles);
        }

        Forgot(machine, part.Length == 0 ? copy.Kept : 0);
    }

    /// <summary>Writes a copy's files back as new files, or over the existing files.</summary>
    private void PutFilesBack(SimMachine machine, Copied copy, string what)
    {
        // Old and new files may be inconsistent, and the member then refuses to start. Avoid that for a majority, which could not be repaired.
        if (!_mostWentBack && HasNewerRecord(machine, copy) && random.NextBool(0.3))
        {
            Count($"{what}, copied over the files", machine.Number);
            machine.Disk.PutOver(copy.Parts[_parts[0]], DataOf(machine));
            return;
        }

        Count($"{what}, copied back", machine.Number);
        machine.Disk.PutBack(copy.Parts[_parts[0]], DataOf(machine), asFiles: true);
    }

    private bool MayForget(SimMachine machine)
    {
        if (!world.IsMember(machine) || machine.HasForgotten || machine.LastRaft is null && machine.Process?.Raft is null)
        {
            return false;
        }

        var voters = world.Members.All.Count(static member => !member.IsLearner);
        return (world.Machines.Count(each => each != machine && IsUnsure(each)) + 1) * 2 < voters;
    }

    /// <summary>A member whose disk had an accident may have lost nothing. It knows that only once it has met the others and recorded the outcome.</summary>
    public bool IsUnsure(SimMachine machine)
    {
        var isNew = world.Setup.Plan.Faults.HasFlag(FaultKinds.Absences) && (machine.Self is null || !MayVoteFreely(machine));
        if (machine.HasForgotten || machine.NeedsHelp || isNew)
        {
            return true;                                       // an initial member that has not met the others may have lost everything
        }

        if (_unsure.Contains(machine) && machine.IsServing && MayVoteFreely(machine) && !HasForgottenRun(machine))
        {
            _unsure.Remove(machine);
        }

        return _unsure.Contains(machine);
    }

    private static bool MayVoteFreely(SimMachine machine) => RecordOf(machine) is { Doubt: null, LeastLogForVote: (0, 0) };

    /// <summary>Whether another member knows a run that this member's record lacks. It will be in doubt again when they meet.</summary>
    private bool HasForgottenRun(SimMachine machine)
    {
        var own = RecordOf(machine)!.Incarnations;
        var records = world.Machines.Where(each => each != machine && world.IsMember(each)).Select(RecordOf).OfType<IncarnationRecord>();
        var known = records.SelectMany(record => record.Peers.GetValueOrDefault(machine.Self!.Value.Value, []));
        return known.Any(incarnation => incarnation > own[0] && !own.Contains(incarnation));
    }

    /// <summary>Whether every other member has recorded on disk that this member ran after the copy was taken.</summary>
    private bool IsKnownToBeOld(SimMachine machine, Copied copy) =>
        machine.Self is { } self && world.Machines.Where(each => each != machine && world.IsMember(each))
            .All(other => RecordOf(other) is { } record && record.Peers.TryGetValue(self.Value, out var incarnations) && incarnations[^1] > copy.Incarnation);

    /// <summary>Whether the member has written its record of runs since the copy was taken. Until then, no durable state would differ from the copy.</summary>
    private static bool HasNewerRecord(SimMachine machine, Copied copy) => machine.Disk.FileExists(RecordPathOf(machine))
        && copy.Parts[_parts[0]].Files.FirstOrDefault(static file => file is { Directory: "/member", Name: "kvactors-run" }) is { } copied
        && copied.Born != machine.Disk.IdentityOf(RecordPathOf(machine)).Born;

    private static string RecordPathOf(SimMachine machine) => $"{DataOf(machine)}/member/kvactors-run";

    /// <summary>Reads the record of incarnations on a machine's disk; null if there is none.</summary>
    public static IncarnationRecord? RecordOf(SimMachine machine)
    {
        var path = RecordPathOf(machine);
        return machine.Disk.FileExists(path) ? IncarnationRecordJson.FromJson(machine.Disk.ReadAll(path)) : null;
    }

    private void End(SimMachine machine)
    {
        if (random.NextBool(0.5))
        {
            machine.Kill();
        }
        else
        {
            machine.PowerFail();
        }

        machine.Disk.CrashAfter = long.MaxValue;               // it was due to lose power, but was already down
    }

    private void Forgot(SimMachine machine, ulong kept)
    {
        _unmounted.Remove(machine);
        _unsure.Add(machine);
        world.Checker!.Forgot(machine.Self!.Value.Value, kept);
        _log[^1] += $", log up to {kept} of {world.Checker.Committed}";
        world.Trace?.Write(_log[^1]);
    }

    private void Count(string what, int machine)
    {
        count(what, machine);
        _log.Add(string.Create(CultureInfo.InvariantCulture, $"{(machine == 0 ? "" : $"n{machine} ")}{what} at {world.Timeline.Now / 1e7:F3} s"));
    }

    private ulong HeldBy(SimMachine machine) =>
        (machine.Process?.Raft ?? machine.LastRaft) is { } core && world.Checker is { } checker ? checker.HeldBy(core) : 0;

    private Copied? CopyOf(SimMachine machine)
    {
        if (!_copies.TryGetValue(machine, out var copies))
        {
            return null;
        }

        copies.RemoveAll(copy => copy.Disk != machine.Disk);
        return copies.Count == 0 ? null : copies[random.NextInt(copies.Count)];
    }

    private static string DataOf(SimMachine machine) => $"/n{machine.Number}";

    private string AnyOf(IEnumerable<string> files)
    {
        var all = files.ToList();
        return all[random.NextInt(all.Count)];
    }

    /// <summary>A copy of a machine's data directory, and of its parts.</summary>
    /// <param name="Disk">The disk that was copied. A reinstalled machine has another disk.</param>
    /// <param name="Parts">The files, by their path below the data directory.</param>
    /// <param name="Kept">Index of the last committed entry in it.</param>
    /// <param name="Incarnation">The member's latest incarnation that it knows of.</param>
    private sealed record Copied(SimDisk Disk, IReadOnlyDictionary<string, SimDiskCopy> Parts, ulong Kept, ulong Incarnation)
    {
        /// <summary>The incarnation recorded beside the log, which distinguishes it from a log of another run.</summary>
        public ulong LogIncarnation { get; init; }

        /// <summary>The id that the machine's member had.</summary>
        public NodeId? Member { get; init; }
    }
}
