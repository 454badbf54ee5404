using Kv.Testing.Processes;

namespace Kv.Client.Tests;

/// <summary>A server of either kind in a separate process, which a test may kill and restart.</summary>
public sealed class Server : IAsyncDisposable
{
    private readonly KvServer? _ours;
    private readonly EtcdServer? _etcd;

    private Server(KvServer? ours, EtcdServer? etcd) => (_ours, _etcd) = (ours, etcd);

    /// <summary>Address for clients.</summary>
    public string Url => $"http://{_ours?.Endpoint ?? _etcd!.Endpoint}";

    /// <summary>Starts a server.</summary>
    public static async Task<Server> StartAsync(ServerKind kind, params string[] flags) => kind == ServerKind.Etcd
        ? new Server(null, await EtcdServer.StartAsync(flags))
        : new Server(await KvServer.StartAsync(flags), null);

    /// <summary>Kills the process with SIGKILL.</summary>
    public Task KillAsync() => _ours?.KillAsync() ?? _etcd!.KillAsync();

    /// <summary>Starts it again after <see cref="KillAsync"/>, on the same data and port.</summary>
    public Task LaunchAsync() => _ours?.LaunchAsync() ?? _etcd!.LaunchAsync();

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _ours?.DisposeAsync() ?? _etcd!.DisposeAsync();
}
