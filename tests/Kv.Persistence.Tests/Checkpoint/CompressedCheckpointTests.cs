using System.IO.Compression;
using Akka.Persistence;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.Io;
using Kv.Persistence.Tests.Journal;
using Kv.Testing;
using static Kv.Persistence.Tests.Checkpoint.CheckpointTests;

namespace Kv.Persistence.Tests.Checkpoint;

public sealed class CompressedCheckpointTests
{
    [Fact]
    public void A_compressed_checkpoint_is_listed_and_unpacked()
    {
        var disk = new SimDisk(1);
        var path = Write(disk, new string('v', 3 << 20));
        var content = disk.ReadAll(path);
        Compress(disk, path);

        var entry = Assert.Single(CheckpointFile.List(disk, "/snap", Pid));
        Assert.Equal((path + ".gz", true), (entry.Path, entry.IsCompressed));
        Assert.Equal([CheckpointFile.IdOf(Pid)], CheckpointFile.ListIds(disk, "/snap"));
        Assert.Equal(path, CompressedCheckpoint.Unpack(disk, "/snap", entry).Path);
        Assert.Equal(content, disk.ReadAll(path));
        Assert.Single(disk.List("/snap"));
    }

    [Fact]
    public void Power_loss_at_every_operation_leaves_the_checkpoint_in_one_form_or_the_other()
    {
        var forms = new HashSet<bool>();
        for (var crash = 0; crash < 60; crash++)
        {
            var disk = new SimDisk(crash);
            Compress(disk, Write(disk, "v"));
            Crash(() => CompressedCheckpoint.Unpack(disk, "/snap", Assert.Single(CheckpointFile.List(disk, "/snap", Pid))));
            var entry = Assert.Single(CheckpointFile.List(disk, "/snap", Pid));
            forms.Add(entry.IsCompressed);
            entry = entry.IsCompressed ? CompressedCheckpoint.Unpack(disk, "/snap", entry) : entry;
            using var checkpoint = CheckpointFile.Open(disk, entry.Path);
            Assert.Equal("v"u8.ToArray(), checkpoint.Reader.Get(checkpoint.Reader.Bucket("key"u8)!, "k"u8));

            void Crash(Action work)
            {
                disk.CrashAfter = disk.Operations + (crash % 20);
                try
                {
                    work();
                }
                catch (SimCrashException)
                {
                    // the injected crash
                }

                disk.Crash();
                disk.CrashAfter = long.MaxValue;
                SnapshotCleanup.RemoveLeftovers(disk, "/snap");
            }
        }

        Assert.Equal(2, forms.Count);
    }

    [Fact]
    public async Task An_older_checkpoint_that_is_compressed_is_read_when_the_newest_is_damaged()
    {
        var disk = new SimDisk(1);
        await using var plugin = new Plugin(disk, hocon: "kv.persistence.snapshot-store.compress-from-bytes = 1");      // as set for 0.1.0
        for (var i = 1; i <= 3; i++)
        {
            await Save(plugin, i, new Source($"v{i}"));
        }

        Compress(disk, CheckpointFile.List(disk, "/snap", Pid)[^1].Path);
        Assert.Equal([(3, false), (2, true)], CheckpointFile.List(disk, "/snap", Pid).Select(static entry => (entry.SequenceNr, entry.IsCompressed)));

        Damage(disk, 3);
        using var older = Assert.IsType<OpenCheckpoint>((await Load(plugin, SnapshotSelectionCriteria.Latest))!.Snapshot);
        Assert.Equal((2, true), (older.Info.SequenceNr, older.IsFallback));
        Assert.Equal("v2"u8.ToArray(), older.Reader.Get(older.Reader.Bucket("key"u8)!, "k"u8));
    }

    /// <summary>Compresses a checkpoint as release 0.1.0 does.</summary>
    private static void Compress(SimDisk disk, string path)
    {
        using var packed = new MemoryStream();
        using (var gzip = new GZipStream(packed, CompressionLevel.Fastest))
        {
            gzip.Write(disk.ReadAll(path));
        }

        SmallFile.Write(disk, path + ".gz", packed.ToArray());
        disk.Delete(path);
        disk.SyncDirectory("/snap");
    }

    private static string Write(SimDisk disk, string value) => CheckpointFile.Write(disk, "/snap", new CheckpointInfo(Pid, 7, 9), new Source(value).WriteTo);
}
