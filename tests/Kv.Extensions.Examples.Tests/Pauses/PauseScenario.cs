using System.Diagnostics;
using System.Text.RegularExpressions;
using Kv.Client;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Extensions.Examples.Tests.Pauses;

/// <summary>Runs applications with sharded persistent entities and a singleton while they, or the store, are paused, cut off or killed.</summary>
/// <remarks><c>SingletonSimulationTests</c> checks the exact times of resuming and eviction in virtual time.</remarks>
internal sealed class PauseScenario(ITestOutputHelper output)
{
    /// <summary>Settings with which a busy machine neither suspends nor evicts a node.</summary>
    private const string LongLease = "kv.akka { lease = 10s, down-after = 10s }";

    private static readonly TimeLimit _limit = new(seconds: 5);

    /// <summary>An eviction takes up to 25 s with the default settings, and the usual limit follows it.</summary>
    private static readonly TimeLimit _takeoverLimit = new(seconds: 30);

    /// <summary>The stalls of each kind of fault. They are checked last, so that a slow run still has its events and its singleton checked.</summary>
    private readonly List<(string Fault, TimeLimit Limit, IReadOnlyList<TimeSpan> Samples)> _stalls = [];

    /// <summary>Checks that no acknowledged event is lost, and that the singleton never runs twice.</summary>
    /// <param name="name">The set-up, <c>cluster</c> for WithKvCluster or <c>node</c> for WithKvNode, and the fault.</param>
    public async Task RunAsync(string name)
    {
        var isEmbedded = name.StartsWith("node-", StringComparison.Ordinal);
        var fault = name.Split('-')[^1];
        var size = fault is "eviction" or "alone" ? 1 : 3;
        var program = fault == "update" ? await ReleasedBuild.ProjectAsync(ReleasedBuild.LastOfFormat1, "tests/Kv.AkkaApplication") : null;
        await using var deployment = new Deployment(isEmbedded, size, hasProxies: fault == "cut");
        IEnumerable<string> silences = [];
        try
        {
            await deployment.StartStoreAsync();
            var hocon = fault switch
            {
                "eviction" or "hang" => LongLease,

                // A shard that is being moved waits for all nodes, and so for the process of an embedded leader.
                "leader" or "cut" when isEmbedded => "akka.cluster.sharding.rebalance-interval = 1h",
                _ => "",
            };
            await deployment.StartApplicationsAsync(hocon, program);
            await using var customers = deployment.StartCustomers(entities: fault == "eviction" ? 2 : 6);
            silences = customers.Silences(_limit.Value);
            await customers.AllAnswerAsync(commands: 10);
            await (fault switch
            {
                "eviction" => EvictionAsync(deployment, customers),
                "alone" => SampleAsync("the only node paused", _limit, () => PauseAsync(deployment, customers, deployment.Applications, 15)),
                "pauses" => PausesAsync(deployment, customers),
                "leader" or "cut" => LeaderAsync(deployment, customers, isEmbedded, isCut: fault == "cut"),
                "outage" => SampleAsync("the store down", _limit, () => OutageAsync(deployment, customers, isEmbedded)),
                "kill" => KillsAsync(deployment, customers),
                "hang" => HangAsync(deployment, customers),
                "takeover" => SampleAsync("a node hangs", _takeoverLimit, () => TakeoverAsync(deployment, customers)),
                "restore" => RestoreAsync(deployment, customers),
                _ => UpdateAsync(deployment, customers, program!),
            });
            deployment.CheckSingleton();
            if (fault != "restore")
            {
                await customers.CheckAsync();
            }

            Report($"{customers.Count} acknowledged commands, none lost or duplicated, and one singleton at a time");
            Assert.All(_stalls, static stalls => stalls.Limit.Check(stalls.Fault, stalls.Samples));
        }
        catch (Exception failed) when (failed is not OperationCanceledException)
        {
            // The cause comes first, because the summary of a CI run has only the first lines of a message.
            var place = failed.StackTrace?.Split('\n').FirstOrDefault(static frame => frame.Contains(".Pauses.", StringComparison.Ordinal));
            throw new InvalidOperationException($"{failed.Message}\n{place}\n{string.Join('\n', silences)}\n\n{deployment.Logs}", failed);
        }
    }

    private static void AllRun(Deployment deployment) => Assert.All(deployment.Applications, AssertRuns);

    private static void AssertRuns(Application application)
    {
        var reasons = application.Log.Where(static line => Regex.IsMatch(line, "is lost|are stopped|CoordinatedShutdown|Unhandled"));
        Assert.True(application.Runs, $"process {application.Id} has exited:\n{string.Join('\n', reasons)}");
    }

    private static Task<string?> StatusAsync(Application application, string status) =>
        Eventually.ReturnsAsync(() => application.AskAsync(HttpMethod.Get, "/status"), answer => answer == status);

    private static Application HomeOf(Deployment deployment, Customers customers, string ledger) =>
        deployment.Applications.Single(application => application.Id == customers.Homes[ledger]);

    private static async Task ExitsAsync(Application application, string reason)
    {
        Assert.Equal(1, await application.Ended.WaitAsync(PatientTestKit.Patience));
        Assert.Matches($"this node's actors in the Akka cluster are stopped: {reason}.* exit code 1", application.Log.Last());
        Assert.DoesNotContain(application.Log, static line => line.Contains("ExitCode:0", StringComparison.Ordinal));
    }

    private static async Task RestartAsync(Deployment deployment, Customers customers, Application ended)
    {
        deployment.Start(Application.Current, ended.Arguments);
        await deployment.FormedAsync();
        await customers.AllAnswerAsync(commands: 10);
    }

    /// <summary>The only node resumes after a pause of the store. When it is paused beside another node for longer than it allows, it is evicted.</summary>
    private static async Task EvictionAsync(Deployment deployment, Customers customers)
    {
        var first = deployment.Applications[0];
        await StatusAsync(first, "Healthy");
        Signals.Send(deployment.ProcessOf(0), Signals.Stop);
        await StatusAsync(first, "Degraded");
        Signals.Send(deployment.ProcessOf(0), Signals.Continue);
        await StatusAsync(first, "Healthy");

        deployment.Start(1, LongLease);
        await deployment.FormedAsync();
        first.Pause();
        await deployment.FormedAsync();
        await customers.AllAnswerAsync();
        first.Continue();
        await ExitsAsync(first, "its process was paused for");
    }

    /// <summary>The store goes back to a backup. The applications remember events that are gone, so they exit, and form a cluster again.</summary>
    private static async Task RestoreAsync(Deployment deployment, Customers customers)
    {
        await deployment.RestoreAsync(() => customers.AllAnswerAsync());
        foreach (var application in deployment.Applications)
        {
            await ExitsAsync(application, "");
        }

        foreach (var application in deployment.Applications)
        {
            deployment.Start(Application.Current, application.Arguments);
        }

        await deployment.FormedAsync();
        await customers.AllAnswerAsync();
    }

    private async Task SampleAsync(string fault, TimeLimit limit, Func<Task<TimeSpan>> measure)
    {
        var samples = await limit.SampleAsync(measure);
        _stalls.Add((fault, limit, samples));
    }

    private async Task PausesAsync(Deployment deployment, Customers customers)
    {
        var oldest = HomeOf(deployment, customers, Customers.Singleton);
        var other = deployment.Applications.Last(application => application != oldest);
        await SampleAsync("the oldest node paused", _limit, () => PauseAsync(deployment, customers, [oldest], 15));
        await SampleAsync("another node paused", _limit, () => PauseAsync(deployment, customers, [other], 15));
        await SampleAsync("all paused for 15 s", _limit, () => PauseAsync(deployment, customers, deployment.Applications, 15));
        await SampleAsync("all paused for 30 s", _limit, () => PauseAsync(deployment, customers, deployment.Applications, 30));
        if (TestLength.IsLong)
        {
            // With a second sample, the test would be stopped as hanging.
            var stall = await PauseAsync(deployment, customers, deployment.Applications, 600);
            _stalls.Add(("all paused for 600 s", _limit, [stall]));
        }
    }

    private async Task<TimeSpan> PauseAsync(Deployment deployment, Customers customers, IReadOnlyList<Application> paused, int seconds)
    {
        paused.ToList().ForEach(static application => application.Pause());
        await Task.Delay(TimeSpan.FromSeconds(seconds));
        paused.ToList().ForEach(static application => application.Continue());
        var continued = Stopwatch.GetTimestamp();
        await customers.AllAnswerAsync(commands: 75);          // long enough for an eviction over broken connections
        Report($"{paused.Count} paused for {seconds} s: commands work after {customers.LongestStall(continued).TotalSeconds:0.0} s");
        AllRun(deployment);
        return customers.LongestStall(continued);
    }

    /// <summary>Actors in the process of an embedded leader cannot answer before the fault ends.</summary>
    private async Task LeaderAsync(Deployment deployment, Customers customers, bool isEmbedded, bool isCut)
    {
        var stalls = new List<TimeSpan>();
        for (var round = 0; round < TestLength.Of(3, 20); round++)
        {
            var leader = deployment.Servers.IndexOf(await deployment.Servers.LeaderAsync());
            var process = deployment.ProcessOf(leader);
            var homes = customers.Homes;
            var began = Stopwatch.GetTimestamp();
            deployment.Unreachable = isEmbedded ? deployment.Applications[leader] : null;
            var cut = isCut ? deployment.Servers.CutOff(deployment.Servers[leader]) : null;
            _ = isCut || Signals.Send(process, Signals.Stop);
            await Task.Delay(TimeSpan.FromSeconds(4 + (round * 3 % 7)));
            cut?.Dispose();
            Signals.Send(process, Signals.Continue);
            var ended = Stopwatch.GetTimestamp();
            deployment.Unreachable = null;
            await customers.AllAnswerAsync(commands: 15);
            stalls.Add(((TimeSpan[])[customers.LongestStall(began, id => homes[id] != process), customers.LongestStall(ended)]).Max());
            AllRun(deployment);
        }

        _stalls.Add(($"the leader {(isCut ? "cut off" : "paused")} for 4 to 10 s", _limit, stalls));
    }

    /// <summary>Separate members are killed and restarted. An embedded store loses its majority.</summary>
    private async Task<TimeSpan> OutageAsync(Deployment deployment, Customers customers, bool isEmbedded)
    {
        var survivor = HomeOf(deployment, customers, Customers.Singleton);
        var paused = deployment.Applications.Where(application => isEmbedded && application != survivor).ToList();
        var killed = deployment.Servers.Where(_ => !isEmbedded).ToList();
        paused.ForEach(static application => application.Pause());
        await Task.WhenAll(killed.Select(static server => server.KillAsync()));
        await Task.WhenAll(StatusAsync(survivor, "Degraded"), Task.Delay(TimeSpan.FromSeconds(60)));
        paused.ForEach(static application => application.Continue());
        await Task.WhenAll(killed.Select(static server => server.LaunchAsync()));
        var returned = Stopwatch.GetTimestamp();
        await customers.AllAnswerAsync(commands: 150);
        Report($"the store down for 60 s: commands work after {customers.LongestStall(returned).TotalSeconds:0.0} s");
        AllRun(deployment);
        return customers.LongestStall(returned);
    }

    /// <summary>Pauses the singleton's node until the others have taken over. Returns that node, which has exited, and the stall.</summary>
    private async Task<(Application Evicted, TimeSpan Stall)> HangAsync(Deployment deployment, Customers customers)
    {
        var paused = HomeOf(deployment, customers, Customers.Singleton);
        var began = Stopwatch.GetTimestamp();
        paused.Pause();
        await deployment.FormedAsync();
        await customers.AllAnswerAsync(commands: 10);
        Report($"a node hangs: commands work after {customers.LongestStall(began).TotalSeconds:0.0} s");
        var stall = customers.LongestStall(began);
        paused.Continue();
        await ExitsAsync(paused, "its process was paused for");
        return (paused, stall);
    }

    private async Task<TimeSpan> TakeoverAsync(Deployment deployment, Customers customers)
    {
        var (evicted, stall) = await HangAsync(deployment, customers);
        Assert.True(stall >= TimeSpan.FromSeconds(20), $"the node was evicted after only {stall}");
        await RestartAsync(deployment, customers, evicted);
        return stall;
    }

    private async Task KillsAsync(Deployment deployment, Customers customers)
    {
        await SampleAsync("the singleton's node killed", _limit, () => KillAsync(Customers.Singleton));
        await SampleAsync("an entity's node killed", _limit, () => KillAsync("entity-0"));
        Assert.Equal(3, deployment.Applications.Count(static application => application.Runs));

        async Task<TimeSpan> KillAsync(string ledger)
        {
            var killed = HomeOf(deployment, customers, ledger);
            var began = Stopwatch.GetTimestamp();
            await killed.KillAsync();
            await customers.AllAnswerAsync(commands: 10);
            var stall = customers.LongestStall(began);
            await RestartAsync(deployment, customers, killed);
            return stall;
        }
    }

    /// <summary>Starts with three applications of release 0.1.0, updates them one by one with faults in between, and rolls back.</summary>
    private async Task UpdateAsync(Deployment deployment, Customers customers, string released)
    {
        var old = deployment.Applications;
        var expected = old.ToList();
        var updated = await ReplaceAsync(old[0], Application.Current, static application => application.TerminateAsync());
        updated = await ReplaceAsync(updated, Application.Current, async application =>
        {
            var began = Stopwatch.GetTimestamp();
            await application.KillAsync();
            await deployment.FormedAsync();
            Report($"old nodes remove a killed new node after {Stopwatch.GetElapsedTime(began).TotalSeconds:0.0} s");
        });
        await ReplaceAsync(updated, Application.Current, PauseUntilRemovedAsync);
        await ReplaceAsync(old[1], Application.Current, PauseUntilRemovedAsync);
        await ReplaceAsync(old[2], Application.Current, static application => application.KillAsync());

        var running = deployment.Applications.Where(static application => application.Runs).ToList();
        running[0].Pause();
        await Task.Delay(TimeSpan.FromSeconds(8));
        running[0].Continue();
        await customers.AllAnswerAsync(commands: 10);
        running.ForEach(AssertRuns);
        foreach (var application in running)
        {
            await ReplaceAsync(application, released, static application => application.KillAsync());
        }

        await using var kv = new KvClient(deployment.Servers[0].Url);
        Assert.Equal(3, (await kv.ListAsync(KvRange.Prefix("akka/nodes/"))).Count);

        async Task PauseUntilRemovedAsync(Application application)
        {
            application.Pause();
            await deployment.FormedAsync();
            application.Continue();

            // Release 0.1.0 keeps Akka.Hosting's exit code if it learns of its removal from gossip.
            int[] exitCodes = old.Contains(application) ? [1, 255] : [1];
            Assert.Contains(await application.Ended.WaitAsync(PatientTestKit.Patience), exitCodes);
        }

        async Task<Application> ReplaceAsync(Application application, string program, Func<Application, Task> end)
        {
            await end(application);

            // Release 0.1.0 downs an address until it learns of the node's removal, and so can down the node's successor.
            if (deployment.Applications.Any(any => any.Runs && any.Program == released))
            {
                await deployment.RemovedAsync();
            }

            var next = deployment.Start(program, application.Arguments);
            expected[expected.IndexOf(application)] = next;
            await deployment.FormedAsync();
            await customers.AllAnswerAsync();
            expected.ForEach(AssertRuns);
            return next;
        }
    }

    private void Report(string line) => output.WriteLine(line);
}
