namespace Kv.Testing.Processes;

/// <summary>Runs the etcd found on the path on free loopback ports, for comparison.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class EtcdServer : IAsyncDisposable
{
    private readonly KvServer _server;

    private EtcdServer(KvServer server) => _server = server;

    /// <summary><c>127.0.0.1:port</c>.</summary>
    public string Endpoint => _server.Endpoint;

    /// <summary>Starts etcd and waits until it reports that it is healthy.</summary>
    public static async Task<EtcdServer> StartAsync(params string[] flags) =>
        new(await KvServer.StartBuildAsync(KvServer.Etcd, ["--log-level=panic", .. flags]));

    /// <summary>Kills the process with SIGKILL.</summary>
    public Task KillAsync() => _server.KillAsync();

    /// <summary>Starts it again on the same data and ports, after <see cref="KillAsync"/>.</summary>
    public async Task LaunchAsync()
    {
        await _server.KillAsync();
        await _server.LaunchAsync();
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _server.DisposeAsync();
}
