using Kv.Testing;
using Kv.Testing.Processes;

namespace Kv.Interop.Consul;

/// <summary>
/// Runs the Consul found on the path on free loopback ports, for comparison. Update checks, usage reports and gossip beyond this machine are off.
/// </summary>
public sealed class ConsulAgent : IAsyncDisposable
{
    private readonly BackgroundProcess _process;

    private ConsulAgent(string[] flags)
    {
        var port = FreePorts.Next(4);
        (Address, DnsPort) = (new Uri($"http://127.0.0.1:{port}"), port + 1);
        _process = BackgroundProcess.Start(
            "consul",
            [
                "agent", "-node=default", "-bind=127.0.0.1", "-client=127.0.0.1", $"-http-port={port}", $"-dns-port={DnsPort}",
                "-grpc-port=-1", $"-server-port={port + 2}", $"-serf-lan-port={port + 3}",
                "-serf-wan-port=-1", "-hcl=disable_update_check=true", "-hcl=disable_remote_exec=true", "-hcl=telemetry{disable_hostname=true}", .. flags,
            ],
            static _ => { });
    }

    /// <summary>Address of its HTTP API.</summary>
    public Uri Address { get; }

    /// <summary>Port of its DNS server.</summary>
    public int DnsPort { get; }

    /// <summary>Starts an in-memory agent and waits until its node is healthy.</summary>
    public static async Task<ConsulAgent> StartAsync()
    {
        var agent = new ConsulAgent(["-dev"]);
        using var http = new HttpClient { BaseAddress = agent.Address };
        await Eventually.AnswersAsync(async () =>
        {
            agent._process.ThrowIfExited("Consul", static () => "");
            var health = await http.GetStringAsync("/v1/health/node/default");
            return health.Contains("\"passing\"", StringComparison.Ordinal);
        });
        return agent;
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _process.DisposeAsync();
    }
}
