using Kv.Actors.Apply;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Replication;
using Kv.Actors.Tests.Tenants;
using Kv.Actors.Watch;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;

namespace Kv.Actors.Tests.Apply;

/// <summary>Tests a store that has continued at revision 900 after revision 3.</summary>
public sealed class GoingBackTests
{
    private readonly TenantMachine _store = new();

    public GoingBackTests()
    {
        _store.Apply(Grant(1, 60));
        _store.Apply(Put("k", "old"));
        _store.Apply(Put("k", "kept", lease: 1));
    }

    private MvccRoot Keys => _store.Root.Kv;

    [Theory]
    [InlineData(2, KvError.None)]
    [InlineData(3, KvError.None)]
    [InlineData(4, KvError.Compacted)]
    [InlineData(899, KvError.Compacted)]
    [InlineData(900, KvError.None)]
    [InlineData(901, KvError.FutureRev)]
    public void Every_kind_of_read_fails_at_the_skipped_revisions_only_also_after_a_restart(long revision, KvError expected)
    {
        GoBack();
        _store.Restart();

        var query = new RangeQuery(KeyRange.All) { Revision = revision };
        Assert.Equal(expected, Keys.Range(query).Error);
        var txn = Txn("other", "v");
        txn.Txn.Success.Add(new RequestOp { RequestRange = new RangeRequest { Key = Text("k"), Revision = revision } });
        Assert.Equal(expected, _store.Apply(txn));
    }

    [Theory]
    [InlineData(3, 0)]
    [InlineData(4, 0)]
    [InlineData(5, 900)]
    [InlineData(899, 900)]
    [InlineData(900, 0)]
    public void A_watcher_ends_if_it_has_seen_a_skipped_revision_also_if_it_came_before_the_jump(long start, long compactRevision)
    {
        var spec = new WatchSpec { Range = KeyRange.All, StartRevision = start };
        var (early, late) = (new WatchStreamCore(new WatchLimits()), new WatchStreamCore(new WatchLimits()));
        early.Create(spec, new WatchHistory(Keys));

        GoBack();
        early.CheckWatchers(new WatchHistory(Keys));
        late.Create(spec, new WatchHistory(Keys));

        Assert.All([early, late], stream => Assert.Equal(compactRevision, stream.Take(long.MaxValue)!.Responses[^1].CompactRevision));
    }

    [Fact]
    public void A_compaction_at_a_skipped_revision_removes_nothing()
    {
        GoBack();

        Assert.Equal(KvError.Compacted, _store.Apply(Compact(500)));
        Assert.False(Keys.IsCompacted(2));
        Assert.Equal(KvError.None, _store.Apply(Compact(4)));
        Assert.True(Keys.IsCompacted(3));
    }

    [Theory]
    [InlineData(1, 900)]
    [InlineData(2, 2)]
    public void A_retention_in_revisions_does_not_count_the_skipped_ones(long revisions, long oldest)
    {
        GoBack();

        Assert.Equal(oldest, Keys.Skipped.Before(current: 901, revisions));
    }

    [Fact]
    public void A_second_entry_for_the_same_loss_leaves_the_revision_and_new_leases_alone()
    {
        GoBack();
        _store.Apply(Grant(2, 60));

        GoBack(first: 950);

        Assert.Equal((900, DataVersion.SkipsRevisions), (Keys.CurrentRevision, _store.Root.DataVersion));
        Assert.Equal((true, false), (_store.Root.LeaseKeys.IsInherited(new LeaseId(1)), _store.Root.LeaseKeys.IsInherited(new LeaseId(2))));
    }

    /// <summary>Release 0.5.0 writes such entries, and must be able to read the state.</summary>
    [Fact]
    public void A_lineage_that_keeps_no_history_compacts_and_records_no_jump()
    {
        var lineage = new Lineage(7, LineageOrigin.Restore, 9) { FirstRevision = 900 };

        _store.Apply(new InternalRaftRequest { LineageSet = new LineageSet { Lineage = lineage.ToJson() } });

        Assert.Equal((900, 900, DataVersion.HasLineage), (Keys.CurrentRevision, Keys.CompactRevision, _store.Root.DataVersion));
        Assert.Empty(Keys.Skipped.ToJson());
    }

    [Fact]
    public void The_stored_form_is_pinned_and_keeps_a_bounded_number_of_compacted_jumps()
    {
        const string Stored = """[{"From":3,"To":900}]""";
        var skipped = SkippedRevisions.Parse(Stored);
        Assert.Equal(Stored, skipped.ToJson());

        for (var from = 1000; from < 2000; from += 10)
        {
            skipped = skipped.With(new RevisionJump(from, from + 5), compactRevision: 1900);
        }

        Assert.Equal(SkippedRevisions.MaxCompacted + 10, skipped.Jumps.Length);
        Assert.Equal((false, true), (skipped.Contains(4), skipped.Contains(1901)));
    }

    private void GoBack(long first = 900) =>
        _store.Apply(new InternalRaftRequest { WritesLost = new WritesLost { NeededRevision = 800, FirstRevision = first } });
}
