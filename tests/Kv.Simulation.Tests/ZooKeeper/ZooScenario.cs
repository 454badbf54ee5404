using Kv.Actors.Adapters.Shared;
using Kv.Actors.Adapters.ZooKeeper;
using Kv.Actors.Adapters.ZooKeeper.Connections;
using Kv.Actors.Model;
using Kv.Actors.Replication;
using Kv.Actors.ZooKeeperTree;
using Kv.Simulation.Clients;
using Kv.Simulation.Machines;

namespace Kv.Simulation.ZooKeeper;

/// <summary>Serves ZooKeeper's protocol on each member as the gateway does, runs its clients, and checks their history.</summary>
internal sealed class ZooScenario : IProtocolScenario, IConnectionLog
{
    public const int MaxTimeoutMs = 10_000;

    private const int Workers = 4, FirstClient = 101;

    /// <summary>A new leader grants each session its whole timeout again, so the limit allows for one election.</summary>
    private static readonly TimeSpan _cleanupTime = TimeSpan.FromMilliseconds((2 * MaxTimeoutMs) + 5000);

    private readonly SimWorld _world;
    private readonly Prng _random;
    private readonly CommitRecorder _recorder;
    private readonly Dictionary<SimProcess, (ZooKeeperAdapter Adapter, CancellationTokenSource Stopping)> _members = [];
    private readonly List<Task> _connections = [];

    public ZooScenario(SimWorld world, Prng random)
    {
        (_world, _random, world.ZooKeeper) = (world, random, this);
        History.Commits.Add(new Commit(0, TimeSpan.Zero, TreeState.Empty));
        _recorder = new CommitRecorder(History.Commits);
        var retention = random.NextInt(3) is var seconds and < 2 ? $"{1 + (4 * seconds)}s" : "auto";
        world.HoconOfMachine = _ => $"kv.compaction.auto-retention = {retention}";     // often short, so that the members compact
        world.AfterTurn += AfterTurn;
    }

    /// <summary>The members' settings.</summary>
    public string Hocon { get; } = "kv.zookeeper { enabled = true, sweep-interval = 1s }";

    public ZooHistory History { get; } = new();

    public TimeSpan Now => new(_world.Timeline.Now);

    /// <summary>Returns the frame that a member reads; replaced by a deliberate bug.</summary>
    public Func<byte[], byte[]> ToMember { get; set; } = static frame => frame;

    /// <summary>Returns the frames of one send as the client gets them; replaced by a deliberate bug.</summary>
    public Func<List<byte[]>, IEnumerable<byte[]>> ToClient { get; set; } = static frames => frames;

    /// <summary>Starts the clients. Each task ends once the clients are stopped and a member has served it.</summary>
    public IEnumerable<Task> StartClients(Func<bool> stopped) =>
        [.. Enumerable.Range(FirstClient, Workers).Select(number => new ZooWorker(this, new SimCaller(_world, number, _random.Fork())).RunAsync(stopped))];

    /// <summary>Returns null while the process does not listen.</summary>
    public ZooKeeperAdapter? AdapterOn(SimProcess process) => _members.GetValueOrDefault(process).Adapter;

    /// <summary>Makes the run fail if the task of a connection does.</summary>
    public void Watch(Task connection)
    {
        _connections.RemoveAll(static task => task.IsCompletedSuccessfully);
        _connections.Add(connection);
    }

    public void Count(string name) => _world.Served[name] = _world.Served.GetValueOrDefault(name) + 1;

    /// <summary>Counts a connection if its member is a learner or the only voter.</summary>
    public void CountConnection(RaftView member)
    {
        if (member.IsLearner || member.IsSoleVoter)
        {
            Count(member.IsLearner ? ZooEvents.AtLearner : ZooEvents.AtOnlyVoter);
        }
    }

    /// <summary>Waits for the end of the sessions that the finished clients have left.</summary>
    public void AwaitCleanup()
    {
        if (!_world.RunUntil(() => History.Commits[^1].State.Sessions.IsEmpty, _cleanupTime))
        {
            throw ZooRules.Broken(ZooRules.Cleanup, $"session {History.Commits[^1].State.Sessions[0]:x} is open {_cleanupTime} after the last client");
        }
    }

    public void Check()
    {
        if (_connections.Find(static task => task.IsFaulted) is { } failed)
        {
            throw new ViolationException($"a ZooKeeper connection has failed: {failed.Exception!.InnerException}");
        }

        History.Check();
        _world.Served[ZooEvents.Reply] = History.Exchanges.Count(static exchange => exchange.Reply is not null);
        _world.Served[ZooEvents.UnansweredWrite] = History.Exchanges.Count(static exchange => exchange is { Request.IsWrite: true, Reply: null });
    }

    void IConnectionLog.Closed(ClientConnection connection, string reason) =>
        _world.Trace?.Write($"{connection.Socket} drops the connection of session {connection.Session?.Id:x}: {reason}");

    ValueTask IConnectionLog.WroteAsync(ClientConnection connection, IReadOnlyList<byte[]> requests, IReadOnlyList<WriteResult>? results) => default;

    ValueTask IConnectionLog.SessionChangedAsync(ClientConnection connection, bool isOpened) => default;

    ValueTask IConnectionLog.LoginFailedAsync(ClientConnection connection, string user) => default;

    private void AfterTurn(SimProcess process)
    {
        if (process.Node is not { } node)
        {
            return;
        }

        _recorder.Take(node.PublishedState.Current.Kv, Now);
        if (_members.TryGetValue(process, out var member))
        {
            if (process.IsStopping)
            {
                member.Stopping.Cancel();
            }
        }
        else if (process.Machine.IsServing)
        {
            var stopping = new CancellationTokenSource();
            var store = new StoreClient(() => node, node.Setup.Shared.Clock, stopping.Token);
            _members.Add(process, (new ZooKeeperAdapter(store, node.Settings.ZooKeeper!, this, RandomBytes), stopping));
            process.WhenGone(() => _members.Remove(process));
        }
    }

    private byte[] RandomBytes(int count) => [.. Enumerable.Range(0, count).Select(_ => (byte)_random.NextInt(256))];
}
