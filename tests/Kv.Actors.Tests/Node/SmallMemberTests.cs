using Kv.Actors.Apply;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Testing;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;

namespace Kv.Actors.Tests.Node;

/// <summary>Tests clusters in which the member <c>small</c> has less memory than the others.</summary>
public sealed class SmallMemberTests : IAsyncDisposable
{
    /// <summary>The small member's limit is 21 such keys, and it runs with up to 55.</summary>
    private const int KeyBytes = 100_000, AboveLimit = 30, TooMany = 70;

    private static readonly string[] _names = ["a", "b", "small"];
    private static readonly MemoryBudget _small = new(8 << 20);
    private static readonly NodeId _learner = new(0xd);

    private readonly TestCluster _cluster = new() { Budgets = { ["small"] = _small } };

    private AlarmSet Alarms => _cluster["a"].PublishedState.Current.Alarms;

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task A_learner_above_its_limit_does_not_stop_writes_and_is_not_promoted()
    {
        await _cluster.StartAsync("a", ["a"]);
        await PutAsync(AboveLimit);
        await AddLearnerAsync(publish: true);

        await _cluster.PutAsync("a", "k", "v");
        await _cluster.CaughtUpAsync();

        Assert.Equal(KvError.LearnerNotReady, (await _cluster["a"].Membership.PromoteAsync(_learner)).Error);
        Assert.Equal(_small.KeyBytes, _cluster["small"].Metrics.KeyMemoryLimitBytes.Value);
        Assert.Equal(0, Alarms.Count);
    }

    [Fact]
    public async Task A_learner_refuses_a_snapshot_that_does_not_fit()
    {
        await _cluster.StartAsync("a", ["a"], more: "kv.raft.catch-up-entries = 1");
        await PutAsync(TooMany);
        await _cluster["a"].CheckpointAsync(TestContext.Current.CancellationToken);

        await AddLearnerAsync(publish: false);

        await AssertStopsAsync();
        Assert.Equal(0, _cluster["small"].PublishedState.Current.Kv.Stats.Keys);
        await _cluster.PutAsync("a", "k", "v");
    }

    [Fact]
    public async Task A_voter_that_the_keys_outgrow_stops_alone_and_returns_with_more_memory()
    {
        await BootstrapAsync();
        await _cluster.StopAsync("small");                     // so that it does not lead
        await _cluster.LeaderAsync();
        await _cluster.StartAsync("small", _names);

        await PutAsync(TooMany);

        await AssertStopsAsync();
        await _cluster.StopAsync("small");
        _cluster.Budgets.Clear();
        await _cluster.StartAsync("small", _names);
        await _cluster.ConvergedAsync();
    }

    [Fact]
    public async Task Writes_stop_while_the_majority_needs_the_small_voter()
    {
        await BootstrapAsync();
        await PutAsync(AboveLimit);

        await _cluster.StopAsync("b");
        await Eventually.HoldsAsync(async () => (await _cluster["a"].ProposeAsync<PutResponse>(Put("k", "v"))).Error == KvError.NoSpace);

        await _cluster.StartAsync("b", _names);
        await Eventually.HoldsAsync(() => Alarms.Count == 0);
        await _cluster.PutAsync("a", "k", "v");
        Assert.False(_cluster["small"].Ended.IsCompleted);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_start_with_too_little_memory_says_how_much_it_needs(bool hasCheckpoint)
    {
        _cluster.Budgets.Clear();
        await _cluster.StartAsync("small", ["small"]);
        await PutAsync(TooMany, on: "small");
        if (hasCheckpoint)
        {
            await _cluster["small"].CheckpointAsync(TestContext.Current.CancellationToken);
        }

        await _cluster.StopAsync("small");
        _cluster.Budgets["small"] = _small;
        await _cluster.StartAsync("small", ["small"], publish: false);

        await AssertStopsAsync();
    }

    [Fact]
    public async Task A_snapshot_that_does_not_fit_beside_the_old_keys_is_loaded_without_them()
    {
        // After an earlier snapshot, the leader would keep the log for the member, which would then need no other.
        const string Settings = "kv.raft.catch-up-entries = 1, kv.raft.snapshot-log-retention-bytes = 1, "
            + "kv.store.key-memory-bytes = 800000, kv.watch.queue-bytes = 4096";
        _cluster.Budgets["small"] = new MemoryBudget(2 << 20);
        await Task.WhenAll(_names.Select(name => _cluster.StartAsync(name, _names, more: Settings)));
        foreach (var numbers in Enumerable.Range(0, 4700).Chunk(100))
        {
            var puts = new TxnRequest { Success = { numbers.Select(static number => new RequestOp { RequestPut = Put($"k{number}", "").Put }) } };
            Assert.True((await _cluster["a"].ProposeAsync<TxnResponse>(new InternalRaftRequest { Txn = puts })).Ok);
            await _cluster.CaughtUpAsync();
        }

        await _cluster.StopAsync("small");
        var leader = await _cluster.LeaderAsync();
        var all = new InternalRaftRequest { DeleteRange = new DeleteRangeRequest { Key = Text("k"), RangeEnd = Text("l") } };
        Assert.True((await _cluster[leader].ProposeAsync<DeleteRangeResponseEncoder>(all)).Ok);
        for (var put = 0; put < 20; put++)
        {
            await _cluster.PutAsync(leader, "other", "v");
        }

        var small = await _cluster.StartAsync("small", _names, more: Settings);
        await _cluster.ConvergedAsync();
        Assert.True(small.HasCurrentData);
        Assert.Equal(1, small.PublishedState.Current.Kv.Count(KeyRange.All));
    }

    [Fact]
    public async Task Leases_take_the_memory_that_the_keys_leave_and_a_leak_does_not_stop_puts()
    {
        var node = await _cluster.StartAsync("small", ["small"]);
        var beforeKeys = node.Gate.Decisions.LeaseLimitOf(node.PublishedState.Current).Total;
        await PutAsync(keys: 20, on: "small");

        var error = KvError.None;
        for (var id = 1; error == KvError.None; id++)
        {
            error = (await node.ProposeAsync<LeaseGrantResponse>(new InternalRaftRequest { LeaseGrant = new LeaseGrantRequest { ID = id, TTL = 600 } })).Error;
        }

        Assert.Equal(KvError.TooManyLeases, error);
        Assert.InRange(beforeKeys, 7670, 7770);
        Assert.InRange(node.PublishedState.Current.Kv.Stats.Leases, 430, 460);
        await _cluster.PutAsync("small", new string('k', 30_000), "v");
        Assert.Equal(KvError.NoSpace, (await node.ProposeAsync<PutResponse>(Put("k", "v"))).Error);
    }

    [Fact]
    public async Task An_idle_member_moves_its_values_to_files_before_it_refuses_a_client()
    {
        var node = await _cluster.StartAsync("small", ["small"]);
        await _cluster.PutAsync("small", "k", new string('v', 300_000));
        await node.CheckpointAsync(TestContext.Current.CancellationToken);
        var version = node.PublishedState.Current.Kv.Get("k"u8)!;
        Assert.Null(version.InFile);

        var client = new ClientAccount(node.Memory, "busy");
        while (!node.Memory.IsShort)
        {
            Assert.True(client.TryTake(MemoryCost.WatchStream));
        }

        await Eventually.HoldsAsync(() => version.InFile is not null);
    }

    private async Task BootstrapAsync()
    {
        await Task.WhenAll(_names.Select(name => _cluster.StartAsync(name, _names)));
        await _cluster.CaughtUpAsync();
    }

    private async Task AddLearnerAsync(bool publish)
    {
        var added = new ClusterMember(_learner, "", [_cluster.Url("small")], [], IsLearner: true);
        await _cluster.ChangeAsync("a", ConfChangeMapper.Encode(new MemberChange.Add(added)));
        await _cluster.StartAsync("small", ["a", "small"], state: "existing", publish);
    }

    private async Task PutAsync(int keys, string on = "a")
    {
        for (var number = 0; number < keys; number++)
        {
            await _cluster.PutAsync(on, $"{number}".PadRight(KeyBytes), "v");
        }
    }

    private async Task AssertStopsAsync()
    {
        var exit = await _cluster["small"].Ended.WaitAsync(TestCluster.Patience);
        Assert.Matches(@"^this member has too little memory: .* at least 1\d\d MiB", exit.Reason);
    }
}
