using Kv.Actors.Apply;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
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
