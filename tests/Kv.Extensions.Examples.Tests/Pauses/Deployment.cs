using System.Diagnostics;
using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Kv.Chaos.Network;
using Kv.Client;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Extensions.Examples.Tests.Pauses;

/// <summary>Applications and their store, as processes: the members are in the applications, or separate and without <c>--akka-cluster</c>.</summary>
internal sealed class Deployment(bool isEmbedded, int members = 3) : IAsyncDisposable
{
    private static readonly HttpClient _http = new() { Timeout = TimeSpan.FromSeconds(2) };

    private readonly List<PeerProxy> _proxies = [];
    private readonly LinkTable _links = new(Enumerable.Range(0, members).Select(static i => $"m{i}"));
    private readonly List<Application> _all = [];
    private string[] _peerUrls = [];

    /// <summary>The members. If they are embedded, these only provide ports and folders.</summary>
    public IReadOnlyList<KvServer> Servers { get; } = [.. Enumerable.Range(0, members).Select(static i => KvServer.Prepare($"m{i}"))];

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

    /// <summary>Polls a condition for up to two minutes.</summary>
    public static async Task UntilAsync(string expected, Func<Task<bool>> holds)
    {
        var began = Stopwatch.GetTimestamp();
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        while (!await holds())
        {
            Assert.True(Stopwatch.GetElapsedTime(began) < TimeSpan.FromMinutes(2), $"waited in vain until {expected}");
            await timer.WaitForNextTickAsync();
        }
    }

    /// <summary>Starts the separate members.</summary>
    /// <param name="hasProxies">Whether the members reach each other through proxies, for <see cref="CutOff"/>.</param>
    public async Task StartStoreAsync(bool hasProxies = false)
    {
        _proxies.AddRange(Servers.Where(_ => hasProxies).Select(server => new PeerProxy(server.Name, FreePorts.Next(), server.PeerPort, _links, Dialler)));
        _peerUrls = [.. hasProxies ? _proxies.Select(static proxy => $"http://127.0.0.1:{proxy.Port}") : Servers.Select(static server => server.PeerUrl)];
        foreach (var (server, url) in Servers.Zip(_peerUrls))
        {
            server.Build = RuntimeBuild.Native;
            server.UseFlags($"--initial-cluster={string.Join(',', InitialMembers())}", $"--initial-advertise-peer-urls={url}");
        }

        await Task.WhenAll(Servers.Where(_ => !isEmbedded).Select(static server => server.LaunchAsync()));
    }

    /// <summary>Starts an application. An embedded one runs the member with its number.</summary>
    public Application Start(int number, string hocon = "", string? program = null) => Start(program ?? Application.Current, isEmbedded
        ? ["--hocon", $$"""
            kv.akka.cluster = on
            kv.name = {{Servers[number].Name}}
            kv.data-dir = "{{Servers[number].DataDir}}"
            kv.client { listen-urls = ["{{Servers[number].Url}}"], advertise-urls = ["{{Servers[number].Url}}"] }
            kv.peer { listen-urls = ["{{Servers[number].PeerUrl}}"], advertise-urls = ["{{_peerUrls[number]}}"] }
            kv.cluster.initial-members = ["{{string.Join("\", \"", InitialMembers())}}"]
            {{hocon}}
            """]
        : ["--hocon", $"{hocon}\nakka.loglevel = INFO", "--endpoints", string.Join(',', Servers.Select(static server => server.Url)),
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
    public Task FormedAsync() => UntilAsync("the cluster has formed", async () => Applications.Where(static any => any.Runs).ToList() is var running
        && (await Task.WhenAll(running.Select(static any => any.AskAsync(HttpMethod.Get, "/members")))).All(count => count == $"{running.Count}"));

    public Customers StartCustomers(int entities) => new(() => [.. Applications.Where(any => any.Runs && any != Unreachable)], entities);

    /// <summary>Finds the number of the store's leader.</summary>
    public async Task<int> LeaderAsync()
    {
        var leader = -1;
        await UntilAsync("the store has a leader", async () => (leader = Array.IndexOf(await Task.WhenAll(Servers.Select(LeadsAsync)), true)) >= 0);
        return leader;
    }

    /// <summary>The id of the process that runs a member.</summary>
    public int ProcessOf(int member) => isEmbedded ? Applications[member].Id : Servers[member].Id;

    /// <summary>Drops all data between a member and the others, without closing connections.</summary>
    /// <returns>The action that ends it.</returns>
    public Action CutOff(int member)
    {
        var holds = _links.Of(Servers[member].Name).Select(static link => link.Hold()).ToList();
        return () => holds.ForEach(static hold => hold.Dispose());
    }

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
        await Task.WhenAll(Servers.Select(static server => server.KillAsync()));
        foreach (var server in Servers)
        {
            (await Command.RunAsync(
                KvServer.Host,
                [
                    KvServer.Assembly(), "recover", "--yes", $"--restore-from={backup}", $"--name={server.Name}", "--data-dir", server.DataDir,
                    $"--initial-advertise-peer-urls={server.PeerUrl}", $"--initial-cluster={string.Join(',', InitialMembers())}",
                ])).Succeeded();
        }

        await Task.WhenAll(Servers.Select(static server => server.LaunchAsync()));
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
        foreach (var part in (IAsyncDisposable[])[.. _proxies, .. Applications, .. Servers])
        {
            await part.DisposeAsync();
        }
    }

    private static async Task<bool> LeadsAsync(KvServer server)
    {
        try
        {
            using var answer = await _http.PostAsJsonAsync($"{server.Url}/v3/maintenance/status", new JsonObject());
            var status = JsonNode.Parse(await answer.Content.ReadAsStringAsync())!;
            return (string?)status["leader"] is { } leader && leader == (string?)status["header"]?["member_id"];
        }
        catch (TaskCanceledException)
        {
            return false;                                      // the caller asks again
        }
    }

    private IEnumerable<string> InitialMembers() => Servers.Zip(_peerUrls, static (server, url) => $"{server.Name}={url}");

    /// <summary>Finds the member that has connected to a proxy.</summary>
    private string? Dialler(int from, int to)
    {
        var processes = isEmbedded ? Applications.Select(static any => any.Id).ToList() : [.. Servers.Select(static any => any.IsStarted ? any.Id : 0)];
        return SocketOwner.Find(from, to, processes) is > 0 and var owner ? Servers[processes.IndexOf(owner)].Name : null;
    }
}
