using Akka.Actor;
using Akka.Cluster;
using Akka.Hosting;
using Kv.Client.Testing.Faults;

namespace Kv.Client.Testing;

/// <summary>One node of a <see cref="KvTestCluster"/>. It stands for a process of your application.</summary>
/// <example><code>
/// await using var cluster = await KvTestCluster.StartAsync(akka => akka.WithActors((system, registry) =>
///     registry.Register&lt;Echo&gt;(system.ActorOf&lt;Echo&gt;())));
/// var node = cluster.Nodes[0];
/// await node.PauseAsync();
/// node.ActorFor&lt;Echo&gt;().Tell("handled after the pause");
/// node.Resume();
/// var reply = await node.AskUntilAnsweredAsync&lt;Echo, string&gt;("hello");
/// var logs = node.Services.GetRequiredService&lt;ILoggerFactory&gt;();
/// Console.WriteLine($"{node.Name} of {node.System.Name} at {node.Address} is running: {node.State == KvTestNodeState.Running}");
/// await node.StopAsync();
/// await node.WaitForExitAsync();
///
/// class Echo : ReceiveActor
/// {
///     public Echo() => ReceiveAny(message => Sender.Tell(message));
/// }
/// </code></example>
public sealed class KvTestNode
{
    private static readonly TimeSpan _repeatInterval = TimeSpan.FromSeconds(1);

    /// <summary>The longest wait for running handlers at a pause or a kill. A handler may be blocked by the test itself.</summary>
    private static readonly TimeSpan _longestTurn = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private readonly TestNetwork _network;
    private readonly TimeSpan _timeout;
    private readonly NodeHost _host;
    private KvTestNodeState _state;

    internal KvTestNode(int index, KvTestClusterOptions options, Uri store, TestNetwork network)
    {
        (Index, _network, _timeout) = (index, network, options.Timeout);
        _host = new NodeHost(this, options, store, network);
    }

    /// <summary>The position in <see cref="KvTestCluster.Nodes"/>.</summary>
    public int Index { get; }

    /// <summary>The name in messages, such as <c>node0</c>.</summary>
    public string Name => $"node{Index}";

    /// <summary>The store's client URL for this node. Faults of the node affect its connections to this URL.</summary>
    public string StoreUrl => _host.StoreUrl;

    /// <summary>The services of the node's host.</summary>
    /// <exception cref="InvalidOperationException">The host is not built yet.</exception>
    public IServiceProvider Services => _host.Services ?? throw new InvalidOperationException($"The host of {Name} is not built yet.");

    /// <summary>The node's actor system.</summary>
    /// <exception cref="InvalidOperationException">The node has not started yet.</exception>
    public ActorSystem System => _host.System ?? throw new InvalidOperationException($"{Name} has not started yet.");

    /// <summary>The node's address in the Akka cluster.</summary>
    public Address Address => Cluster.Get(System).SelfAddress;

    /// <summary>The state of the node.</summary>
    public KvTestNodeState State
    {
        get
        {
            lock (_gate)
            {
                return _state != KvTestNodeState.Killed && _host.Stopped.IsCompleted ? KvTestNodeState.Exited : _state;
            }
        }
    }

    /// <summary>The node's view of the cluster; null before its start.</summary>
    internal ClusterEvent.CurrentClusterState? View => _host.System is { } system ? Cluster.Get(system).State : null;

    /// <summary>Returns an actor from the node's registry, such as a shard region or a singleton's proxy.</summary>
    /// <typeparam name="TKey">The key under which Akka.Hosting has registered the actor.</typeparam>
    public IActorRef ActorFor<TKey>() => ActorRegistry.For(System).Get<TKey>();

    /// <summary>Sends a message to a registered actor, and repeats it every second until an answer arrives.</summary>
    /// <remarks>Messages can be lost while a shard or a singleton moves. The actor may therefore handle the message more than once.</remarks>
    /// <typeparam name="TKey">The key under which Akka.Hosting has registered the actor.</typeparam>
    /// <typeparam name="TReply">The type of the answer.</typeparam>
    /// <exception cref="TimeoutException">No answer arrived within <see cref="KvTestClusterOptions.Timeout"/>.</exception>
    /// <exception cref="InvalidOperationException">The node was killed or has exited.</exception>
    public async Task<TReply> AskUntilAnsweredAsync<TKey, TReply>(object message)
    {
        ArgumentNullException.ThrowIfNull(message);
        var actor = ActorFor<TKey>();
        using var ended = new CancellationTokenSource(_timeout);
        List<Task<TReply>> attempts = [];
        try
        {
            while (!ended.IsCancellationRequested)
            {
                RequireAlive("send a message");
                attempts.Add(actor.Ask<TReply>(message, Timeout.InfiniteTimeSpan, ended.Token));
                var first = await Task.WhenAny([.. attempts, Task.Delay(_repeatInterval, ended.Token)]).ConfigureAwait(false);
                if (first is Task<TReply> { IsCanceled: false } answer)
                {
                    return await answer.ConfigureAwait(false);
                }
            }

            throw new TimeoutException($"Within {_timeout.TotalSeconds} s, {typeof(TKey).Name} on {Name} ({State}) did not answer {message}.");
        }
        finally
        {
            await ended.CancelAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Pauses the node, as SIGSTOP or a breakpoint does. Its actors handle no messages, and its connections stay open and silent.</summary>
    /// <exception cref="InvalidOperationException">The node was killed or has exited.</exception>
    public Task PauseAsync()
    {
        lock (_gate)
        {
            RequireAlive("be paused");
            _state = KvTestNodeState.Paused;
            _network.Pause(Index);
            return StopActorsAsync();
        }
    }

    /// <summary>Ends the pause. If the node was evicted meanwhile, it finds out and exits.</summary>
    /// <exception cref="InvalidOperationException">The node is not paused.</exception>
    public void Resume()
    {
        lock (_gate)
        {
            if (State != KvTestNodeState.Paused)
            {
                throw new InvalidOperationException($"{Name} cannot resume: it is {State}.");
            }

            _state = KvTestNodeState.Running;
            _host.Turns.Open();
            _network.Resume(Index);
        }
    }

    /// <summary>Kills the node, as <c>kill -9</c> does. Its connections break and its port closes. It does not leave the cluster.</summary>
    /// <exception cref="InvalidOperationException">The node was killed or has exited.</exception>
    public async Task KillAsync()
    {
        Task stopping;
        lock (_gate)
        {
            RequireAlive("be killed");
            _state = KvTestNodeState.Killed;
            stopping = StopActorsAsync();
            _network.Kill(Index);
        }

        await _host.CloseNetworkAsync().ConfigureAwait(false);
        await stopping.ConfigureAwait(false);
    }

    /// <summary>Stops the node gracefully, as SIGTERM does. It hands over its shards and singletons, and leaves the cluster.</summary>
    /// <exception cref="InvalidOperationException">The node is not running.</exception>
    public Task StopAsync()
    {
        if (State != KvTestNodeState.Running)
        {
            throw new InvalidOperationException($"{Name} cannot be stopped: it is {State}.");
        }

        _host.Stop();
        return WaitForExitAsync();
    }

    /// <summary>Waits until the node has exited, for example after its eviction. The exit ends only the node's host, never the process of the test.</summary>
    /// <exception cref="TimeoutException">It did not exit within <see cref="KvTestClusterOptions.Timeout"/>.</exception>
    public async Task WaitForExitAsync()
    {
        try
        {
            await _host.Stopped.WaitAsync(_timeout).ConfigureAwait(false);
        }
        catch (TimeoutException) when (!_host.Stopped.IsCompleted)
        {
            throw new TimeoutException($"Within {_timeout.TotalSeconds} s, {Name} did not exit: it is {State}.");
        }
    }

    /// <summary>Returns <see cref="Name"/>.</summary>
    public override string ToString() => Name;

    /// <summary>Builds and starts the host.</summary>
    internal Task StartAsync() => _host.StartAsync();

    /// <summary>Ends the node in any state, without leaving the cluster.</summary>
    internal Task EndAsync()
    {
        _network.Resume(Index);
        return _host.DisposeAsync().AsTask();
    }

    private async Task StopActorsAsync() => await _host.Turns.Close().WaitAsync(_longestTurn).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private void RequireAlive(string action)
    {
        if (State is KvTestNodeState.Killed or KvTestNodeState.Exited)
        {
            throw new InvalidOperationException($"{Name} cannot {action}: it is {State}.");
        }
    }
}
