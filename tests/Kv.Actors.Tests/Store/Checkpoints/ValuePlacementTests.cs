using System.Buffers;
using Google.Protobuf;
using Kv.Actors.Apply;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Protos.Mvccpb;
using Kv.Actors.Raft;
using Kv.Actors.Snapshots;
using Kv.Actors.State;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.GarbageCollection;
using Kv.Persistence.Io;
using Kv.Persistence.Journal;
using Kv.Persistence.Threading;
using Kv.Persistence.Wal;
using Kv.Testing;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;

namespace Kv.Actors.Tests.Snapshots;

/// <summary>Tests a store of a thousand one-kilobyte values after checkpoints, with enough and with too little memory for them.</summary>
public sealed class ValuePlacementTests
{
    private const int Keys = 1000, ValueBytes = 1000;
    private const long Plenty = 1 << 30, Some = 300_000;
    private readonly SimDisk _disk = new(1);
    private readonly StateMachine _machine = new(new NodeId(1), 0);
    private readonly List<Exception> _failures = [];
    private int _checkpoints;

    private MvccStore Store => _machine.Store;

    [Fact]
    public void Values_that_stay_in_memory_move_out_of_the_segments_of_evicted_values()
    {
        Put(static _ => true);
        var full = InMemory().Segments;
        for (var round = 0; round < 5; round++)
        {
            Put(static key => key % 10 != 0);
        }

        Compact();
        var reading = Store.Root.Get(Key(0))!.ReadValue();
        Checkpoint(Plenty);
        Assert.InRange(InMemory().Segments, 1, full + 1);
        Assert.Equal(Keys * ValueBytes, InMemory().Bytes);
        Assert.True(reading.Span.SequenceEqual(Value(0)));     // an existing reader keeps its data
        CheckAll();
    }

    [Fact]
    public void Values_that_do_not_fit_are_read_from_the_newest_checkpoint()
    {
        Put(static _ => true);
        Checkpoint(Some);
        Assert.InRange(InMemory().Bytes, 1, Some);
        CheckAll();
        Put(static key => key < 100);
        Assert.InRange(InMemory().Bytes, 100 * ValueBytes, Some + (100 * ValueBytes));
        var (path, old) = (Newest(), Store.Root);
        Checkpoint(Some);
        Checkpoint(Some);                                      // the second one removes the first one's file
        Assert.False(_disk.FileExists(path));
        CheckAll();
        CheckAll(old);
        Checkpoint(Plenty);
        Assert.Equal((Keys + 100) * ValueBytes, InMemory().Bytes);
        CheckAll();
    }

    /// <summary>During a compaction the history still shows part of the compacted data, which must not keep a file of the whole state in use.</summary>
    [Fact]
    public void No_file_but_the_newest_stays_in_use()
    {
        Put(static _ => true);
        Checkpoint(0);
        Put(static _ => true);
        Store.Compact(Store.CurrentRevision);
        var compacted = _machine.Publish(1, 1).Kv.History[0];
        Assert.Equal(Newest(), compacted.InFile?.Path);
        Checkpoint(0);
        Assert.Null(compacted.InFile);
        Assert.True(compacted.ReadValue().Span.SequenceEqual(Value(0)));
        var files = Enumerable.Range(0, Store.Root.History.Count).Select(i => Store.Root.History[i].InFile?.Path).OfType<string>();
        Assert.Equal([Newest()], files.Distinct());
        CheckAll();
    }

    [Fact]
    public async Task Values_written_since_the_last_checkpoint_are_read_from_the_log()
    {
        const int unlogged = 205;                              // as the value that a put takes over from an older version
        using (var log = WalWriter.Open(_disk, "/wal", Log(200_000)))
        {
            var values = new ValuePlacement(_disk, Some) { Log = new LoggedValues("/wal", log, "raft"), ReadFailed = _failures.Add };
            for (var from = 0; from < Keys; from += 10)
            {
                var record = Record(Enumerable.Range(from, 10).Where(static key => key != unlogged).Select(static key => (Key(key), Value(key))));
                await log.AppendAsync(JournalRecordType.Events, record);
                Put(key => key >= from && key < from + 10);
                values.Applied(Store.Root, record.Length, isReplay: from < 500, new Here());
            }
        }

        Assert.Empty(_failures);
        Assert.InRange(InMemory().Bytes, 1, Some + 20_000);
        Assert.Null(Store.Root.Get(Key(unlogged))!.InFile);
        Assert.Matches("^/wal/[^/]+$", Store.Root.Get(Key(unlogged + 1))!.InFile?.Path);
        foreach (var name in _disk.List("/wal"))
        {
            _disk.Delete($"/wal/{name}");                      // as a checkpoint does
        }

        CheckAll();
        Checkpoint(Some);
        Assert.All(Store.Root.Records(), record => Assert.True(record.InFile is null || record.InFile.Path == Newest()));
        CheckAll();
    }

    [Fact]
    public async Task A_replay_that_outpaces_the_background_work_keeps_few_values_in_memory()
    {
        const long memoryBytes = Some / 3;
        using var log = WalWriter.Open(_disk, "/wal", Log(200_000));
        for (var from = 0; from < Keys; from += 10)
        {
            await log.AppendAsync(JournalRecordType.Events, Record(Enumerable.Range(from, 10).Select(static key => (Key(key), Value(key)))));
        }

        var values = new ValuePlacement(_disk, memoryBytes) { Log = new LoggedValues("/wal", log, "raft"), ReadFailed = _failures.Add };
        for (var from = 0; from < Keys; from += 10)
        {
            Put(key => key >= from && key < from + 10);
            values.Applied(Store.Root, 10 * ValueBytes, isReplay: true, new Stalled());
            var inMemory = Store.Root.Records().Where(static record => record.InFile is null).Sum(static record => record.ValueLength);
            Assert.InRange(inMemory, 1, 2 * memoryBytes);
        }

        Assert.Empty(_failures);
        CheckAll();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Values_that_the_log_does_not_have_leave_memory_unless_the_disk_is_full(bool hasRoom)
    {
        const long memoryBytes = Some / 3;
        using var log = WalWriter.Open(_disk, "/wal", Log(200_000));
        var values = new ValuePlacement(_disk, memoryBytes) { Log = new LoggedValues("/wal", log, "raft"), ReadFailed = _failures.Add };
        _disk.CreateDirectory("/snap");
        values.SpillTo("/snap");
        _disk.CapacityBytes -= hasRoom ? 0 : _disk.Space("/snap").FreeBytes;
        for (var from = 0; from < Keys; from += 10)
        {
            Put(key => key >= from && key < from + 10);
            values.Applied(Store.Root, 10 * ValueBytes, isReplay: true, new Stalled());
        }

        Assert.Empty(_failures);
        Assert.Equal(hasRoom, InMemory().Bytes <= 2 * memoryBytes);
        Assert.Empty(_disk.List("/snap"));
        CheckAll();
    }

    /// <summary>The search begins before the changes. An older write of the same value matches a later change, and earlier ones are skipped.</summary>
    [Fact]
    public async Task Large_values_that_recur_under_one_key_are_all_found_in_the_log()
    {
        using var log = WalWriter.Open(_disk, "/wal", Log(8 << 20));
        var values = new ValuePlacement(_disk, memoryBytes: 0) { Log = new LoggedValues("/wal", log, "raft"), ReadFailed = _failures.Add };
        foreach (var batch in (string[])["aaaa", "baba"])
        {
            foreach (var letter in batch)
            {
                var value = Enumerable.Repeat((byte)letter, ValueSegments.LargeValueBytes).ToArray();
                await log.AppendAsync(JournalRecordType.Events, Record([(Key(0), value)]));
                var txn = Store.BeginTxn();
                txn.Put(Key(0), value, LeaseId.None);
                txn.End();
            }

            _machine.Publish(1, 1);
            values.Applied(Store.Root, bytes: 1, isReplay: true, new Here());
        }

        Assert.Empty(_failures);
        Assert.All(Store.Root.Records(), static record => Assert.NotNull(record.InFile));
        Assert.Equal("aaaababa", string.Concat(Store.Root.Records().Select(static record => (char)record.ReadValue().Span[0])));
    }

    [Fact]
    public async Task A_move_to_the_log_that_lacks_memory_is_made_up_by_the_next_one()
    {
        using var log = WalWriter.Open(_disk, "/wal", Log(200_000));
        var values = new ValuePlacement(_disk, memoryBytes: 0) { Log = new LoggedValues("/wal", log, "raft"), ReadFailed = _failures.Add };
        await log.AppendAsync(JournalRecordType.Events, Record([(Key(0), Value(0))]));
        Put(static key => key == 0);

        values.LogReader = static _ => throw new ArrayRefusedException();
        values.Applied(Store.Root, bytes: 1, isReplay: false, new Here());
        Assert.Empty(_failures);
        Assert.Null(Store.Root.Get(Key(0))!.InFile);

        values.LogReader = null;
        values.Applied(Store.Root, bytes: 1, isReplay: false, new Here());
        Assert.NotNull(Store.Root.Get(Key(0))!.InFile);
    }

    [Fact]
    public async Task Any_other_failed_allocation_in_a_move_stops_the_member()
    {
        using var log = WalWriter.Open(_disk, "/wal", Log(200_000));
        var values = new ValuePlacement(_disk, memoryBytes: 0) { Log = new LoggedValues("/wal", log, "raft"), ReadFailed = _failures.Add };
        await log.AppendAsync(JournalRecordType.Events, Record([(Key(0), Value(0))]));
        Put(static key => key == 0);

        values.LogReader = static _ => throw new InsufficientMemoryException();
        values.Applied(Store.Root, bytes: 1, isReplay: false, new Here());

        Assert.IsType<InsufficientMemoryException>(Assert.Single(_failures));
    }

    /// <summary>Regression: the search for one value took time proportional to its length times the log's, and no checkpoint could finish meanwhile.</summary>
    [Fact]
    public async Task Values_that_look_like_each_other_are_found_as_fast_as_others()
    {
        const int Around = 200_000;
        using var log = WalWriter.Open(_disk, "/wal", Log(1 << 20));
        byte[] longest = new byte[1_000_000], wanted = [.. new byte[Around], 1, .. new byte[Around]];
        for (var i = 0; i < 30; i++)
        {
            await log.AppendAsync(JournalRecordType.Events, Record([(Key(i), longest)]));
        }

        await log.AppendAsync(JournalRecordType.Events, Record([(Key(0), wanted)]));
        var change = new KeyVersion(Key(0), wanted, new Revision(2, 0), 2, 1, LeaseId.None);
        var moved = Task.Run(
            () => new LoggedValues("/wal", log, "raft").Move([change], path => new CheckpointValues(_disk.Open(path, DiskOpen.Read), _failures.Add)),
            TestContext.Current.CancellationToken);
        Assert.Empty(await moved.WaitAsync(PatientTestKit.Patience, TestContext.Current.CancellationToken));
        Assert.NotNull(change.InFile);
        Assert.True(change.ReadValue().Span.SequenceEqual(wanted));
    }

    [Fact]
    public void All_keys_and_values_of_a_request_are_listed_wherever_they_are_in_it()
    {
        var put = new PutRequest { Key = Text("a"), Value = Text("1") };
        var nested = new TxnRequest { Failure = { new RequestOp { RequestPut = new PutRequest { Key = Text("b"), Value = Text("2"), Lease = 7 } } } };
        var txn = new TxnRequest { Success = { new RequestOp { RequestPut = put }, new RequestOp { RequestTxn = nested } } };
        var record = new TakeoverRecord { Key = Text("r"), Value = new KeyValue { Key = Text("c"), Version = 1, Value = Text("3") }.ToByteString() };
        Assert.Equal("a1b2", Listed(new InternalRaftRequest { Txn = txn, Header = new RequestHeader { Id = 5 } }));
        Assert.Equal("rc3", Listed(new InternalRaftRequest { Takeover = new TakeoverStep { Records = new TakeoverRecords { Records = { record } } } }));

        static string Listed(InternalRaftRequest request)
        {
            var fields = new List<ReadOnlyMemory<byte>>();
            RequestFields.Collect(request.ToByteArray(), fields);
            return string.Concat(fields.Select(static field => System.Text.Encoding.UTF8.GetString(field.Span)));
        }
    }

    [Fact]
    public void A_state_that_does_not_fit_is_loaded_without_its_values()
    {
        Put(static _ => true);
        Checkpoint(0);
        var values = new ValuePlacement(_disk, Some);
        using var checkpoint = CheckpointFile.Open(_disk, Newest());
        var loaded = new MvccStore();
        EtcdSchema.Read(new BoltBucketSource(checkpoint.Reader), loaded, file: values.Open(checkpoint.Path, checkpoint.Reader.Bytes));
        Assert.All(loaded.Root.Records(), static record => Assert.NotNull(record.InFile));
        CheckAll(loaded.Root);
        Assert.Equal((KvError.None, KvError.None), (KvHasher.HashKv(Store.Root, 0, out var expected), KvHasher.HashKv(loaded.Root, 0, out var hash)));
        Assert.Equal(expected, hash);
        Assert.Null(new ValuePlacement(_disk, Plenty).Open(checkpoint.Path, checkpoint.Reader.Bytes));
    }

    [Fact]
    public void A_value_that_is_corrupted_on_disk_is_never_returned()
    {
        Put(static _ => true);
        Checkpoint(0);
        var file = _disk.ReadAll(Newest());
        file[file.AsSpan().IndexOf(Value(7).AsSpan()) + 500] ^= 1;
        _disk.Overwrite(Newest(), file);
        Assert.Throws<DamagedFileException>(() => Store.Root.Get(Key(7))!.ReadValue());
        Assert.Throws<DamagedFileException>(() => Store.Root.Get(Key(7))!.CopyValueTo(new byte[ValueBytes]));
        Assert.Equal(2, _failures.Count);
        Assert.True(Store.Root.Get(Key(8))!.ReadValue().Span.SequenceEqual(Value(8)));
    }

    [Fact]
    public void No_value_is_moved_to_a_checkpoint_that_differs_from_what_was_written()
    {
        Put(static _ => true);
        var records = Store.Root.Records().ToArray();
        var path = Write(new NodeCheckpoint(_machine.Root, State()));
        var file = _disk.ReadAll(path);
        file[file.AsSpan().IndexOf(Value(7).AsSpan()) + 500] ^= 1;
        _disk.Overwrite(path, file);
        Assert.Throws<DamagedFileException>(() => new ValuePlacement(_disk, 0).Place(Store.Root, records, path));
        CheckAll();
    }

    [Fact]
    public async Task Readers_see_whole_values_while_they_move()
    {
        Put(static _ => true);
        var versions = Store.Root.Records().ToArray();
        var moving = Task.Run(
            () =>
            {
                for (var round = 0; round < 20; round++)
                {
                    Checkpoint(round % 2 == 0 ? 0 : Plenty);
                }
            },
            TestContext.Current.CancellationToken);
        do
        {
            for (var key = 0; key < Keys; key++)
            {
                Assert.True(versions[key].ReadValue().Span.SequenceEqual(Value(key)), $"key {key}");
            }
        }
        while (!moving.IsCompleted);
        await moving;
    }

    /// <summary>Runs work at once, on the caller's thread.</summary>
    private sealed class Here : BackgroundExecutor
    {
        public override Task<T> Run<T>(string name, Func<T> work, CancellationToken cancel) => Task.FromResult(work());
    }

    private sealed class Stalled : BackgroundExecutor
    {
        public override Task<T> Run<T>(string name, Func<T> work, CancellationToken cancel) => new TaskCompletionSource<T>().Task;
    }

    private static WalOptions Log(int segmentBytes) =>
        new()
        {
            SegmentBytes = segmentBytes,
            FirstSegmentBytes = segmentBytes,
            PrepareAhead = false,
            NewLogId = new Guid("00112233-4455-6677-8899-aabbccddeeff"),
        };

    /// <summary>A record of the log with one Raft event, in which each put is an entry.</summary>
    private static byte[] Record(IEnumerable<(byte[] Key, byte[] Value)> puts)
    {
        var entries = puts.Select(static (put, i) => Entry(
            (ulong)i + 1, new InternalRaftRequest { Put = new PutRequest { Key = ByteString.CopyFrom(put.Key), Value = ByteString.CopyFrom(put.Value) } }));
        var record = new ArrayBufferWriter<byte>();
        JournalFrame.WriteRecordStart(record, "raft");
        new JournalFrame(1, 1, 2379, "e", "", "").Write(record, RaftWire.Encode(new RaftEvent.Appended(new LogSlice([.. entries]), default)));
        return record.WrittenSpan.ToArray();
    }

    private void Checkpoint(long memoryBytes)
    {
        var values = new ValuePlacement(_disk, memoryBytes) { ReadFailed = _failures.Add };
        var checkpoint = new NodeCheckpoint(_machine.Root, State(), values);
        var path = Write(checkpoint);
        checkpoint.Stored(path);
        foreach (var old in CheckpointFile.List(_disk, "/snap", "raft").Skip(1))
        {
            CheckpointFile.Delete(_disk, "/snap", old);
        }
    }

    private string Write(NodeCheckpoint checkpoint) =>
        CheckpointFile.Write(_disk, "/snap", new CheckpointInfo("raft", ++_checkpoints, _checkpoints), checkpoint.WriteTo);

    private static RaftEvent.Checkpoint State() => new(new SnapshotMeta(1, 1, new ConfState([1])), new HardState(1, 1, 1), default);

    private string Newest() => CheckpointFile.List(_disk, "/snap", "raft")[0].Path;

    private (int Segments, long Bytes) InMemory()
    {
        var records = Store.Root.Records().Where(static record => record.InFile is null).ToList();
        return (records.Select(static record => record.Place.Holder).Distinct().Count(), records.Sum(static record => (long)record.ValueLength));
    }

    private void Put(Func<int, bool> which)
    {
        var txn = Store.BeginTxn();
        foreach (var key in Enumerable.Range(0, Keys).Where(which))
        {
            txn.Put(Key(key), Value(key), LeaseId.None);
        }

        txn.End();
        _machine.Publish(1, 1);
    }

    private void Compact()
    {
        Assert.Equal(KvError.None, Store.Compact(Store.CurrentRevision));
        while (Store.CompactStep())
        {
        }

        _machine.Publish(1, 1);
    }

    private void CheckAll(MvccRoot? root = null) =>
        Assert.All(Enumerable.Range(0, Keys), key => Assert.True((root ?? Store.Root).Get(Key(key))!.ReadValue().Span.SequenceEqual(Value(key)), $"key {key}"));

    private static byte[] Key(int key) => [(byte)(key >> 8), (byte)key];

    private static byte[] Value(int key)
    {
        var value = new byte[ValueBytes];
        new Random(key).NextBytes(value);
        return value;
    }
}
