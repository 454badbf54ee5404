using System.Text;
using System.Text.RegularExpressions;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>Tests users, roles and permissions with real clients, and in databases that are moved between etcd and this service.</summary>
[SystemTier(Suite.Core)]
public sealed partial class AuthTests : IDisposable
{
    private static readonly Dictionary<string, string> _api3 = new() { ["ETCDCTL_API"] = "3" };
    private readonly string _scratch = Directory.CreateTempSubdirectory("kv-auth-").FullName;

    /// <summary>
    /// Every auth, user and role command, including failing ones, and key access by users. A line that begins with a user name runs as that user.
    /// </summary>
    private const string Session = """
        user add root:root
        user add alice:alice
        user add alice:again
        user add :nobody
        user add certified --no-password
        role add readers
        role add readers
        role add root
        role get readers
        role get root
        role get nothing
        role grant-permission readers readwrite own
        role grant-permission readers read a c
        role grant-permission readers read c e
        role grant-permission readers write --prefix log/
        role grant-permission readers read --from-key z
        role grant-permission nothing read a
        role get readers
        user grant-role alice readers
        user grant-role alice readers
        user grant-role alice nothing
        user grant-role nobody readers
        auth enable
        user grant-role root root
        user get alice
        user get alice --detail
        user get nobody
        user list
        role list
        put secret 1
        put b 1
        auth enable
        get b
        put b 2
        user list
        alice:wrong get b
        nobody:nobody get b
        certified:x get b
        alice:alice get b
        alice:alice get secret
        alice:alice get a e
        alice:alice get a f
        alice:alice get --from-key zz
        alice:alice get --from-key y
        alice:alice put b 2
        alice:alice put own 2
        alice:alice put log/1 x
        alice:alice get log/1
        alice:alice del log/1
        alice:alice del --prev-kv log/1
        alice:alice del --prefix log/
        alice:alice del --prefix l
        alice:alice user list
        alice:alice user get alice
        alice:alice user get root
        alice:alice user add carl:carl
        alice:alice role list
        alice:alice role get readers
        alice:alice role get root
        alice:alice role add mine
        alice:alice role grant-permission readers read secret
        alice:alice user grant-role alice root
        alice:alice auth disable
        root:root get secret
        root:root user delete root
        root:root user revoke-role root root
        root:root role delete root
        root:root role revoke-permission readers a c
        root:root role revoke-permission readers a c
        alice:alice get b
        alice:alice get d
        root:root user revoke-role alice readers
        root:root user revoke-role alice readers
        alice:alice get d
        root:root user grant-role alice readers
        root:root role delete readers
        root:root role delete readers
        root:root user get alice
        root:root user delete alice
        root:root user delete alice
        alice:alice get d
        root:root auth disable
        get secret
        user delete root
        """;

    public void Dispose() => Directory.Delete(_scratch, recursive: true);

    [InteropFact("etcdctl", "etcd")]
    public async Task Every_command_prints_the_same_output_as_against_etcd()
    {
        var starting = KvServer.StartAsync("--bcrypt-cost=4");
        await using var etcd = await EtcdServer.StartAsync("--bcrypt-cost=4");
        await using var ours = await starting;
        var told = await Task.WhenAll(TellAsync(etcd.Endpoint), TellAsync(ours.Endpoint));
        Assert.Equal(told[0], told[1]);
        Assert.Contains("Authentication Disabled", told[1], StringComparison.Ordinal);
    }

    [InteropFact("etcdctl", "etcd")]
    public async Task Users_move_from_etcd_to_here_and_back_with_their_passwords_and_permissions()
    {
        var saved = Path.Combine(_scratch, "etcd.db");
        await using (var etcd = await EtcdServer.StartAsync("--bcrypt-cost=4"))
        {
            await PrepareAsync(etcd.Endpoint);
            await Ctl(etcd.Endpoint, "--user=root:root", "snapshot", "save", saved);
        }

        var mine = Path.Combine(_scratch, "mine.db");
        await using (var ours = KvServer.Prepare("m1"))
        {
            await RestoreAsync(saved, ours.DataDir, "m1", ours.PeerUrl);
            ours.UseFlags($"--initial-cluster=m1={ours.PeerUrl}");
            await ours.LaunchAsync();
            await HasUsersAsync(ours.Endpoint);
            await Ctl(ours.Endpoint, "--user=root:root", "role", "grant-permission", "r", "read", "later");
            await Ctl(ours.Endpoint, "--user=root:root", "snapshot", "save", mine);
        }

        var data = Path.Combine(_scratch, "again");
        var peer = $"http://127.0.0.1:{FreePorts.Next()}";
        await RestoreAsync(mine, data, "m2", peer);
        await using var again = await EtcdServer.StartAsync(
            "--name=m2", "--data-dir", data, $"--initial-advertise-peer-urls={peer}", $"--listen-peer-urls={peer}", $"--initial-cluster=m2={peer}");
        await HasUsersAsync(again.Endpoint);
        Assert.Equal("", await Ctl(again.Endpoint, "--user=alice:alice", "get", "later"));
    }

    /// <summary>Runs the commands in docs/operating/security.md unchanged.</summary>
    [InteropFact("etcdctl")]
    public async Task The_manuals_commands_create_an_administrator_and_a_user()
    {
        await using var server = await KvServer.StartAsync();
        var page = await File.ReadAllTextAsync(Path.Combine(AppContext.BaseDirectory, "Docs", "security.md"));
        var section = page[page.IndexOf("\n## Users\n", StringComparison.Ordinal)..];
        var commands = section.Split("```bash\n")[1].Split("```")[0];
        var variables = new Dictionary<string, string>(_api3)
        {
            ["ETCDCTL_ENDPOINTS"] = server.Endpoint,
            ["ETCDCTL_DIAL_TIMEOUT"] = "20s",
            ["ETCDCTL_COMMAND_TIMEOUT"] = "30s",
        };
        var printed = (await Command.RunAsync("bash", ["-e", "-c", commands], variables: variables)).Succeeded();
        Assert.Contains("Authentication Enabled", printed, StringComparison.Ordinal);
        Assert.EndsWith("app/greeting\nhello\n", printed, StringComparison.Ordinal);
        Assert.Contains("permission denied", (await RunAsync(server.Endpoint, "--user=alice:CHANGE-ME-TOO", "get", "other")).Error, StringComparison.Ordinal);
    }

    [InteropFact("python:etcd3", "etcdctl")]
    public async Task Pythons_etcd3_works_as_a_user()
    {
        await using var server = await KvServer.StartAsync("--bcrypt-cost=4");
        await PrepareAsync(server.Endpoint);
        Assert.Equal("own keys\nothers refused\nwatch\n", (await Command.RunAsync(Prerequisites.Python, [Script("user.py"), server.Endpoint])).Succeeded());
    }

    [InteropFact("node:etcd3", "etcdctl")]
    public async Task Nodes_etcd3_works_as_a_user()
    {
        await using var server = await KvServer.StartAsync("--bcrypt-cost=4");
        await PrepareAsync(server.Endpoint);
        Assert.Equal("own keys\nothers refused\nwatch\nnew password\n", (await Command.RunAsync("node", [Script("user.js"), server.Endpoint])).Succeeded());
    }

    /// <summary>Enables auth and grants alice all keys that begin with <c>own/</c>.</summary>
    private static async Task PrepareAsync(string endpoint)
    {
        foreach (var command in (string[])
            ["user add root:root", "user grant-role root root", "user add alice:alice", "role add r", "role grant-permission r readwrite --prefix own/",
             "user grant-role alice r", "put secret s", "put own/0 0", "auth enable"])
        {
            await Ctl(endpoint, command.Split(' '));
        }
    }

    private static async Task HasUsersAsync(string endpoint)
    {
        Assert.Equal("own/0\n0\n", await Ctl(endpoint, "--user=alice:alice", "get", "own/0"));
        Assert.Equal("secret\ns\n", await Ctl(endpoint, "--user=root:root", "get", "secret"));
        Assert.Contains("permission denied", (await RunAsync(endpoint, "--user=alice:alice", "get", "secret")).Error, StringComparison.Ordinal);
        Assert.Contains("user name is empty", (await RunAsync(endpoint, "get", "own/0")).Error, StringComparison.Ordinal);
        Assert.Contains("authentication failed", (await RunAsync(endpoint, "--user=alice:root", "get", "own/0")).Error, StringComparison.Ordinal);
    }

    private static async Task RestoreAsync(string file, string data, string name, string peer) => (await Command.RunAsync(
        "etcdctl",
        ["snapshot", "restore", file, "--data-dir", data, "--name", name, "--initial-cluster", $"{name}={peer}", "--initial-advertise-peer-urls", peer],
        variables: _api3)).Succeeded();

    private static async Task<string> TellAsync(string endpoint)
    {
        var told = new StringBuilder();
        foreach (var line in Session.ReplaceLineEndings("\n").Split('\n'))
        {
            var words = line.Split(' ');
            string[] command = words[0].Contains(':', StringComparison.Ordinal) ? [$"--user={words[0]}", .. words[1..]] : words;
            var result = await RunAsync(endpoint, command);
            told.AppendLine(line).Append(result.Output);
            if (result.ExitCode != 0)
            {
                told.AppendLine(Failure.Match(result.Error).Value);        // without the client's own log line
            }
        }

        return told.ToString();
    }

    [GeneratedRegex("^Error: .*$", RegexOptions.Multiline)]
    private static partial Regex Failure { get; }

    private static async Task<string> Ctl(string endpoint, params string[] arguments) => (await RunAsync(endpoint, arguments)).Succeeded();

    private static Task<CommandResult> RunAsync(string endpoint, params string[] arguments) =>
        Command.RunAsync("etcdctl", ["--endpoints", endpoint, "--dial-timeout=20s", "--command-timeout=30s", .. arguments], variables: _api3);

    private static string Script(string name) => Path.Combine(AppContext.BaseDirectory, "Clients", name);
}
