using System.Text;
using Kv.Actors.Consumers;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Retention;
using Kv.Actors.Tenants.Definitions;
using Kv.Actors.Tests.ZooKeeperTree;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;
using static Kv.Actors.Tests.Retention.RuleBench;

namespace Kv.Actors.Tests.Retention;

public sealed class HistoryRuleTests
{
    private const int Quota = 10_000_000;

    private static readonly TimeSpan _second = TimeSpan.FromSeconds(1), _minute = TimeSpan.FromMinutes(1), _hour = TimeSpan.FromHours(1);
    private static readonly HistoryRetention _unset = new(RetentionKind.Unset);

    [Fact]
    public void Without_a_retention_nothing_is_compacted()
    {
        var bench = new RuleBench(_unset, memoryBytes: 10_000, Quota);
        bench.WriteEach(_hour, times: 500, bytes: 20_000);

        Assert.Empty(bench.Compactions);
    }

    [Fact]
    public void The_default_is_auto_with_a_tenant_or_with_ZooKeepers_port_or_tree()
    {
        var (bench, tree) = (new RuleBench(_unset), new TreeMachine());
        Assert.Equal(RetentionKind.Unset, _unset.KindIn(bench.Store.Root));
        Assert.Equal(RetentionKind.Auto, (_unset with { ServesTree = true }).KindIn(bench.Store.Root));

        tree.Open();
        Assert.Equal(RetentionKind.Auto, _unset.KindIn(tree.View.Root));

        bench.Store.Edit(new TenantEdit("add", "a", ["a/"]));
        Assert.Equal(RetentionKind.Auto, _unset.KindIn(bench.Store.Root));
        Assert.Equal(RetentionKind.Promise, Promise(TimeSpan.Zero).KindIn(bench.Store.Root));
    }

    [Theory]
    [InlineData(10, 10)]
    [InlineData(60, 60)]
    [InlineData(180, 60)]
    public void A_period_is_compacted_as_often_as_in_etcd(int minutes, int interval)
    {
        var bench = new RuleBench(Promise(minutes * _minute));
        for (var minute = 1; minute <= 600; minute++)
        {
            bench.WriteEach(_minute, times: 1);
            Assert.InRange(bench.Revision - Math.Max(1, bench.Compacted), Math.Min(minute, minutes - 1), (minutes * 1.05) + interval + 2);
        }

        Assert.InRange(bench.Compactions.Count, ((600 - minutes) / interval) - 1, ((600 - minutes) / interval) + 1);
    }

    [Fact]
    public void A_number_of_revisions_is_compacted_every_five_minutes()
    {
        var bench = new RuleBench(new HistoryRetention(RetentionKind.Promise, Revisions: 100));
        bench.WriteEach(_second, times: 800);

        Assert.Equal([2, 301, 601], bench.Compactions.Select(static due => due.Revision));
    }

    [Fact]
    public void A_compaction_that_has_failed_is_due_again()
    {
        var bench = new RuleBench(new HistoryRetention(RetentionKind.Promise, Revisions: 1));
        Repeat(5, _ => bench.Store.Apply(Put("k", "v")));

        Assert.Equal(5, bench.Rule.Decide(bench.Store.Root, bench.Capacity, bench.Now)?.Revision);
        Assert.Equal(5, bench.Rule.Decide(bench.Store.Root, bench.Capacity, bench.Now)?.Revision);
    }

    [Theory]
    [InlineData("24 hours", "key-memory")]
    [InlineData("24 hours", "quota")]
    [InlineData("0", "key-memory")]
    [InlineData("0", "quota")]
    [InlineData("revisions", "quota")]
    [InlineData("a tenant's history", "key-memory")]
    [InlineData("a tenant's history", "quota")]
    public void A_promise_is_kept_up_to_the_limit_and_is_reported_before_80_percent(string promise, string limit)
    {
        var retention = promise switch
        {
            "24 hours" => Promise(24 * _hour),
            "0" => Promise(TimeSpan.Zero),
            "revisions" => new HistoryRetention(RetentionKind.Promise, Revisions: 10_000),
            _ => Auto,
        };
        var bench = limit == "quota" ? new RuleBench(retention, quotaBytes: Quota) : new RuleBench(retention, memoryBytes: 30_000);
        bench.Store.Edit(new TenantEdit("add", "a", ["consul/kv/a/"], HistorySeconds: retention == Auto ? 86_400 : 0));
        for (var percent = 0L; percent < 105; percent = limit == "quota" ? bench.QuotaPercent : bench.MemoryPercent)
        {
            Assert.True(percent is >= 70 and < 75 || bench.Rule.Held is { IsPromise: true } == percent >= 75, $"at {percent} %");
            bench.WriteEach(_second, times: 1, bytes: limit == "quota" ? 10_000 : 1);
            Assert.Empty(bench.Compactions);
        }

        Assert.Equal(limit, bench.Rule.Held?.Limit);
    }

    [Fact]
    public void History_beyond_a_promise_goes_before_its_turn_if_room_is_short()
    {
        var bench = new RuleBench(Promise(10 * _minute), quotaBytes: Quota);
        for (var second = 1; second <= 3000; second++)
        {
            bench.WriteEach(_second, times: 1, bytes: 9000);
            Assert.InRange(bench.Revision - Math.Max(1, bench.Compacted), Math.Min(second, 599), long.MaxValue);
            Assert.InRange(bench.QuotaPercent, 0, 75);
            Assert.Null(bench.Rule.Held);
        }
    }

    [Fact]
    public void Auto_keeps_a_day_while_there_is_room()
    {
        var bench = new RuleBench(Auto, quotaBytes: Quota);
        bench.WriteEach(10 * _minute, times: 24 * 6, bytes: 30_000);
        Assert.InRange(bench.Compacted, -1, 2);

        bench.WriteEach(10 * _minute, times: 48 * 6, bytes: 30_000);
        Assert.InRange(bench.Revision - bench.Compacted, (24 * 6) - 1, 27 * 6);
        Assert.All(bench.Compactions, static due => Assert.Null(due.Limit));
    }

    [Theory]
    [InlineData("key-memory")]
    [InlineData("quota")]
    [InlineData("event-quota")]
    [InlineData("data-disk")]
    public void Auto_keeps_steady_writes_below_the_alert_with_few_compactions(string limit)
    {
        var bench = new RuleBench(Auto, memoryBytes: limit == "key-memory" ? 30_000 : 1L << 40, limit == "quota" ? Quota : 0);
        for (var write = 0; write < 4000; write++)
        {
            var diskBytes = limit == "data-disk" ? (2 * Quota) - bench.Store.Root.Kv.Stats.SizeBytes : 0;
            bench.Capacity = bench.Capacity with { EventQuotaBytes = Quota, DiskFreeBytes = diskBytes };
            bench.Write(limit == "event-quota" ? "akka/events/cart/0000000000000001" : "hot", limit == "key-memory" ? 1 : 10_000);
            var percent = limit == "key-memory" ? bench.MemoryPercent : 100 * bench.Store.Root.Kv.Stats.SizeBytes / Quota;
            Assert.InRange(percent, bench.Compactions.Count == 0 ? 0 : 30, 75);
        }

        Assert.InRange(bench.Compactions.Count, 1, 15);
        Assert.All(bench.Compactions, due => Assert.Equal(limit, due.Limit));
    }

    [Fact]
    public void Live_keys_alone_cause_no_compaction()
    {
        var bench = new RuleBench(Auto, memoryBytes: 10_000, Quota);
        Repeat(500, number => bench.Write($"k{number}", bytes: 20_000));

        Assert.Empty(bench.Compactions);
    }

    [Fact]
    public void A_small_history_beside_large_live_values_stays()
    {
        var bench = new RuleBench(Auto, quotaBytes: Quota);
        Repeat(80, number => bench.Write($"k{number}", bytes: 100_000));
        bench.Wait(seconds: 2);
        bench.WriteEach(_second, times: 1000);

        Assert.Empty(bench.Compactions);
    }

    [Fact]
    public void The_tombstones_that_a_compaction_has_left_go_with_the_next()
    {
        var bench = new RuleBench(Auto, memoryBytes: 100_000);
        Repeat(600, number => bench.Write($"old/{number}"));
        bench.Store.Apply(new InternalRaftRequest { DeleteRange = new DeleteRangeRequest { Key = Text("old/"), RangeEnd = Text("old0") } });
        bench.Apply(Compact(bench.Revision));
        bench.Store.Machine.Store.CompactStep(int.MaxValue);

        Repeat(600, number => bench.Write($"new/{number}"));

        Assert.Equal(0, bench.Store.Root.Kv.Stats.LoneTombstoneBytes);
    }

    [Fact]
    public void Writes_in_large_batches_get_more_room()
    {
        var bench = new RuleBench(Auto, quotaBytes: Quota);
        AddConsumer(bench, "all", "hot");
        for (var batch = 0; batch < 40; batch++)
        {
            bench.Write("hot", bytes: Quota / 10);
            Assert.InRange(bench.QuotaPercent, 0, 70);
        }
    }

    [Fact]
    public void Unread_changes_stay_until_writes_are_about_to_stop_and_older_history_goes_first()
    {
        var bench = new RuleBench(Auto, quotaBytes: Quota);
        AddConsumer(bench, "billing", "orders/");
        bench.WriteEach(_second, times: 200, bytes: 10_000);
        bench.Write("orders/1");
        var unread = bench.Revision;

        while (bench.QuotaPercent < 94)
        {
            bench.WriteEach(_second, times: 1, bytes: 10_000);
            Assert.InRange(bench.Compacted, -1, unread - 1);
        }

        Assert.InRange(bench.Compacted, unread - 2, unread - 1);
        Assert.Equal(new HeldHistory("quota", "consumer billing", IsPromise: false), bench.Rule.Held);

        bench.WriteEach(_second, times: 30, bytes: 10_000);
        Assert.Equal("consumer billing", Assert.Single(bench.Compactions, static due => due.Passed is not null).Passed?.Claimant);
        Assert.InRange(bench.QuotaPercent, 0, 75);
    }

    [Fact]
    public void Unread_changes_outlast_the_day_of_auto_but_a_quiet_consumer_holds_nothing()
    {
        var bench = new RuleBench(Auto);
        AddConsumer(bench, "quiet", "users/");
        AddConsumer(bench, "billing", "orders/");
        bench.WriteEach(_hour, times: 5);
        bench.Write("orders/1");
        var unread = bench.Revision;

        bench.WriteEach(_hour, times: 50);
        Assert.Equal(unread - 1, bench.Compacted);

        bench.Apply(Delete("kv-consumers/billing/position"));
        bench.WriteEach(_hour, times: 2);
        Assert.InRange(bench.Revision - bench.Compacted, 24, 34);
    }

    [Fact]
    public void A_tenants_Compact_takes_no_history_while_there_is_room()
    {
        var bench = new RuleBench(_unset, quotaBytes: Quota);
        bench.Store.Edit(new TenantEdit("add", "a", ["a/"], QuotaBytes: 100_000));
        bench.WriteEach(_second, times: 10, "secret");
        bench.WriteEach(_second, times: 10, "a/k", bytes: 1000);

        bench.Store.Release("a", bench.Revision);
        bench.WriteEach(_minute, times: 120);

        Assert.Empty(bench.Compactions);
    }

    [Fact]
    public void A_full_tenant_gets_the_room_that_no_tenant_claims()
    {
        var bench = new RuleBench(_unset);
        bench.Store.Edit(new TenantEdit("add", "a", ["a/"], QuotaBytes: 10_000));
        bench.Store.Edit(new TenantEdit("add", "b", ["b/"]));
        bench.WriteEach(_second, times: 20, "a/k", bytes: 1000);
        int[] compacted = [Release("a", 21), Release("b", 5), Release("b", 21)];

        Assert.Equal([-1, 5, 21], compacted);

        int Release(string tenant, long revision)
        {
            bench.Store.Release(tenant, revision);
            bench.Wait(seconds: 1);
            return (int)bench.Compacted;
        }
    }

    [Fact]
    public void A_tenant_that_cannot_compact_never_fills_its_quota_with_history()
    {
        var bench = new RuleBench(_unset);
        bench.Store.Edit(new TenantEdit("add", "web", ["consul/kv/web/"], QuotaBytes: 5000));
        for (var write = 0; write < 200; write++)
        {
            bench.WriteEach(_second, times: 1, "consul/kv/web/k", bytes: 100);
            Assert.InRange(bench.Store.Root.TenantSpace.BytesOf(bench.Store["web"]), 0, 3800);
        }
    }

    [Fact]
    public void A_tenant_that_is_nearly_full_of_live_data_takes_no_history_from_others()
    {
        var bench = new RuleBench(_unset);
        bench.Store.Edit(new TenantEdit("add", "web", ["consul/kv/web/"], QuotaBytes: 5000));
        bench.Write("consul/kv/web/k", bytes: 4900);
        bench.WriteEach(_second, times: 100, bytes: 100);

        Assert.Empty(bench.Compactions);
    }

    [Fact]
    public void The_claim_of_a_tenant_that_has_not_compacted_yields_only_when_the_store_is_about_to_stop()
    {
        var bench = new RuleBench(_unset, quotaBytes: Quota);
        bench.Store.Edit(new TenantEdit("add", "a", ["a/"]));
        var fullest = 0L;
        for (var write = 0; write < 1500; write++)
        {
            bench.WriteEach(_second, times: 1, bytes: 10_000);
            fullest = Math.Max(fullest, bench.QuotaPercent);
        }

        Assert.InRange(fullest, 94, 95);
        Assert.NotEmpty(bench.Compactions);
        Assert.All(bench.Compactions, static due => Assert.Equal("tenant a", due.Passed?.Claimant));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_alarm_of_the_quota_is_outdated_only_just_after_auto_has_made_room(bool isAuto)
    {
        var bench = new RuleBench(isAuto ? Auto : new HistoryRetention(RetentionKind.Promise, Revisions: 1), quotaBytes: Quota);
        Repeat(101, _ => bench.Store.Apply(Put("hot", new string('v', Quota / 100))));

        bench.Apply(Alarm(AlarmRequest.Types.AlarmAction.Activate, AlarmType.Nospace));
        Assert.InRange(bench.QuotaPercent, 0, 60);
        Assert.Equal(isAuto ? 1 : 0, bench.Rule.FindOutdatedAlarms(bench.Store.Root, bench.Capacity, bench.Now).Count);

        bench.Wait(seconds: 11);
        Assert.Empty(bench.Rule.FindOutdatedAlarms(bench.Store.Root, bench.Capacity, bench.Now));
    }

    [Fact]
    public void The_alarm_of_a_follower_with_a_smaller_quota_costs_no_history()
    {
        var bench = new RuleBench(Auto, quotaBytes: Quota);
        bench.WriteEach(_second, times: 300, bytes: 10_000);

        bench.Apply(Alarm(AlarmRequest.Types.AlarmAction.Activate, AlarmType.Nospace, member: 2));
        bench.Wait(seconds: 60);

        Assert.Empty(bench.Compactions);
    }

    /// <summary>Stores the position of a consumer that has read everything so far.</summary>
    private static void AddConsumer(RuleBench bench, string name, string prefix)
    {
        var range = KeyRange.Prefix(prefix);
        var position = new ConsumerPosition(bench.Revision + 1).Encode(new ConsumedRange(range.Key, range.End!));
        bench.Apply(Put($"kv-consumers/{name}/position", Encoding.UTF8.GetString(position)));
    }
}
