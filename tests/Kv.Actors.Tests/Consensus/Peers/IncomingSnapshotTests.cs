using Kv.Actors.Peers;
using Kv.Persistence.Checkpoint;
using Xunit;

namespace Kv.Actors.Tests.Peers;

public sealed class IncomingSnapshotTests
{
    private readonly SnapshotTransferFixture _transfer = new();

    [Fact]
    public async Task A_complete_snapshot_is_stored_under_its_final_name_with_the_state_loaded_meanwhile()
    {
        using var snapshot = await _transfer.OpenAsync();
        await WriteAsync(snapshot, upTo: _transfer.BodyBytes);
        var arrived = await snapshot.StoreAsync(_transfer.Source.Tail);
        Assert.Equal(IncomingStage.Stored, snapshot.Stage);
        Assert.Same(_transfer.Message, arrived!.Message);
        using var reader = _transfer.Receiver.Open(_transfer.Source.Meta);
        Assert.NotNull(arrived.Loader!.TakeStore(reader));
        Assert.DoesNotContain(
            _transfer.Receiver.Disk.List(_transfer.Receiver.Directory), static name => name.EndsWith(SnapshotFile.PartSuffix, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Closing_frees_the_memory_and_the_transfer_resumes_from_the_file()
    {
        var first = await _transfer.OpenAsync();
        await WriteAsync(first, upTo: 2 * SnapshotTransferFixture.PieceBytes);
        Assert.True(first.IsLoading);
        first.Dispose();
        Assert.Equal((IncomingStage.Closed, false), (first.Stage, first.IsLoading));
        await Assert.ThrowsAsync<InvalidOperationException>(() => first.WriteAsync(_transfer.Piece(first.Offset)));

        using var second = await _transfer.OpenAsync();
        Assert.Equal((2L * SnapshotTransferFixture.PieceBytes, false), (second.Offset, second.IsLoading));
        await WriteAsync(second, upTo: _transfer.BodyBytes);
        var arrived = await second.StoreAsync(_transfer.Source.Tail);
        Assert.Null(arrived!.Loader);                               // loaded from the file instead
        _transfer.Receiver.Open(_transfer.Source.Meta).Dispose();
    }

    [Fact]
    public async Task A_damaged_transfer_restarts_and_is_abandoned_the_third_time()
    {
        using var snapshot = await _transfer.OpenAsync();
        for (var time = 1; time <= 3; time++)
        {
            Assert.Equal((IncomingStage.Receiving, 0L), (snapshot.Stage, snapshot.Offset));
            await snapshot.WriteAsync(new byte[SnapshotTransferFixture.PieceBytes]);
            Assert.Null(await snapshot.StoreAsync(_transfer.Source.Tail));
        }

        Assert.Equal(IncomingStage.Closed, snapshot.Stage);
        Assert.Empty(_transfer.Receiver.Disk.List(_transfer.Receiver.Directory));
    }

    [Fact]
    public async Task A_new_snapshot_removes_the_partial_previous_one()
    {
        var first = await _transfer.OpenAsync();
        await WriteAsync(first, upTo: SnapshotTransferFixture.PieceBytes);
        first.Dispose();
        var other = _transfer.Offer with { Id = new byte[] { 9 } };
        using var second = await IncomingSnapshot.OpenAsync(_transfer.Receiver, Kv.Persistence.Threading.BackgroundExecutor.Threads, other, _transfer.Message);
        Assert.Equal((0L, 1), (second.Offset, _transfer.Receiver.Disk.List(_transfer.Receiver.Directory).Count));
    }

    private async Task WriteAsync(IncomingSnapshot snapshot, long upTo)
    {
        while (snapshot.Offset < upTo)
        {
            await snapshot.WriteAsync(_transfer.Piece(snapshot.Offset));
        }
    }
}
