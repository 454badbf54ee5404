using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Watch;
using Xunit;

namespace Kv.Actors.Tests.Watch;

/// <summary>Tests the rules of docs/reference/semantics/watch.md §1 to §6, one by one.</summary>
public sealed class WatchRulesTests
{
    private readonly FakeStore _store = new();

    private static WatchSpec Spec(string key, string? end = null, long start = 0) => Harness.Spec(key, end, start);

    [Fact]
    public void A_watcher_without_a_start_revision_gets_the_events_after_its_creation()
    {
        var stream = new Harness(_store).Write("a=1").Create(Spec("a")).Write("a=2").Write("b=9").Write("a");
        Assert.Equal(["0 created @2", "0 @3 3:a=2", "0 @5 5:a"], stream.ReadAll().Text());
    }

    [Fact]
    public void A_start_in_the_past_reads_history_with_that_revision_included()
    {
        var stream = new Harness(_store).Write("a=1").Write("a=2").Write("b=1").Write("a=3").Settle().Create(Spec("a", start: 3));
        Assert.Equal(["0 created @5", "0 @5 3:a=2 5:a=3"], stream.ReadAll().Text());
        Assert.Equal(["0 @6 6:a=4"], stream.Write("a=4").ReadAll().Text());
    }

    [Fact]
    public void A_start_in_the_future_delivers_nothing_below_it()
    {
        var stream = new Harness(_store).Create(Spec("a", start: 4)).Write("a=2").Write("a=3").Write("a=4").Write("a=5");
        Assert.Equal(["0 created @1", "0 @4 4:a=4", "0 @5 5:a=5"], stream.ReadAll().Text());
    }

    /// <summary>Regression: sixteen thousand watches of a quiet key from an old revision delayed the events of all clients for minutes.</summary>
    [Fact]
    public void However_many_watchers_read_history_a_turn_of_their_stream_is_bounded()
    {
        const int Watchers = 100, Scan = 20;
        for (var i = 0; i < 200; i++)
        {
            _store.Write($"b={i}");
        }

        _store.Write("a=1");
        var core = new WatchStreamCore(new WatchLimits { CatchUpScan = Scan });
        for (var i = 0; i < Watchers; i++)
        {
            core.Create(Spec("a", start: 2), 202);
        }

        core.Take(long.MaxValue);
        bool isMore;
        do
        {
            var before = _store.Root.Looks;
            isMore = core.ReadHistory(_store.Root);
            Assert.InRange(_store.Root.Looks - before, 1, Scan * 10);      // each change is looked at a few times
        }
        while (isMore);
        Assert.Equal(
            Enumerable.Range(0, Watchers).Select(static id => $"{id} @202 202:a=1"),
            core.Take(long.MaxValue)!.Responses.OrderBy(static one => one.WatchId).Text());
    }

    [Fact]
    public void Ids_count_up_from_zero_and_skip_those_chosen_by_the_client()
    {
        var stream = new Harness(_store).Create(Spec("a") with { WatchId = 1 }).Create(Spec("a")).Create(Spec("a"))
            .Create(Spec("a") with { WatchId = -5 }).Create(Spec("a") with { WatchId = 2 });
        Assert.Equal(
            ["1 created @1", "0 created @1", "2 created @1", "-5 created @1", $"-1 refused @1: {WatchStreamCore.DuplicateIdReason}"],
            stream.ReadAll().Text());
    }

    [Fact]
    public void An_id_can_be_used_again_after_a_cancel_and_the_counter_only_grows()
    {
        var stream = new Harness(_store).Create(Spec("a")).Create(Spec("a")).Cancel(0).Create(Spec("a"))
            .Cancel(1).Create(Spec("b") with { WatchId = 1 }).Cancel(77);
        Assert.Equal(
            ["0 created @1", "1 created @1", "0 canceled @1", "2 created @1", "1 canceled @1", "1 created @1"], stream.ReadAll().Text());
        Assert.Equal(["2 @2 2:a=1", "1 @3 3:b=1"], stream.Write("a=1").Write("b=1").ReadAll().Text());
    }

    [Fact]
    public void Watchers_are_limited_for_all_streams_until_they_end_and_each_stream_gets_its_first()
    {
        var memory = new MemoryAccount(new MemoryBudget(1 << 30), new ClientLimits(Watchers: 2));
        var one = new WatchStreamCore(new WatchLimits(), new WatchKeyMemory(0), new ClientAccount(memory, "one"));
        var other = new WatchStreamCore(new WatchLimits(), new WatchKeyMemory(0), new ClientAccount(memory, "other"));
        Array.ForEach([one, one, one, other, other], static stream => stream.Create(Spec("a"), 1));
        Assert.Equal((2, 1), (one.WatcherCount, other.WatcherCount));

        one.Close();
        other.Create(Spec("a"), 1);
        Assert.Equal(2, other.WatcherCount);
    }

    [Fact]
    public void The_streams_of_one_client_do_not_use_up_the_reserve_of_watchers()
    {
        var memory = new MemoryAccount(new MemoryBudget(1 << 30), new ClientLimits(Watchers: 320));
        var leaker = new ClientAccount(memory, "leaking");
        var leaking = Enumerable.Range(0, 20).Select(_ => Fill(leaker)).ToList();

        Assert.Equal([240, .. Enumerable.Repeat(1, 19)], leaking);
        Assert.Equal(11, Fill(new ClientAccount(memory, "other")));

        static int Fill(ClientAccount client)
        {
            var stream = new WatchStreamCore(new WatchLimits(), new WatchKeyMemory(0), client);
            for (var number = 0; number < 320; number++)
            {
                stream.Create(Spec("a"), 1);
            }

            return stream.WatcherCount;
        }
    }

    /// <summary>A request may have a key and a range end of 2 MB, and the client may keep the watcher indefinitely.</summary>
    [Fact]
    public void Long_keys_are_watched_up_to_a_bound_for_all_streams_and_short_keys_always()
    {
        var keys = new WatchKeyMemory(5000);
        var (one, other) = (new WatchStreamCore(new WatchLimits(), keys), new WatchStreamCore(new WatchLimits(), keys));
        var @long = Spec(new string('a', 2000), new string('b', 2000));
        one.Create(@long, 1);
        other.Create(@long, 1);
        Assert.Equal(["-1 refused @1: " + WatchStreamCore.LongKeysReason], other.Take(long.MaxValue)!.Responses.Text());
        for (var i = 0; i < 20_000; i++)
        {
            other.Create(Spec(new string('k', 90) + i), 1);
        }

        Assert.Equal((20_000, 2976), (other.WatcherCount, keys.Held));
        one.Cancel(0, 1);
        other.Create(@long, 1);
        Assert.Equal((20_001, 2976), (other.WatcherCount, keys.Held));
        other.Close();
        Assert.Equal(0, keys.Held);
    }

    [Fact]
    public void A_cancelled_watcher_of_a_long_key_does_not_wait_for_the_client_to_read()
    {
        _store.Write("a=1");
        var core = new WatchStreamCore(new WatchLimits());
        core.Create(Spec(new string('a', 2000), start: 1), 2);
        Assert.True(core.HasUnsynced);
        core.Cancel(0, 2);
        Assert.False(core.HasUnsynced);
    }

    /// <summary>Regression: the whole queue was copied for each of 100,000 watchers, which stalled a member's watches for minutes.</summary>
    [Fact]
    public void The_queue_is_copied_once_however_many_watchers_lose_permission()
    {
        const int Watchers = 2000;
        var core = new WatchStreamCore(new WatchLimits());
        for (var i = 0; i < Watchers; i++)
        {
            core.Create(Spec("a"), 1);
        }

        var closed = new FakeHistory([], 1, 0) { Auth = AuthState.Load(isEnabled: true, revision: 2, [], []) };
        var before = GC.GetAllocatedBytesForCurrentThread();
        core.CheckPermissions(closed);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, Watchers * 1000);
        Assert.Equal(0, core.WatcherCount);
        var ids = Enumerable.Range(0, Watchers);
        Assert.Equal(
            [.. ids.Select(static id => $"{id} created @1"), .. ids.Select(static id => $"{id} canceled @1")], core.Take(long.MaxValue)!.Responses.Text());
    }

    [Theory]
    [InlineData(5, false)]
    [InlineData(6, true)]
    public void Only_many_watchers_share_an_encoded_copy_of_an_event(int watchers, bool isShared)
    {
        var stream = new Harness(_store);
        for (var i = 0; i < watchers; i++)
        {
            stream.Create(Spec("a"));
        }

        var responses = stream.Settle().Write("a=1").ReadAll();

        var events = responses.Where(static response => response.Count > 0);
        Assert.Equal(Enumerable.Repeat(isShared, watchers), events.Select(static response => response[0].Batch.IsShared));
    }

    /// <summary>A few watchers read the history separately, so each has a batch of its own. Many are merged into one group.</summary>
    [Theory]
    [InlineData(8, 8, false)]
    [InlineData(9, 1, true)]
    public void Watchers_that_read_the_history_together_share_an_encoded_copy(int watchers, int batches, bool isShared)
    {
        var stream = new Harness(_store).Write("a=1");
        for (var i = 0; i < watchers; i++)
        {
            stream.Create(Spec("a", start: 2));
        }

        var events = stream.ReadAll().Where(static response => response.Count > 0).Select(static response => response[0].Batch).ToList();

        Assert.Equal(Enumerable.Repeat(isShared, watchers), events.Select(static batch => batch.IsShared));
        Assert.Equal(batches, events.Distinct().Count());
    }

    [Fact]
    public void An_invalid_watch_is_refused_with_the_exact_reason()
    {
        var stream = new Harness(_store).Create(Spec("a", start: -1)).Create(Spec("b", "a")).Create(Spec("b", "b"));
        stream.Core.Refuse("rpc error: code = PermissionDenied desc = etcdserver: permission denied", 1);
        Assert.Equal(
            [
                "-1 refused @1: etcdserver: mvcc: required revision has been compacted",
                "-1 refused @1: mvcc: watcher range is empty",
                "-1 refused @1: mvcc: watcher range is empty",
                "-1 refused @1: rpc error: code = PermissionDenied desc = etcdserver: permission denied",
            ],
            stream.ReadAll().Text());
        Assert.Equal(0, stream.Core.WatcherCount);
    }

    [Fact]
    public void A_start_below_the_compaction_is_created_and_then_ended_and_keeps_its_id_until_cancelled()
    {
        var stream = new Harness(_store).Write("a=1").Write("a=2").Write("a=3");
        _store.Compact(3);
        stream.Settle().Create(Spec("a", start: 2)).Create(Spec("a", start: 3));
        Assert.Equal(["0 created @4", "1 created @4", "0 compacted 3 @0", "1 @4 3:a=2 4:a=3"], stream.ReadAll().Text());
        stream.Create(Spec("a") with { WatchId = 10 }).Cancel(0).Cancel(0);
        Assert.Equal(["10 created @4", "0 canceled @4"], stream.ReadAll().Text());
    }

    [Fact]
    public void An_id_ended_by_compaction_is_a_duplicate_until_cancelled()
    {
        var stream = new Harness(_store).Write("a=1").Write("a=2");
        _store.Compact(3);
        stream.Create(Spec("a", start: 1) with { WatchId = 9 }).ReadAll();
        Assert.Equal([$"-1 refused @3: {WatchStreamCore.DuplicateIdReason}"], stream.Create(Spec("a") with { WatchId = 9 }).ReadAll().Text());
        Assert.Equal(["9 canceled @3", "9 created @3"], stream.Cancel(9).Create(Spec("a") with { WatchId = 9 }).ReadAll().Text());
    }

    [Fact]
    public void A_compaction_does_not_touch_a_live_watcher()
    {
        var stream = new Harness(_store).Create(Spec("a")).Settle();
        stream.Write("b=1").Write("b=2").Write("b=3").Settle();
        _store.Compact(4);
        Assert.Equal(["0 created @1", "0 @5 5:a=1"], stream.Write("a=1").ReadAll().Text());
    }

    [Fact]
    public void Filters_drop_puts_or_deletes_and_empty_responses_are_not_sent()
    {
        var stream = new Harness(_store)
            .Create(Spec("a") with { Filters = WatchFilters.NoPut })
            .Create(Spec("a") with { Filters = WatchFilters.NoDelete })
            .Create(Spec("a") with { Filters = WatchFilters.NoPut | WatchFilters.NoDelete })
            .Write("a=1").Write("a");
        Assert.Equal(["1 @2 2:a=1", "0 @3 3:a"], stream.ReadAll().Text()[3..]);
    }

    [Fact]
    public void One_transaction_is_one_response_with_only_the_watched_keys()
    {
        var stream = new Harness(_store).Create(Spec("a", "c")).Create(Spec("b")).Create(Spec("\0", "\0"))
            .Write("a=1", "b=1", "x=1").Write("a", "b", "x=2");
        Assert.Equal(
            ["0 @2 2:a=1 2:b=1", "0 @3 3:a 3:b", "1 @2 2:b=1", "1 @3 3:b", "2 @2 2:a=1 2:b=1 2:x=1", "2 @3 3:a 3:b 3:x=2"],
            stream.ReadAll().Skip(3).OrderBy(r => r.WatchId).Text());
    }

    [Fact]
    public void Previous_versions_come_with_updates_and_deletes_but_not_with_creates()
    {
        var stream = new Harness(_store).Create(Spec("a") with { PrevKv = true }).Create(Spec("a"))
            .Write("a=1").Write("a=2").Write("a").Write("a=3");
        var responses = stream.ReadAll().Where(r => r is { WatchId: 0, Count: > 0 }).ToList();
        Assert.Equal(
            [null, "1", "2", null],
            responses.Select(r => r[0].Batch.Previous(0)?.ReadValue()).Select(v => v is null ? null : System.Text.Encoding.UTF8.GetString(v.Value.Span)));
        Assert.All(responses, r => Assert.True(r.PrevKv));
    }

    [Fact]
    public void Manual_progress_follows_all_events_and_needs_every_watcher_to_be_live()
    {
        var stream = new Harness(_store);
        Assert.Empty(stream.AskProgress().ReadAll());                                    // no watcher, no answer
        stream.Create(Spec("a")).Write("a=1").AskProgress();
        Assert.Equal(["0 created @1", "0 @2 2:a=1", "-1 progress @2"], stream.ReadAll().Text());
        stream.Create(Spec("a", start: 1)).AskProgress();                                // one is behind
        Assert.Equal(["1 created @2", "1 @2 2:a=1"], stream.ReadAll().Text());
        stream.Create(Spec("a", start: 9)).AskProgress();                                // one starts in the future
        Assert.Equal(["2 created @2"], stream.ReadAll().Text());
        Assert.Equal(["2 canceled @2", "-1 progress @2"], stream.Cancel(2).AskProgress().ReadAll().Text());
    }

    [Fact]
    public void Progress_waits_until_the_hub_has_pushed_what_the_client_may_have_seen()
    {
        var stream = new Harness(_store).Create(Spec("a")).Settle();
        stream.Read();
        _store.Write("a=1");
        stream.AskProgress().Settle();
        Assert.Empty(stream.Read());
        stream.Hub.Applied(_store.Root, _store.All);
        Assert.Equal(["0 @2 2:a=1", "-1 progress @2"], stream.ReadAll().Text());
    }

    [Fact]
    public void Periodic_progress_goes_to_live_watchers_that_asked_and_saw_nothing_since_the_last_tick()
    {
        var stream = new Harness(_store).Create(Spec("a") with { ProgressNotify = true }).Create(Spec("a")).Tick();
        Assert.Equal(["0 created @1", "1 created @1", "0 progress @1"], stream.ReadAll().Text());
        Assert.Equal(["0 @2 2:a=1", "1 @2 2:a=1"], stream.Write("a=1").Tick().ReadAll().Text());
        Assert.Equal(["0 progress @3"], stream.Write("b=1").Tick().ReadAll().Text());
    }

    [Fact]
    public void A_watcher_catches_up_with_a_replaced_history_or_ends()
    {
        var stream = new Harness(_store).Create(Spec("a")).Write("a=1").Settle();
        _store.Write("a=2");
        _store.Write("a=3");
        Assert.Equal(["0 created @1", "0 @2 2:a=1", "0 @4 3:a=2 4:a=3"], stream.Replace().ReadAll().Text());
        _store.Write("a=4");
        _store.Write("a=5");
        _store.Compact(6);
        Assert.Equal(["0 compacted 6 @0"], stream.Replace().ReadAll().Text());
    }

    [Fact]
    public void A_big_response_is_split_between_events_when_the_watcher_allows_it()
    {
        var limits = new WatchLimits { FragmentBytes = 2048 };
        var stream = new Harness(_store, limits).Create(Spec("k", "l") with { Fragment = true }).Create(Spec("k", "l")).Settle();
        var big = new string('x', 900);
        stream.Write([.. Enumerable.Range(0, 5).Select(i => $"k{i}={big}")]).Write("k9=" + new string('y', 5000));
        var responses = stream.ReadAll().Where(r => r.Count > 0).ToList();
        Assert.Equal([2, 2, 1, 1], responses.Where(r => r.WatchId == 0).Select(r => r.Count));
        Assert.Equal([true, true, false, false], responses.Where(r => r.WatchId == 0).Select(r => r.IsFragment));
        Assert.Equal([5, 1], responses.Where(r => r.WatchId == 1).Select(r => r.Count));
        Assert.Equal(
            ["k0", "k1", "k2", "k3", "k4", "k9"],
            responses.Where(r => r.WatchId == 0).SelectMany(r => r.Events())
                .Select(e => System.Text.Encoding.UTF8.GetString(e.Batch[e.Index].Key)));
    }

    [Fact]
    public void A_client_that_does_not_read_costs_a_bounded_queue_and_then_a_cursor()
    {
        var limits = new WatchLimits { QueueResponses = 10 };
        var stream = new Harness(_store, limits).Create(Spec("a")).Settle();
        for (var i = 0; i < 500; i++)
        {
            stream.Write($"a={i}").Settle();
        }

        Assert.Equal(11, stream.Core.QueuedResponses);
        Assert.True(stream.Core.HasUnsynced);
        Assert.Equal(0, stream.Hub.SyncedCount);
        var events = stream.ReadAll().SelectMany(r => r.Events()).Select(e => e.Batch[e.Index].ModRevision);
        Assert.Equal(Enumerable.Range(2, 500).Select(r => (long)r), events);
        Assert.Equal(1, stream.Hub.SyncedCount);
        Assert.Equal(["0 @502 502:a=live"], stream.Write("a=live").ReadAll().Text());
    }

    /// <summary>
    /// Regression: a thousand puts of a key with 100,000 watchers (2 MB of requests) built 100,000,000 matches in memory before any stream was
    /// notified.
    /// </summary>
    [Fact]
    public void A_batch_with_more_events_than_a_stream_can_take_is_matched_in_part_and_read_from_history()
    {
        const int Watchers = 300, Puts = 100, Responses = 50;
        var stream = new Harness(_store, new WatchLimits { QueueResponses = Responses });
        for (var i = 0; i < Watchers; i++)
        {
            stream.Create(Spec("a"));
        }

        stream.ReadAll();
        stream.WriteAtOnce(Enumerable.Range(0, Puts).Select(static i => new[] { $"a={i}" })).StepHub();
        Assert.Equal(0, stream.Hub.SyncedCount);
        Assert.InRange(stream.MostPushed, 1, Responses + (2 * Watchers));
        var seen = stream.ReadAll()
            .ToLookup(static response => response.WatchId, static response => response.Events().Select(static one => one.Batch.Revision));
        var all = Enumerable.Range(2, Puts).Select(static revision => (long)revision).ToArray();
        Assert.All(Enumerable.Range(0, Watchers), id => Assert.Equal(all, seen[id].SelectMany(static revisions => revisions)));
        Assert.Equal((Watchers, Watchers), (stream.Hub.SyncedCount, stream.Hub.WatcherCount));
    }

    /// <summary>
    /// Regression: a request that deleted 10,000 keys with 100,000 watchers made a billion matches. The member stalled for 34 seconds and used 1.7
    /// GB.
    /// </summary>
    [Fact]
    public void A_deletion_of_many_keys_is_one_match_for_each_watcher_and_queued_only_as_far_as_the_client_reads()
    {
        const int Watchers = 300, Keys = 300, QueueBytes = 10_000, AnyEventBytes = 10;
        var stream = new Harness(_store, new WatchLimits { QueueBytes = QueueBytes });
        string[] keys = [.. Enumerable.Range(100, Keys).Select(static i => $"k{i}")];
        stream.Write([.. keys.Select(static key => key + "=1")]).Settle();
        for (var i = 0; i < Watchers; i++)
        {
            stream.Create(Spec("k", $"l{i}") with { Filters = i == 7 ? WatchFilters.NoDelete : WatchFilters.None });       // no two ranges are the same
        }

        stream.ReadAll();
        stream.Write(keys);
        var before = GC.GetAllocatedBytesForCurrentThread();
        stream.StepHub();
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 1, 500 * (Watchers + Keys));
        Assert.Equal(Watchers - 1, stream.MostPushed);
        var seen = new List<WatchResponse>();
        while (stream.Settle().Read() is { Length: > 0 } read)
        {
            Assert.InRange(read.Sum(static response => response.Count), Keys, (QueueBytes / AnyEventBytes) + Keys);
            seen.AddRange(read);
        }

        Assert.Equal(
            Enumerable.Range(0, Watchers).Where(static id => id != 7).Select(static id => (long)id), seen.Select(static response => response.WatchId).Order());
        Assert.All(seen, response => Assert.Equal(keys.Select(static key => "3:" + key), response.Events().Select(Shown.Text)));
        Assert.Equal(Watchers, stream.Settle().Hub.SyncedCount);
    }

    [Fact]
    public void Compaction_overtakes_a_client_that_does_not_read()
    {
        var limits = new WatchLimits { QueueResponses = 2 };
        var stream = new Harness(_store, limits).Create(Spec("a")).Settle();
        for (var i = 0; i < 10; i++)
        {
            stream.Write($"a={i}").Settle();
        }

        _store.Compact(8);
        Assert.Equal(["0 created @1", "0 @2 2:a=0", "0 @3 3:a=1", "0 compacted 8 @0"], stream.ReadAll().Text());
        Assert.Equal(0, stream.Hub.WatcherCount);
    }

    [Fact]
    public void The_queue_is_bounded_in_bytes_too()
    {
        var limits = new WatchLimits { QueueBytes = 10_000 };
        var stream = new Harness(_store, limits).Create(Spec("a")).Settle();
        for (var i = 0; i < 50; i++)
        {
            stream.Write("a=" + new string('x', 1000)).Settle();
        }

        Assert.InRange(stream.Core.QueuedBytes, 10_000, 11_500);
        Assert.Equal(50, stream.ReadAll().Sum(r => r.Count));
    }

    [Fact]
    public void Reading_history_stops_after_a_bounded_number_of_changes_and_continues_later()
    {
        var stream = new Harness(_store, new WatchLimits { CatchUpScan = 10, CatchUpRevisions = 4 });
        for (var i = 0; i < 100; i++)
        {
            stream.Write("b=1");
        }

        stream.Write("a=1").Settle().Create(Spec("a", start: 1)).Create(Spec("b", start: 1)).Settle();
        stream.Core.Take(long.MaxValue);
        var reads = 0;
        while (stream.Core.ReadHistory(_store.Root))
        {
            reads++;
        }

        Assert.InRange(reads, 20, 40);
        var responses = stream.Core.Take(long.MaxValue)!.Responses;
        Assert.All(responses, r => Assert.True(r.Count <= 4));
        Assert.Equal(101, responses.Sum(r => r.Count));
    }
}
