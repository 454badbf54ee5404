using System.Globalization;
using Kv.Testing.Processes;

namespace Kv.Chaos.Pressure;

/// <summary>A member with all three protocols, in its own control group. Dispose it after its server.</summary>
internal sealed class PressureMember : IDisposable
{
    private static readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(10) };

    private readonly MemoryLimit _limit;
    private readonly int _metricsPort = FreePorts.Next();

    /// <param name="tls">The flags for TLS.</param>
    public PressureMember(KvServer server, Machine machine, string[] tls)
    {
        Server = server;
        _limit = new MemoryLimit(machine.Mebibytes);
        var scheme = machine.HasTls ? "https" : "http";
        ConsulUrl = $"{scheme}://127.0.0.1:{FreePorts.Next()}";
        server.Launcher = [.. _limit.Launcher, "env", $"DOTNET_PROCESSOR_COUNT={machine.Processors}"];
        server.Syncs = machine.Disruption == Disruption.StalledDisks ? new SlowSyncs(TimeSpan.Zero) : null;
        server.UseFlags(
        [
            .. tls, $"--listen-metrics-urls=http://127.0.0.1:{_metricsPort}",
            "--enable-zookeeper", $"--listen-zookeeper-urls={scheme}://127.0.0.1:{ZooKeeperPort}",
            "--enable-consul", $"--listen-consul-urls={ConsulUrl}", $"--listen-consul-dns=127.0.0.1:{FreePorts.Next()}",
        ]);
    }

    public KvServer Server { get; }

    public string ConsulUrl { get; }

    public int ZooKeeperPort { get; } = FreePorts.Next();

    /// <summary>Returns the metrics by their names with labels.</summary>
    public async Task<Dictionary<string, double>> ReadMetricsAsync()
    {
        var text = await _http.GetStringAsync(new Uri($"http://127.0.0.1:{_metricsPort}/metrics"));
        var metrics = new Dictionary<string, double>();
        foreach (var line in text.Split('\n').Where(static line => line is [not '#', ..]))
        {
            var space = line.LastIndexOf(' ');
            if (double.TryParse(line.AsSpan(space + 1), CultureInfo.InvariantCulture, out var value))
            {
                metrics[line[..space]] = value;
            }
        }

        return metrics;
    }

    public void Dispose() => _limit.Dispose();
}
