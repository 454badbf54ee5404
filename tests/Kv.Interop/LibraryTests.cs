using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>Runs client libraries of other languages against the real process; their scripts are in Clients/.</summary>
[SystemTier(Suite.Core)]
public sealed class LibraryTests
{
    [InteropFact("python:etcd3")]
    public async Task Pythons_etcd3_works_unchanged()
    {
        await using var server = await KvServer.StartAsync();
        var printed = (await Command.RunAsync(Prerequisites.Python, [Script("client.py"), server.Endpoint, Path.Combine(server.Scratch, "py.db")])).Succeeded();
        Assert.EndsWith("status, members, snapshot\n", printed, StringComparison.Ordinal);
    }

    [InteropFact("node:etcd3")]
    public async Task Nodes_etcd3_works_unchanged()
    {
        await using var server = await KvServer.StartAsync();
        var printed = (await Command.RunAsync("node", [Script("client.js"), server.Endpoint])).Succeeded();
        Assert.EndsWith("status, snapshot\n", printed, StringComparison.Ordinal);
    }

    [InteropFact("python:etcd3")]
    public async Task Pythons_streams_end_with_unavailable_when_the_server_stops()
    {
        await using var server = await KvServer.StartAsync();
        var printed = (await Command.RunAsync(Prerequisites.Python, [Script("stop.py"), server.Endpoint, $"{server.Id}"])).Succeeded();
        Assert.Equal("""
            UNAVAILABLE etcdserver: server stopped
            UNAVAILABLE etcdserver: server stopped
            etcd3 knows that the connection failed

            """, printed);
        Assert.Equal(KvServer.EndedByTerm, await server.EndAsync());
    }

    private static string Script(string name) => Path.Combine(AppContext.BaseDirectory, "Clients", name);
}
