using Kv.Actors.Apply;
using Kv.Actors.Model;
using Kv.Actors.Raft;
using Kv.Actors.Snapshots;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.Threading;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Snapshots;

public sealed class CheckpointPreloadTests
{
    private const int Keys = 5000, ValueBytes = 1000;
    private readonly SimDisk _disk = new(1);
    private readonly StateMachine _machine = new(new NodeId(1), 0);

    [Theory]
    [InlineData(0)]                                            // values stay in the file
    [InlineData(1 << 30)]                                      // all fit into memory
    public void Keys_are_there_when_the_checkpoint_is_opened(long memoryBytes)
    {
        Put(Keys);
        var path = Write(1);
        var preload = Begin(memoryBytes);
        using var checkpoint = CheckpointFile.Open(_disk, path);
        var store = preload!.TakeStore(checkpoint);
        Assert.NotNull(store);
        var root = store.EndRestore(-1);
        Assert.Equal(_machine.Store.Stats, root.Stats);
        Assert.Equal(memoryBytes == 0, root.Get(Key(7))!.InFile is not null);
        Assert.All(
            _machine.Store.Root.Records().Zip(root.Records()),
            static pair => Assert.True(pair.First.ReadValue().Span.SequenceEqual(pair.Second.ReadValue().Span)));
        Assert.Null(preload.TakeStore(checkpoint));            // it is handed out only once
    }

    [Fact]
    public void Another_checkpoint_gets_no_keys_of_this_one()
    {
        Put(Keys);
        var older = Write(1);
        Write(2);
        var preload = Begin(0);
        using var checkpoint = CheckpointFile.Open(_disk, older);
        Assert.Null(preload!.TakeStore(checkpoint));
    }

    [Fact]
    public void A_file_without_pages_is_left_to_the_verifier()
    {
        Put(Keys);
        var path = Write(1);
        var good = _disk.ReadAll(path);
        var preload = Begin(0);
        using var checkpoint = CheckpointFile.Open(_disk, path);
        Assert.NotNull(preload!.TakeStore(checkpoint));
        _disk.Overwrite(path, [.. good.Select(static (at, i) => i is > 100_000 and < 200_000 ? (byte)0xff : at)]);
        Assert.Null(Begin(0)!.TakeStore(checkpoint));
    }

    [Fact]
    public void A_small_checkpoint_is_loaded_when_its_turn_comes()
    {
        Put(10);
        Write(1);
        Assert.Null(Begin(0));
    }

    private CheckpointPreload? Begin(long memoryBytes) =>
        CheckpointPreload.Begin(_disk, "/snap", "raft", new ValuePlacement(_disk, memoryBytes), BackgroundExecutor.Threads);

    private string Write(long number) => CheckpointFile.Write(
        _disk,
        "/snap",
        new CheckpointInfo("raft", number, number),
        new NodeCheckpoint(_machine.Root, new RaftEvent.Checkpoint(new SnapshotMeta(1, 1, new ConfState([1])), new HardState(1, 1, 1), default)).WriteTo);

    private void Put(int keys)
    {
        var txn = _machine.Store.BeginTxn();
        for (var key = 0; key < keys; key++)
        {
            txn.Put(Key(key), Enumerable.Repeat((byte)key, ValueBytes).ToArray(), LeaseId.None);
        }

        txn.End();
        _machine.Publish(1, 1);
    }

    private static byte[] Key(int number) => System.Text.Encoding.ASCII.GetBytes($"key/{number:d6}");
}
