using Kv.Actors.Events;
using Xunit;

namespace Kv.Actors.Tests.Events;

/// <summary>Tests which incarnation of a persistent actor may change its data.</summary>
public sealed class EventFenceTests
{
    private static readonly EventRecord _record = new("", 0, 0, "", "", [], default);

    private readonly EventKeys _keys = new("");
    private SimEventStore _store = new(1, faults: 0);

    [Fact]
    public void A_gap_from_a_rejected_event_does_not_hide_a_newer_event()
    {
        var (a, b) = (Recover("a"), Recover("b"));
        Write(a, 3);
        AssertDisplaced(() => Write(b, 1));
        AssertDisplaced(() => Write(b, 4));
    }

    [Fact]
    public void Newer_events_displace_an_actor_even_if_they_were_deleted()
    {
        var (a, b) = (Recover("a"), Recover("b"));
        Write(a, 1);
        Delete(a, 1);
        AssertDisplaced(() => Write(b, 1));
        var c = Recover("c");
        Write(a, 2);
        Delete(a, 2);
        AssertDisplaced(() => Write(c, 2));
    }

    [Fact]
    public void Snapshots_and_deletions_displace_nobody()
    {
        var a = Recover("a");
        Write(a, 1);
        var (b, c) = (Recover("b"), Recover("c"));
        Save(b, _store);
        Delete(b, 1);
        Save(a, _store);
        Write(c, 2);
        AssertDisplaced(() => Save(b, _store));
    }

    [Fact]
    public void A_recovery_by_the_first_release_displaces_nobody_until_it_writes()
    {
        var a = Recover("a");
        Write(a, 1);
        _store.Apply([new EventStoreWrite { Puts = { (a.Owner.Writer, "old"u8.ToArray()) } }]);
        var claim = _store.Revision;
        Write(a, 2);
        Assert.False(_store.Apply([new EventStoreWrite { Conditions = { (a.Owner.Writer, claim) } }]).Made[0]);
    }

    [Fact]
    public void An_actor_that_knows_more_than_a_restored_store_must_stop()
    {
        var a = Recover("a");
        Write(a, 1);
        _store.Apply([new EventStoreWrite { Deletes = { ("akka/"u8.ToArray(), "akka0"u8.ToArray()) } }]);
        Assert.Contains("knows event 1, but the stored history ends at 0", AssertDisplaced(() => Write(a, 2)), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void After_a_restore_an_actor_that_knows_lost_events_can_change_nothing(bool isBumped)
    {
        foreach (var (saved, rewritten, isDeleted) in
            from saved in Enumerable.Range(0, 3) from last in Enumerable.Range(saved, 5 - saved) from all in (bool[])[false, true] select (saved, last, all))
        {
            _store = new SimEventStore(1, faults: 0);
            var writer = Recover("a");
            WriteAll(writer, 1, saved, isDeleted: false);
            var restore = _store.Backup();
            WriteAll(writer, saved + 1, 3, isDeleted);
            var reader = Recover("reader");
            restore(isBumped);
            var next = Recover("b");
            WriteAll(next, saved + 1, rewritten, isDeleted);
            var revision = _store.Revision;
            foreach (var stale in new[] { writer, reader })
            {
                AssertDisplaced(() => Write(stale, 4));
                AssertDisplaced(() => Save(stale, _store));
                if (!isDeleted && rewritten > 0)
                {
                    AssertDisplaced(() => Delete(stale, 3));
                }
            }

            Assert.Equal(revision, _store.Revision);
            Write(next, rewritten + 1);
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_actor_whose_events_are_all_in_the_backup_continues(bool isDeleted)
    {
        var a = Recover("a");
        WriteAll(a, 1, 2, isDeleted);
        _store.Backup()(true);
        Save(a, _store);
        Write(a, 3);
        Assert.Equal(3, Recover("b").Owner.Known!.Highest);
    }

    [Fact]
    public void A_snapshot_store_in_another_cluster_refuses_a_displaced_actor_too()
    {
        var (a, b, other) = (Recover("a"), Recover("b"), new SimEventStore(1, faults: 0) { Steps = _store });
        Save(a, other);
        Write(b, 1);
        AssertDisplaced(() => Save(a, other));
        Assert.Equal(2, other.Revision);
    }

    [Fact]
    public void An_actor_is_not_displaced_by_its_own_events_and_a_recovery_waits_for_them()
    {
        for (var seed = 1; seed <= 200; seed++)
        {
            _store = new SimEventStore(seed, faults: 0.2);
            var (a, next) = (Recover("a"), new EventOwner("cart", _keys, "next"));
            _store.Run(async () =>
            {
                await Task.WhenAll(
                    Records(_store).SaveAsync("cart", 0, _record, "", new FencedActor(a.Owner, a.Writer.Fence)),
                    a.Writer.WriteAsync(a.Owner, [new NewEvent(1, _record)]), a.Writer.RecoverAsync(next, CancellationToken.None));
                return true;
            });
            Assert.True(next.Known?.Highest == 1, $"seed {seed}");
        }
    }

    private static string AssertDisplaced(Action change)
    {
        var refused = Assert.Throws<EventStoreException>(change);
        Assert.Equal(EventStoreFailure.Displaced, refused.Failure);
        return refused.Message;
    }

    private Actor Recover(string name)
    {
        var actor = new Actor(new EventWriter(_store, _keys, TimeSpan.FromMinutes(1)), new EventOwner("cart", _keys, name));
        _store.Run(() => actor.Writer.RecoverAsync(actor.Owner, CancellationToken.None));
        return actor;
    }

    private SnapshotRecords Records(SimEventStore store) => new(new RetryingEventStore(store, TimeSpan.MaxValue), _keys);

    private void Write(Actor actor, long number) =>
        Run(() => actor.Writer.WriteAsync(actor.Owner, [new NewEvent(number, _record with { WriterGuid = actor.Owner.Name })]));

    private void WriteAll(Actor actor, int from, int to, bool isDeleted)
    {
        for (var number = from; number <= to; number++)
        {
            Write(actor, number);
        }

        Delete(actor, isDeleted ? to : 0);
    }

    private void Delete(Actor actor, long to) => Run(() => actor.Writer.DeleteAsync("cart", to, actor.Owner, CancellationToken.None));

    private void Save(Actor actor, SimEventStore store) => Run(() => Records(store).SaveAsync("cart", 1, _record, "", new(actor.Owner, actor.Writer.Fence)));

    private void Run(Func<Task> change) => _store.Run(async () =>
    {
        await change();
        return true;
    });

    private sealed record Actor(EventWriter Writer, EventOwner Owner);
}
