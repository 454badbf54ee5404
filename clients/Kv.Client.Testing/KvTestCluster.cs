using Akka.Cluster;
using Akka.Hosting;
using Kv.Client.Testing.Faults;

namespace Kv.Client.Testing;

/// <summary>A store and several nodes of your Akka.NET application, in the process of the test. Nodes can be paused, killed and partitioned.</summary>
/// <remarks>
/// Each node is a host that joins the store as <c>WithKvCluster</c> does, over loopback sockets and in real time. If the application's configuration
/// calls <c>WithKvCluster</c> or <c>WithKvNode</c>, the node still joins the test's store, and runs no member of its own.
/// </remarks>
/// <example><code>
/// await using var cluster = await KvTestCluster.StartAsync(akka => akka.WithActors((system, registry) => { }));
/// await cluster.Nodes[0].KillAsync();
/// await cluster.AddNodeAsync();
/// await cluster.WaitUntilSettledAsync();
/// cluster.Partition(cluster.Nodes[1]);
/// cluster.Disconnect(cluster.Nodes[2], cluster.Nodes[3]);
/// cluster.Heal();
/// Console.WriteLine($"etcdctl --endpoints {cluster.StoreUrl} get --prefix akka/");
/// </code></example>
public sealed class KvTestCluster : IAsyncDisposable
{
    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(20);

    private readonly KvTestClusterOptions _options;
    private readonly KvTestServer _store;
    private readonly TestNetwork _network = new();
    private readonly Lock _gate = new();
    private volatile KvTestNode[] _nodes = [];
    private bool _isDisposed;

    private KvTestCluster(KvTestClusterOptions options, KvTestServer store) => (_options, _store) = (options, store);

    /// <summary>All nodes in the order of their start, including those that have ended. The first is the oldest, so it runs the singletons.</summary>
    public IReadOnlyList<KvTestNode> Nodes => _nodes;

    /// <summary>The store's client URL for the test itself. No fault affects it.</summary>
    public string StoreUrl => _store.Url;

    /// <summary>Starts a store and three nodes, and waits until all nodes are up.</summary>
    /// <param name="configure">The application's Akka.Hosting configuration.</param>
    /// <exception cref="TimeoutException">The nodes did not form a cluster; the message has each node's view.</exception>
    public static Task<KvTestCluster> StartAsync(Action<AkkaConfigurationBuilder> configure)
    {
        ArgumentNullException.ThrowIfNull(configure);
        return StartAsync(new KvTestClusterOptions { ConfigureAkka = (akka, _) => configure(akka) });
    }

    /// <summary>Starts a store and its nodes, and waits until all nodes are up.</summary>
    /// <param name="options">The number of nodes and their configuration.</param>
    /// <exception cref="TimeoutException">The nodes did not form a cluster; the message has each node's view.</exception>
    public static async Task<KvTestCluster> StartAsync(KvTestClusterOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.Nodes, 1);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(options.Timeout, TimeSpan.Zero);
        var cluster = new KvTestCluster(options, await KvTestServer.StartAsync($"akka.loglevel = WARNING\n{options.StoreHocon}").ConfigureAwait(false));
        try
        {
            for (var i = 0; i < options.Nodes; i++)
            {
                await cluster.AddNodeAsync().ConfigureAwait(false);
            }

            await cluster.WaitUntilSettledAsync().ConfigureAwait(false);
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Starts one more node, as a service manager does after a crash, and waits until it is up.</summary>
    /// <exception cref="TimeoutException">It did not join; the message has each node's view.</exception>
    public async Task<KvTestNode> AddNodeAsync()
    {
        KvTestNode node;
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            node = new KvTestNode(_nodes.Length, _options, new Uri(_store.Url), _network);
            _nodes = [.. _nodes, node];
        }

        await node.StartAsync().ConfigureAwait(false);
        await UntilAsync(() => Cluster.Get(node.System).SelfMember.Status == MemberStatus.Up, $"{node} did not join").ConfigureAwait(false);
        return node;
    }

    /// <summary>Cuts these nodes off from the store and from all other nodes, until <see cref="Heal"/>. They still reach each other.</summary>
    /// <remarks>Connections stay open and carry no data, as when a network drops packets.</remarks>
    public void Partition(params IReadOnlyList<KvTestNode> nodes)
    {
        ArgumentNullException.ThrowIfNull(nodes);
        ArgumentOutOfRangeException.ThrowIfZero(nodes.Count);
        _network.Partition([.. nodes.Select(IndexOf)]);
    }

    /// <summary>Cuts the link between two nodes, until <see cref="Heal"/>. Both still reach the store and the other nodes.</summary>
    public void Disconnect(KvTestNode first, KvTestNode second)
    {
        if (IndexOf(first) == IndexOf(second))
        {
            throw new ArgumentException($"{first} cannot be disconnected from itself.", nameof(second));
        }

        _network.Disconnect(first.Index, second.Index);
    }

    /// <summary>Ends all partitions and disconnections. The data that was held back is delivered.</summary>
    public void Heal() => _network.Heal();

    /// <summary>Waits until these nodes see exactly each other in the cluster, all up and reachable.</summary>
    /// <param name="nodes">The expected members. Without any, all nodes that are <see cref="KvTestNodeState.Running"/>.</param>
    /// <exception cref="TimeoutException">They did not; the message has each node's view.</exception>
    public Task WaitUntilSettledAsync(params IReadOnlyList<KvTestNode> nodes)
    {
        ArgumentNullException.ThrowIfNull(nodes);
        var named = nodes.Select(IndexOf).ToHashSet();
        return UntilAsync(
            () => AreSettled([.. _nodes.Where(node => named.Count > 0 ? named.Contains(node.Index) : node.State == KvTestNodeState.Running)]),
            "the cluster did not settle");
    }

    /// <summary>Ends all nodes and the store, and deletes its data. The nodes do not hand over their shards.</summary>
    public async ValueTask DisposeAsync()
    {
        lock (_gate)
        {
            if (_isDisposed)
            {
                return;
            }

            _isDisposed = true;
        }

        try
        {
            _network.Heal();
            await Task.WhenAll(_nodes.Select(static node => node.EndAsync())).ConfigureAwait(false);
        }
        finally
        {
            await _store.DisposeAsync().ConfigureAwait(false);
        }
    }

    private static bool AreSettled(KvTestNode[] nodes) => nodes.Length > 0 && nodes.All(node =>
        node.View is { Unreachable.Count: 0 } view
        && view.Members.All(static member => member.Status == MemberStatus.Up)
        && view.Members.Select(static member => member.Address).ToHashSet().SetEquals(nodes.Select(static expected => expected.Address)));

    private int IndexOf(KvTestNode node)
    {
        ArgumentNullException.ThrowIfNull(node);
        return _nodes.Contains(node) ? node.Index : throw new ArgumentException($"{node} belongs to another test cluster.", nameof(node));
    }

    private async Task UntilAsync(Func<bool> holds, string failure)
    {
        var started = TimeProvider.System.GetTimestamp();
        while (!holds())
        {
            if (TimeProvider.System.GetElapsedTime(started) > _options.Timeout)
            {
                throw new TimeoutException($"Within {_options.Timeout.TotalSeconds} s, {failure}:\n{string.Join('\n', _nodes.Select(Describe))}");
            }

            await Task.Delay(_pollInterval).ConfigureAwait(false);
        }
    }

    private string Describe(KvTestNode node)
    {
        var seen = node.View is { } view
            ? view.Members.Select(member => $"{NameOf(member)} {member.Status}{(view.Unreachable.Contains(member) ? " (unreachable)" : "")}")
            : [];
        return $"  {node} is {node.State} and sees [{string.Join(", ", seen)}]";

        string NameOf(Member member) => _nodes.LastOrDefault(known => known.View is not null && known.Address == member.Address)?.Name ?? $"{member.Address}";
    }
}
