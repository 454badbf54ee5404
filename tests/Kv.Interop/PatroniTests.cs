using System.Diagnostics;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>Runs two PostgreSQL servers under Debian's Patroni, with this service as its <c>etcd3</c> store.</summary>
public sealed class PatroniTests : IAsyncLifetime
{
    private readonly string _folder = Directory.CreateTempSubdirectory("kv-patroni-").FullName;
    private readonly List<Postgres> _servers = [];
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

    private async Task<Postgres> StartAsync(string name)
    {
        var server = await Postgres.StartAsync(name, _folder, _store.Endpoint);
        _servers.Add(server);
        return server;
    }

    /// <summary>Waits until Patroni reports a role for a server: master, replica, or sync for a synchronous replica.</summary>
    private async Task UntilAsync(Postgres server, string part)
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

    /// <summary>A PostgreSQL server with its own Patroni. Neither runs as root, because PostgreSQL refuses that.</summary>
    private sealed class Postgres
    {
        private readonly string _folder;
        private readonly int _port = FreePorts.Next();
        private readonly int _apiPort = FreePorts.Next();
        private readonly List<string> _log = [];
        private Process? _patroni;

        private Postgres(string folder) => _folder = folder;

        /// <summary>URL of Patroni's API.</summary>
        public string Api => $"http://127.0.0.1:{_apiPort}";

        /// <summary>All that Patroni and PostgreSQL logged.</summary>
        public string Log
        {
            get
            {
                lock (_log)
                {
                    return string.Join('\n', _log);
                }
            }
        }

        public static async Task<Postgres> StartAsync(string name, string folder, string store)
        {
            var server = new Postgres(Path.Combine(folder, name));
            Directory.CreateDirectory(server._folder);
            var settings = Path.Combine(server._folder, "patroni.yml");
            await File.WriteAllTextAsync(settings, $$"""
                scope: kv
                name: {{name}}
                restapi: { listen: "127.0.0.1:{{server._apiPort}}", connect_address: "127.0.0.1:{{server._apiPort}}" }
                etcd3: { host: "{{store}}" }
                bootstrap:
                  dcs: { ttl: 20, loop_wait: 1, retry_timeout: 3, synchronous_mode: true }
                  initdb: [ { encoding: UTF8 }, { auth: trust }, no-sync ]
                postgresql:
                  listen: "127.0.0.1:{{server._port}}"
                  connect_address: "127.0.0.1:{{server._port}}"
                  data_dir: "{{server._folder}}/data"
                  bin_dir: "{{Prerequisites.PostgresPrograms}}"
                  pgpass: "{{server._folder}}/pgpass"
                  authentication: { superuser: { username: postgres, password: p }, replication: { username: follower, password: p } }
                  parameters: { unix_socket_directories: "{{server._folder}}", fsync: "off" }
                  pg_hba: [ "local all all trust", "host all all 127.0.0.1/32 trust", "host replication all 127.0.0.1/32 trust" ]
                """);
            (await Command.RunAsync("chown", ["-R", Environment.IsPrivilegedProcess ? "postgres:" : $"{Environment.UserName}:", folder])).Succeeded();
            // Uses a separate PID namespace, so that all processes end with Patroni.
            string[] owner = Environment.IsPrivilegedProcess ? ["--reuid=postgres", "--regid=postgres", "--clear-groups"] : [];
            string[] user = Environment.IsPrivilegedProcess ? [] : ["--map-current-user"];
            var patroni = Command.Start("unshare", [.. user, "--pid", "--fork", "--mount-proc", "setpriv", .. owner, "--pdeathsig=KILL", "patroni", settings]);
            patroni.OutputDataReceived += server.Keep;
            patroni.ErrorDataReceived += server.Keep;
            patroni.BeginOutputReadLine();
            patroni.BeginErrorReadLine();
            server._patroni = patroni;
            return server;
        }

        /// <summary>Runs a statement and returns its output or its error text.</summary>
        public async Task<string> SqlAsync(string statement)
        {
            var result = await Command.RunAsync("psql", ["-h", "127.0.0.1", "-p", $"{_port}", "-U", "postgres", "-XAtqc", statement]);
            return (result.Output + result.Error).Trim();
        }

        /// <summary>Inserts a number, with retries: a server that Patroni reports as master may still be leaving recovery.</summary>
        public async Task InsertAsync(int number)
        {
            var insert = $"psql -h 127.0.0.1 -p {_port} -U postgres -XAtqc 'insert into t values ({number}) on conflict do nothing'";
            (await Command.RunAsync("timeout", ["60", "bash", "-c", $"until {insert}; do sleep 0.2; done"])).Succeeded();
        }

        /// <summary>Kills Patroni and PostgreSQL, as in a power failure.</summary>
        public async Task KillAsync()
        {
            if (_patroni is { HasExited: false } patroni)
            {
                patroni.Kill();
                await patroni.WaitForExitAsync();
            }
        }

        private void Keep(object sender, DataReceivedEventArgs line)
        {
            lock (_log)
            {
                _log.Add(line.Data ?? "");
            }
        }
    }
}
