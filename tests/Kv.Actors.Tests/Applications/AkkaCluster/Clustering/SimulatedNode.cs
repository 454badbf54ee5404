using Akka.Event;
using Kv.Actors.Clustering;
using Kv.Actors.Settings;

namespace Kv.Actors.Tests.Clustering;

/// <summary>A process of a <see cref="SimulatedCluster"/>: the product's <see cref="StoreMembership"/> and fence, and a model of Akka's gossip.</summary>
internal sealed class SimulatedNode(SimulatedCluster cluster, int index)
{
    private const int FailureDetection = 3_000;

    private readonly Dictionary<int, long> _heardAt = [];
    private SimulatedConnection _connection = null!;
    private MembershipPolicyActorSetup _setup = null!;
    private StoreMembership? _membership;
    private ReleasedMembership? _released;
    private (HashSet<int> Known, HashSet<int> Removed)? _welcome;
    private long _startAt;
    private long _pausedUntil;
    private bool _isAsleep;
    private bool _isWoken;

    public int Index => index;

    /// <summary>The port of its next run.</summary>
    public int Port { get; set; } = 1;

    /// <summary>Whether its next run is of release 0.1.0.</summary>
    public bool IsOld { get; set; }

    /// <summary>The settings of its next run.</summary>
    public NodeTimeouts Timeouts { get; set; } = new(TimeSpan.FromSeconds(3), TimeSpan.FromSeconds(20));

    public string Address { get; private set; } = "";

    /// <summary>Whether the process exists, even if it is paused.</summary>
    public bool IsAlive { get; private set; }

    public bool Runs => IsAlive && _pausedUntil <= cluster.Now;

    /// <summary>The uid of its current run.</summary>
    public int Self { get; private set; }

    /// <summary>The nodes that it considers members.</summary>
    public SortedSet<int> Known { get; } = [];

    public HashSet<int> Removed { get; } = [];

    public bool IsMember => IsAlive && Known.Contains(Self);

    /// <summary>Whether its actors depend on a lease, as they do once it has seen its registration.</summary>
    public bool IsFenced => _setup.Fence.Lease is not null;

    public bool HandlesMessages => Runs && IsMember && _setup.Fence.IsOpen;

    public bool RunsSingleton => HandlesMessages && Known.MinBy(uid => cluster.Order[uid]) == Self;

    public void Crash(long downFor) => Stop("crashes", downFor);

    /// <summary>Ends the process in an orderly way.</summary>
    public void Exit(string reason, long downFor)
    {
        if (IsAlive)
        {
            _ = _setup.Leases.RevokeAllAsync();
        }

        Stop(reason, downFor);
    }

    /// <param name="milliseconds">The length of the pause.</param>
    /// <param name="sleeps">Whether the monotonic clock stands still too.</param>
    public void Pause(long milliseconds, bool sleeps = false)
    {
        if (Runs)
        {
            cluster.Note($"{index} {(sleeps ? "sleeps" : "is paused")} for {milliseconds} ms");
            (_pausedUntil, _isAsleep) = (cluster.Now + milliseconds, sleeps);
        }
    }

    /// <summary>Takes over the gossip of another node.</summary>
    public void Hear(SimulatedNode other)
    {
        _heardAt[other.Self] = cluster.Now;
        Removed.UnionWith(other.Removed);
        Known.UnionWith(other.Known);
        Known.ExceptWith(Removed);
    }

    public void Turn()
    {
        if (!IsAlive && cluster.Now >= _startAt)
        {
            Start();
        }

        if (!Runs)
        {
            _connection?.Sleep(IsAlive && _isAsleep ? SimulatedCluster.Step : 0);
            return;
        }

        if (_welcome is { } welcome)
        {
            _welcome = null;
            Known.UnionWith(welcome.Known);
            Removed.UnionWith(welcome.Removed);
        }

        _isWoken = true;
        for (var round = 0; round < 8 && _isWoken && IsAlive; round++)
        {
            _connection.Deliver();
            _isWoken = false;
            Carry(_membership?.Tick(Members(), isLeaving: false) ?? _released!.Tick(Members()));
            _connection.Deliver();
        }
    }

    private void Carry(PolicyStep step)
    {
        switch (step)
        {
            case PolicyStep.Join { Through.Count: 0 }:
                cluster.Note($"{index} starts a cluster");
                cluster.Order.TryAdd(Self, cluster.Order.Count);
                Known.Add(Self);
                break;
            case PolicyStep.Join join:
                Join(cluster.Nodes.FirstOrDefault(node =>
                    join.Through.Contains(node.Address) && node.IsMember && node.Runs && !cluster.IsCut(index, node.Index)));
                break;
            case PolicyStep.Down down:
                foreach (var member in down.Members)
                {
                    cluster.Note($"{index} removes {member.Address}");
                    Removed.Add(member.Uid);
                    Known.Remove(member.Uid);
                }

                break;
            case PolicyStep.RestartJoin restart when _membership is not null:
                cluster.Note($"{index} restarts its join: {restart.Reason}");
                _welcome = null;
                _membership.RestartJoin();
                break;
            case PolicyStep.RestartJoin restart:
                Exit(restart.Reason, 0);
                break;
            case PolicyStep.Leave leave:
                Leave(leave.Reason);
                break;
        }
    }

    private void Join(SimulatedNode? through)
    {
        if (through is null || cluster.Random.Next(3) > 0)
        {
            return;
        }

        if (through.Removed.Contains(Self))
        {
            Leave($"{through.Index} has quarantined it");
            return;
        }

        cluster.Note($"{index} joins through {through.Index}");
        cluster.Order.TryAdd(Self, cluster.Order.Count);
        through.Known.Add(Self);
        _welcome = ([.. through.Known], [.. through.Removed]);
    }

    private void Leave(string reason)
    {
        cluster.Departures++;
        Exit(reason, 500);
    }

    private void Start()
    {
        (IsAlive, Address, _welcome, _pausedUntil) = (true, $"node{index}:{Port}", null, 0);
        Self = cluster.Addresses.Count + 1;
        cluster.Addresses[Self] = Address;
        Removed.Clear();
        _connection = new SimulatedConnection(cluster, this);
        _setup = new MembershipPolicyActorSetup(Timeouts, _connection) { IsRefusing = node => Task.FromResult(cluster.IsRefusing(index, node.Address)) };
        var self = new ClusterNode(Address, Self) { System = "kv", Akka = "1" };
        _released = IsOld ? new ReleasedMembership(self, _setup, _connection) : null;
        _membership = IsOld ? null : new StoreMembership(self with { Timeouts = Timeouts }, _setup, _connection, NoLogger.Instance, () => _isWoken = true);
    }

    private void Stop(string reason, long downFor)
    {
        cluster.Note($"{index} stops: {reason}");
        (IsAlive, _startAt) = (false, cluster.Now + downFor);
        Known.Clear();
    }

    private List<AkkaMember> Members() =>
        [.. Known.Select(uid => new AkkaMember(cluster.Addresses[uid], uid, uid == Self || cluster.Now - _heardAt.GetValueOrDefault(uid) < FailureDetection))];
}
