using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>Runs the clients of nghttp2, the library under Node, Envoy and curl, against the real process.</summary>
[SystemTier(Suite.Programs)]
public sealed class NghttpTests
{
    /// <summary>With a header table size of 0, nghttp2 closes the connection unless the next header block has the size update.</summary>
    [InteropFact("nghttp", "h2load")]
    public async Task Nghttp2s_clients_are_served_with_any_table_size_window_and_padding()
    {
        await using var server = await KvServer.StartAsync("--log-level=info");
        var version = new Uri($"{server.Url}/version");
        foreach (var options in (string[][])
        [
            [], ["--header-table-size=0"], ["--header-table-size=0", "--header-table-size=4096"],
            ["--window-bits=4"], ["--padding=200"], ["--no-dep"], ["--continuation"],
        ])
        {
            var printed = (await Command.RunAsync("nghttp", [.. options, "--multiply=5", version.ToString()])).Succeeded();
            Assert.Equal(5, printed.Split("etcdserver").Length - 1);
        }

        var loaded = (await Command.RunAsync(
            "h2load", ["--requests=2000", "--clients=10", "--max-concurrent-streams=20", "--header-table-size=0", version.ToString()])).Succeeded();
        Assert.Contains("2000 succeeded, 0 failed, 0 errored", loaded, StringComparison.Ordinal);
    }
}
