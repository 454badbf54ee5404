using Kv.Testing.Processes;

namespace Kv.Interop.Consul;

/// <summary>The service under test with Consul's API.</summary>
public sealed class ConsulApiServer : IAsyncDisposable
{
    private ConsulApiServer(KvServer server, Uri address) => (Server, Address) = (server, address);

    /// <summary>The process.</summary>
    public KvServer Server { get; }

    /// <summary>Address of Consul's HTTP API.</summary>
    public Uri Address { get; }

    /// <summary>Starts a server with Consul's API enabled.</summary>
    public static async Task<ConsulApiServer> StartAsync(params string[] flags)
    {
        var address = new Uri($"http://127.0.0.1:{FreePorts.Next()}");
        return new ConsulApiServer(await KvServer.StartAsync(["--enable-consul", $"--listen-consul-urls=http://{address.Authority}", .. flags]), address);
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => Server.DisposeAsync();
}
