using Kv.Actors.Model;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.Wal;
using Kv.Simulation.Machines;
using Kv.Testing;

namespace Kv.Simulation.Faults;

/// <summary>Injects failures of disks.</summary>
internal sealed class DiskFaults(SimWorld world, Prng random, Action<string, int> count)
{
    private readonly List<(SimMachine Machine, SimDisk Disk, string Path, int Offset, byte[] Was, byte[] Around)> _rotten = [];

    /// <summary>Cuts the power during one of the next operations, which may be left half done.</summary>
    public void CutPowerWithin(SimMachine machine)
    {
        count("power failure within a disk operation", machine.Number);
        machine.Disk.CrashAfter = machine.Disk.Operations + random.NextInt(60);
    }

    /// <summary>Makes one of the next syncs fail, with the loss of its data.</summary>
    public void FailSync(SimMachine machine)
    {
        count("failing sync", machine.Number);
        machine.Disk.FailSyncsOnly = true;
        machine.Disk.FailAt = machine.Disk.Syncs + 1 + random.NextInt(20);
    }

    /// <summary>Makes one of the next operations fail.</summary>
    public void FailAny(SimMachine machine)
    {
        count("EIO", machine.Number);
        machine.Disk.FailSyncsOnly = false;
        machine.Disk.FailAt = machine.Disk.Operations + 1 + random.NextInt(40);
    }

    /// <summary>Fills the disk, and frees the space again later.</summary>
    public void Fill(SimMachine machine)
    {
        count("full disk", machine.Number);
        machine.Disk.CapacityBytes = machine.Disk.UsedBytes + random.NextInt(20_000);
        var disk = machine.Disk;
        world.Timeline.After(TimeSpan.FromMilliseconds(random.NextInt(100, 8000)), () => disk.CapacityBytes = long.MaxValue);
    }

    /// <summary>Makes the disk hang for a while.</summary>
    public void Stick(SimMachine machine)
    {
        count("stuck disk", machine.Number);
        machine.Drive.Stick();
        world.Timeline.After(TimeSpan.FromMilliseconds(random.NextInt(10, 100 << random.NextInt(9))), machine.Drive.Unstick);
    }

    /// <summary>Slows the disk down for a while.</summary>
    public void Slow(SimMachine machine)
    {
        count("slow disk", machine.Number);
        machine.Drive.Slowest = TimeSpan.FromMilliseconds(5 << random.NextInt(7));
        world.Timeline.After(TimeSpan.FromMilliseconds(random.NextInt(500, 8000)), machine.Drive.BeNormal);
    }

    /// <summary>
    /// Flips one bit of one file, makes it unreadable, or wipes the end of the log, while its machine is down; only on one machine at a time, so that a
    /// majority has good copies.
    /// </summary>
    public void Rot(SimMachine machine)
    {
        if (world.Members.All.Count(static member => !member.IsLearner) < 3 || _rotten.Exists(rot => rot.Machine != machine))
        {
            return;
        }

        machine.PowerFail();
        var disk = machine.Disk;
        var files = disk.Files().Where(static path => Path.GetExtension(path) is ".kvwal" or ".db" or CheckpointFile.ManifestSuffix).ToList();
        var segments = StoredFiles.Manifests(machine).SelectMany(static listed => listed ?? []).ToList();
        var segment = segments.Count == 0 ? null : segments[random.NextInt(segments.Count)];
        var segmentPath = $"{StoredFiles.DirectoryOf(machine)}/{segment?.Name}";
        if (disk.FileExists(segmentPath))
        {
            files.Add(segmentPath);
        }

        // After the recorded end of the log, damage looks like a torn write.
        var newest = files.Where(static path => path.EndsWith(".kvwal", StringComparison.Ordinal)).Max(StringComparer.Ordinal);
        var syncedBytes = SyncedBytesOf(machine, newest);
        if (newest is not null && syncedBytes <= SegmentHeader.Bytes)
        {
            files.Remove(newest);
        }

        if (files.Count == 0)
        {
            return;
        }

        var path = files[random.NextInt(files.Count)];
        var bytes = disk.ReadAll(path);
        if (bytes.Length == 0)
        {
            return;
        }

        if (path == newest)
        {
            WipeEnd(machine, path, random.NextInt(SegmentHeader.Bytes, syncedBytes));
            return;
        }

        // A start does not read all values of a segment. FileDamage damages those.
        var first = path == segmentPath ? (int)segment!.IndexOffset : 0;
        var (offset, bit, isUnreadable) = (random.NextInt(first, bytes.Length), (byte)(1 << random.NextInt(8)), random.NextBool(0.3));
        count(isUnreadable ? "unreadable sector" : "bit rot", machine.Number);
        world.Trace?.Write($"n{machine.Number} {path} at {offset}");
        byte[] was = [bytes[offset]];
        if (isUnreadable)
        {
            disk.MakeUnreadable(path, offset);
        }
        else
        {
            bytes[offset] ^= bit;
            disk.Overwrite(path, bytes);
        }

        machine.IsRotten = true;
        _rotten.Add((machine, disk, path, offset, was, Around(bytes, offset)));
    }

    /// <summary>Repairs all disks, and restores corrupted data as if from a copy.</summary>
    public void End()
    {
        foreach (var machine in world.Machines)
        {
            machine.Drive.Unstick();
            machine.Drive.BeNormal();
            machine.Disk.CrashAfter = machine.Disk.FailAt = machine.Disk.CapacityBytes = long.MaxValue;
        }

        foreach (var (machine, disk, path, offset, was, around) in Enumerable.Reverse(_rotten))      // in reverse order: two may be close together
        {
            if (machine.IsServing || machine.Disk != disk)
            {
                continue;
            }

            machine.Kill();
            // A manifest is set aside only if the older one is usable, and its own segments may have been deleted since.
            if (!CheckpointFile.IsManifest(path) && disk.FileExists(path + CheckpointFile.BrokenSuffix))
            {
                disk.Rename(path + CheckpointFile.BrokenSuffix, path);
            }

            if (!disk.FileExists(path))
            {
                continue;
            }

            var bytes = disk.ReadAll(path);
            if (offset >= bytes.Length || !Around(bytes, offset).AsSpan().SequenceEqual(around))
            {
                continue;     // written over since
            }

            was.CopyTo(bytes, offset);
            disk.Overwrite(path, bytes);
        }

        _rotten.Clear();
    }

    /// <summary>Returns how much of the log's newest segment is recorded as synced.</summary>
    private static int SyncedBytesOf(SimMachine machine, string? newest)
    {
        var directory = $"/{machine.Name}/member/wal";
        var synced = SyncedEnd.Read(machine.Disk, SyncedEnd.PathIn(directory));
        return synced is { } end && WalDirectory.SegmentPath(directory, end.Sequence) == newest ? (int)end.Offset : 0;
    }

    private void WipeEnd(SimMachine machine, string path, int offset)
    {
        count("end of the log wiped", machine.Number);
        world.Trace?.Write($"n{machine.Number} {path} from {offset}");
        var bytes = machine.Disk.ReadAll(path);
        var was = bytes[offset..];
        bytes.AsSpan(offset).Clear();
        machine.Disk.Overwrite(path, bytes);
        machine.IsRotten = true;
        _rotten.Add((machine, machine.Disk, path, offset, was, Around(bytes, offset)));
    }

    private static byte[] Around(byte[] bytes, int offset) => bytes[Math.Max(0, offset - 64)..Math.Min(bytes.Length, offset + 64)];
}
