using Kv.Client.Tests;
using Kv.Testing.Processes;
using Xunit;

[assembly: AssemblyFixture(typeof(SharedServers))]

namespace Kv.Client.Tests;

/// <summary>One server of each kind for all tests that leave it running. Each test uses keys of its own.</summary>
/// <remarks>A class that compacts the history gets servers of its own, with <see cref="IClassFixture{TFixture}"/>.</remarks>
public sealed class SharedServers : IAsyncDisposable
{
    private readonly Dictionary<ServerKind, Lazy<Task<KvServer>>> _servers =
        Enum.GetValues<ServerKind>().ToDictionary(static kind => kind, static kind => new Lazy<Task<KvServer>>(() => Server.StartAsync(kind)));

    /// <summary>Returns the URL of the server of a kind, and starts it at the first call. Ends the test if etcd is needed and not installed.</summary>
    public async Task<string> UrlAsync(ServerKind kind)
    {
        if (kind == ServerKind.Etcd)
        {
            Prerequisites.Require("etcd");
        }

        return (await _servers[kind].Value).Url;
    }

    /// <summary>A client of the server of a kind.</summary>
    public async Task<KvClient> ConnectAsync(ServerKind kind) => new(await UrlAsync(kind));

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        foreach (var server in _servers.Values.Where(static server => server is { IsValueCreated: true, Value.IsCompletedSuccessfully: true }))
        {
            await (await server.Value).DisposeAsync();
        }
    }
}
