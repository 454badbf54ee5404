using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Kv.Testing.Processes;

namespace Kv.Chaos.Pressure;

/// <summary>A member with all three protocols, in its own control group. Dispose it after its server.</summary>
internal sealed class PressureMember : IDisposable
{
    private const int ScrapeTimeoutMs = 10_000;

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
            "--auto-compaction-retention=0",                   // the planned history must stay in memory
            "--bcrypt-cost=4",                                 // thousands of users log in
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
        var text = await Task.Factory.StartNew(Scrape, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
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

    /// <summary>
    /// Uses a blocking socket, so that the timeout measures the member. When thousands of clients end, the harness's own thread pool and garbage collector
    /// delay an <see cref="HttpClient"/> by seconds.
    /// </summary>
    private string Scrape()
    {
        try
        {
            using var client = new TcpClient { ReceiveTimeout = ScrapeTimeoutMs, SendTimeout = ScrapeTimeoutMs };
            client.Connect(IPAddress.Loopback, _metricsPort);
            client.GetStream().Write("GET /metrics HTTP/1.0\r\n\r\n"u8);
            using var reader = new StreamReader(client.GetStream());
            var response = reader.ReadToEnd().Split("\r\n\r\n", 2);
            return response is [var head, var body] && head.StartsWith("HTTP/1.1 200 ", StringComparison.Ordinal)
                ? body
                : throw new HttpRequestException($"{Server.Name} has answered a scrape with \"{response[0]}\"");
        }
        catch (Exception failure) when (failure is IOException or SocketException)
        {
            throw new HttpRequestException($"{Server.Name} has not answered a scrape: {failure.Message}", failure);
        }
    }
}
