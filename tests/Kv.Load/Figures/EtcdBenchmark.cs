using System.Globalization;
using System.Text.RegularExpressions;
using Kv.Load.Servers;
using Kv.Load.Workloads;
using Kv.Testing.Processes;

namespace Kv.Load.Figures;

/// <summary>Runs etcd's load program with the clients, connections and sizes of <c>put-1000</c> or <c>get-1000</c>.</summary>
internal sealed partial class EtcdBenchmark(bool writes)
{
    /// <summary>The name on the path.</summary>
    public const string Program = "benchmark";

    private const double FirstRate = 15_000;
    private static readonly string[] Put = ["put", "--sequential-keys", "--key-space-size=100000", "--key-size=14", "--val-size=256"];
    private static readonly string[] Get = ["range", "get/0000000000", "--consistency=l"];
    private readonly Dictionary<Target, double> _rates = [];

    /// <summary>Reads the requests a second from the program's report.</summary>
    /// <exception cref="InvalidDataException">There is no rate, or requests failed, which the exit code does not show.</exception>
    public static double ParseRate(string report)
    {
        var errors = report.IndexOf("Error distribution:", StringComparison.Ordinal);
        if (errors >= 0)
        {
            throw new InvalidDataException($"Requests of {Program} failed. {report[errors..]}");
        }

        var rate = Rate().Match(report);
        return rate.Success
            ? double.Parse(rate.Groups[1].ValueSpan, CultureInfo.InvariantCulture)
            : throw new InvalidDataException($"{Program} reported no rate: {report}");
    }

    /// <summary>Runs for about <paramref name="time"/>. The program takes a number of requests, which follows from the server's previous rate.</summary>
    public async Task<Result> RunAsync(Target server, TimeSpan time)
    {
        var total = (long)(_rates.GetValueOrDefault(server, FirstRate) * time.TotalSeconds);
        string[] arguments = [$"--endpoints={string.Join(',', server.Clients)}", "--conns=100", "--clients=1000", .. writes ? Put : Get, $"--total={total}"];
        var before = ProcessStat.Read("/proc/self").ChildrenCpuSeconds;
        var meter = new Meter(server);
        var report = await Command.RunAsync(Program, arguments);
        var result = meter.Take(total, new Latencies());
        var used = ProcessStat.Read("/proc/self").ChildrenCpuSeconds - before;
        _rates[server] = ParseRate(report.Succeeded());
        return result with { OpsPerSecond = _rates[server], Figures = [new Figure(Throughput.LoadCpu, used * 1e6 / total)] };
    }

    [GeneratedRegex(@"Requests/sec:\s+(\d+\.\d+)")]
    private static partial Regex Rate();
}
