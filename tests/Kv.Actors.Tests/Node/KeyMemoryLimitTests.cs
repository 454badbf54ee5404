using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Raft;
using Kv.Testing;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;

namespace Kv.Actors.Tests.Node;

/// <summary>Tests a cluster whose member <c>c</c> has less memory for keys than the others, and is down.</summary>
public sealed class KeyMemoryLimitTests : IAsyncLifetime
{
    private const int SmallLimit = 10_000, KeyBytes = 1000;

    private static readonly string[] _names = ["a", "b", "c"];

    private readonly TestCluster _cluster = new();
    private NodeId _small;

    public async ValueTask InitializeAsync()
    {
        await Task.WhenAll(_names.Select(name => _cluster.StartAsync(name, _names, more: name == "c" ? $"kv.store.key-memory-bytes = {SmallLimit}" : "")));
        await _cluster.CaughtUpAsync();
        _small = _cluster["c"].Status.Self;
        await _cluster.StopAsync("c");
    }

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task The_keys_do_not_outgrow_it_even_after_the_others_restart()
    {
        foreach (var name in (string[])["a", "b"])
        {
            await _cluster[name].CheckpointAsync(TestContext.Current.CancellationToken);
            await _cluster.StopAsync(name);
        }

        await Task.WhenAll(_cluster.StartAsync("a", _names), _cluster.StartAsync("b", _names));

        Assert.Equal(KvError.NoSpace, await FillAsync());
        Assert.InRange(_cluster["a"].PublishedState.Current.Kv.Stats.KeyMemoryBytes, SmallLimit, SmallLimit + (2 * KeyBytes));
    }

    [Fact]
    public async Task The_limit_rises_when_it_returns_with_more_memory()
    {
        Assert.Equal(KvError.NoSpace, await FillAsync());

        await _cluster.StartAsync("c", _names);
        await Eventually.HoldsAsync(AcceptsMoreAfterDisarmAsync);
    }

    [Fact]
    public async Task The_limit_rises_when_it_is_removed()
    {
        Assert.Equal(KvError.NoSpace, await FillAsync());

        await _cluster.ChangeAsync("a", new ConfChange(ConfChangeType.RemoveNode, _small.Value));
        await Eventually.HoldsAsync(AcceptsMoreAfterDisarmAsync);
    }

    [Fact]
    public void The_metric_of_the_others_shows_its_limit() => Assert.Equal(SmallLimit, _cluster["a"].Metrics.KeyMemoryLimitBytes.Value);

    /// <summary>Puts three times the keys that fit into the small limit, or stops at NOSPACE. A change of the leader may lose some.</summary>
    /// <returns>The last error; none only if every put has succeeded.</returns>
    private async Task<KvError> FillAsync()
    {
        await _cluster.LeaderAsync();
        var error = KvError.None;
        for (var number = 0; number < 3 * SmallLimit / KeyBytes && error != KvError.NoSpace; number++)
        {
            var put = await _cluster["a"].ProposeAsync<PutResponse>(Put($"{number}".PadLeft(KeyBytes), "v"));
            if (!put.Ok)
            {
                error = put.Error;
            }
        }

        return error;
    }

    /// <summary>A member's alarm may still be on its way, so this can fail once.</summary>
    private async Task<bool> AcceptsMoreAfterDisarmAsync()
    {
        foreach (var member in _cluster["a"].PublishedState.Current.Members.All)
        {
            var alarm = new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Deactivate, Alarm = AlarmType.Nospace, MemberID = member.Id.Value };
            await _cluster["a"].ProposeAsync<AlarmResponse>(new InternalRaftRequest { Alarm = alarm });
        }

        var error = await FillAsync();
        var keyBytes = _cluster["a"].PublishedState.Current.Kv.Stats.KeyMemoryBytes;
        return error == KvError.None && keyBytes > 3 * SmallLimit;
    }
}
