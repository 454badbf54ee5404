using Kv.Testing.History;
using Xunit;
using static Kv.Testing.Tests.History.Story;

namespace Kv.Testing.Tests.History;

public sealed class LinearizabilityCheckerTests
{
    [Fact]
    public void Writes_and_reads_in_order_are_linearizable()
    {
        var story = new Story();
        story.Put(0, 1, "a", "1", 2);
        story.Get(2, 3, "a", 2, Key("a", "1", 2, 2, 1));
        story.Put(4, 5, "a", "2", 3);
        story.Get(6, 7, "a", 3, Key("a", "2", 2, 3, 2));
        var result = story.Check();
        Assert.True(result.Ok, result.ToString());
        Assert.Equal(4, result.Order.Count);
    }

    [Fact]
    public void A_read_of_a_value_overwritten_before_the_call_is_stale()
    {
        var story = new Story();
        story.Put(0, 1, "a", "1", 2);
        var missed = story.Put(2, 3, "a", "2", 3);
        story.Get(4, 5, "a", 2, Key("a", "1", 2, 2, 1));
        var result = story.Check();
        Assert.Equal(Verdict.NotLinearizable, result.Verdict);
        Assert.Contains(missed.ToString(), result.Explanation, StringComparison.Ordinal);
    }

    [Fact]
    public void The_same_read_is_fine_while_the_write_is_under_way()
    {
        var story = new Story();
        story.Put(0, 1, "a", "1", 2);
        story.Put(2, 4.5, "a", "2", 3);
        story.Get(4, 5, "a", 2, Key("a", "1", 2, 2, 1));
        Assert.True(story.Check().Ok);
    }

    [Fact]
    public void Two_compare_and_swaps_from_one_state_are_a_lost_update()
    {
        var story = new Story();
        story.Put(0, 1, "a", "1", 2);
        story.Known(2, 5, Swap("a", 2, "2"), new KvAnswer.Txn(true, [new KvAnswer.Put()]), 3);
        story.Known(2, 5, Swap("a", 2, "3"), new KvAnswer.Txn(true, [new KvAnswer.Put()]), 4);
        Assert.Equal(Verdict.NotLinearizable, story.Check().Verdict);
    }

    /// <summary>
    /// Found by simulation seed 734 with accidents: a lease's expiry was mistaken for a revocation that was called three seconds after its effect was
    /// read.
    /// </summary>
    [Fact]
    public void A_write_with_unknown_outcome_cannot_explain_a_read_before_its_call()
    {
        var story = new Story();
        story.Put(0, 1, "a", "1", 2, lease: 7);
        var late = story.Unknown(5, new KvRequest.Revoke(7));
        var early = story.Unknown(1, new KvRequest.Revoke(7, Expired: true));
        story.Known(2, 3, new KvRequest.Range("a", Serializable: true), new KvAnswer.Range([], 0), 3);
        story.Get(6, 7, "a", 3);
        var result = story.Check();
        Assert.True(result.Ok, result.ToString());
        Assert.Contains(early, result.Order);
        Assert.DoesNotContain(late, result.Order);
    }

    [Fact]
    public void Two_acknowledged_writes_cannot_share_a_revision()
    {
        var story = new Story();
        story.Put(0, 3, "a", "1", 2);
        story.Put(0, 3, "b", "2", 2);
        Assert.Contains("revision 2", story.Check().Explanation, StringComparison.Ordinal);
    }

    [Fact]
    public void A_write_that_was_applied_twice_leaves_a_revision_that_nobody_wrote()
    {
        var story = new Story();
        story.Put(0, 1, "a", "1", 2);                                    // applied as 2 and again as 3
        story.Get(2, 3, "a", 3, Key("a", "1", 2, 3, 2));
        var result = story.Check();
        Assert.Equal(Verdict.NotLinearizable, result.Verdict);
        Assert.Contains("nobody was acknowledged revision 3", result.Explanation, StringComparison.Ordinal);
    }

    [Fact]
    public void An_acknowledged_write_that_is_gone_is_found()
    {
        var story = new Story();
        story.Put(0, 1, "a", "1", 2);
        story.Get(2, 3, "a", 1);
        Assert.Equal(Verdict.NotLinearizable, story.Check().Verdict);
    }

    [Fact]
    public void A_write_with_unknown_outcome_may_happen_much_later()
    {
        var story = new Story();
        story.Unknown(0, new KvRequest.Put("a", "late"));
        story.Get(10, 11, "a", 1);
        story.Put(12, 13, "a", "2", 2);
        story.Get(20, 21, "a", 3, Key("a", "late", 2, 3, 2));
        var result = story.Check();
        Assert.True(result.Ok, result.ToString());
    }

    [Fact]
    public void A_write_with_unknown_outcome_may_never_happen()
    {
        var story = new Story();
        story.Unknown(0, new KvRequest.Put("a", "never"));
        story.Put(1, 2, "a", "1", 2);
        story.Get(3, 4, "a", 2, Key("a", "1", 2, 2, 1));
        Assert.True(story.Check().Ok);
    }

    [Fact]
    public void A_write_with_unknown_outcome_happens_at_most_once()
    {
        var story = new Story();
        story.Unknown(0, new KvRequest.Put("a", "x"));
        story.Get(1, 2, "a", 2, Key("a", "x", 2, 2, 1));
        story.Put(3, 4, "a", "y", 3);
        story.Get(5, 6, "a", 4, Key("a", "x", 2, 4, 3));
        Assert.Equal(Verdict.NotLinearizable, story.Check().Verdict);
    }

    [Fact]
    public void A_write_with_unknown_outcome_does_not_happen_before_its_call()
    {
        var story = new Story();
        story.Get(0, 1, "a", 2, Key("a", "x", 2, 2, 1));
        story.Unknown(2, new KvRequest.Put("a", "x"));
        Assert.Equal(Verdict.NotLinearizable, story.Check().Verdict);
    }

    [Fact]
    public void A_watch_event_identifies_the_unknown_write_that_created_a_revision()
    {
        var story = new Story();
        story.Unknown(0, new KvRequest.Put("a", "x"));
        story.Unknown(0, new KvRequest.Put("a", "y"));
        story.Put(3, 4, "a", "z", 3);
        var watch = new WatchLog("w", "a");
        watch.Open("m1");
        watch.Add(new WatchBatch(At(5), 3, [new WatchEvent(false, Key("a", "y", 2, 2, 1), null), new WatchEvent(false, Key("a", "z", 2, 3, 2), null)]));
        var result = story.Check(watch);
        Assert.True(result.Ok, result.ToString());
        Assert.Equal("y", Assert.IsType<KvRequest.Put>(result.Order[0].Request).Value);
    }

    /// <summary>Found by simulation seed 1299: the search placed a write with an unknown outcome where a lease had expired, and blamed a watcher.</summary>
    [Fact]
    public void An_event_s_previous_state_rules_out_an_unknown_write_in_between()
    {
        var story = new Story();
        story.Put(0, 1, "a", "1", 2);
        story.Put(2, 3, "b", "1", 3, lease: 7);
        story.Unknown(4, new KvRequest.Put("a", "x"));
        story.Unknown(4, new KvRequest.Revoke(7, Expired: true));
        story.Known(8, 9, new KvRequest.Delete("a"), new KvAnswer.Delete(1, []), 5);
        var watch = new WatchLog("w", "a", prevKv: true);
        watch.Open("m1");
        watch.Add(new WatchBatch(At(10), 5, [new WatchEvent(true, Key("a", "", 0, 5, 0), Key("a", "1", 2, 2, 1))]));
        var result = story.Check(watch);
        Assert.True(result.Ok, result.ToString());
        Assert.IsType<KvRequest.Revoke>(result.Order[2].Request);
    }

    /// <summary>Found by simulation seed 1916: the same case, but no later event showed the key's previous state.</summary>
    [Fact]
    public void An_unknown_write_is_not_placed_at_a_revision_that_a_watch_skipped()
    {
        var story = new Story();
        story.Put(0, 1, "a", "1", 2, lease: 7);
        story.Unknown(2, new KvRequest.Put("k", "x"));
        story.Unknown(2, new KvRequest.Revoke(7, Expired: true));
        story.Put(8, 9, "l", "1", 4);
        var watch = new WatchLog("w", "k", "m");
        watch.Open("m1", start: 3);
        watch.Add(new WatchBatch(At(10), 4, [new WatchEvent(false, Key("l", "1", 4, 4, 1), null)]));
        var result = story.Check(watch);
        Assert.True(result.Ok, result.ToString());
        Assert.IsType<KvRequest.Revoke>(result.Order[1].Request);
    }

    /// <summary>An acknowledged write has a fixed revision. The watch checker reports that the watch omitted it.</summary>
    [Fact]
    public void An_acknowledged_write_stays_at_a_revision_that_a_watch_skipped()
    {
        var story = new Story();
        story.Put(0, 1, "k", "1", 2);
        story.Put(2, 3, "l", "1", 3);
        var watch = new WatchLog("w", "k", "m");
        watch.Open("m1", start: 2);
        watch.Add(new WatchBatch(At(10), 3, [new WatchEvent(false, Key("l", "1", 3, 3, 1), null)]));
        Assert.True(story.Check(watch).Ok);
    }

    [Fact]
    public void A_change_that_only_a_watcher_saw_must_be_explained_too()
    {
        var story = new Story();
        story.Put(0, 1, "a", "1", 2);
        var watch = new WatchLog("w", "a");
        watch.Open("m1");
        watch.Add(new WatchBatch(At(5), 3, [new WatchEvent(false, Key("a", "from nowhere", 2, 3, 2), null)]));
        Assert.Equal(Verdict.NotLinearizable, story.Check(watch).Verdict);
    }

    [Fact]
    public void A_transaction_is_seen_whole_or_not_at_all()
    {
        var story = new Story();
        var both = new KvRequest.Txn([], [new KvRequest.Put("a", "1"), new KvRequest.Put("b", "1")], []);
        story.Known(0, 5, both, new KvAnswer.Txn(true, [new KvAnswer.Put(), new KvAnswer.Put()]), 2);
        story.Known(1, 2, new KvRequest.Range("a", "c"), new KvAnswer.Range([Key("a", "1", 2, 2, 1)], 1), 2);
        Assert.Equal(Verdict.NotLinearizable, story.Check().Verdict);
    }

    [Fact]
    public void Keys_of_a_lease_are_deleted_in_one_revision()
    {
        var story = new Story();
        story.Put(0, 1, "a", "1", 2, lease: 7);
        story.Put(2, 3, "b", "2", 3, lease: 7);
        story.Unknown(0, new KvRequest.Revoke(7, Expired: true));
        story.Known(8, 9, new KvRequest.Range("a", "c"), Nothing, 4);
        Assert.True(story.Check().Ok);
        story.Put(10, 11, "c", "3", 5, lease: 7);                        // on a dead lease
        Assert.Equal(Verdict.NotLinearizable, story.Check().Verdict);
    }

    [Fact]
    public void A_lease_s_keys_cannot_be_partly_deleted()
    {
        var story = new Story();
        story.Put(0, 1, "a", "1", 2, lease: 7);
        story.Put(2, 3, "b", "2", 3, lease: 7);
        story.Unknown(0, new KvRequest.Revoke(7, Expired: true));
        story.Known(8, 9, new KvRequest.Range("a", "c"), new KvAnswer.Range([Key("b", "2", 3, 3, 1, 7)], 1), 4);
        Assert.Equal(Verdict.NotLinearizable, story.Check().Verdict);
    }

    [Fact]
    public void Without_revisions_keys_are_checked_separately()
    {
        var story = new Story();
        story.Put(0, 10, "a", "1");
        story.Put(0, 10, "a", "2");
        story.Put(0, 10, "b", "1");
        story.Get(11, 12, "a", "1");
        story.Get(11, 12, "b", "1");
        Assert.True(story.Check().Ok);
        Assert.Equal(2, KeyPartition.Split(story.Operations).Count);
        story.Get(13, 14, "a", "2");                                     // one of the two writes came last
        Assert.Equal(Verdict.NotLinearizable, story.Check().Verdict);
    }

    [Fact]
    public void A_search_that_is_too_long_is_undecided_and_fails()
    {
        var story = new Story();
        for (var i = 0; i < 12; i++)
        {
            story.Put(0, 100, "a", $"{i}");
        }

        story.Get(101, 102, "a", "no such value");
        var result = LinearizabilityChecker.Check(story.Operations, maxSteps: 2000);
        Assert.Equal(Verdict.Undecided, result.Verdict);
        Assert.False(result.Ok);
    }

    /// <summary>The slow put comes first by its call, and the read that rules this out is only called after the revocation has returned.</summary>
    [Fact]
    public void Unknown_writes_are_not_tried_beyond_the_revision_of_a_later_call()
    {
        var story = new Story();
        for (var i = 0; i < 20; i++)
        {
            story.Unknown(1, new KvRequest.Put($"unknown/{i}", "v"));
        }

        story.Put(2, 10, "a", "1", revision: 2);
        story.Known(3, 4, new KvRequest.Revoke(7), new KvAnswer.Revoke());
        story.Get(5, 6, "a", revision: 1);
        Assert.Equal(Verdict.Linearizable, LinearizabilityChecker.Check(story.Operations, maxSteps: 2000).Verdict);
    }

    private static KvRequest.Txn Swap(string key, long mod, string value) =>
        new([new KvCompare(key, CompareOf.Mod, mod)], [new KvRequest.Put(key, value)], []);
}
