using System.IO.Compression;
using Akka.Persistence;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.Io;
using Kv.Persistence.Tests.Journal;
using Kv.Testing;
using Microsoft.Extensions.Time.Testing;
using static Kv.Persistence.Tests.Checkpoint.CheckpointTests;

namespace Kv.Persistence.Tests.Checkpoint;

public sealed class CompressedCheckpointTests
{
    /// <summary>Earlier releases cannot read a compressed checkpoint, but <c>gunzip</c> converts it for them.</summary>
    [Fact]
    public void A_compressed_checkpoint_is_the_file_itself_in_gzips_format()
    {
        var disk = new SimDisk(1);
        var path = Write(disk, new string('v', 3 << 20));
        var content = disk.ReadAll(path);
        Assert.True(CompressedCheckpoint.TryWrite(disk, path, static () => true));
        CompressedCheckpoint.Replace(disk, "/snap", path);

        var entry = Assert.Single(CheckpointFile.List(disk, "/snap", Pid));
        Assert.Equal((path + ".gz", true), (entry.Path, entry.IsCompressed));
        Assert.Equal([CheckpointFile.IdOf(Pid)], CheckpointFile.ListIds(disk, "/snap"));
        using var unzipped = new MemoryStream();
        using (var gzip = new GZipStream(new MemoryStream(disk.ReadAll(entry.Path)), CompressionMode.Decompress))
        {
            gzip.CopyTo(unzipped);
        }

        Assert.Equal(content, unzipped.ToArray());
        Assert.Equal(path, CompressedCheckpoint.Unpack(disk, "/snap", entry).Path);
        Assert.Equal(content, disk.ReadAll(path));
        Assert.Single(disk.List("/snap"));
    }

    [Fact]
    public void An_incompressible_checkpoint_is_left_unchanged()
    {
        var disk = new SimDisk(1);
        var value = new byte[10 << 20];
        new Random(1).NextBytes(value);
        var path = CheckpointFile.Write(disk, "/snap", new CheckpointInfo(Pid, 7, 9), writer =>
        {
            writer.BeginBucket("key"u8);
            writer.Add("k"u8, value);
            writer.EndBucket();
        });
        var pieces = 0;
        Assert.False(CompressedCheckpoint.TryWrite(disk, path, () => ++pieces > 0));
        Assert.InRange(pieces, 1, 9);                          // detected without reading the whole file
        Assert.Equal(path, "/snap/" + Assert.Single(disk.List("/snap")));
    }

    [Fact]
    public void A_damaged_checkpoint_is_not_compressed()
    {
        var disk = new SimDisk(1);
        var path = Write(disk, "v");
        Damage(disk, 7);
        Assert.Equal(path, Assert.Throws<DamagedFileException>(() => CompressedCheckpoint.TryWrite(disk, path, static () => true)).File);
        Assert.Single(disk.List("/snap"));
    }

    [Fact]
    public void Power_loss_at_every_operation_leaves_the_checkpoint_in_one_form_or_the_other()
    {
        var forms = new HashSet<bool>();
        for (var crash = 0; crash < 60; crash++)
        {
            var disk = new SimDisk(crash);
            var path = Write(disk, "v");
            Crash(() =>
            {
                CompressedCheckpoint.TryWrite(disk, path, static () => true);
                CompressedCheckpoint.Replace(disk, "/snap", path);
            });
            var entry = Assert.Single(CheckpointFile.List(disk, "/snap", Pid));
            forms.Add(entry.IsCompressed);
            if (entry.IsCompressed)
            {
                Crash(() => CompressedCheckpoint.Unpack(disk, "/snap", entry));
                entry = Assert.Single(CheckpointFile.List(disk, "/snap", Pid));
                entry = entry.IsCompressed ? CompressedCheckpoint.Unpack(disk, "/snap", entry) : entry;
            }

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
    public async Task The_older_checkpoint_is_compressed_after_a_while_and_read_when_the_newest_is_damaged()
    {
        var (disk, clock) = (new SimDisk(1), new FakeTimeProvider());
        await using var plugin = new Plugin(disk, hocon: "kv.persistence.snapshot-store.compress-from-bytes = 1", clock: clock);
        for (var i = 1; i <= 3; i++)
        {
            await Save(plugin, i, new Source($"v{i}"));
        }

        Assert.True(SpinWait.SpinUntil(
            () =>
            {
                clock.Advance(TimeSpan.FromSeconds(1));
                return CheckpointFile.List(disk, "/snap", Pid)[^1].IsCompressed && disk.List("/snap").Count == 2;
            },
            Plugin.Patience));
        Assert.Equal([(3, false), (2, true)], CheckpointFile.List(disk, "/snap", Pid).Select(static entry => (entry.SequenceNr, entry.IsCompressed)));

        Damage(disk, 3);
        using var older = Assert.IsType<OpenCheckpoint>((await Load(plugin, SnapshotSelectionCriteria.Latest))!.Snapshot);
        Assert.Equal((2, true), (older.Info.SequenceNr, older.IsFallback));
        Assert.Equal("v2"u8.ToArray(), older.Reader.Get(older.Reader.Bucket("key"u8)!, "k"u8));
    }

    private static string Write(SimDisk disk, string value) => CheckpointFile.Write(disk, "/snap", new CheckpointInfo(Pid, 7, 9), new Source(value).WriteTo);
}
