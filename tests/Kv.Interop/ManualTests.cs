using System.Text.RegularExpressions;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>Runs commands from the manual unchanged. <see cref="TlsTests"/> and <see cref="AuthTests"/> cover certificates and users.</summary>
[SystemTier(Suite.Operations)]
public sealed partial class ManualTests
{
    [InteropFact("etcdctl")]
    public async Task A_full_store_is_saved_restored_and_made_writable_again()
    {
        await using var server = await KvServer.StartAsync("--quota-backend-bytes=1000000");
        var variables = new Dictionary<string, string> { ["ETCDCTL_API"] = "3", ["ETCDCTL_ENDPOINTS"] = server.Endpoint };
        var value = new string('x', 300_000);
        CommandResult put;
        do
        {
            put = await Command.RunAsync("etcdctl", ["put", "large"], value, variables);
        }
        while (put.ExitCode == 0);

        Assert.Contains("database space exceeded", put.Error, StringComparison.Ordinal);
        await server.LogHasAsync("\"msg\":\"alarm raised\",\"alarm\":\"NOSPACE\",\"from\":\"");
        var printed = await RunAsync(
            [
                Manual.Commands("operating/backups.md", "Save a snapshot").Single(),
                RestoreCommand.Match(Page("restore.md")).Value,
                Manual.Commands("operating/recovery.md", "The store is full").Single(),
                Manual.Commands("operating/recovery.md", "The store is full").Single(),    // it can be repeated
                "etcdctl put large small",
            ]);
        Assert.EndsWith("OK\n", printed, StringComparison.Ordinal);
        Assert.True(Directory.Exists(Path.Combine(server.Scratch, "new", "member", "snap")), printed);
        await server.LogHasAsync("\"msg\":\"alarm disarmed\"");

        async Task<string> RunAsync(IEnumerable<string> commands) => (await Command.RunAsync(
            "bash",
            [
                "-e", "-c", $"cd {server.Scratch}\ncommand -v etcdutl > /dev/null || etcdutl() {{ etcdctl \"$@\"; }}\n"
                    + string.Join('\n', commands).Replace("http://10.0.0.1:2379", server.Url, StringComparison.Ordinal),
            ],
            variables: variables)).Succeeded();
    }

    [GeneratedRegex("(?<=`)etcdutl snapshot restore [^`]+")]
    private static partial Regex RestoreCommand { get; }

    private static string Page(string name) => File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "Docs", name));
}
