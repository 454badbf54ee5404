using Kv.Actors.Mvcc;
using Kv.Actors.State;
using Kv.Persistence.Bolt;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Node;

/// <summary>Tests that the snapshot of a member without a majority has every write that the member has served, or is refused.</summary>
public sealed class SurvivorSnapshotTests : IAsyncLifetime
{
    private const int Keys = 5;
    private static readonly string[] _names = ["a", "b", "c"];
    private readonly TestCluster _cluster = new();

    public async ValueTask InitializeAsync()
    {
        foreach (var name in _names)
        {
            _cluster.Disks[name] = new SimDisk(name[0]);
        }

        await Task.WhenAll(_names.Select(name => _cluster.StartAsync(name, _names)));
    }

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_snapshot_is_complete_after_a_graceful_stop(bool wasLeader)
    {
        var survivor = await ServeKeysAsync(wasLeader);
        _cluster.Isolate(survivor);                            // a new leader's first entry would carry the commit index
        await _cluster.StopAllAsync();
        await RestartAsync(survivor);
        Assert.Equal(Keys, await CountSnapshotKeysAsync(survivor));

        await _cluster.StopAsync(survivor);
        await RestartAsync(survivor);
        Assert.Equal(Keys, await CountSnapshotKeysAsync(survivor));
    }

    [Fact]
    public async Task A_snapshot_is_refused_after_a_crash_and_a_later_graceful_stop()
    {
        var survivor = await ServeKeysAsync(isLeader: false);
        await CrashAsync(survivor);
        await _cluster.StopAllAsync();
        await RestartAsync(survivor);
        await AssertRefusedAsync(survivor);

        await _cluster.StopAsync(survivor);
        await RestartAsync(survivor);
        await AssertRefusedAsync(survivor);
    }

    [Fact]
    public async Task A_graceful_stop_does_not_count_for_a_later_run()
    {
        await _cluster.StopAsync("c");
        await _cluster.StartAsync("c", _names);
        await _cluster.PutAsync("c", "later", "v");
        await CrashAsync("c");
        await _cluster.StopAllAsync();
        await RestartAsync("c");
        await AssertRefusedAsync("c");
    }

    [Fact]
    public async Task A_snapshot_is_refused_on_a_copy_of_the_directory()
    {
        await _cluster.StopAllAsync();
        var disk = (SimDisk)_cluster.Disks["c"];
        var copy = disk.Copy(_cluster.PathOf("c"));
        disk.PutBack(copy, _cluster.PathOf("c"), asFiles: true);
        await RestartAsync("c");
        await AssertRefusedAsync("c");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_member_that_has_caught_up_after_a_crash_needs_no_majority(bool isPublished)
    {
        var survivor = await ServeKeysAsync(isLeader: false);
        await CrashAsync(survivor);
        await _cluster.StartAsync(survivor, _names, publish: isPublished);
        if (!isPublished)
        {
            await _cluster.LeaderAsync();
            Assert.Equal(Keys, await CountSnapshotKeysAsync(survivor));
        }

        foreach (var other in _names.Where(name => name != survivor))
        {
            await _cluster.StopAsync(other);
        }

        Assert.Equal(Keys, await CountSnapshotKeysAsync(survivor));
    }

    /// <summary>Writes the keys through a leader or a follower, and returns its name.</summary>
    private async Task<string> ServeKeysAsync(bool isLeader)
    {
        var leader = await _cluster.LeaderAsync();
        var name = isLeader ? leader : _cluster.Follower(leader);
        for (var i = 0; i < Keys; i++)
        {
            await _cluster.PutAsync(name, $"k{i}", "v");
        }

        return name;
    }

    /// <summary>Stops a member, and discards what it wrote while it stopped.</summary>
    private async Task CrashAsync(string name)
    {
        var disk = (SimDisk)_cluster.Disks[name];
        var image = disk.Copy(_cluster.PathOf(name));
        await _cluster.StopAsync(name);
        disk.PutBack(image, _cluster.PathOf(name), asFiles: false);
    }

    private async Task RestartAsync(string name)
    {
        var node = await _cluster.StartAsync(name, _names, publish: false);
        await Eventually.HoldsAsync(() => node.Status.Ticked != default && node.Status.AppliedIndex >= node.Status.CommitIndex);
    }

    private async Task AssertRefusedAsync(string name)
    {
        var refused = await Assert.ThrowsAnyAsync<IOException>(() => CountSnapshotKeysAsync(name));
        Assert.Contains("kvactors recover", refused.Message, StringComparison.Ordinal);
    }

    private async Task<long> CountSnapshotKeysAsync(string name)
    {
        await using var snapshot = await _cluster[name].OpenSnapshotAsync(CancellationToken.None);
        using var file = new MemoryStream();
        await snapshot.CopyToAsync(file);
        using var reader = new BoltReader(BoltSource.From(file.ToArray()));
        var store = new MvccStore();
        EtcdSchema.Read(new BoltBucketSource(reader), store);
        return store.Root.Stats.Keys;
    }
}
