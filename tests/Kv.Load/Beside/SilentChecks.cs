using System.Net;
using System.Net.Sockets;
using Kv.Load.Consul;
using Kv.Load.Servers;
using Kv.Testing.Processes;

namespace Kv.Load.Beside;

/// <summary>10,000 Consul services whose HTTP checks call a loopback listener that never answers. For a single member only.</summary>
internal sealed class SilentChecks : SideWork
{
    private const int Services = 10_000, Writers = 50;

    private readonly IPEndPoint _api = new(IPAddress.Loopback, FreePorts.Next());
    private readonly TcpListener _silent = new(IPAddress.Loopback, 0);

    /// <inheritdoc/>
    public override string[] Flags => ["--enable-consul", $"--listen-consul-urls=http://{_api}", "--listen-consul-dns="];

    /// <inheritdoc/>
    public override Task PrepareAsync(Target server)
    {
        _silent.Start(backlog: 1);                             // nothing is accepted
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    public override Task BeginAsync(Target server) => ForEachAsync(i => HttpConnection.Request(
        "PUT", "/v1/agent/service/register",
        $$"""{"ID": "silent-{{i}}", "Name": "silent-{{i % 100}}", "Check": """
            + $$"""{"HTTP": "http://{{_silent.LocalEndpoint}}/", "Interval": "10s", "Timeout": "2s"} }"""));

    /// <inheritdoc/>
    public override Task EndAsync() => ForEachAsync(static i => HttpConnection.Request("PUT", $"/v1/agent/service/deregister/silent-{i}"));

    /// <inheritdoc/>
    public override void Dispose()
    {
        _silent.Dispose();
        base.Dispose();
    }

    private Task ForEachAsync(Func<int, byte[]> request) => Task.WhenAll(Enumerable.Range(0, Writers).Select(async writer =>
    {
        using var connection = await HttpConnection.OpenAsync(_api);
        for (var i = writer; i < Services; i += Writers)
        {
            await connection.SendAsync(request(i));
        }
    }));
}
