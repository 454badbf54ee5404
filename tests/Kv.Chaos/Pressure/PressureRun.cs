using System.Diagnostics;
using Grpc.Core;
using Kv.Chaos.Pressure.Shapes;
using Kv.Chaos.Pressure.Store;
using Kv.Testing;

namespace Kv.Chaos.Pressure;

/// <summary>Runs one plan: fills the store, applies the load, deletes the keys, amplifies, restarts the members, and checks them after each step.</summary>
internal sealed class PressureRun(PressurePlan plan, PressureCluster cluster, Action<string> log)
{
    /// <summary>The limits whose use must return to its level, with the amount that the harness itself may add.</summary>
    private static readonly (string Limit, long Slack)[] _levels =
        [("connections", 4), ("streams", 0), ("watchers", 0), ("zookeeper-watches", 0), ("response-bytes", 64 * 1024), ("proposals", 16)];

    private readonly Evidence _evidence = new();
    private readonly Stopwatch _time = Stopwatch.StartNew();
    private string _step = "start";

    /// <summary>Returns the violations; none if the plan has passed.</summary>
    /// <param name="build">The program under test; null for this build.</param>
    /// <param name="keepIn">The folder for the members' logs after a violation; null to discard them.</param>
    public static async Task<IReadOnlyList<string>> RunAsync(PressurePlan plan, string? build, Action<string> log, string? keepIn = null)
    {
        await using var cluster = new PressureCluster(plan.Machine, build);
        var violations = await new PressureRun(plan, cluster, log).RunAsync();
        if (violations.Count > 0 && keepIn is not null)
        {
            Directory.CreateDirectory(keepIn);
            await Task.WhenAll(cluster.Servers.Select(server => File.WriteAllTextAsync(Path.Combine(keepIn, $"{plan.Seed}-{server.Name}.log"), server.Log)));
        }

        return violations;
    }

    private async Task<List<string>> RunAsync()
    {
        using var exit = new CancellationTokenSource();
        using var watch = new Timer(_ => CancelAfterExit(exit), null, TimeSpan.Zero, TimeSpan.FromMilliseconds(100));
        List<string> failures = [];
        try
        {
            await RunStepsAsync(exit.Token);
        }
        catch (Exception failure) when (failure is RpcException or TimeoutException or InvalidOperationException or OperationCanceledException
                                            or HttpRequestException or IOException)
        {
            failures.Add(failure.Message[..Math.Min(failure.Message.Length, 2000)]);
        }

        await watch.DisposeAsync();
        List<string> exits = [.. cluster.Exits];
        return [.. (exits.Count > 0 ? exits : failures).Select(text => $"in step \"{_step}\": {text}"), .. _evidence.FindViolations()];
    }

    private void CancelAfterExit(CancellationTokenSource exit)
    {
        if (cluster.Servers.Any(static server => server.UnexpectedExits.Any()))
        {
            exit.Cancel();
        }
    }

    private async Task RunStepsAsync(CancellationToken exit)
    {
        await cluster.Servers.LaunchAsync();
        var leader = await cluster.FindLeaderAsync();
        var checks = new StoreChecks(cluster, _evidence, exit);

        Begin("fill");
        var channel = cluster.ChannelTo(leader);
        var revision = await new StoreFiller(plan.Store, channel, exit).FillAsync();
        var levels = await Task.WhenAll(cluster.Members.Select(static member => member.ReadMetricsAsync()));

        Begin("load");
        using var end = CancellationTokenSource.CreateLinkedTokenSource(exit);
        end.CancelAfter(plan.Shapes.Count > 0 ? plan.Time : TimeSpan.FromSeconds(1));
        var witness = new Witness(channel, _evidence);
        var load = new Load(cluster, _evidence, revision, end.Token);
        var shapes = plan.Shapes.Select(shape => shape.RunAsync(load)).ToList();
        await Task.WhenAll(witness.WriteAsync(end.Token), Disruptor.RunAsync(plan.Machine.Disruption, cluster, leader, end.Token));
        var outcomes = await Task.WhenAll(shapes);
        log($"  outcomes: {string.Join(" | ", outcomes)} | the quiet client has {witness.Acknowledged} writes");

        Begin("return to the level");
        await Task.WhenAll(cluster.Members.Select((member, index) => AwaitLevelAsync(member, levels[index], exit)));

        Begin("read");
        await checks.ReadAllAsync();

        Begin("delete");
        await checks.DeleteAllAsync();

        if (plan.Amplifier is { } amplifier)
        {
            Begin("amplify");
            await checks.FreeSpaceAsync();
            log($"  {await amplifier.RunAsync(cluster, await cluster.FindLeaderAsync(), enoughBytes: (2L * plan.Machine.Mebibytes) << 20, exit)}");
        }

        Begin("restart");
        await cluster.Servers.KillAsync();
        await cluster.Servers.LaunchAsync();
        await (plan.Amplifier?.ReleaseAsync(cluster, exit) ?? Task.CompletedTask);
        await checks.CheckWitnessAsync(witness);
        Begin("done");
    }

    private void Begin(string step)
    {
        log($"  {_time.Elapsed.TotalSeconds,5:0.0} s  {step}");
        _step = step;
    }

    /// <summary>A ZooKeeper session keeps its watches only while it is connected, so nothing of the load may remain.</summary>
    private static async Task AwaitLevelAsync(PressureMember member, Dictionary<string, double> before, CancellationToken exit)
    {
        var excess = "";
        var isLevel = await Eventually.HoldsWithinAsync(TimeSpan.FromSeconds(60), async () =>
        {
            exit.ThrowIfCancellationRequested();
            var now = await member.ReadMetricsAsync();
            var above = from level in _levels
                        let name = $"kvactors_limit_used{{limit=\"{level.Limit}\"}}"
                        where now[name] > before[name] + level.Slack
                        select $"{level.Limit} is {now[name]} instead of {before[name]}";
            excess = string.Join(", ", above);
            return excess.Length == 0;
        });
        if (!isLevel)
        {
            throw new TimeoutException($"the account of {member.Server.Name} has not returned to its level: {excess}");
        }
    }
}
