using Kv.Actors.Adapters.Shared;
using Kv.Actors.Adapters.ZooKeeper.Connections;
using Kv.Actors.Adapters.ZooKeeper.Maintenance;
using Kv.Actors.Admission;
using Kv.Actors.Model;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Tests.Node;
using Kv.Actors.ZooKeeperTree;
using Xunit;
using static Kv.Actors.Tests.ZooKeeperTree.TreeMachine;

namespace Kv.Actors.Tests.Adapters.ZooKeeper.Maintenance;

public sealed class TreeMaintenanceTests : IAsyncDisposable
{
    private readonly TestCluster _cluster = new(hocon: "kv { zookeeper.enabled = on, compaction.auto-retention = 24h, store.key-memory-bytes = 200000 }");

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task A_recursive_delete_stays_in_the_retention_until_writes_are_about_to_stop()
    {
        var node = await _cluster.StartAsync("a", ["a"]);
        var store = new StoreClient(() => node, TimeProvider.System, CancellationToken.None);
        var services = new ConnectionServices(store, node.Settings.ZooKeeper!, Log: null!, static count => new byte[count]);
        var maintenance = new TreeMaintenance(services);
        var session = (await ProposeAsync(TreeEntries.Open(7, 0, [1], 400_000, 400))).Session!;
        var paths = Enumerable.Range(0, 400).Select(static number => $"/n{number}").ToList();
        await WriteAsync([.. paths.Select(static path => Create(path))]);
        await WriteAsync([.. paths.Select(static path => Delete(path))]);

        Assert.Null(await maintenance.CompactAsync());

        for (var round = 0; node.KeyMemoryLimit.UsedBy(store.LocalState.Kv.Stats) < 192_000; round++)
        {
            await WriteAsync([.. Enumerable.Range(0, 10).Select(number => Create($"/new{round}-{number}"))]);
        }

        Assert.NotNull(await maintenance.CompactAsync());

        Task WriteAsync(byte[][] requests) => ProposeAsync(TreeEntries.Writes(session, time: 1000, Identities.None, requests));

        async Task<TreeResponse> ProposeAsync(InternalRaftRequest entry)
        {
            var outcome = await services.ProposeAsync(entry, Requester.Member);
            Assert.Equal(KvError.None, outcome.Error);
            return outcome.Value!;
        }
    }
}
