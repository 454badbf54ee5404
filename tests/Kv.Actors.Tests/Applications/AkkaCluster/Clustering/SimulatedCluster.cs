namespace Kv.Actors.Tests.Clustering;

/// <summary>A wrong behaviour that the simulation must detect.</summary>
public enum PlantedBug
{
    /// <summary>Everything is correct.</summary>
    None,

    /// <summary>An eviction succeeds although the node has resumed.</summary>
    UnconditionalEviction,

    /// <summary>A node resumes although it has been evicted.</summary>
    UnconditionalResume,

    /// <summary>A lease counts from the answer to its grant or renewal, instead of the request.</summary>
    LeaseCountsFromAnswer,

    /// <summary>The probe takes a paused process for one that is gone.</summary>
    PausedPortRefuses,

    /// <summary>Reads succeed without a leader, so an outage of the store counts as silence.</summary>
    ReadsWithoutLeader,

    /// <summary>The fence relies on the monotonic clock alone.</summary>
    SleepGoesUnnoticed,
}

/// <summary>
/// Simulates an Akka cluster's membership in virtual time: a store that expires leases, gossip, and a singleton on the oldest node in each node's
/// view. The seed determines everything.
/// </summary>
/// <remarks>
/// Gossip is modelled on Akka's: connected nodes share which nodes have joined and which were removed. Nodes know nothing else, so any node that sees
/// itself as the oldest runs the singleton. An admitted node learns of its admission a moment later, if it is still waiting.
/// </remarks>
internal sealed class SimulatedCluster
{
    public const int Step = 100;                               // milliseconds
    public const int TheStore = -1;

    private readonly HashSet<(int, int)> _cuts = [];
    private readonly List<(long At, Action Run)> _requests = [];
    private readonly Queue<string> _trace = new();

    public SimulatedCluster(int seed, int nodes)
    {
        (Random, Store, Checks) = (new Random(seed), new SimulatedStore(this), new MembershipChecks(this));
        Nodes = [.. Enumerable.Range(0, nodes).Select(i => new SimulatedNode(this, i))];
    }

    public PlantedBug Bug { get; init; }

    /// <summary>Whether nodes of release 0.1.0 run during the random faults.</summary>
    public bool HasOldNodes { get; init; }

    /// <summary>Whether some requests and answers are late or lost.</summary>
    public bool IsLossy { get; set; }

    public Random Random { get; }

    public SimulatedStore Store { get; }

    public MembershipChecks Checks { get; }

    public IReadOnlyList<SimulatedNode> Nodes { get; }

    public long Now { get; private set; }

    /// <summary>The address of each run of a node.</summary>
    public Dictionary<int, string> Addresses { get; } = [];

    /// <summary>The order in which the runs were admitted.</summary>
    public Dictionary<int, int> Order { get; } = [];

    /// <summary>Number of times that the singleton moved or resumed.</summary>
    public int Moves { get; private set; }

    /// <summary>Number of runs that ended by themselves.</summary>
    public int Departures { get; set; }

    /// <summary>The latest events, for a failure message.</summary>
    public string Trace => string.Join('\n', _trace);

    /// <summary>The nodes that run the singleton now.</summary>
    public IReadOnlyList<int> Singletons => [.. Nodes.Where(static node => node.RunsSingleton).Select(static node => node.Index)];

    /// <summary>Whether all nodes are in one cluster and run their actors.</summary>
    public bool IsWhole => Nodes.All(node => node.HandlesMessages && node.Known.SetEquals(Nodes[0].Known)) && Nodes[0].Known.Count == Nodes.Count;

    /// <summary>Lets time pass, with random faults or without.</summary>
    public void Run(long milliseconds, bool faults = false)
    {
        for (var end = Now + milliseconds; Now < end; Now += Step)
        {
            if (faults)
            {
                BreakSomething();
            }

            Store.ExpireLeases();
            var due = _requests.FindAll(request => request.At <= Now);
            _requests.RemoveAll(request => request.At <= Now);
            due.ForEach(static request => request.Run());
            if (Nodes.All(static node => node.IsAlive && !node.Runs))
            {
                Checks.Pass();
                Nodes.ToList().ForEach(static node => node.Turn());
                continue;
            }

            Checks.Pass();
            Checks.CheckFences();
            var before = Singletons;
            foreach (var node in Nodes.OrderBy(_ => Random.Next()))
            {
                node.Turn();
            }

            Gossip();
            if (Singletons is [_, ..] after && !after.SequenceEqual(before))
            {
                Moves++;
                Note($"the singleton runs on {string.Join(", ", after)}");
            }

            Checks.CheckFences();
        }
    }

    /// <summary>Lets time pass until a condition holds, and returns whether it does within the limit.</summary>
    public bool RunUntil(Func<bool> holds, long milliseconds)
    {
        for (var end = Now + milliseconds; Now < end && !holds();)
        {
            Run(Step);
        }

        return holds();
    }

    /// <summary>Repairs the network. Pauses and outages end by themselves.</summary>
    public void Heal()
    {
        _cuts.Clear();
        IsLossy = false;
    }

    public void Cut(int one, int other)
    {
        _cuts.UnionWith(one == other ? [] : [(one, other), (other, one)]);
        Note($"{one} and {(other == TheStore ? "the store" : other)} are cut off from each other");
    }

    public bool IsCut(int one, int other) => _cuts.Contains((one, other));

    /// <summary>Whether a connection to an address is refused, because no process listens there.</summary>
    public bool IsRefusing(int from, string address) => Nodes.Single(node => address.StartsWith($"node{node.Index}:", StringComparison.Ordinal)) is var host
        && !IsCut(from, host.Index) && (host.Address != address || !(Bug == PlantedBug.PausedPortRefuses ? host.Runs : host.IsAlive));

    /// <summary>Draws the time that a request or an answer takes.</summary>
    public long Delay() => IsLossy && Random.Next(12) == 0 ? Random.Next(Random.Next(5_000)) : 0;

    public bool LosesAnswer() => IsLossy && Random.Next(20) == 0;

    /// <summary>Lets a request arrive at the store, even if its sender has ended by then.</summary>
    public void After(long delay, Action request)
    {
        if (delay == 0)
        {
            request();
        }
        else
        {
            _requests.Add((Now + delay, request));
        }
    }

    public void Note(string text)
    {
        _trace.Enqueue($"{Now / 1000.0:0.0}  {text}");
        if (_trace.Count > 80)
        {
            _trace.Dequeue();
        }
    }

    private void BreakSomething()
    {
        var node = Nodes[Random.Next(Nodes.Count)];
        var untilEviction = (int)(node.Timeouts.Lease + node.Timeouts.DownAfter).TotalMilliseconds;
        switch (Random.Next(500))
        {
            case 0 or 1:
                node.Crash(Random.Next(100, 6_000));
                node.Port += Random.Next(2);
                break;
            case 2:
                var length = Random.Next(100, 30_000);
                node.Pause(length, sleeps: Random.Next(2) == 0 && ToleratesSleep(node, length));
                break;
            case < 7:
                node.Pause(Random.Next(untilEviction - 500, untilEviction + 1_000));          // resuming races with the eviction
                break;
            case 7:
                Store.Stop(Random.Next(1_000, 15_000));
                break;
            case < 11:
                Cut(node.Index, Random.Next(TheStore, Nodes.Count));
                break;
            case < 15:
                _cuts.Clear();
                break;
        }
    }

    /// <summary>A node does not notice a sleep that is shorter than its lease. Only the grace period covers that, and release 0.1.0 gives none.</summary>
    private bool ToleratesSleep(SimulatedNode node, int milliseconds)
    {
        var isNoticed = milliseconds >= node.Timeouts.Lease.TotalMilliseconds;
        return (isNoticed || !HasOldNodes) && Nodes.All(static any => any.Timeouts.DownAfter > TimeSpan.Zero);
    }

    private void Gossip()
    {
        foreach (var node in Nodes.Where(static node => node is { Runs: true, IsMember: true }))
        {
            foreach (var other in Nodes.Where(other =>
                other is { Runs: true, IsMember: true } && other != node && !IsCut(node.Index, other.Index)
                    && other.Known.Contains(node.Self) && node.Known.Contains(other.Self)))
            {
                node.Hear(other);
            }
        }
    }
}
