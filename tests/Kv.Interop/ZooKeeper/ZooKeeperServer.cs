using System.Collections.Concurrent;
using Kv.Testing;
using Kv.Testing.Processes;

namespace Kv.Interop.ZooKeeper;

/// <summary>Runs one server of Debian's ZooKeeper on a free loopback port, for comparison.</summary>
internal sealed class ZooKeeperServer : IAsyncDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("kv-interop-zookeeper-").FullName;
    private readonly ConcurrentQueue<string> _log = new();
    private readonly BackgroundProcess _process;

    private ZooKeeperServer(string[] properties, int id = 1, string ensemble = "")
    {
        File.WriteAllText(Path.Combine(_folder, "myid"), $"{id}");
        var settings = Path.Combine(_folder, "zoo.cfg");
        File.WriteAllText(settings, $"""
            dataDir={_folder}
            clientPortAddress=127.0.0.1
            clientPort={Port}
            tickTime=2000
            maxClientCnxns=0
            forceSync=no
            preAllocSize=1024
            extendedTypesEnabled=true
            authProvider.sasl=org.apache.zookeeper.server.auth.SASLAuthenticationProvider
            authProvider.x509=org.apache.zookeeper.server.auth.X509AuthenticationProvider
            admin.enableServer=false
            4lw.commands.whitelist=*
            {ensemble}
            """);
        _process = BackgroundProcess.Start(
            "java", [.. Java.Options("zookeeper"), .. properties, "org.apache.zookeeper.server.quorum.QuorumPeerMain", settings], _log.Enqueue);
    }

    public int Port { get; } = FreePorts.Next();

    /// <summary>Starts a server with further Java properties, and waits until it serves clients.</summary>
    public static Task<ZooKeeperServer> StartAsync(params string[] properties) => WhenServingAsync(new ZooKeeperServer(properties));

    /// <summary>Starts the servers of an ensemble, or one standalone server, and waits until all serve clients.</summary>
    public static Task<ZooKeeperServer[]> StartEnsembleAsync(int size)
    {
        var ids = Enumerable.Range(1, size).ToList();
        var servers = ids.Select(static id => $"server.{id}=127.0.0.1:{FreePorts.Next()}:{FreePorts.Next()}");
        var ensemble = size == 1 ? "" : $"initLimit=30\nsyncLimit=30\n{string.Join('\n', servers)}";
        return Task.WhenAll(ids.Select(id => WhenServingAsync(new ZooKeeperServer([], id, ensemble))));
    }

    private static async Task<ZooKeeperServer> WhenServingAsync(ZooKeeperServer server)
    {
        await Eventually.HoldsAsync(async () =>
            !server._process.IsRunning || (await WireConnection.AskAsync(server.Port, "srvr")).Contains("Mode: ", StringComparison.Ordinal));
        return server._process.IsRunning ? server : throw new InvalidOperationException($"ZooKeeper has ended:\n{string.Join('\n', server._log)}");
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _process.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }
}
