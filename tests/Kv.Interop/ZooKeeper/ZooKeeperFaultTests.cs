using Kv.Testing;
using Xunit;

namespace Kv.Interop.ZooKeeper;

/// <summary>Runs programs that depend on ZooKeeper against three processes, under each <see cref="Fault"/>.</summary>
[SystemTier(Suite.Programs)]
public sealed class ZooKeeperFaultTests(ITestOutputHelper output)
{
    private static readonly TimeSpan _sessionTimeout = TimeSpan.FromSeconds(15);
    private static readonly Fault[] _leaderFaults = [Fault.Kill, Fault.ShortPause, Fault.LongPause];

    /// <summary>Each fault gets a new cluster, so that a client is connected to the leader.</summary>
    [InteropFact("curator", Timeout = 900_000)]
    public async Task Curators_recipes_keep_their_guarantees_while_the_leader_is_killed_or_paused()
    {
        foreach (var fault in _leaderFaults)
        {
            await RunCuratorAsync(fault);
        }
    }

    [InteropFact("curator")]
    public Task Sessions_and_ephemeral_nodes_survive_a_rolling_restart() => RunCuratorAsync(Fault.RollingRestart);

    /// <summary>
    /// Each row is inserted on one replica and then again on the other, with retries. ClickHouse drops a repeated insert by a transaction in ZooKeeper, so
    /// both replicas must end up with each row once.
    /// </summary>
    [InteropFact(ClickHouseServer.Program, Timeout = 900_000)]
    public async Task Two_ClickHouse_replicas_get_every_row_once_while_the_leader_is_killed_or_paused()
    {
        await using var cluster = await ZooKeeperApiCluster.StartAsync(members: 3);
        await using ClickHouseServer first = new("a", cluster.Ports, _sessionTimeout), second = new("b", cluster.Ports, _sessionTimeout);
        ClickHouseServer[] replicas = [first, second];
        foreach (var replica in replicas)
        {
            await replica.RepeatAsync("select 1", "1");
            Assert.Equal("", await replica.RunAsync("create table t (n UInt32) engine = ReplicatedMergeTree('/tables/t', '{replica}') order by n"));
        }

        var rows = 0;
        await InsertAsync();
        foreach (var fault in _leaderFaults)
        {
            await Task.WhenAll(InsertAsync(), cluster.SufferAsync(fault, _sessionTimeout, InsertAsync));
            await InsertAsync();
            foreach (var replica in replicas)
            {
                // If a commit is lost with its connection, ClickHouse keeps the unregistered part for minutes, with ZooKeeper too.
                var parts = $"select name from system.zookeeper where path = '/tables/t/replicas/{replica.Replica}/parts'";
                var totals = $"select count(), uniqExact(n), max(n) from (select n, _part from t) where _part in ({parts})";
                await replica.RepeatAsync(totals, $"{rows}\t{rows}\t{rows}");
                await replica.RepeatAsync("select is_readonly, active_replicas, queue_size from system.replicas", "0\t2\t0");
            }

            var expired = replicas.Sum(static replica => replica.Log.Split("session has expired").Length - 1);
            output.WriteLine($"{fault}: {rows} rows, {expired} sessions replaced so far");
        }

        async Task InsertAsync()
        {
            for (var i = 0; i < 10; i++)
            {
                var row = Interlocked.Increment(ref rows);
                await replicas[row % 2].RepeatAsync($"insert into t values ({row})");
                await replicas[1 - (row % 2)].RepeatAsync($"insert into t values ({row})");
            }
        }
    }

    /// <summary>
    /// Patroni demotes its primary if the store does not answer for three seconds, so either server may be the primary after a fault. No row may be lost.
    /// In the end the primary is killed, and its session has to expire.
    /// </summary>
    [InteropFact("patroni", "python:kazoo", Timeout = 900_000)]
    public async Task Patroni_keeps_a_primary_and_fails_over_while_the_leader_is_killed_or_paused()
    {
        await using var cluster = await ZooKeeperApiCluster.StartAsync(members: 3);
        var folder = Directory.CreateTempSubdirectory("kv-patroni-").FullName;
        var servers = new List<PatroniServer>();
        try
        {
            foreach (var (name, role) in ((string, string)[])[("a", "master"), ("b", "sync")])
            {
                servers.Add(await PatroniServer.StartAsync(name, folder, $"zookeeper: {{ hosts: [ \"{cluster.Hosts.Replace(",", "\", \"")}\" ] }}"));
                await FindAsync(role);
            }

            await servers[0].SqlAsync("create table t (n int primary key)");
            var rows = 0;
            foreach (var fault in _leaderFaults)
            {
                await cluster.SufferAsync(fault, PatroniServer.Ttl, InsertAsync);
                await InsertAsync();
                output.WriteLine($"{fault}: {servers.Sum(static server => server.Log.Split("demoting self").Length - 1)} demotions so far");
            }

            var standby = await FindAsync("sync");
            await (await FindAsync("master")).KillAsync();
            await InsertAsync();
            Assert.Equal($"{rows}", await standby.SqlAsync("select count(*) from t"));

            // Waits until the primary has reached the store again, so that the row does not precede the fault's effects.
            async Task InsertAsync()
            {
                var (row, start) = (++rows, DateTimeOffset.UtcNow.ToUnixTimeSeconds());
                await Eventually.HoldsAsync(
                    async () => await FindAsync("master") is var primary && await primary.StoreLastSeenAsync() > start + 1
                        && await primary.SqlAsync($"insert into t values ({row}) on conflict do nothing") == "",
                    Logs);
            }
        }
        finally
        {
            await Task.WhenAll(servers.Select(static server => server.KillAsync()));
            Directory.Delete(folder, recursive: true);
        }

        string Logs() => $"{string.Join('\n', servers.Select(static server => server.Log))}\n{cluster.Log}";

        async Task<PatroniServer> FindAsync(string role)
        {
            var found = new List<PatroniServer>();
            await Eventually.HoldsAsync(
                async () =>
                {
                    var answers = await Task.WhenAll(servers.Select(server => server.HasRoleAsync(role)));
                    found = [.. servers.Where((_, i) => answers[i])];
                    return found.Count > 0;
                },
                Logs);
            return Assert.Single(found);
        }
    }

    private async Task RunCuratorAsync(Fault fault)
    {
        await using var cluster = await ZooKeeperApiCluster.StartAsync(members: 3, CuratorRecipes.Settings);
        using var recipes = new CuratorRecipes(cluster, _sessionTimeout);
        await recipes.WorkAsync();
        await cluster.SufferAsync(fault, _sessionTimeout, recipes.WorkAsync);
        await recipes.WorkAsync();
        output.WriteLine($"{fault}: {await recipes.FinishAsync()}");
    }
}
