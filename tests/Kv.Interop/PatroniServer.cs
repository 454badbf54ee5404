using System.Diagnostics;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Kv.Testing.Processes;

namespace Kv.Interop;

/// <summary>A PostgreSQL server with its own Patroni. Neither runs as root, because PostgreSQL refuses that.</summary>
internal sealed class PatroniServer
{
    /// <summary>The time by which the primary's lock outlives it.</summary>
    public static readonly TimeSpan Ttl = TimeSpan.FromSeconds(20);

    private static readonly HttpClient _http = new();

    private readonly string _folder;
    private readonly int _port = FreePorts.Next();
    private readonly int _apiPort = FreePorts.Next();
    private readonly List<string> _log = [];
    private Process? _patroni;

    private PatroniServer(string folder) => _folder = folder;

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

    /// <summary>Starts Patroni.</summary>
    /// <param name="store">The section of Patroni's settings that names its store, as one line of YAML.</param>
    /// <param name="modules">A folder with the Python modules of another release of Patroni; null for the installed one.</param>
    public static async Task<PatroniServer> StartAsync(string name, string folder, string store, string? modules = null)
    {
        var server = new PatroniServer(Path.Combine(folder, name));
        Directory.CreateDirectory(server._folder);
        var settings = Path.Combine(server._folder, "patroni.yml");
        await File.WriteAllTextAsync(settings, $$"""
            scope: kv
            name: {{name}}
            restapi: { listen: "127.0.0.1:{{server._apiPort}}", connect_address: "127.0.0.1:{{server._apiPort}}" }
            {{store}}
            bootstrap:
              dcs: { ttl: {{Ttl.TotalSeconds}}, loop_wait: 1, retry_timeout: 3, synchronous_mode: true }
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
        string[] program = ["patroni"];
        if (modules is not null)
        {
            var copy = Path.Combine(server._folder, "modules");        // the user postgres cannot read root's cache
            (await Command.RunAsync("cp", ["-r", modules, copy])).Succeeded();
            program = ["env", $"PYTHONPATH={copy}", "/usr/bin/python3", "-m", "patroni"];
        }

        (await Command.RunAsync("chown", ["-R", Environment.IsPrivilegedProcess ? "postgres:" : $"{Environment.UserName}:", folder])).Succeeded();
        // Uses a separate PID namespace, so that all processes end with Patroni.
        string[] owner = Environment.IsPrivilegedProcess ? ["--reuid=postgres", "--regid=postgres", "--clear-groups"] : [];
        string[] user = Environment.IsPrivilegedProcess ? [] : ["--map-current-user"];
        var patroni = Command.Start("unshare", [.. user, "--pid", "--fork", "--mount-proc", "setpriv", .. owner, "--pdeathsig=KILL", .. program, settings]);
        patroni.OutputDataReceived += server.Keep;
        patroni.ErrorDataReceived += server.Keep;
        patroni.BeginOutputReadLine();
        patroni.BeginErrorReadLine();
        server._patroni = patroni;
        return server;
    }

    /// <summary>Whether Patroni reports a role: master, replica, or sync for a synchronous replica.</summary>
    public async Task<bool> HasRoleAsync(string role) => await GetAsync(role) is not null;

    /// <summary>When Patroni last reached its store, in seconds since 1970; 0 if it does not answer.</summary>
    public async Task<long> StoreLastSeenAsync() => await GetAsync("patroni") is { } status ? (long?)JsonNode.Parse(status)?["dcs_last_seen"] ?? 0 : 0;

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

    /// <summary>Returns a page of Patroni's API, or null unless its status is 200.</summary>
    private async Task<string?> GetAsync(string page)
    {
        try
        {
            return await _http.GetStringAsync($"{Api}/{page}");
        }
        catch (Exception down) when (down is HttpRequestException or SocketException)
        {
            return null;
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
