using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.Raft;
using Xunit;

namespace Kv.Actors.Tests.Peers;

public sealed class OutgoingSnapshotsTests : IDisposable
{
    private readonly SnapshotTransferFixture _transfer = new();
    private readonly PeerMetrics _metrics = new(new MetricsRegistry());
    private readonly OutgoingSnapshots _snapshots;

    public OutgoingSnapshotsTests() =>
        _snapshots = new OutgoingSnapshots(new PeerLimits { SnapshotTimeout = TimeSpan.FromSeconds(30) }, _metrics, new NodeId(1), new Incarnation(7));

    public void Dispose() => _snapshots.Dispose();

    [Fact]
    public void Members_that_need_a_snapshot_wait_for_one_shared_file()
    {
        var two = _snapshots.Want(Wanted(2, index: 5), At(0));
        var three = _snapshots.Want(Wanted(3, index: 10), At(0));
        Assert.Equal((OutgoingStage.Waiting, OutgoingStage.Waiting), (two.Stage, three.Stage));
        Assert.NotNull(_snapshots.TakeNextId(published: 10));
        Assert.Null(_snapshots.TakeNextId(published: 10));         // one at a time
        var source = Add(index: 10, id: 2, members: [1, 2, 3]);
        Assert.Equal((OutgoingStage.Sending, OutgoingStage.Sending, 10UL), (two.Stage, three.Stage, _snapshots.HeldIndex));
        Assert.Equal(OutgoingStage.Sending, _snapshots.Want(Wanted(2, index: 9), At(1)).Stage);
        Assert.Same(source, three.Source);
        Assert.Equal(1, _metrics.SnapshotSends.With("3").Value);
    }

    [Fact]
    public void Two_transfers_take_turns_to_read_their_chunks()
    {
        _snapshots.Want(Wanted(2, index: 5), At(0));
        _snapshots.Want(Wanted(3, index: 5), At(0));
        _snapshots.TakeNextId(published: 10);
        var source = Add(index: 10, id: 2, members: [1, 2, 3]);
        var ack = Ack(source, SnapshotState.Wanted);
        _snapshots.Acknowledge(ack, At(0));
        _snapshots.Acknowledge(ack with { From = new NodeId(3) }, At(0));

        var receivers = Enumerable.Range(0, 4).Select(_ => _snapshots.TakeNextChunk()!.Value.Snapshot.Member.Value).ToList();
        Assert.Equal([2UL, 3UL, 2UL, 3UL], receivers);
    }

    [Fact]
    public void No_two_files_have_one_id()
    {
        _snapshots.Want(Wanted(2, index: 5), At(0));
        var first = _snapshots.TakeNextId(published: 10)!;
        Assert.Equal(OutgoingStage.Failed, Assert.Single(_snapshots.GiveUp(null, "no room", At(0))).Stage);
        _snapshots.Want(Wanted(2, index: 5), At(0));
        Assert.NotEqual(first, _snapshots.TakeNextId(published: 10));
    }

    /// <summary>Regression: two files of the old state had the same path. It was removed twice, and the node stopped.</summary>
    [Fact]
    public void While_the_leader_loads_a_newer_state_no_snapshot_is_written_and_no_two_files_share_a_path()
    {
        _snapshots.Want(Wanted(2, index: 1000), At(0));
        Assert.Null(_snapshots.TakeNextId(published: 50));
        Add(index: 50, id: 2, members: [1, 2]);
        Add(index: 50, id: 3, members: [1, 2]);
        _snapshots.CheckTimeouts(At(100));
        Assert.Equal(1000UL, _snapshots.HeldIndex);                // for the waiting transfer: both files are gone
        Assert.NotNull(_snapshots.TakeNextId(published: 1000));
    }

    [Fact]
    public void A_second_snapshot_holds_the_log_from_its_own_index()
    {
        var (two, source) = Begin();
        two.Offer(At(1));
        _snapshots.Acknowledge(Ack(source, SnapshotState.Stored), At(5));
        _snapshots.Want(Wanted(2, index: 9000), At(6));
        Assert.Equal(9000UL, _snapshots.HeldIndex);
    }

    [Fact]
    public void The_log_is_held_from_the_request_until_the_transfer_fails()
    {
        _snapshots.Want(Wanted(2, index: 5), At(0));
        Assert.Equal(5UL, _snapshots.HeldIndex);
        _snapshots.TakeNextId(published: 10);
        _snapshots.GiveUp(null, "no room", At(0));
        Assert.Equal(0UL, _snapshots.HeldIndex);
    }

    [Fact]
    public void A_member_that_was_removed_meanwhile_gets_none()
    {
        var two = _snapshots.Want(Wanted(2, index: 5), At(0));
        _snapshots.TakeNextId(published: 10);
        Add(index: 10, id: 2, members: [1, 3]);
        Assert.Equal(OutgoingStage.Failed, two.Stage);
        Assert.Null(_snapshots.TakeNextId(published: 10));
    }

    [Fact]
    public void A_delivered_snapshot_is_counted_and_its_file_stays_for_a_while()
    {
        var (two, source) = Begin();
        two.Offer(At(1));
        Assert.Same(two, _snapshots.Acknowledge(Ack(source, SnapshotState.Stored), At(5)));
        Assert.Equal((OutgoingStage.Delivered, TimeSpan.FromSeconds(5)), (two.Stage, two.Took));
        Assert.Equal((1L, 0L), (_metrics.SnapshotSendSuccesses.With("2").Value, _metrics.SnapshotSends.With("2").Value));
        Assert.Null(_snapshots.Acknowledge(Ack(source, SnapshotState.Stored), At(5)));
        Assert.Throws<InvalidOperationException>(() => two.Deliver(At(6)));
        _snapshots.CheckTimeouts(At(34));
        Assert.Equal(10UL, _snapshots.HeldIndex);
        _snapshots.CheckTimeouts(At(35));
        Assert.Equal((0UL, true), (_snapshots.HeldIndex, _snapshots.IsIdle));
        Assert.Single(_transfer.Sender.Disk.List(_transfer.Sender.Directory));     // the fixture's own
    }

    [Fact]
    public void A_silent_member_gets_another_offer_and_is_abandoned_when_nothing_arrives()
    {
        var (two, _) = Begin();
        two.Offer(At(0));
        Assert.Empty(_snapshots.CheckTimeouts(At(0.5)));
        Assert.Same(two, Assert.Single(_snapshots.CheckTimeouts(At(1))));
        Assert.Equal(OutgoingStage.Sending, two.Stage);
        Assert.Equal(OutgoingStage.Failed, Assert.Single(_snapshots.CheckTimeouts(At(30))).Stage);
        Assert.Equal((1L, "nothing arrived for 00:00:30"), (_metrics.SnapshotSendFailures.With("2").Value, two.Failure));
    }

    [Fact]
    public void A_member_that_needs_a_newer_state_waits_for_the_current_write_to_end()
    {
        var (two, source) = Begin();
        var newer = _snapshots.Want(Wanted(2, index: 11), At(1));
        Assert.Equal((OutgoingStage.Waiting, 0L), (newer.Stage, _metrics.SnapshotSends.With("2").Value));
        Assert.NotSame(two, newer);
        Assert.Null(_snapshots.Acknowledge(Ack(source, SnapshotState.Wanted), At(1)));
        Assert.NotNull(_snapshots.TakeNextId(published: 11));      // the first is whole
    }

    [Fact]
    public void An_unreadable_file_fails_all_of_its_transfers()
    {
        var (two, source) = Begin();
        Assert.Same(two, Assert.Single(_snapshots.GiveUp(source, "the disk is gone", At(1))));
        Assert.Equal((OutgoingStage.Failed, "the disk is gone", true), (two.Stage, two.Failure, _snapshots.IsIdle));
    }

    [Theory]
    [InlineData(OutgoingSnapshots.MaxObsoleteBytes + 1, new ulong[] { 2, 3 }, true)]
    [InlineData(OutgoingSnapshots.MaxObsoleteBytes + 1, new ulong[] { 2 }, false)]
    [InlineData(OutgoingSnapshots.MaxObsoleteBytes, new ulong[] { 2, 3 }, false)]
    public void Replicas_alone_do_not_keep_many_obsolete_segments_on_the_disk(long obsoleteBytes, ulong[] replicas, bool isGivenUp)
    {
        _snapshots.Want(Wanted(2, index: 5), At(0));
        _snapshots.Want(Wanted(3, index: 5), At(0));
        _snapshots.TakeNextId(published: 10);
        var source = new OutdatedSource(obsoleteBytes);
        _snapshots.Add(source, At(0));

        var failed = _snapshots.GiveUpOutdated(member => replicas.Contains(member.Value), At(1));

        Assert.Equal((isGivenUp ? 2 : 0, isGivenUp), (failed.Count, source.IsReleased));
    }

    private static MonotonicTime At(double seconds) => default(MonotonicTime).Plus(TimeSpan.FromSeconds(seconds));

    private static RaftMessage.InstallSnapshot Wanted(ulong member, ulong index) =>
        new(new SnapshotMeta(index, 1, ConfState.Empty)) { From = 1, To = member, Term = 1 };

    private static PeerMessage.SnapshotAck Ack(SnapshotSource source, SnapshotState state) => new(source.Id, 0, state) { From = new NodeId(2) };

    /// <summary>Creates a complete snapshot at index 10 that is being sent to member 2.</summary>
    private (OutgoingSnapshot Snapshot, SnapshotSource Source) Begin()
    {
        var snapshot = _snapshots.Want(Wanted(2, index: 5), At(0));
        _snapshots.TakeNextId(published: 10);
        return (snapshot, Add(index: 10, id: 2, members: [1, 2]));
    }

    private SnapshotSource Add(ulong index, byte id, ulong[] members)
    {
        var (root, source) = _transfer.NewSource(index, id, members);
        source.Write(root, static () => { });
        _snapshots.Add(source, At(0));
        return source;
    }

    private sealed record OutdatedSource(long ObsoleteBytes) : ISnapshotSource
    {
        public byte[] Id { get; } = [1];

        public SnapshotMeta Meta { get; } = new(10, 1, new ConfState([1], [2, 3]));

        public bool HasSegments => true;

        public long AboutBytes => ObsoleteBytes;

        public (long Bytes, bool IsWhole) Body => (ObsoleteBytes, true);

        public ReadOnlyMemory<byte> Tail => default;

        public MonotonicTime UnusedSince { get; set; }

        public bool IsReleased { get; private set; }

        public byte[] Read(long offset, int bytes) => new byte[bytes];

        public void Release() => IsReleased = true;

        public void Delete() => Release();
    }
}
