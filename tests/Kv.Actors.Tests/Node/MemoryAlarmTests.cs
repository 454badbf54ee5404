using Kv.Actors.Apply;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Tests.Extensions;
using Kv.Testing;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;

namespace Kv.Actors.Tests.Node;

/// <summary>Tests when the NOSPACE alarm for memory is cleared.</summary>
public sealed class MemoryAlarmTests : IAsyncDisposable
{
    private readonly TestCluster _cluster = new(hocon: "kv.store.key-memory-bytes = 10000");

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task Another_leader_clears_it_after_all_keys_are_deleted_and_compacted_once()
    {
        string[] names = ["a", "b", "c"];
        await Task.WhenAll(names.Select(name => _cluster.StartAsync(name, names)));
        var first = await _cluster.LeaderAsync();
        await FillAsync(first);
        await _cluster.StopAsync(first);
        var next = await _cluster.LeaderAsync();

        var all = new InternalRaftRequest { DeleteRange = new DeleteRangeRequest { Key = Text("\0"), RangeEnd = Text("\0") } };
        Assert.True((await _cluster[next].ProposeAsync<DeleteRangeResponseEncoder>(all)).Ok);
        Assert.True((await _cluster[next].ProposeAsync<CompactionResponse>(Compact(_cluster[next].PublishedState.Current.Kv.CurrentRevision))).Ok);

        await Eventually.HoldsAsync(() => AlarmsOf(next).Count == 0);
        await _cluster.PutAsync(next, "k", "v");
    }

    /// <summary>The alarm of a quota is the same log entry as this operator's.</summary>
    [Fact]
    public async Task A_restart_with_more_memory_clears_it_and_leaves_the_alarm_of_a_member()
    {
        var node = await _cluster.StartAsync("a", ["a"]);
        await FillAsync("a");
        await node.ProposeAsync<AlarmResponse>(Alarm(AlarmRequest.Types.AlarmAction.Activate, AlarmType.Nospace, node.Status.Self.Value));
        await node.CheckpointAsync(TestContext.Current.CancellationToken);
        await _cluster.StopAsync("a");

        await _cluster.StartAsync("a", ["a"], more: "kv.store.key-memory-bytes = 20000");

        await Eventually.HoldsAsync(() => !AlarmsOf("a").HasNoMemory);
        Assert.Equal(node.Status.Self.Value, Assert.Single(AlarmsOf("a").All).MemberID);
    }

    [Fact]
    public async Task It_returns_if_it_is_disarmed_without_room()
    {
        var node = await _cluster.StartAsync("a", ["a"]);
        await FillAsync("a");

        await node.ProposeAsync<AlarmResponse>(Alarm(AlarmRequest.Types.AlarmAction.Deactivate, AlarmType.Nospace, AlarmSet.MemoryId.Value));

        Assert.Equal(KvError.NoSpace, (await node.ProposeAsync<PutResponse>(Put("k", "v"))).Error);
        await Eventually.HoldsAsync(() => AlarmsOf("a").HasNoMemory);
        Assert.Equal(1, AlarmsOf("a").Count);
    }

    [Fact]
    public async Task A_retention_keeps_it_raised_and_auto_clears_it()
    {
        var node = await _cluster.StartAsync("a", ["a"], more: "kv.compaction.auto-retention = 24h");
        while (!node.KeyMemoryLimit.IsReachedBy(node.PublishedState.Current.Kv.Stats))
        {
            await _cluster.PutAsync("a", "k", "v");
        }

        await Eventually.HoldsAsync(() => AlarmsOf("a").HasNoMemory && node.Metrics.RetentionDoesNotFit.Value > 0);
        Assert.Equal(-1, node.PublishedState.Current.Kv.CompactRevision);
        await _cluster.StopAsync("a");

        await _cluster.StartAsync("a", ["a"], more: "kv.compaction.auto-retention = auto");

        await Eventually.HoldsAsync(() => AlarmsOf("a").Count == 0);
        await _cluster.PutAsync("a", "k", "v");
    }

    [Fact]
    public async Task A_compaction_that_has_to_pass_a_large_delete_says_so()
    {
        var node = await _cluster.StartAsync("a", ["a"], more: $"{LogLines.Hocon}\nkv.compaction.auto-retention = auto");
        var logged = new LogLines(node.System).HasAsync("writes are about to stop: compacting history that was spared");
        for (var number = 0; number < 64; number++)
        {
            await _cluster.PutAsync("a", $"k{number}", "v");
        }

        var all = new InternalRaftRequest { DeleteRange = new DeleteRangeRequest { Key = Text("\0"), RangeEnd = Text("\0") } };
        Assert.True((await node.ProposeAsync<DeleteRangeResponseEncoder>(all)).Ok);

        await logged;
    }

    private AlarmSet AlarmsOf(string name) => _cluster[name].PublishedState.Current.Alarms;

    private async Task FillAsync(string on)
    {
        for (var number = 0; number < 9; number++)
        {
            await _cluster.PutAsync(on, $"{number}".PadLeft(1000), "v");
        }

        Assert.Equal(KvError.NoSpace, (await _cluster[on].ProposeAsync<PutResponse>(Put("k", "v"))).Error);
        await Eventually.HoldsAsync(() => AlarmsOf(on).HasNoSpace);
    }
}
