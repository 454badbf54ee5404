using System.Diagnostics;
using Kv.Load.Servers;
using Kv.Testing;

namespace Kv.Load.Nodes;

/// <summary>Sends the storage traffic of a Kubernetes cluster to one server: first steadily, and then beside a list of all pods.</summary>
internal sealed class NodesRun(StartedServer server, int nodes, NodesPlan plan) : IDisposable
{
    private const int ApiServers = 2, PodsPerNode = 9, WritesPerPod = 4, PodsPerLease = 500;

    /// <summary>Kubernetes keeps events for an hour by default, so no shorter run would level off.</summary>
    private static readonly TimeSpan EventTtl = TimeSpan.FromMinutes(5);

    private static readonly TimeSpan Rest = TimeSpan.FromSeconds(5), Patience = TimeSpan.FromSeconds(10), LongestList = TimeSpan.FromMinutes(5);

    private readonly List<MemberLink> _links = [];
    private readonly List<Resource> _resources = [];
    private readonly List<(Resource Resource, ResourceWatch Watch)> _watches = [];
    private readonly Schedule _schedule = new();
    private readonly Latencies _steady = new(), _besideList = new();
    private volatile bool _isListing;
    private long _lease;
    private long _compactTo;

    public async Task<NodesResult> RunAsync()
    {
        var pods = await PrepareAsync();
        var lister = await OpenAsync();
        await Task.Delay(Rest);

        using var usage = new ServerUsage(server);
        using var stop = new CancellationTokenSource();
        var sending = Task.Factory.StartNew(
            () => _schedule.Run(() => stop.IsCancellationRequested, Flush), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        await Task.WhenAny(sending, Task.Delay(plan.Length / 2));
        var firstHalf = usage.Cores();
        if (plan.KillsLeader)
        {
            await usage.KillLeaderAsync();
        }

        await Task.WhenAny(sending, Task.Delay(plan.Length / 2));
        var cores = plan.KillsLeader ? firstHalf : usage.Cores();

        _isListing = true;
        var began = Stopwatch.GetTimestamp();
        var listing = StoreCalls.ListAsync(pods, lister).WaitAsync(LongestList);
        await Task.WhenAny(sending, listing);
        var listSeconds = listing.IsCompletedSuccessfully ? Stopwatch.GetElapsedTime(began).TotalSeconds : double.NaN;
        await stop.CancelAsync();
        await sending;

        var fault = await FindFaultAsync() ?? listing.Exception?.InnerException?.Message;
        var delays = new Latencies();
        _watches.ForEach(pair => delays.Add(pair.Watch.Delays));
        return new NodesResult(server.Name, nodes, cores, _steady, _besideList, delays, listSeconds, usage.PeakBytes, usage.PeakDiskBytes, fault);
    }

    public void Dispose() => _links.ForEach(static link => link.Dispose());

    /// <returns>The pods.</returns>
    private async Task<Resource> PrepareAsync()
    {
        var heartbeats = await FillAsync("leases", 500, nodes);
        var machines = await FillAsync("minions", 5000, nodes);
        var pods = await FillAsync("pods", 3000, PodsPerNode * nodes);
        var events = await FillAsync("events", 600, 0);
        _lease = await StoreCalls.GrantAsync(events.Link, EventTtl);
        var revision = await StoreCalls.CountAsync(events);
        foreach (var resource in _resources.SelectMany(static resource => Enumerable.Repeat(resource, ApiServers)))
        {
            var watch = new ResourceWatch(revision);
            _watches.Add((resource, watch));
            _ = watch.FollowAsync(resource, await OpenAsync());
        }

        _schedule.Add(nodes / 10.0, (number, due) => BeatAsync(heartbeats, number, due));
        _schedule.Add(nodes / 300.0, (number, _) => machines.UpdateAsync(number));
        _schedule.Add(nodes / 200.0, (number, _) => ReplacePodAsync(pods, events, number));
        _schedule.Add(1 / plan.Compaction.TotalSeconds, (_, _) => CompactAsync(pods));
        return pods;
    }

    private async Task<MemberLink> OpenAsync()
    {
        _links.Add(await MemberLink.OpenAsync(server, _links.Count));
        return _links[^1];
    }

    private async Task<Resource> FillAsync(string name, int valueBytes, int count)
    {
        var resource = new Resource(name, valueBytes, count, await OpenAsync());
        _resources.Add(resource);
        await resource.FillAsync().WaitAsync(LongestList);
        return resource;
    }

    private void Flush() => _resources.ForEach(static resource => _ = resource.Link.FlushAsync());

    private async Task BeatAsync(Resource heartbeats, long number, long due)
    {
        var latencies = _isListing ? _besideList : _steady;
        await heartbeats.UpdateAsync(number);
        lock (latencies)
        {
            latencies.Add((long)Stopwatch.GetElapsedTime(due).TotalNanoseconds);
        }
    }

    private async Task ReplacePodAsync(Resource pods, Resource events, long number)
    {
        var revision = 0L;
        for (var write = 0; write < WritesPerPod; write++)
        {
            revision = await pods.WriteAsync(pods.Revisions.Length + number, revision);
        }

        if (number % Math.Min(PodsPerLease, nodes / 4) == 0)   // an API server uses a lease for 1,000 events or a minute
        {
            _lease = await StoreCalls.GrantAsync(events.Link, EventTtl);
        }

        await events.WriteAsync(2 * number, revision: 0, _lease);
        await events.WriteAsync((2 * number) + 1, revision: 0, _lease);
        var slot = number % pods.Revisions.Length;
        await pods.WriteAsync(number, pods.Revisions[slot], deletes: true);
        pods.Revisions[slot] = revision;
    }

    /// <summary>Compacts to the revision of the last call. The list must keep its revision, which it would with Kubernetes' interval.</summary>
    private async Task CompactAsync(Resource pods)
    {
        var revision = await StoreCalls.CountAsync(pods);
        var previous = Interlocked.Exchange(ref _compactTo, _isListing ? 0 : revision);
        if (previous > 0)
        {
            await StoreCalls.CompactAsync(pods.Link, previous);
        }
    }

    private async Task<string?> FindFaultAsync()
    {
        var isComplete = await Eventually.HoldsWithinAsync(Patience, () =>
        {
            Flush();
            return Task.FromResult(_schedule.IsIdle && _watches.TrueForAll(static pair => pair.Watch.Events == pair.Resource.Written));
        });
        var repeated = _resources.Sum(static resource => resource.Repeated);
        string?[] faults =
        [
            .. _links.Select(static link => link.Fault),
            _schedule.Fault,
            .. _watches.Select(static pair => pair.Watch.Fault),
            _schedule.IsIdle ? null : "writes are unanswered",
            isComplete ? null : $"{_watches.Sum(static pair => pair.Resource.Written - pair.Watch.Events)} events are missing",
            repeated == 0 || plan.KillsLeader ? null : $"{repeated} writes failed",
        ];
        return Array.Find(faults, static fault => fault is not null);
    }
}
