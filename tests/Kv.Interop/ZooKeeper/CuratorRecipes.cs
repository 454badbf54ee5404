using System.Diagnostics;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop.ZooKeeper;

/// <summary>Runs <c>Clients/CuratorRecipes.java</c>: three clients that use Curator's recipes and check their guarantees.</summary>
internal sealed class CuratorRecipes : IDisposable
{
    /// <summary>The servers' settings: the program waits until its TTL nodes and containers are removed.</summary>
    public const string Settings = "sweep-interval = 200ms";

    private readonly ZooKeeperApiCluster _cluster;
    private readonly Process _process;
    private readonly Task<string> _errors;

    public CuratorRecipes(ZooKeeperApiCluster cluster, TimeSpan sessionTimeout)
    {
        var options = Java.Options("zookeeper", "curator-client", "curator-framework", "curator-recipes", "curator-x-discovery", "guava", "slf4j-simple");
        var source = Path.Combine(AppContext.BaseDirectory, "Clients", "CuratorRecipes.java");
        _cluster = cluster;
        _process = Command.Start(
            "java", [.. options, "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", source, cluster.Hosts, $"{sessionTimeout.TotalMilliseconds}"]);
        _errors = _process.StandardError.ReadToEndAsync();
    }

    /// <summary>Waits until every client has finished a few more rounds.</summary>
    public async Task WorkAsync()
    {
        if (!_process.HasExited)
        {
            await _process.StandardInput.WriteLineAsync();
        }

        if (await _process.StandardOutput.ReadLineAsync() != "worked")
        {
            await FailAsync();
        }
    }

    /// <summary>Lets the program make its final checks, and returns its summary.</summary>
    public async Task<string> FinishAsync()
    {
        _process.StandardInput.Close();
        var summary = await _process.StandardOutput.ReadToEndAsync();
        if (!summary.EndsWith("TTL, latch\n", StringComparison.Ordinal))
        {
            await FailAsync();
        }

        return summary;
    }

    public void Dispose()
    {
        _process.Kill();
        _process.Dispose();
    }

    private async Task FailAsync() => Assert.Fail($"{await _errors}\n{_cluster.Log}");
}
