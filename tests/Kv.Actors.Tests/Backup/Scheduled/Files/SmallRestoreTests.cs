using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Settings;
using Kv.Actors.State;
using Kv.Actors.Tests.Node;
using Kv.Actors.Tests.Tenants;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.Io;
using Kv.Testing;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;

namespace Kv.Actors.Tests.Backups;

/// <summary>Restores a backup whose history does not fit into the member's memory.</summary>
public sealed class SmallRestoreTests : IAsyncDisposable
{
    private const string Small = "kv.store.key-memory-bytes = 10000";

    private readonly TestCluster _cluster = new();

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task A_member_skips_the_history_and_forms_a_cluster_with_one_that_loads_it()
    {
        var restore = SaveBackup();

        var small = _cluster.StartAsync("a", ["a", "b"], more: $"{restore}\n{Small}");
        await Task.WhenAll(small, _cluster.StartAsync("b", ["a", "b"], more: restore));

        await _cluster.ConvergedAsync();
        Assert.Equal("999", await _cluster.GetAsync("a", "k9"));
        Assert.Null(await _cluster.GetAsync("a", "k0"));
        Assert.Equal(0, _cluster["a"].Metrics.CompactedKeys.Value);
    }

    [Fact]
    public async Task A_member_that_has_skipped_the_history_stops_if_the_others_keep_it()
    {
        var restore = SaveBackup();
        string[] names = ["a", "b", "c"];
        var starting = _cluster.StartAsync("a", names, publish: false, more: $"{restore}\n{Small}");

        await Task.WhenAll(names[1..].Select(name => _cluster.StartAsync(name, names, more: $"{restore}\nkv.cluster.restore-bump-revision = off")));

        var small = await starting;
        var exit = await small.Ended.WaitAsync(TestCluster.Patience);
        Assert.Contains("with the same kv.cluster.restore-bump-revision", exit.Reason, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData($"{Small}, kv.cluster.restore-bump-revision = off")]
    [InlineData("kv.store.key-memory-bytes = 1000")]
    public async Task What_does_not_fit_is_refused_before_anything_is_written(string settings)
    {
        var restore = SaveBackup();

        var refused = await Assert.ThrowsAsync<InvalidDataException>(() => _cluster.StartAsync("a", ["a"], more: $"{restore}\n{settings}"));

        Assert.Matches(@"cannot be restored: this member has too little memory: .* at least \d+ MiB", refused.Message);
        Assert.Empty(Directory.GetFiles($"{_cluster.PathOf("a")}/member/snap"));
        await _cluster.StartAsync("a", ["a"], more: restore);
        Assert.Equal("999", await _cluster.GetAsync("a", "k9"));
    }

    [Fact]
    public void The_records_that_are_hashed_without_a_load_are_those_of_a_load() => Assert.All(TestSeeds.Of(20, 500), static seed =>
    {
        var (random, store) = (new Prng((ulong)seed), new TenantMachine());
        for (var step = 0; step < 100; step++)
        {
            var key = $"k{random.NextInt(0, 8)}";
            store.Apply(random.NextInt(0, 2) == 0 ? Put(key, "v") : Delete(key));
        }

        var (records, compacted) = (store.Root.Kv.Records(), random.NextInt(0, 90));
        Assert.Equal(new MvccStore().Restore(records, compacted).Records(), NewestVersions.KeptBy(records, compacted));
    });

    /// <returns>The setting that restores it.</returns>
    private string SaveBackup()
    {
        var store = new TenantMachine();
        for (var put = 0; put < 1000; put++)
        {
            store.Apply(Put($"k{put % 10}", $"{put}"));
        }

        store.Apply(Compact(100));
        store.Apply(Delete("k0"));
        var path = _cluster.PathOf("saved.db");
        CheckpointFile.WriteDatabase(PhysicalDisk.Instance, path, ExportedDatabase.Of(store.Root).WriteTo, static _ => { });
        return $"kv.cluster.restore-from = {HoconText.Quote(path)}";
    }
}
