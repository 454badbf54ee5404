using System.Threading.Channels;
using Akka.Persistence;
using Kv.Persistence.Bolt;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.Io;
using Kv.Persistence.Plugins;
using Kv.Persistence.Tests.Journal;
using Kv.Persistence.Threading;
using Kv.Testing;

namespace Kv.Persistence.Tests.Checkpoint;

public sealed class CheckpointTests
{
    internal const string Pid = "p";
    private static readonly DateTime Start = new(2026, 1, 1, 0, 0, 0, DateTimeKind.Utc);

    internal sealed class Source(string value) : ICheckpointSource
    {
        public void WriteTo(BoltWriter writer)
        {
            writer.BeginBucket("key"u8);
            writer.Add("k"u8, System.Text.Encoding.UTF8.GetBytes(value));
            writer.EndBucket();
        }
    }

    [Fact]
    public void Every_truncation_and_every_flipped_bit_of_a_checkpoint_is_detected()
    {
        var disk = new SimDisk(1);
        var path = CheckpointFile.Write(disk, "/snap", new CheckpointInfo(Pid, 7, 9), new Source("v").WriteTo);
        var file = disk.ReadAll(path);
        using (var checkpoint = CheckpointFile.Open(disk, path))
        {
            Assert.Equal(new CheckpointInfo(Pid, 7, 9), checkpoint.Info);
        }

        Assert.Equal("/snap/0000000000000007-0000000000000009-" + $"{Kv.Persistence.Io.Crc32C.Compute("p"u8):x8}.db", path);
        Assert.Equal(32, file.Length % 512);
        for (var length = 0; length < file.Length; length += 37)
        {
            Refused(file[..length]);
        }

        Refused(file[..^1]);
        Refused(file[..^32]);

        // Every bit of the parts that hold anything, every 64th of the zeros between.
        for (var bit = 0; bit < file.Length * 8; bit += file[bit / 8] == 0 && bit % 8 == 0 ? 64 : 1)
        {
            var flipped = file.ToArray();
            flipped[bit / 8] ^= (byte)(1 << (bit % 8));
            Refused(flipped);
        }

        void Refused(byte[] damaged)
        {
            disk.Overwrite(path, damaged);
            Assert.Equal(path, Assert.Throws<DamagedFileException>(() => CheckpointFile.Open(disk, path)).File);
        }
    }

    /// <summary>Otherwise the partial checkpoint fills the disk until the next attempt, and the log fails for lack of space.</summary>
    [Fact]
    public void A_checkpoint_that_runs_out_of_space_deletes_its_partial_file()
    {
        var disk = new SimDisk(1);
        CheckpointFile.Write(disk, "/snap", new CheckpointInfo(Pid, 7, 9), new Source("v").WriteTo);
        var (files, used) = (disk.List("/snap"), disk.UsedBytes);
        disk.CapacityBytes = used + (1 << 20);
        Assert.Throws<DiskFullException>(() =>
            CheckpointFile.Write(disk, "/snap", new CheckpointInfo(Pid, 8, 10), new Source(new string('v', 4 << 20)).WriteTo));
        Assert.Equal((string.Join(' ', files), used), (string.Join(' ', disk.List("/snap")), disk.UsedBytes));
    }

    [Fact]
    public void Power_loss_at_every_operation_leaves_the_old_checkpoint_or_the_new_one()
    {
        for (var crash = 0; crash < 40; crash++)
        {
            var disk = new SimDisk(crash);
            CheckpointFile.Write(disk, "/snap", new CheckpointInfo(Pid, 1, 1), new Source("old").WriteTo);
            disk.CrashAfter = disk.Operations + (crash % 20);
            var saved = true;
            try
            {
                CheckpointFile.Write(disk, "/snap", new CheckpointInfo(Pid, 2, 2), new Source("new").WriteTo);
            }
            catch (SimCrashException)
            {
                saved = false;
            }

            disk.Crash();
            SnapshotCleanup.RemoveLeftovers(disk, "/snap");
            var newest = CheckpointFile.List(disk, "/snap", Pid)[0];
            using var checkpoint = CheckpointFile.Open(disk, newest.Path);
            Assert.True(checkpoint.Info.SequenceNr == 2 || !saved, $"crash {crash}");
        }
    }

    /// <summary>The log's sync waits for the checkpoint's pending writes, so these must never exceed one step.</summary>
    [Fact]
    public void A_checkpoint_reaches_the_disk_in_small_steps()
    {
        var (waiting, most) = (0L, 0L);
        var disk = new SimDisk(1)
        {
            Observer = (_, what, _, bytes) =>
            {
                waiting = what == "sync" ? 0 : waiting + bytes;
                most = Math.Max(most, waiting);
            },
        };
        var value = new byte[100_000];
        var path = CheckpointFile.Write(disk, "/snap", new CheckpointInfo(Pid, 7, 9), writer =>
        {
            writer.BeginBucket("key"u8);
            for (var i = 0; i < 200; i++)
            {
                writer.Add(System.Text.Encoding.UTF8.GetBytes($"{i:d4}"), value);
            }

            writer.EndBucket();
        });
        Assert.True(disk.ReadAll(path).Length > 15 * SteadilySyncedStream.StepBytes);
        Assert.InRange(most, SteadilySyncedStream.StepBytes, SteadilySyncedStream.StepBytes + (512 << 10));
    }

    [Fact]
    public void The_policy_keeps_write_amplification_and_replay_bounded()
    {
        var policy = new CheckpointPolicy(MinLogBytes: 100, LogToState: 0.5, MaxEvents: 10);
        Assert.False(policy.IsDue(99, 0, 9));
        Assert.True(policy.IsDue(100, 200, 9));
        Assert.False(policy.IsDue(100, 201, 9));
        Assert.True(policy.IsDue(0, 1000, 10));
    }

    // The following tests apply the rules of Akka's snapshot store TCK, through its protocol messages.
    internal static async Task Save(Plugin plugin, long number, object snapshot)
    {
        plugin.Snapshots.Tell(new SaveSnapshot(new SnapshotMetadata(Pid, number, Start.AddSeconds(number)), snapshot), plugin.Probe);
        Assert.Equal(number, (await plugin.Expect<SaveSnapshotSuccess>()).Metadata.SequenceNr);
    }

    internal static async Task<SelectedSnapshot?> Load(Plugin plugin, SnapshotSelectionCriteria criteria, long to = long.MaxValue, string pid = Pid)
    {
        plugin.Snapshots.Tell(new LoadSnapshot(pid, criteria, to), plugin.Probe);
        return (await plugin.Expect<LoadSnapshotResult>()).Snapshot;
    }

    [Fact]
    public async Task Snapshots_are_selected_by_number_and_time_and_survive_a_restart()
    {
        var disk = new SimDisk(1);
        await using (var plugin = new Plugin(disk))
        {
            Assert.Null(await Load(plugin, SnapshotSelectionCriteria.Latest));
            for (var i = 1; i <= 5; i++)
            {
                await Save(plugin, i, $"s-{i}");
            }
        }

        disk.Crash();
        await using var again = new Plugin(disk);
        Assert.Equal("s-5", (await Load(again, SnapshotSelectionCriteria.Latest))!.Snapshot);
        Assert.Equal("s-3", (await Load(again, new SnapshotSelectionCriteria(3)))!.Snapshot);
        Assert.Equal("s-2", (await Load(again, SnapshotSelectionCriteria.Latest, 2))!.Snapshot);
        Assert.Equal("s-3", (await Load(again, new SnapshotSelectionCriteria(long.MaxValue, Start.AddSeconds(3))))!.Snapshot);
        Assert.Null(await Load(again, new SnapshotSelectionCriteria(long.MaxValue, Start)));
        Assert.Null(await Load(again, SnapshotSelectionCriteria.Latest, pid: "other"));
        var loaded = await Load(again, SnapshotSelectionCriteria.Latest);
        Assert.Equal(new SnapshotMetadata(Pid, 5, Start.AddSeconds(5)), loaded!.Metadata);
    }

    [Fact]
    public async Task Snapshots_are_deleted_singly_with_or_without_time_and_by_criteria_and_overwritten()
    {
        await using var plugin = new Plugin(new SimDisk(1));
        for (var i = 1; i <= 5; i++)
        {
            await Save(plugin, i, $"s-{i}");
        }

        await Save(plugin, 5, "again");
        Assert.Equal("again", (await Load(plugin, SnapshotSelectionCriteria.Latest))!.Snapshot);
        plugin.Snapshots.Tell(new DeleteSnapshot(new SnapshotMetadata(Pid, 5, DateTime.MinValue)), plugin.Probe);
        await plugin.Expect<DeleteSnapshotSuccess>();
        Assert.Equal("s-4", (await Load(plugin, SnapshotSelectionCriteria.Latest))!.Snapshot);
        plugin.Snapshots.Tell(new DeleteSnapshots(Pid, new SnapshotSelectionCriteria(3)), plugin.Probe);
        await plugin.Expect<DeleteSnapshotsSuccess>();
        Assert.Equal("s-4", (await Load(plugin, SnapshotSelectionCriteria.Latest))!.Snapshot);
        Assert.Null(await Load(plugin, new SnapshotSelectionCriteria(3)));
    }

    /// <summary>Delays the start of saves until the test allows it, and reports when one is waiting.</summary>
    private sealed class HeldSaves : BackgroundExecutor
    {
        private readonly Channel<Action> _held = Channel.CreateUnbounded<Action>();

        public int Waiting => _held.Reader.Count;

        public override Task<T> Run<T>(string name, Func<T> work, CancellationToken cancel)
        {
            if (name != "checkpoint")
            {
                return base.Run(name, work, cancel);
            }

            var done = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
            _held.Writer.TryWrite(() => done.SetResult(work()));
            return done.Task;
        }

        public async Task Begin()
        {
            using var patience = new CancellationTokenSource(Plugin.Patience);
            (await _held.Reader.ReadAsync(patience.Token))();
        }
    }

    /// <summary>Akka abandons a save after its call-timeout but lets it keep running. The next save of the same number must not overlap it.</summary>
    [Fact]
    public async Task Saves_of_one_id_run_sequentially_in_request_order()
    {
        var executor = new HeldSaves();
        await using var plugin = new Plugin(new SimDisk(1), executor);
        foreach (var (state, second) in new[] { ("first", 2), ("second", 1) })
        {
            plugin.Snapshots.Tell(new SaveSnapshot(new SnapshotMetadata(Pid, 7, Start.AddSeconds(second)), state), plugin.Probe);
        }

        Assert.Null(await Load(plugin, SnapshotSelectionCriteria.Latest));   // by now, an earlier save would have started if saves ran concurrently
        Assert.Equal(1, executor.Waiting);
        await executor.Begin();
        await plugin.Expect<SaveSnapshotSuccess>();
        Assert.Equal("first", (await Load(plugin, SnapshotSelectionCriteria.Latest))!.Snapshot);
        await executor.Begin();
        await plugin.Expect<SaveSnapshotSuccess>();
        Assert.Equal("second", (await Load(plugin, SnapshotSelectionCriteria.Latest))!.Snapshot);
    }

    [Fact]
    public async Task Many_saves_of_one_number_at_once_leave_the_last()
    {
        var disk = new SimDisk(1);
        await using var plugin = new Plugin(disk);
        for (var round = 0; round < 50; round++)
        {
            for (var i = 1; i <= 4; i++)
            {
                plugin.Snapshots.Tell(new SaveSnapshot(new SnapshotMetadata(Pid, 7, Start.AddTicks(i)), $"{round}-{i}"), plugin.Probe);
            }

            for (var i = 1; i <= 4; i++)
            {
                await plugin.Expect<SaveSnapshotSuccess>();
            }

            Assert.Equal($"{round}-4", (await Load(plugin, SnapshotSelectionCriteria.Latest))!.Snapshot);
            Assert.Single(CheckpointFile.List(disk, "/snap", Pid));
        }
    }

    [Fact]
    public async Task Checkpoints_load_as_images_two_are_kept_and_a_damaged_checkpoint_is_skipped()
    {
        var disk = new SimDisk(1);
        await using var plugin = new Plugin(disk);
        for (var i = 1; i <= 4; i++)
        {
            await Save(plugin, i, new Source($"v{i}"));
        }

        var files = CheckpointFile.List(disk, "/snap", Pid);
        Assert.Equal([4, 3], files.Select(f => f.SequenceNr));
        using (var checkpoint = Assert.IsType<OpenCheckpoint>((await Load(plugin, SnapshotSelectionCriteria.Latest))!.Snapshot))
        {
            Assert.Equal("v4"u8.ToArray(), checkpoint.Reader.Get(checkpoint.Reader.Bucket("key"u8)!, "k"u8));
        }

        Damage(disk, 4);
        using var older = Assert.IsType<OpenCheckpoint>((await Load(plugin, SnapshotSelectionCriteria.Latest))!.Snapshot);
        Assert.Equal("v3"u8.ToArray(), older.Reader.Get(older.Reader.Bucket("key"u8)!, "k"u8));
    }

    /// <summary>Otherwise a member fails at every start, although it has an older valid checkpoint and the whole log since then.</summary>
    [Fact]
    public async Task A_checkpoint_with_an_unreadable_sector_is_skipped()
    {
        var disk = new SimDisk(1);
        await using var plugin = new Plugin(disk);
        for (var i = 1; i <= 2; i++)
        {
            await Save(plugin, i, new Source($"v{i}"));
        }

        disk.MakeUnreadable(CheckpointFile.List(disk, "/snap", Pid)[0].Path, 5000);
        using var older = Assert.IsType<OpenCheckpoint>((await Load(plugin, SnapshotSelectionCriteria.Latest))!.Snapshot);
        Assert.Equal((1, true), (older.Info.SequenceNr, older.IsFallback));
    }

    [Fact]
    public async Task No_checkpoint_is_deleted_when_a_start_can_read_none()
    {
        var disk = new SimDisk(1);
        await using var plugin = new Plugin(disk);
        for (var i = 1; i <= 2; i++)
        {
            await Save(plugin, i, new Source($"v{i}"));
        }

        foreach (var checkpoint in CheckpointFile.List(disk, "/snap", Pid))
        {
            disk.MakeUnreadable(checkpoint.Path, 5000);
        }

        Assert.Null(await Load(plugin, SnapshotSelectionCriteria.Latest));
        Assert.Equal([2, 1], CheckpointFile.ListBroken(disk, "/snap", Pid).Select(static broken => broken.SequenceNr));
    }

    [Fact]
    public async Task A_damaged_checkpoint_does_not_displace_the_fallback()
    {
        var disk = new SimDisk(1);
        await using var plugin = new Plugin(disk);
        for (var i = 1; i <= 2; i++)
        {
            await Save(plugin, i, new Source($"v{i}"));
        }

        Damage(disk, 2);
        Assert.Equal(1, (await LoadAndLetGo(plugin))!.SequenceNr);
        for (var i = 3; i <= 4; i++)
        {
            await Save(plugin, i, new Source($"v{i}"));
            Damage(disk, i);
            Assert.Equal(1, (await LoadAndLetGo(plugin))!.SequenceNr);         // the good one is still there
        }

        Assert.Single(disk.List("/snap"), static name => name.EndsWith(CheckpointFile.BrokenSuffix, StringComparison.Ordinal));
        using (var last = Assert.IsType<OpenCheckpoint>((await Load(plugin, SnapshotSelectionCriteria.Latest))!.Snapshot))
        {
            Assert.True(last.IsFallback);   // later starts also report the fallback
        }

        await Save(plugin, 5, new Source("v5"));
        using (var next = Assert.IsType<OpenCheckpoint>((await Load(plugin, SnapshotSelectionCriteria.Latest))!.Snapshot))
        {
            Assert.False(next.IsFallback);
        }

        await Save(plugin, 6, new Source("v6"));
        Assert.Equal([6, 5], CheckpointFile.List(disk, "/snap", Pid).Select(static f => f.SequenceNr));
    }

    [Theory]
    [InlineData(0, 2)]
    [InlineData(2, 1)]           // the verified file is damaged
    [InlineData(1, 2)]           // the one before it is
    public async Task A_checkpoint_verified_before_its_load_is_used_only_if_it_is_valid(int damaged, int loaded)
    {
        var disk = new SimDisk(1);
        for (var i = 1; i <= 2; i++)
        {
            CheckpointFile.Write(disk, "/snap", new CheckpointInfo(Pid, i, i), new Source($"v{i}").WriteTo);
        }

        if (damaged > 0)
        {
            Damage(disk, damaged);
        }

        var verification = CheckpointVerification.Begin(disk, CheckpointFile.List(disk, "/snap", Pid)[0].Path, BackgroundExecutor.Threads);
        await using var plugin = new Plugin(disk, verification: verification);
        Assert.Equal(loaded, (await LoadAndLetGo(plugin))!.SequenceNr);
        Damage(disk, loaded);
        Assert.Equal(damaged == 0 ? 1 : null, (await LoadAndLetGo(plugin))?.SequenceNr);         // the verification applies to one load only
    }

    internal static void Damage(SimDisk disk, long sequenceNr)
    {
        var file = CheckpointFile.List(disk, "/snap", Pid).Single(f => f.SequenceNr == sequenceNr).Path;
        var bytes = disk.ReadAll(file);
        bytes[5000] ^= 1;
        disk.Overwrite(file, bytes);
    }

    private static async Task<SnapshotMetadata?> LoadAndLetGo(Plugin plugin)
    {
        var loaded = await Load(plugin, SnapshotSelectionCriteria.Latest);
        (loaded?.Snapshot as OpenCheckpoint)?.Dispose();
        return loaded?.Metadata;
    }
}
