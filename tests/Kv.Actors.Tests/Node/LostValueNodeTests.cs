using System.Threading.Channels;
using Kv.Actors.Apply;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Node;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Tests.Apply;
using Kv.Actors.Watch;
using Kv.Persistence.Io;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Actors.Tests.Node;

/// <summary>Tests a single member with a damaged value. Its key <c>k</c> is written at revisions 3 and 4, and only the log has the second write.</summary>
public sealed class LostValueNodeTests : IDisposable
{
    private const string InFiles = "kv.store.value-memory-bytes = 0";
    private const string InOneLogFile = "kv { store.value-memory-bytes = 64KiB, persistence.journal { segment-bytes = 1MiB, first-segment-bytes = 1MiB } }";
    private readonly string _dataDir = Directory.CreateTempSubdirectory("kv-lost-").FullName;
    private ulong _supersedingIndex;

    public void Dispose() => Directory.Delete(_dataDir, recursive: true);

    [Theory]
    [InlineData("value-memory-bytes = 0, scrub-interval = 10ms")]
    [InlineData("scrub-bytes-per-second = 0")]                 // the start reads all values
    public async Task The_member_starts_and_saves_checkpoints_until_a_compaction_removes_the_value(string settings)
    {
        await WriteAsync(damagedKey: "k");
        for (var start = 0; start < 2; start++)
        {
            await using var damaged = await KvNodeTests.StartAsync(_dataDir, $"kv.store {{ {settings} }}");
            await Eventually.HoldsAsync(() => damaged.Metrics.LostValues.Value == 1);
            await damaged.CheckpointAsync(CancellationToken.None);
            Assert.Equal("new", TestRequests.Value(damaged.PublishedState.Current, "k"));
            Assert.Equal((KvError.ValueLost, KvError.None), (ReadOld(damaged, "k"), ReadOld(damaged, "other")));
        }

        await using var node = await KvNodeTests.StartAsync(_dataDir, $"kv.store {{ {settings} }}");
        await Eventually.HoldsAsync(() => node.Metrics.LostValues.Value == 1);
        Assert.True((await node.ProposeAsync<CompactionResponse>(TestRequests.Compact(4, physical: true))).Ok);
        Assert.Equal(0, node.Metrics.LostValues.Value);
        await node.CheckpointAsync(CancellationToken.None);
        var segments = node.Setup.Member.Checkpoints.Segments;
        segments.Files.Verify(segments.Newest, readsAllValues: true);
    }

    /// <summary>The log has the write that supersedes the value, and a replay of such a write may need the value.</summary>
    [Fact]
    public async Task A_read_that_finds_the_damage_causes_a_checkpoint()
    {
        await WriteAsync(damagedKey: "k");
        await using var node = await KvNodeTests.StartAsync(_dataDir, InFiles);
        Assert.Equal(KvError.ValueLost, ReadOld(node, "k"));
        await Eventually.HoldsAsync(() => node.Setup.Member.Checkpoints.Segments.SavedIndex >= _supersedingIndex);
    }

    /// <summary>Regression: the stop did not wait for the checkpoint, and the next start needed the value to replay the transaction.</summary>
    [Fact]
    public async Task A_member_that_stops_right_after_it_found_the_damage_starts_again()
    {
        await WriteAsync();
        await using (var node = await KvNodeTests.StartAsync(_dataDir, InFiles))
        {
            Assert.True((await node.ProposeAsync<TxnResponse>(PutIfEqual("other", "intact", "swapped"))).Value!.Succeeded);
            new DataFiles(_dataDir).DamageValue("other");
            Assert.Equal(KvError.ValueLost, ReadOld(node, "other"));
        }

        await using var restarted = await KvNodeTests.StartAsync(_dataDir, InFiles);
        Assert.Equal("swapped", TestRequests.Value(restarted.PublishedState.Current, "other"));
    }

    /// <summary>Regression: only the newest checkpoint was small enough to have its values verified, so the start gave it up for the older one.</summary>
    [Fact]
    public async Task A_start_does_not_fall_back_to_a_checkpoint_with_the_same_damage()
    {
        const string Settings = "kv.store.value-memory-bytes = 4KiB";
        await using (var node = await KvNodeTests.StartAsync(_dataDir, Settings))
        {
            await KvNodeTests.PutAsync(node, "other", "intact");
            await node.CheckpointAsync(CancellationToken.None);
            await KvNodeTests.PutAsync(node, "large", new string('v', 10_000));
            await node.CheckpointAsync(CancellationToken.None);
            await KvNodeTests.PutAsync(node, "large", "small");
            Assert.True((await node.ProposeAsync<TxnResponse>(PutIfEqual("other", "intact", "swapped"))).Value!.Succeeded);
            Assert.True((await node.ProposeAsync<CompactionResponse>(TestRequests.Compact(4, physical: true))).Ok);
            await node.CheckpointAsync(CancellationToken.None);
        }

        foreach (var segment in new DataFiles(_dataDir).Find("*.kvseg").Where(static path => File.ReadAllBytes(path).AsSpan().IndexOf("intact"u8) >= 0))
        {
            FlipBit(segment, "intact"u8);
        }

        await using var restarted = await KvNodeTests.StartAsync(_dataDir, Settings);
        Assert.Equal("swapped", TestRequests.Value(restarted.PublishedState.Current, "other"));
    }

    /// <summary>The comparison has the value's length, so only the checksum shows that it fails.</summary>
    [Theory]
    [InlineData(InFiles)]
    [InlineData("")]
    public async Task A_start_replays_writes_whose_result_is_certain_without_the_value(string settings)
    {
        await WriteAsync();
        await using (var node = await KvNodeTests.StartAsync(_dataDir, settings))
        {
            Assert.False((await node.ProposeAsync<TxnResponse>(PutIfEqual("other", "differ", "swapped"))).Value!.Succeeded);
            var keepsValue = new InternalRaftRequest { Put = new PutRequest { Key = TestRequests.Text("other"), IgnoreValue = true } };
            Assert.True((await node.ProposeAsync<PutResponse>(keepsValue)).Ok);
            await KvNodeTests.PutAsync(node, "other", "newest");
        }

        new DataFiles(_dataDir).DamageValue("other");
        await using var restarted = await KvNodeTests.StartAsync(_dataDir, settings);
        await restarted.CheckpointAsync(CancellationToken.None);
        var root = restarted.PublishedState.Current;
        Assert.Equal(("newest", 6), (TestRequests.Value(root, "other"), root.Kv.CurrentRevision));
        Assert.Equal(KvError.ValueLost, ReadOld(restarted, "other", revision: 5));
    }

    /// <summary>Another value can have the same checksum.</summary>
    [Fact]
    public async Task A_start_does_not_guess_that_a_comparison_with_the_value_has_succeeded()
    {
        await WriteAsync();
        await using (var node = await KvNodeTests.StartAsync(_dataDir))
        {
            Assert.True((await node.ProposeAsync<TxnResponse>(PutIfEqual("other", "intact", "swapped"))).Value!.Succeeded);
        }

        var segment = new DataFiles(_dataDir).DamageValue("other");
        await using var damaged = await KvNodeTests.OpenAsync(_dataDir);
        var exit = await damaged.Ended.WaitAsync(TestCluster.Patience, TestContext.Current.CancellationToken);
        Assert.Contains(Path.GetFileName(segment), exit.Reason, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_transaction_that_reads_the_value_gets_an_error_and_keeps_its_writes()
    {
        await WriteAsync(damagedKey: "k");
        await using var node = await KvNodeTests.StartAsync(_dataDir, InFiles);
        var txn = TestRequests.Txn("later", "written");
        txn.Txn.Success.Insert(0, new RequestOp { RequestRange = new RangeRequest { Key = TestRequests.Text("k"), Revision = 3 } });
        Assert.Equal(KvError.ValueLost, (await node.ProposeAsync<TxnResponse>(txn)).Error);
        Assert.Equal("written", TestRequests.Value(node.PublishedState.Current, "later"));
        Assert.False(node.Ended.IsCompleted);
    }

    [Theory]
    [InlineData(2, false, "Created, Events 2, Compacted 4")]
    [InlineData(4, false, "Created, Events 4")]
    [InlineData(4, true, "Created, Compacted 5")]
    public async Task A_watcher_gets_the_events_before_the_value_and_is_cancelled(long start, bool prevKv, string expected)
    {
        await WriteAsync(damagedKey: "k");
        await using var node = await KvNodeTests.StartAsync(_dataDir, InFiles);
        Assert.Equal(KvError.ValueLost, ReadOld(node, "k"));
        var responses = Channel.CreateUnbounded<string>();
        var stream = await node.OpenWatchAsync(batch =>
        {
            Array.ForEach(batch.Responses, response => responses.Writer.TryWrite(Describe(response)));
            return Task.CompletedTask;
        });
        await stream.CreateAsync(new WatchSpec { Range = KeyRange.All, StartRevision = start, PrevKv = prevKv });
        foreach (var response in expected.Split(", "))
        {
            Assert.Equal(response, await responses.Reader.ReadAsync(TestContext.Current.CancellationToken));
        }

        static string Describe(Actors.Watch.WatchResponse response) => response.Kind switch
        {
            WatchResponseKind.Events => $"Events {string.Join(' ', Enumerable.Range(0, response.Count).Select(i => response[i].Batch.Revision))}",
            WatchResponseKind.Compacted when response.CancelReason == WatchStreamCore.LostValueReason => $"Compacted {response.CompactRevision}",
            _ => $"{response.Kind}",
        };
    }

    [Fact]
    public async Task A_damaged_current_value_of_a_small_store_stops_the_member_and_the_next_start_is_refused()
    {
        var segment = await WriteAsync(damagedKey: "other");
        await using (var node = await KvNodeTests.OpenAsync(_dataDir))
        {
            var exit = await node.Ended.WaitAsync(TestCluster.Patience, TestContext.Current.CancellationToken);
            Assert.Contains(segment, exit.Reason.Replace('/', Path.DirectorySeparatorChar), StringComparison.Ordinal);
        }

        var refused = await Assert.ThrowsAsync<DamagedFileException>(() => KvNodeTests.OpenAsync(_dataDir));
        Assert.Equal(segment, Path.GetFullPath(refused.File));
        Assert.Contains($"delete {refused.File}.damaged", refused.Message, StringComparison.Ordinal);

        var alone = await Assert.ThrowsAsync<InvalidDataException>(() => KvNodeTests.OpenAsync(_dataDir, "kv.cluster.manage = on"));
        Assert.Contains($"delete {refused.File}.damaged", alone.Message, StringComparison.Ordinal);
        Assert.Contains("--restore-from", alone.Message, StringComparison.Ordinal);
    }

    /// <summary>Regression: the member stopped, and then refused to start on its damaged log.</summary>
    [Fact]
    public async Task A_member_continues_without_a_value_in_its_log_and_restarts_after_a_compaction()
    {
        const string Settings = "kv { store.value-memory-bytes = 64KiB, persistence.journal { segment-bytes = 128KiB, first-segment-bytes = 128KiB } }";
        await using (var node = await KvNodeTests.StartAsync(_dataDir, Settings))
        {
            var file = await DamageLoggedValueAsync(node);
            Assert.Equal(KvError.ValueLost, ReadOld(node, "k"));
            await Eventually.HoldsAsync(() => node.Setup.Member.Checkpoints.Segments.SavedIndex > 40);
            Assert.True((await node.ProposeAsync<CompactionResponse>(TestRequests.Compact(4, physical: true))).Ok);
            await Eventually.HoldsAsync(() => !File.Exists(file));
        }

        await using var restarted = await KvNodeTests.StartAsync(_dataDir, Settings);
        Assert.Equal("new", TestRequests.Value(restarted.PublishedState.Current, "k"));
    }

    /// <summary>Regression: the log went on in the damaged file, so that the file stayed and every start was refused.</summary>
    [Fact]
    public async Task A_member_that_found_damage_in_the_newest_file_of_its_log_starts_again()
    {
        await using (var node = await KvNodeTests.StartAsync(_dataDir, InOneLogFile))
        {
            await DamageLoggedValueAsync(node);
            Assert.Single(Directory.GetFiles(Path.Combine(_dataDir, "member", "wal"), "*.kvwal"));
            Assert.Equal(KvError.ValueLost, ReadOld(node, "k"));
        }

        await using var restarted = await KvNodeTests.StartAsync(_dataDir, InOneLogFile);
        Assert.Equal("new", TestRequests.Value(restarted.PublishedState.Current, "k"));
        Assert.Equal((KvError.ValueLost, KvError.None), (ReadOld(restarted, "k"), ReadOld(restarted, "other")));
    }

    /// <summary>The file must go without a stop, a compaction or a write, because the process may be killed.</summary>
    [Fact]
    public async Task An_idle_member_deletes_a_damaged_file_of_its_log()
    {
        await using var node = await KvNodeTests.StartAsync(_dataDir, InOneLogFile);
        var file = await DamageLoggedValueAsync(node);
        Assert.Equal(KvError.ValueLost, ReadOld(node, "k"));
        await Eventually.HoldsAsync(() => !File.Exists(file));
    }

    /// <summary>Regression: the member stopped with a damaged log, so that a salvage lost all later writes.</summary>
    [Fact]
    public async Task A_damaged_current_value_in_the_log_costs_no_other_write()
    {
        await using (var node = await KvNodeTests.StartAsync(_dataDir, InOneLogFile))
        {
            var file = await DamageLoggedValueAsync(node);
            FlipBit(file, "intact"u8);
            var current = node.PublishedState.Current.Kv.Get("other"u8)!;
            Assert.ThrowsAny<IOException>(() => current.ReadValue());
            await Eventually.HoldsAsync(() => !node.Setup.Member.Checkpoints.Segments.DamagedLog!.Exist);
            Assert.False(File.Exists(file));

            Assert.ThrowsAny<IOException>(() => current.ReadValue());
            var exit = await node.Ended.WaitAsync(TestCluster.Patience, TestContext.Current.CancellationToken);
            Assert.Contains("revision 2 of key \"other\"", exit.Reason, StringComparison.Ordinal);
        }

        Array.ForEach(new DataFiles(_dataDir).Find("*.damaged"), File.Delete);
        await using var restarted = await KvNodeTests.StartAsync(_dataDir, InOneLogFile);
        await KvNodeTests.PutAsync(restarted, "other", "replaced");
        Assert.Equal(42, restarted.PublishedState.Current.Kv.Stats.Keys);
        Assert.Equal("new", TestRequests.Value(restarted.PublishedState.Current, "k"));
    }

    /// <summary>Regression: <c>status</c> said "ok", although the next read would stop the member.</summary>
    [Fact]
    public async Task A_damaged_current_value_in_the_log_is_reported_until_its_key_is_overwritten()
    {
        await using var node = await KvNodeTests.StartAsync(_dataDir, InOneLogFile);
        FlipBit(await DamageLoggedValueAsync(node), "intact"u8);
        var current = node.PublishedState.Current.Kv.Get("other"u8)!;
        Assert.Throws<LostValueException>(() => current.ReadValue());
        Assert.True(node.HasDamagedKey);

        await KvNodeTests.PutAsync(node, "other", "replaced");
        Assert.False(node.HasDamagedKey);
    }

    /// <summary>Regression: the store had taken the caller out of the table of waiting ones, so nobody answered it.</summary>
    [Fact]
    public async Task A_write_that_stops_the_member_is_answered()
    {
        await WriteAsync(damagedKey: "other");
        await using var node = await KvNodeTests.StartAsync(_dataDir, InFiles);
        var write = node.ProposeAsync<TxnResponse>(PutIfEqual("other", "intact", "swapped"));
        var outcome = await write.WaitAsync(TestCluster.Patience, TestContext.Current.CancellationToken);
        Assert.Equal(KvError.Stopped, outcome.Error);
    }

    /// <summary>The new version has the same damaged bytes, and must not get a checksum that fits them.</summary>
    [Fact]
    public async Task A_put_that_keeps_a_damaged_value_of_the_log_does_not_make_it_readable()
    {
        await using (var node = await KvNodeTests.StartAsync(_dataDir, InOneLogFile))
        {
            FlipBit(await DamageLoggedValueAsync(node), "intact"u8);
            var keepsValue = new InternalRaftRequest { Put = new PutRequest { Key = TestRequests.Text("other"), IgnoreValue = true } };
            Assert.True((await node.ProposeAsync<PutResponse>(keepsValue)).Ok);
        }

        await using var restarted = await KvNodeTests.StartAsync(_dataDir, InOneLogFile);
        var keys = restarted.PublishedState.Current.Kv;
        Assert.Equal((42, 2), (keys.Stats.Keys, keys.Get("other"u8)!.Version));
        Assert.Equal("new", TestRequests.Value(restarted.PublishedState.Current, "k"));
        Assert.ThrowsAny<IOException>(() => keys.Get("other"u8)!.ReadValue());
    }

    private static InternalRaftRequest PutIfEqual(string key, string expected, string value)
    {
        var request = TestRequests.Txn(key, value);
        request.Txn.Compare.Add(new Compare { Key = TestRequests.Text(key), Target = Compare.Types.CompareTarget.Value, Value = TestRequests.Text(expected) });
        return request;
    }

    /// <returns>The damaged file of the log.</returns>
    private static async Task<string> DamageLoggedValueAsync(KvNode node)
    {
        await KvNodeTests.PutAsync(node, "other", "intact");
        await KvNodeTests.PutAsync(node, "k", "superseded");
        await KvNodeTests.PutAsync(node, "k", "new");
        for (var filler = 0; filler < 40; filler++)
        {
            await KvNodeTests.PutAsync(node, $"filler{filler}", new string('f', 10_000));
        }

        var keys = node.PublishedState.Current.Kv;
        await Eventually.HoldsAsync(() => keys.Versions("k"u8.ToArray()).Last().InFile is not null);
        var file = keys.Versions("k"u8.ToArray()).Last().InFile!.Path;
        Assert.EndsWith(".kvwal", file, StringComparison.Ordinal);
        FlipBit(file, "superseded"u8);
        return file;
    }

    private static void FlipBit(string path, ReadOnlySpan<byte> text)
    {
        using var file = File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete);
        var content = new byte[RandomAccess.GetLength(file)];
        RandomAccess.Read(file, content, 0);
        RandomAccess.Write(file, [(byte)(text[0] ^ 1)], content.AsSpan().IndexOf(text));
    }

    private static KvError ReadOld(KvNode node, string key, long revision = 3)
    {
        var query = new RangeQuery(KeyRange.One(TestRequests.Text(key).ToByteArray())) { Revision = revision };
        return VerifiedRange.Read(node.PublishedState.Current.Kv, query, keysOnly: false).Error;
    }

    /// <returns>The damaged segment, which both checkpoints list.</returns>
    private async Task<string> WriteAsync(string damagedKey)
    {
        await WriteAsync();
        return new DataFiles(_dataDir).DamageValue(damagedKey);
    }

    private async Task WriteAsync()
    {
        await using var node = await KvNodeTests.StartAsync(_dataDir);
        await KvNodeTests.PutAsync(node, "other", "intact");
        await KvNodeTests.PutAsync(node, "k", "old");
        for (var lease = 1; lease <= 3; lease++)
        {
            await node.CheckpointAsync(CancellationToken.None);
            await node.ProposeAsync<LeaseGrantResponse>(TestRequests.Grant(lease, 600));
        }

        await KvNodeTests.PutAsync(node, "k", "new");
        _supersedingIndex = node.PublishedState.Current.AppliedIndex;
        Assert.InRange(node.Setup.Member.Checkpoints.Segments.SavedIndex, 1UL, _supersedingIndex - 1);
    }
}
