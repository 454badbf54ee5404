using Kv.Actors.Adapters.Shared;
using Kv.Actors.Adapters.ZooKeeper.Watches;
using Kv.Actors.Replication;
using Kv.Actors.State;
using Kv.Actors.ZooKeeperTree;

namespace Kv.Actors.Adapters.ZooKeeper.Connections;

/// <summary>Passes the tree's events to this member's connections, and holds the state that they read.</summary>
/// <remarks>
/// A notification must reach a client before any reply that shows its change. So clients do not read the store's newest state, but <see cref="Tree"/>,
/// which advances under <see cref="Gate"/> together with the notifications:
/// <code>
///  dispatcher, under the gate     queues the notifications of zxids 8 and 9; the tree is now at 9
///  a read, under the gate         moves its queued notifications to its output; takes the tree; sets its watch
///  the read, without the gate     appends its reply from that tree
/// </code>
/// It listens to the store only while there are connections.
/// </remarks>
internal sealed class Dispatcher(StoreClient store, long maxWatchBytes) : IModuleListener, IThreadPoolWorkItem
{
    /// <summary>Limit of the events that wait. Beyond it, all clients must reconnect and set their watches again.</summary>
    private const int MaxQueuedEvents = 2_000_000;

    private readonly HashSet<ClientConnection> _connections = [];
    private readonly Dictionary<long, ClientConnection> _bySession = [];
    private readonly Lock _queueGate = new();                  // the store's thread takes only this one
    private Work _queued = new();
    private bool _isScheduled;
    private TreeView? _tree;

    /// <summary>Guards <see cref="Tree"/>, <see cref="Watches"/> and the connections' queues of notifications.</summary>
    public Lock Gate { get; } = new();

    /// <summary>The state whose notifications are queued. It is available to a connection once its first entry was dispatched.</summary>
    public TreeView Tree => _tree ?? throw new InvalidOperationException("no state was dispatched since the first connection was added");

    public WatchTable Watches { get; } = new(maxWatchBytes);

    public ClientConnection[] Connections()
    {
        lock (Gate)
        {
            return [.. _connections];
        }
    }

    /// <summary>Adds a connection before it proposes its first entry.</summary>
    public void Add(ClientConnection connection)
    {
        lock (Gate)
        {
            if (_connections.Add(connection) && _connections.Count == 1)
            {
                store.AddModuleListener(this);
            }
        }
    }

    /// <summary>Closes a connection from now on when its session moves or ends; false if that has already happened.</summary>
    public bool TryBind(ClientConnection connection, SessionRecord session)
    {
        lock (Gate)
        {
            if (SessionRecord.Read(Tree.Root.Kv, session.Id)?.Connection != session.Connection)
            {
                return false;
            }

            _bySession[session.Id] = connection;
            return true;
        }
    }

    /// <summary>Removes a connection and its watches.</summary>
    public void Remove(ClientConnection connection)
    {
        lock (Gate)
        {
            Watches.Remove(connection);
            if (connection.Session is { } session && _bySession.GetValueOrDefault(session.Id) == connection)
            {
                _bySession.Remove(session.Id);
            }

            if (_connections.Remove(connection) && _connections.Count == 0)
            {
                store.RemoveModuleListener(this);
                _tree = null;                                  // an old state would keep compacted history in memory
            }
        }
    }

    /// <summary>Completes on the thread pool when everything that the store has reported so far, and the given log index, is dispatched.</summary>
    public Task WaitAsync(ulong index = 0)
    {
        var waiter = store.Promise();
        lock (_queueGate)
        {
            _queued.Waiters.Add((index, waiter));
        }

        Schedule();
        return waiter.Task;
    }

    /// <inheritdoc/>
    public void Applied(StoreRoot root, IReadOnlyList<object> events)
    {
        lock (_queueGate)
        {
            _queued.Root = root;
            _queued.Events.AddRange(events);
            if (_queued.Events.Count > MaxQueuedEvents)
            {
                _queued.Events.Clear();
                _queued.Loss = "the member cannot keep up with its watches";
            }
        }

        Schedule();
    }

    /// <inheritdoc/>
    public void Replaced(StoreRoot root)
    {
        lock (_queueGate)
        {
            (_queued.Root, _queued.Loss) = (root, "the member has caught up by a snapshot");
        }

        Schedule();
    }

    /// <inheritdoc/>
    public void Execute()
    {
        for (var work = new Work(); ;)
        {
            lock (_queueGate)
            {
                _queued.Waiters.AddRange(work.Waiters);        // they wait for a later index
                if (!_queued.IsNew)
                {
                    _isScheduled = false;
                    return;
                }

                (work, _queued) = (_queued, new Work());
            }

            var index = Dispatch(work);
            work.Waiters.RemoveAll(waiter => waiter.Index <= index && waiter.Promise.TrySetResult());
        }
    }

    private void Schedule()
    {
        lock (_queueGate)
        {
            _queued.IsNew = true;
            if (_isScheduled)
            {
                return;
            }

            _isScheduled = true;
        }

        store.Executor.Queue(this);
    }

    /// <returns>The log index that is dispatched.</returns>
    private ulong Dispatch(Work work)
    {
        lock (Gate)
        {
            if (_connections.Count == 0)
            {
                return ulong.MaxValue;
            }

            try
            {
                if (work.Root is { } root)
                {
                    Advance(new TreeView(root), work);
                }
            }
            catch (Exception failure) when (failure is InvalidDataException or IOException)
            {
                DropAll($"stored data cannot be read: {failure.Message}");
            }

            return _tree?.Root.AppliedIndex ?? 0;
        }
    }

    private void Advance(TreeView next, Work work)
    {
        var wasDeleted = _tree is { State: not null } && next.CreateRevision != _tree.CreateRevision;
        if ((wasDeleted ? "the tree was deleted" : work.Loss) is { } loss)
        {
            DropAll(loss);
        }

        _tree = next;
        foreach (var treeEvent in work.Events)
        {
            switch (treeEvent)
            {
                case TreeEvent.NodeChanged change when Watches.Count > 0:
                    Watches.Trigger(change);
                    break;
                case TreeEvent.SessionMoved moved when _bySession.Remove(moved.Session, out var previous):
                    previous.Close();
                    break;
                case TreeEvent.SessionEnded ended when _bySession.Remove(ended.Session, out var connection):
                    connection.OnSessionEnded();
                    break;
            }
        }
    }

    /// <summary>Closes the connections that have a session, because they would miss events.</summary>
    private void DropAll(string reason)
    {
        foreach (var connection in _bySession.Values)
        {
            connection.Drop(reason);
        }
    }

    private sealed class Work
    {
        /// <summary>Whether anything was added since the last dispatch.</summary>
        public bool IsNew { get; set; }

        public StoreRoot? Root { get; set; }

        public List<object> Events { get; } = [];

        /// <summary>Why events are missing; null if none are.</summary>
        public string? Loss { get; set; }

        public List<(ulong Index, TaskCompletionSource Promise)> Waiters { get; } = [];
    }
}
