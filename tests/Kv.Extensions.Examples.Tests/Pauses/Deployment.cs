using Kv.Actors.Settings;
using Kv.Client;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Extensions.Examples.Tests.Pauses;

/// <summary>Applications and their store, as processes: the members are in the applications, or separate and without <c>--akka-cluster</c>.</summary>
/// <param name="hasProxies">Whether the members reach each other through proxies, so that one can be cut off.</param>
internal sealed class Deployment(bool isEmbedded, int members = 3, bool hasProxies = false) : IAsyncDisposable
{
    /// <summary>Starting applications keep the processors busy. If several deployments started at once, they would stall those that are measured.</summary>
    private static readonly SemaphoreSlim _starting = new(1);

    private readonly List<Application> _all = [];

    /// <summary>The members. If they are embedded, these only provide ports and folders.</summary>
    public ProcessCluster Servers { get; } = new(members, hasProxies, static server => server.Build = RuntimeBuild.Native);

    /// <summary>Every process that was started, in order.</summary>
    public IReadOnlyList<Application> Applications
    {
        get
        {
            lock (_all)
            {
                return [.. _all];
            }
        }
    }

    /// <summary>An application that gets no commands, because it is cut off.</summary>
    public Application? Unreachable { get; set; }

    public string Logs => string.Join(
        "\n\n", Applications.Select(static application => $"process {application.Id}:\n{string.Join('\n', application.Log.TakeLast(400))}")
            .Concat(Servers.Where(static server => server.IsStarted).Select(static server => $"member {server.Name}:\n{server.Log}")));

    /// <summary>Starts the separate members.</summary>
    public async Task StartStoreAsync()
    {
        if (isEmbedded)
        {
            Servers.ProcessIdOf = server => Applications.ElementAtOrDefault(Servers.IndexOf(server))?.Id ?? 0;
            return;
        }

        await Servers.LaunchAsync();
    }

    /// <summary>Starts as many applications as there are members, and waits until they have formed a cluster.</summary>
    public async Task StartApplicationsAsync(string hocon, string? program)
    {
        await _starting.WaitAsync();
        try
        {
            for (var number = 0; number < Servers.Count; number++)
            {
                Start(number, hocon, program);
            }

            await FormedAsync();
        }
        finally
        {
            _starting.Release();
        }
    }

    /// <summary>Starts an application. An embedded one runs the member with its number.</summary>
    public Application Start(int number, string hocon = "", string? program = null) => Start(program ?? Application.Current, isEmbedded
        ? ["--hocon", $$"""
            kv.akka.cluster = on
            kv.name = {{Servers[number].Name}}
            kv.data-dir = {{HoconText.Quote(Servers[number].DataDir)}}
            kv.client { listen-urls = ["{{Servers[number].Url}}"], advertise-urls = ["{{Servers[number].Url}}"] }
            kv.peer { listen-urls = ["{{Servers[number].PeerUrl}}"], advertise-urls = ["{{Servers[number].AdvertisedPeerUrl}}"] }
            kv.cluster.initial-members = ["{{string.Join("\", \"", Servers.InitialCluster.Split(','))}}"]
            {{hocon}}
            """]
        : ["--hocon", $"{hocon}\nakka.loglevel = INFO", "--endpoints", string.Join(',', Servers.Urls),
            "--address", $"http://127.0.0.1:{FreePorts.Next()}"]);

    public Application Start(string program, string[] arguments)
    {
        lock (_all)
        {
            _all.Add(new Application(program, arguments));
            return _all[^1];
        }
    }

    /// <summary>Waits until every running application sees exactly the running applications as members.</summary>
    public Task FormedAsync() => Eventually.HoldsAsync(() => AllCountTheRunningAsync("/members"));

    /// <summary>Waits until every running application has removed the others, which happens some time after they are downed.</summary>
    public Task RemovedAsync() => Eventually.HoldsAsync(() => AllCountTheRunningAsync("/known"));

    public Customers StartCustomers(int entities) => new(() => [.. Applications.Where(any => any.Runs && any != Unreachable)], entities);

    /// <summary>The id of the process that runs a member.</summary>
    public int ProcessOf(int member) => isEmbedded ? Applications[member].Id : Servers[member].Id;

    /// <summary>Takes a backup, waits for an event, and restores the separate members from the backup.</summary>
    public async Task RestoreAsync(Func<Task> meanwhile)
    {
        var backup = Path.Combine(Servers[0].Scratch, "backup.db");
        await using (var kv = new KvClient(Servers[0].Url))
        {
            await using var file = File.Create(backup);
            await using var snapshot = await kv.Maintenance.OpenSnapshotAsync();
            await snapshot.CopyToAsync(file);
        }

        await meanwhile();
        await Servers.KillAsync();
        foreach (var server in Servers)
        {
            (await Command.RunAsync(
                KvServer.Host,
                [
                    KvServer.Assembly(), "recover", "--yes", $"--restore-from={backup}", $"--name={server.Name}", "--data-dir", server.DataDir,
                    $"--initial-advertise-peer-urls={server.PeerUrl}", $"--initial-cluster={Servers.InitialCluster}",
                ])).Succeeded();
        }

        await Servers.LaunchAsync();
    }

    /// <summary>Checks that the singleton never ran in a process again after it had run in another.</summary>
    public void CheckSingleton()
    {
        var runs = Applications.Where(static any => !any.Beats.IsEmpty).Select(static any => (any.Id, From: any.Beats.Min(), To: any.Beats.Max()))
            .OrderBy(static run => run.From).ToList();
        Assert.NotEmpty(runs);
        Assert.All(runs.Zip(runs.Skip(1)), static pair => Assert.True(pair.First.To < pair.Second.From, $"the singleton ran twice: {pair}"));
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var part in (IAsyncDisposable[])[.. Applications, Servers])
        {
            await part.DisposeAsync();
        }
    }

    private async Task<bool> AllCountTheRunningAsync(string path)
    {
        var running = Applications.Where(static any => any.Runs).ToList();
        var counts = await Task.WhenAll(running.Select(any => any.AskAsync(HttpMethod.Get, path)));
        return counts.All(count => count == $"{running.Count}");
    }
}
