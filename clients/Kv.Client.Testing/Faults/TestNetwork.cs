namespace Kv.Client.Testing.Faults;

/// <summary>The state of the links between the nodes of a test cluster and its store. Nodes are identified by their index. Thread-safe.</summary>
/// <remarks>A blocked link delays data and reports no error, as TCP does when packets are dropped or a process is paused.</remarks>
internal sealed class TestNetwork
{
    /// <summary>The store's end of a link.</summary>
    public const int Store = -1;

    private readonly Lock _gate = new();
    private readonly HashSet<int> _paused = [];
    private readonly HashSet<int> _killed = [];
    private readonly HashSet<(int, int)> _disconnected = [];
    private readonly List<HashSet<int>> _partitions = [];
    private readonly Dictionary<int, int> _nodeAtPort = [];
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Records the port at which a node listens.</summary>
    public void Listens(int node, int port) => Change(() => _nodeAtPort[port] = node);

    /// <summary>Finds the node that listens at a port, or did so last; null if there is none.</summary>
    public int? NodeAt(int port)
    {
        lock (_gate)
        {
            return _nodeAtPort.TryGetValue(port, out var node) ? node : null;
        }
    }

    /// <summary>Blocks all links of a node.</summary>
    public void Pause(int node) => Change(() => _paused.Add(node));

    /// <summary>Ends <see cref="Pause"/>.</summary>
    public void Resume(int node) => Change(() => _paused.Remove(node));

    /// <summary>Breaks all links of a node. The other end notices it unless a partition is between them.</summary>
    public void Kill(int node) => Change(() =>
    {
        _paused.Remove(node);
        _killed.Add(node);
    });

    /// <summary>Blocks the links between these nodes and everything else.</summary>
    public void Partition(IEnumerable<int> nodes) => Change(() => _partitions.Add([.. nodes]));

    /// <summary>Blocks the link between two nodes.</summary>
    public void Disconnect(int first, int second) => Change(() => _disconnected.UnionWith([(first, second), (second, first)]));

    /// <summary>Ends all partitions and disconnections.</summary>
    public void Heal() => Change(() =>
    {
        _partitions.Clear();
        _disconnected.Clear();
    });

    /// <summary>Waits until a link is not blocked.</summary>
    /// <exception cref="IOException">One of its ends was killed.</exception>
    public async Task PassAsync(int from, int to, CancellationToken cancel)
    {
        await UntilAsync(() => !IsBlocked(from, to), cancel).ConfigureAwait(false);
        lock (_gate)
        {
            if (IsBroken(from, to))
            {
                throw new IOException("Connection reset by peer");
            }
        }
    }

    /// <summary>Waits until the surviving end of a link can notice that the other end was killed.</summary>
    public Task BrokenAsync(int from, int to, CancellationToken cancel) => UntilAsync(() => IsBroken(from, to) && !IsBlocked(from, to), cancel);

    /// <summary>Waits until a link is not blocked, regardless of whether its ends are alive.</summary>
    public Task UnblockedAsync(int from, int to, CancellationToken cancel) => UntilAsync(() => !IsBlocked(from, to), cancel);

    /// <summary>Whether a partition or a disconnection is between two ends.</summary>
    public bool IsPartitioned(int from, int to)
    {
        lock (_gate)
        {
            return _disconnected.Contains((from, to)) || _partitions.Exists(side => side.Contains(from) != side.Contains(to));
        }
    }

    private bool IsBroken(int from, int to) => _killed.Contains(from) || _killed.Contains(to);

    private bool IsBlocked(int from, int to) => _paused.Contains(from) || _paused.Contains(to) || IsPartitioned(from, to);

    private async Task UntilAsync(Func<bool> holds, CancellationToken cancel)
    {
        while (true)
        {
            Task changed;
            lock (_gate)
            {
                if (holds())
                {
                    return;
                }

                changed = _changed.Task;
            }

            await changed.WaitAsync(cancel).ConfigureAwait(false);
        }
    }

    private void Change(Action change)
    {
        lock (_gate)
        {
            change();
            _changed.SetResult();
            _changed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        }
    }
}
