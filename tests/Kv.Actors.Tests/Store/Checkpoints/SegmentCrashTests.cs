using System.IO.Compression;
using Kv.Actors.Apply;
using Kv.Persistence.Io;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Snapshots;

/// <summary>Injects a fault at every disk operation of a checkpoint, a rewrite, a migration and a transfer.</summary>
public sealed class SegmentCrashTests
{
    public enum Fault
    {
        /// <summary>Random parts of the unsynced data survive.</summary>
        PowerLoss,

        /// <summary>No unsynced data survives.</summary>
        PowerLossWithAllUnsynced,

        /// <summary>The process is killed, and the power fails after the next start.</summary>
        Kill,

        /// <summary>EIO, after which the member continues.</summary>
        IoError,

        /// <summary>EIO, then power loss.</summary>
        IoErrorAndPowerLoss,

        /// <summary>ENOSPC until the work has failed, after which the member continues.</summary>
        DiskFull,
    }

    public static TheoryData<Fault> Faults => [.. Enum.GetValues<Fault>()];

    [Theory]
    [MemberData(nameof(Faults))]
    public void A_checkpoint_that_adds_rewrites_and_deletes_segments_survives_a_fault_at_every_operation(Fault fault) => Enumerate(
        fault,
        static member =>
        {
            member.Put(18);
            member.Save();
            member.Put(7);
            member.Compact();
        },
        static member =>
        {
            member.Save();
            member.Idle();
            Assert.True(member.Segments.RewrittenBytes > 0);
        });

    [Theory]
    [MemberData(nameof(Faults))]
    public void A_migration_survives_a_fault_at_every_operation(Fault fault) => Enumerate(fault, WriteFormat1, static member => member.Idle());

    /// <summary>Regression: a write error while the file was unpacked counted as damage to it.</summary>
    [Theory]
    [MemberData(nameof(Faults))]
    public void A_migration_from_the_compressed_older_checkpoint_survives_a_fault_at_every_operation(Fault fault) => Enumerate(
        fault,
        static member =>
        {
            WriteFormat1(member);
            member.SetNewestAside();
        },
        static member =>
        {
            Assert.IsNotType<DamagedFileException>(Record.Exception(member.Start));
            if (member.IsRunning)
            {
                member.Idle();
            }
        });

    [Theory]
    [MemberData(nameof(Faults))]
    public void A_transfer_survives_a_fault_at_every_operation(Fault fault)
    {
        var leader = new SegmentMember();
        leader.Put(18);
        leader.Save();
        Enumerate(
            fault,
            static member =>
            {
                member.Version = 1;
                member.Put(2);
                member.Save();
                member.Version = DataVersion.HasSegments;
            },
            member => member.Receive(leader),
            retry: true);
    }

    /// <summary>Writes two checkpoints of format 1, and compresses the older one as release 0.1.0 does.</summary>
    private static void WriteFormat1(SegmentMember member)
    {
        member.Version = 1;
        member.Put(14);
        member.Save();
        member.Put(2);
        member.Save();
        member.Version = DataVersion.HasSegments;
        var older = member.Saved[1].Path;
        using var packed = new MemoryStream();
        using (var gzip = new GZipStream(packed, CompressionLevel.Fastest))
        {
            gzip.Write(member.Disk.ReadAll(older));
        }

        member.Disk.Delete(older);
        member.Disk.Overwrite(older + ".gz", packed.ToArray());
    }

    private static void Enumerate(Fault fault, Action<SegmentMember> prepare, Action<SegmentMember> work, bool retry = false)
    {
        var undisturbed = new SegmentMember();
        prepare(undisturbed);
        var first = undisturbed.Disk.Operations + 1;
        work(undisturbed);
        var operations = (int)(undisturbed.Disk.Operations - first + 1);
        Assert.True(operations >= 15, $"only {operations} operations");
        for (var seed = 0; seed < operations * TestLength.Of(1, 8); seed++)
        {
            try
            {
                var member = new SegmentMember(seed, memoryBytes: (seed + (seed / operations)) % 2 == 0 ? 0 : 1 << 30);
                prepare(member);
                Disturb(member, fault, first + (seed % operations), work);
                member.AssertWhole();
                if (retry && member.Root.AppliedIndex < undisturbed.Root.AppliedIndex)
                {
                    work(member);
                }

                Assert.Equal(undisturbed.Root.AppliedIndex, member.Root.AppliedIndex);
                member.Put(1);
                member.Save();
                member.Idle();
                member.AssertNoGarbage();
                member.Disk.Crash(keepNothing: true);
                member.Start();
                member.AssertWhole();
            }
            catch (Exception failure)
            {
                throw new InvalidOperationException($"seed {seed}: {fault} at operation {seed % operations} of {operations}", failure);
            }
        }
    }

    private static void Disturb(SegmentMember member, Fault fault, long at, Action<SegmentMember> work)
    {
        var disk = member.Disk;
        disk.CrashAfter = fault is Fault.PowerLoss or Fault.PowerLossWithAllUnsynced or Fault.Kill ? at - 1 : long.MaxValue;
        disk.FailAt = fault is Fault.IoError or Fault.IoErrorAndPowerLoss ? at : long.MaxValue;
        member.FullFrom = fault is Fault.DiskFull ? at : long.MaxValue;
        var failure = Record.Exception(() => work(member));
        Assert.True(failure is null or IOException, failure?.ToString());
        Assert.True(fault is Fault.DiskFull || disk.HasCrashed || disk.Failures == 1, "the fault did not occur");
        member.FullFrom = long.MaxValue;
        if (fault is Fault.Kill)
        {
            disk.Kill();
            member.Start();
        }

        if (fault is not (Fault.IoError or Fault.DiskFull))
        {
            disk.Crash(keepNothing: fault is Fault.PowerLossWithAllUnsynced);
            member.Start();
        }
        else if (!member.IsRunning)
        {
            member.Start();
        }
    }
}
