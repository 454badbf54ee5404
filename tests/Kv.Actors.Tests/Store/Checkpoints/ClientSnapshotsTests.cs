using Google.Protobuf;
using Kv.Actors.Apply;
using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Protos.Authpb;
using Kv.Actors.Snapshots;
using Kv.Actors.State;
using Kv.Persistence.Bolt;
using Kv.Persistence.Threading;
using Kv.Testing;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Actors.Tests.Snapshots;

public sealed class ClientSnapshotsTests
{
    private readonly FakeTimeProvider _clock = new();
    private readonly StateMachine _machine = new(new NodeId(1), 0);
    private readonly RetainedStates _retained = new();
    private readonly ClientSnapshots _snapshots;

    public ClientSnapshotsTests() => _snapshots = new ClientSnapshots(_retained, BackgroundExecutor.Threads, _clock);

    [Fact]
    public async Task Only_a_few_are_opened_at_a_time_and_a_cancelled_caller_takes_no_slot()
    {
        using var mayOpen = new ManualResetEventSlim();
        var opening = Enumerable.Range(0, ClientSnapshots.MaxOpening).Select(_ => _snapshots.OpenAsync(
            () =>
            {
                mayOpen.Wait();
                return _machine.Root;
            },
            TestContext.Current.CancellationToken)).ToList();
        using var leaving = new CancellationTokenSource();
        var (first, second) = (Create(leaving.Token), Create());
        await leaving.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => first);
        Assert.False(second.IsCompleted);
        mayOpen.Set();
        await using var next = await second.WaitAsync(PatientTestKit.Patience, TestContext.Current.CancellationToken);
        foreach (var stream in await Task.WhenAll(opening))
        {
            await stream.DisposeAsync();
        }
    }

    [Fact]
    public async Task A_slow_reader_delays_no_other_client()
    {
        var open = new List<Stream>();
        for (var i = 0; i <= ClientSnapshots.MaxOpening; i++)
        {
            open.Add(await Create().WaitAsync(PatientTestKit.Patience, TestContext.Current.CancellationToken));
        }

        Assert.All(open, static stream => Assert.Equal(0, stream.ReadByte()));
        open.ForEach(static stream => stream.Dispose());
    }

    [Theory]
    [InlineData(0, 0)]
    [InlineData(20_000, 0)]
    [InlineData(3000, 3500)]
    [InlineData(5, 1_500_000)]
    public async Task A_snapshot_equals_the_file_of_its_state_despite_later_writes_and_seeks(int keys, int valueBytes)
    {
        Put(keys, valueBytes);
        using var file = new MemoryStream();
        var writer = new BoltWriter(file);
        EtcdSchema.Write(_machine.Root.Kv, EtcdMetadataMapper.From(_machine.Root), new BoltBucketSink(writer));
        writer.Finish();
        var expected = file.ToArray();

        await using var snapshot = await Create();
        Put(keys, valueBytes: 1);
        Assert.Equal(expected.Length, snapshot.Length);
        foreach (var start in (int[])[0, expected.Length / 2, 1])
        {
            using var copy = new MemoryStream();
            snapshot.Position = start;
            await snapshot.CopyToAsync(copy, TestContext.Current.CancellationToken);
            Assert.True(expected.AsSpan(start).SequenceEqual(copy.ToArray()), $"the bytes from {start} differ");
        }
    }

    [Fact]
    public void A_snapshot_of_35_megabytes_allocates_less_than_three()
    {
        Put(keys: 10_000, valueBytes: 3500);
        var allocated = Allocations.Of(() =>
        {
            using var state = _retained.Add(_machine.Root.Kv.Stats);
            using var snapshot = new SnapshotStream(ExportedDatabase.Of(_machine.Root), state, BackgroundExecutor.Threads, _clock);
            snapshot.CopyTo(Stream.Null);
        });
        Assert.InRange(allocated, 0, 3_000_000);
    }

    [Fact]
    public void Many_roles_are_produced_in_small_pieces()
    {
        const int PieceBytes = 100_000;
        var permission = new Permission { Key = ByteString.CopyFrom(new byte[10_000]) };
        var roles = Enumerable.Range(0, 500).Select(number => new Role { Name = ByteString.CopyFromUtf8($"r{number}"), KeyPermission = { permission } });
        var database = ExportedDatabase.Of(_machine.Root with { Auth = AuthState.Load(isEnabled: false, revision: 1, users: [], roles) });

        var lengths = database.Pieces(database.Measure(), PieceBytes).Select(static piece => piece.Length).ToList();

        Assert.InRange(lengths.Max(), PieceBytes, 2 * PieceBytes);
        Assert.InRange(lengths.Sum(), 5_000_000, 10_000_000);
    }

    [Fact]
    public async Task A_slow_reader_keeps_its_snapshot_and_a_reader_that_stops_loses_it()
    {
        await using var snapshot = await Create();
        for (var i = 0; i < 3; i++)
        {
            _clock.Advance(SnapshotStream.IdleLimit * 0.9);
            Assert.Equal(0, snapshot.ReadByte());
        }

        _clock.Advance(SnapshotStream.IdleLimit);
        Assert.Contains("not read for 5 minutes", Assert.Throws<IOException>(() => snapshot.ReadByte()).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_evicted_snapshot_fails_its_next_read_with_the_reason()
    {
        Put(keys: 100, valueBytes: 100);
        await using var snapshot = await Create();
        Assert.Equal(0, snapshot.ReadByte());

        _retained.Changed(_machine.Root.Kv.Stats, after: default, keyLimit: 1000, valueLimit: 0);
        Assert.Contains("needs the memory of this snapshot", Assert.Throws<IOException>(() => snapshot.ReadByte()).Message, StringComparison.Ordinal);
    }

    private void Put(int keys, int valueBytes)
    {
        var random = new Random(keys);
        for (var key = 0; key < keys; key++)
        {
            var value = new byte[valueBytes];
            random.NextBytes(value);
            var txn = _machine.Store.BeginTxn();
            txn.Put(BitConverter.GetBytes(key), value, LeaseId.None);
            txn.End();
        }

        _machine.Publish(_machine.Root.AppliedIndex + 1, 1);
    }

    private Task<Stream> Create(CancellationToken cancel = default) => _snapshots.OpenAsync(() => _machine.Root, cancel);
}
