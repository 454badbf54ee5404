using Kv.Actors.Clustering;
using Kv.Actors.Model;

namespace Kv.Actors.Tests.Clustering;

/// <summary>
/// Simulates an Akka cluster and its membership policies in virtual time: a store that expires leases, gossip, and a singleton on the oldest node in
/// each node's view. The seed determines everything.
/// </summary>
/// <remarks>
/// Gossip is modelled on Akka's: connected nodes share which nodes have joined and which were removed. Nodes know nothing else, so any node that sees
/// itself as the oldest runs the singleton. An admitted node learns of its admission a moment later, if it is still waiting.
/// </remarks>
internal sealed class SimulatedCluster
{
    public const int Step = 100;                               // milliseconds
    private const int Ttl = 3_000;

    private readonly Random _random;
    private readonly Node[] _nodes;
    private readonly List<ClusterView> _history = [ClusterView.None];
    private readonly Dictionary<string, (ClusterNode Node, long Lease)> _keys = [];
    private readonly Dictionary<long, long> _expiries = [];
    private readonly Dictionary<int, string> _addresses = [];  // of each run of a node
    private readonly Dictionary<int, int> _order = [];         // in which the runs were let in
    private readonly bool[,] _cut;
    private readonly Queue<string> _trace = new();
    private long _revision = 1;
    private long _nextLease;
    private int _nextUid;
    private long _now;

    public SimulatedCluster(int seed, int nodes)
    {
        _random = new Random(seed);
        _cut = new bool[nodes + 1, nodes + 1];                 // the last one is the store
        _nodes = [.. Enumerable.Range(0, nodes).Select(i => new Node(this, i))];
    }

    /// <summary>Number of times that the singleton moved.</summary>
    public int Moves { get; private set; }

    /// <summary>Number of runs that ended by themselves.</summary>
    public int Departures { get; private set; }

    /// <summary>The latest events, for a failure message.</summary>
    public string Trace => string.Join('\n', _trace);

    /// <summary>The nodes that run the singleton now.</summary>
    public IReadOnlyList<int> Singletons => [.. _nodes.Where(static node => node.RunsSingleton).Select(static node => node.Index)];

    /// <summary>Whether all nodes are in one cluster.</summary>
    public bool IsWhole => _nodes.All(node => node.IsUp && node.Known.SetEquals(_nodes[0].Known)) && _nodes[0].Known.Count == _nodes.Length;

    /// <summary>Lets time pass, with faults or without.</summary>
    public void Run(int milliseconds, bool faults)
    {
        for (var end = _now + milliseconds; _now < end; _now += Step)
        {
            if (faults)
            {
                BreakSomething();
            }

            ExpireLeases();
            var before = Singletons;
            foreach (var node in _nodes.OrderBy(_ => _random.Next()))
            {
                node.Turn();
            }

            Gossip();
            var after = Singletons;
            if (after.Count > 0 && !after.SequenceEqual(before))
            {
                Moves++;
                Note($"the singleton runs on {string.Join(", ", after)}");
            }

            if (after.Count > 1)
            {
                throw new InvalidOperationException($"two singletons:\n{Trace}");
            }
        }
    }

    /// <summary>Stops all nodes, and restarts them soon. Some keys remain, as no majority was left to delete them.</summary>
    public void RestartAll(int keysLeft)
    {
        foreach (var node in _nodes)
        {
            node.Restart(givesBack: node.Index >= keysLeft);
        }

        Departures = 0;
    }

    /// <summary>Ends all faults.</summary>
    public void Heal()
    {
        Array.Clear(_cut);
        foreach (var node in _nodes)
        {
            node.Resume();
        }
    }

    private void BreakSomething()
    {
        var node = _nodes[_random.Next(_nodes.Length)];
        switch (_random.Next(400))
        {
            case 0 or 1:
                node.Crash();
                break;
            case 2 or 3:
                node.Pause(_random.Next(100, 8_000));
                break;
            case < 8:
                var other = _random.Next(_nodes.Length + 1);
                _cut[node.Index, other] = _cut[other, node.Index] = true;
                Note($"{node.Index} and {(other == _nodes.Length ? "the store" : other)} are cut off from each other");
                break;
            case < 12:
                Array.Clear(_cut);
                break;
        }
    }

    private void ExpireLeases()
    {
        foreach (var (lease, expiry) in _expiries.Where(pair => pair.Value <= _now).ToList())
        {
            _expiries.Remove(lease);
            Revoke(lease);
        }
    }

    private void Revoke(long lease)
    {
        _expiries.Remove(lease);
        if (_keys.Values.FirstOrDefault(key => key.Lease == lease).Node is { } node)
        {
            _keys.Remove(node.Address);
            Note($"the key of {node.Address} is gone");
            Publish();
        }
    }

    private void Publish() => _history.Add(ClusterView.Of(++_revision, _keys.Values.Select(static key => (key.Node.Key, (ClusterNode?)key.Node))));

    private long Write(ClusterWrite write)
    {
        if ((write.IsFirst && _keys.Count > 0)
            || write.Unchanged.Any(node => (_keys.TryGetValue(node.Address, out var key) ? key.Node.Modified : 0) != node.Modified)
            || (write.Lease != 0 && !_expiries.ContainsKey(write.Lease)))
        {
            return 0;
        }

        var exists = _keys.TryGetValue(write.Node.Address, out var old);
        _keys[write.Node.Address] =
            (write.Node with { Created = exists ? old.Node.Created : _revision + 1, Modified = _revision + 1 }, write.Lease == 0 ? old.Lease : write.Lease);
        Publish();
        return _revision;
    }

    private void Gossip()
    {
        foreach (var node in _nodes.Where(static node => node is { Runs: true, Known.Count: > 0 }))
        {
            foreach (var other in _nodes.Where(other =>
                other is { Runs: true, Known.Count: > 0 } && other != node && !_cut[node.Index, other.Index]
                    && other.Known.Contains(node.Self) && node.Known.Contains(other.Self)))
            {
                node.Removed.UnionWith(other.Removed);
                node.Known.UnionWith(other.Known);
                node.Known.ExceptWith(node.Removed);
            }
        }
    }

    private void Note(string text)
    {
        _trace.Enqueue($"{_now / 1000.0:0.0}  {text}");
        if (_trace.Count > 60)
        {
            _trace.Dequeue();
        }
    }

    /// <summary>One node: its membership policy, its lease and its gossip state.</summary>
    private sealed class Node(SimulatedCluster cluster, int index)
    {
        private readonly string _address = $"{index}:1";
        private MembershipPolicy _policy = null!;
        private ClusterFence _fence = new();
        private Lease? _lease;
        private (HashSet<int> Known, HashSet<int> Removed)? _welcome;
        private int _attempt;
        private long _startAt;
        private long _pausedUntil;

        public int Index => index;

        public bool Runs { get; private set; }

        public int Self { get; private set; }

        /// <summary>The nodes that it considers members.</summary>
        public SortedSet<int> Known { get; } = [];

        public HashSet<int> Removed { get; } = [];

        public bool IsUp => Runs && Known.Contains(Self);

        /// <summary>A paused process handles nothing. When it resumes, its fence runs before its messages.</summary>
        public bool RunsSingleton => IsUp && _pausedUntil <= cluster._now && Known.MinBy(uid => cluster._order[uid]) == Self && _fence.IsOpen;

        private bool ReachesStore => !cluster._cut[index, cluster._nodes.Length];

        public void Crash()
        {
            Stop("crashes", cluster._random.Next(100, 6_000));
            _lease = null;                                     // nobody gives it back
        }

        public void Restart(bool givesBack)
        {
            if (_lease is { } lease)
            {
                if (givesBack)
                {
                    cluster.Revoke(lease.Id);
                }
                else
                {
                    cluster._expiries[lease.Id] = cluster._now + Ttl + cluster._random.Next(2_000);          // counted from when there is a leader again
                }
            }

            _lease = null;
            Stop("is stopped", cluster._random.Next(100, 2_000));
        }

        public void Pause(int milliseconds)
        {
            cluster.Note($"{index} is paused for {milliseconds} ms");
            _pausedUntil = cluster._now + milliseconds;
        }

        public void Resume() => _pausedUntil = 0;

        public void Turn()
        {
            if (_pausedUntil > cluster._now)
            {
                return;
            }

            if (!Runs)
            {
                if (cluster._now >= _startAt)
                {
                    Start();
                }

                return;
            }

            _lease?.Renew();
            if (_welcome is { } welcome)
            {
                _welcome = null;
                Known.UnionWith(welcome.Known);
                Removed.UnionWith(welcome.Removed);
            }

            if (!_fence.IsOpen && !IsUp && !Removed.Contains(Self))
            {
                RestartJoin("could not renew its lease in time");
                return;
            }

            if (!_fence.IsOpen || Removed.Contains(Self))
            {
                Leave("could not renew its lease in time, or was removed");
                return;
            }

            // A member's own copy of the store may be behind.
            var view = cluster._history[Math.Max(0, cluster._history.Count - 1 - (ReachesStore ? cluster._random.Next(3) : 1 + cluster._random.Next(3)))];
            Carry(_policy.Decide(view, Members(), new MonotonicTime(cluster._now * 1_000_000)));
        }

        private void Carry(PolicyStep step)
        {
            switch (step)
            {
                case PolicyStep.Enter enter when ReachesStore:
                    _fence.Lease = _lease ??= new Lease(this);
                    var revision = cluster.Write(
                        new ClusterWrite(enter.Node, _lease.Id)
                        {
                            IsFirst = enter.Through is null,
                            Unchanged = enter.Through is null ? [] : [enter.Through, enter.Node with { Modified = 0 }],
                        });
                    if (revision > 0 && cluster._random.Next(10) > 0)          // the answer may be lost
                    {
                        _policy.Entered(revision);
                    }

                    break;
                case PolicyStep.Join { Through.Count: 0 }:
                    cluster.Note($"{index} begins a cluster");
                    cluster._order.TryAdd(Self, cluster._order.Count);
                    Known.Add(Self);
                    break;
                case PolicyStep.Join join:
                    var through = cluster._nodes.FirstOrDefault(node =>
                        join.Through.Contains(node._address) && node.IsUp && node._pausedUntil <= cluster._now && !cluster._cut[index, node.Index]);
                    if (through is not null && cluster._random.Next(3) == 0)
                    {
                        if (through.Removed.Contains(Self))
                        {
                            Leave($"{through.Index} has quarantined it");
                            break;
                        }

                        cluster.Note($"{index} joins through {through.Index}");
                        cluster._order.TryAdd(Self, cluster._order.Count);
                        through.Known.Add(Self);
                        _welcome = ([.. through.Known], [.. through.Removed]);
                    }

                    break;
                case PolicyStep.Update update when ReachesStore:
                    cluster.Write(new ClusterWrite(update.Node, 0) { Unchanged = [update.Node] });
                    break;
                case PolicyStep.Evict ask when ReachesStore:
                    cluster.Write(new ClusterWrite(ask.Node, 0) { Unchanged = ask.Seen.Nodes });
                    break;
                case PolicyStep.Confirm when ReachesStore:
                    Carry(_policy.Decide(cluster._history[^1], Members(), new MonotonicTime(cluster._now * 1_000_000), isCertain: true));
                    break;
                case PolicyStep.Down down:
                    foreach (var member in down.Members)
                    {
                        cluster.Note($"{index} removes {member.Address}");
                        Removed.Add(member.Uid);
                        Known.Remove(member.Uid);
                    }

                    break;
                case PolicyStep.RestartJoin restart:
                    RestartJoin(restart.Reason);
                    break;
                case PolicyStep.Leave leave:
                    Leave(leave.Reason);
                    break;
            }
        }

        private void Start()
        {
            (Runs, Self, _fence) = (true, ++cluster._nextUid, new ClusterFence());
            cluster._addresses[Self] = _address;
            (_welcome, _attempt) = (null, 0);
            CreatePolicy();
            Known.Clear();
            Removed.Clear();
        }

        private void CreatePolicy() => _policy = new MembershipPolicy(new ClusterNode(_address, Self) { System = "kv", Akka = "1", Attempt = _attempt });

        /// <summary>Any admission from now on is ignored.</summary>
        private void RestartJoin(string reason)
        {
            cluster.Note($"{index} restarts its join: {reason}");
            if (_lease is { } lease && ReachesStore)
            {
                cluster.Revoke(lease.Id);
            }

            (_lease, _welcome, _fence, _attempt) = (null, null, new ClusterFence(), _attempt + 1);
            CreatePolicy();
        }

        private void Leave(string reason)
        {
            cluster.Departures++;
            Stop(reason, 500);
            if (_lease is { } lease && ReachesStore)
            {
                cluster.Revoke(lease.Id);
            }

            _lease = null;
        }

        private void Stop(string reason, int pause)
        {
            cluster.Note($"{index} stops: {reason}");
            Runs = false;
            _startAt = cluster._now + pause;
            Known.Clear();
        }

        private List<AkkaMember> Members() => [.. Known.Select(uid => new AkkaMember(
            cluster._addresses[uid],
            uid,
            cluster._nodes.Any(node => node.Self == uid && node.Runs && node._pausedUntil <= cluster._now && !cluster._cut[index, node.Index])))];

        /// <summary>The node's own view of its lease, which it renews six times per TTL.</summary>
        private sealed class Lease : IClusterLease
        {
            private readonly Node _node;
            private long _renewed;
            private long _tried;

            public Lease(Node node)
            {
                (_node, Id, _renewed, _tried) = (node, ++node.Cluster._nextLease, node.Cluster._now, node.Cluster._now);
                node.Cluster._expiries[Id] = _renewed + Ttl;
            }

            public long Id { get; }

            public bool IsHeld => _node.Cluster._now - _renewed < Ttl * 9 / 10;

            public void Renew()
            {
                var cluster = _node.Cluster;
                if (cluster._now - _tried < Ttl / 6)
                {
                    return;
                }

                _tried = cluster._now;
                if (_node.ReachesStore && cluster._expiries.ContainsKey(Id))
                {
                    cluster._expiries[Id] = cluster._now + Ttl;
                    _renewed = cluster._random.Next(20) > 0 ? cluster._now : _renewed;             // the answer may be lost
                }
            }

            public ValueTask DisposeAsync() => ValueTask.CompletedTask;
        }

        private SimulatedCluster Cluster => cluster;
    }
}
