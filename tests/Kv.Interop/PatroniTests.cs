using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>Runs two PostgreSQL servers under Debian's Patroni, with this service as its <c>etcd3</c> store.</summary>
[SystemTier(Suite.Programs)]
public sealed class PatroniTests : IAsyncLifetime
{
    private readonly string _folder = Directory.CreateTempSubdirectory("kv-patroni-").FullName;
    private readonly List<PatroniServer> _servers = [];
    private KvServer _store = null!;

    /// <inheritdoc/>
    public async ValueTask InitializeAsync() => _store = await KvServer.StartAsync();

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        foreach (var server in _servers)
        {
            await server.KillAsync();
        }

        await _store.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    [InteropFact("patroni", Timeout = 900_000)]
    public async Task A_cluster_bootstraps_fails_over_and_survives_an_outage_of_the_store()
    {
        var first = await StartAsync("a");
        await UntilAsync(first, "master");
        var second = await StartAsync("b");
        await UntilAsync(second, "sync");                      // from now on it has every write that the first server acknowledges
        await first.SqlAsync("create table t (n int primary key)");
        await first.InsertAsync(1);

        await first.KillAsync();
        await UntilAsync(second, "master");
        await second.InsertAsync(2);

        await _store.KillAsync();
        await UntilAsync(second, "replica");                   // without the store there is no primary
        await _store.LaunchAsync();
        await UntilAsync(second, "master");
        await second.InsertAsync(3);
        Assert.Equal("1,2,3", await second.SqlAsync("select string_agg(n::text, ',' order by n) from t"));
    }

    /// <summary>Patroni 4 ignores a member whose term is below one that it has seen.</summary>
    [InteropFact("patroni", "patroni-4", "etcdctl")]
    public async Task A_running_Patroni_4_continues_after_a_restore()
    {
        var server = await StartAsync("a", Environment.GetEnvironmentVariable("KV_INTEROP_PATRONI_4"));
        await UntilAsync(server, "primary");
        await server.SqlAsync("create table t (n int primary key)");
        await _store.SaveAndRestartAsync();
        await ReachesStoreAsync();

        await _store.RestoreAsync();
        await ReachesStoreAsync();
        await UntilAsync(server, "primary");
        await server.InsertAsync(1);
        Assert.DoesNotContain("Cluster ID changed", server.Log, StringComparison.Ordinal);

        Task ReachesStoreAsync()
        {
            var now = TimeProvider.System.GetUtcNow().ToUnixTimeSeconds();
            return Eventually.HoldsAsync(async () => await server.StoreLastSeenAsync() > now + 2, () => server.Log);
        }
    }

    private async Task<PatroniServer> StartAsync(string name, string? modules = null)
    {
        var server = await PatroniServer.StartAsync(name, _folder, $"etcd3: {{ host: \"{_store.Endpoint}\" }}", modules);
        _servers.Add(server);
        return server;
    }

    /// <summary>Waits until Patroni reports a role for a server: master, replica, or sync for a synchronous replica.</summary>
    private async Task UntilAsync(PatroniServer server, string part)
    {
        using var asking = Command.Start(
            "curl",
            [
                "-fsS", "--retry", "10000", "--retry-delay", "1", "--retry-max-time", "240", "--retry-all-errors", "-o", "/dev/null", $"{server.Api}/{part}",
            ]);
        var told = await asking.StandardError.ReadToEndAsync();
        await asking.WaitForExitAsync();
        Assert.True(asking.ExitCode == 0, $"not {part}: {told}\n{string.Join('\n', _servers.Select(static one => one.Log))}\n{_store.Log}");
    }
}
