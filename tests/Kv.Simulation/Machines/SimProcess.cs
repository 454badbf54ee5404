using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Dispatch;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Raft;
using Kv.Actors.Remoting;

namespace Kv.Simulation.Machines;

/// <summary>A process with one node on a simulated machine, until it stops or is killed. Its pending work is dropped then.</summary>
/// <remarks>
/// All work of the node is a turn in <see cref="Ready"/>, or an event on the world's timeline that becomes a turn. The next turn is drawn at random,
/// so that actors overtake each other as they would on threads. The draw orders actors by creation, not by readiness, because Akka stops an actor's
/// children in the order of their names' hashes, which differs between processes. A paused process keeps its turns.
/// </remarks>
internal sealed class SimProcess
{
    private static readonly ConcurrentDictionary<string, SimProcess> _running = new();
    private static long _ids;

    [ThreadStatic]
    private static SimProcess? _inTurn;

    private readonly List<(long Key, object Turn)> _ready = [];   // by key
    private readonly Dictionary<object, long> _keys = new(ReferenceEqualityComparer.Instance);
    private long _nextKey;
    private readonly Dictionary<long, Action> _whenGone = [];
    private long _callers;
    private readonly Prng _random;

    static SimProcess() => AppDomain.CurrentDomain.FirstChanceException += static (_, thrown) =>
    {
        if (_inTurn is not { IsGone: false, Node: null } process)
        {
            return;
        }

        if (thrown.Exception is InvalidDataException or IOException)
        {
            process.StartError = thrown.Exception.Message;
        }

        if (Checkers.Refusal.IsClear(thrown.Exception.Message))
        {
            process.Refusal = thrown.Exception.Message;
        }
    };

    public SimProcess(SimMachine machine, Prng random)
    {
        Machine = machine;
        DiskFailures = machine.Disk.Failures;
        _random = random;
        Id = Interlocked.Increment(ref _ids).ToString(System.Globalization.CultureInfo.InvariantCulture);
        _running[Id] = this;
    }

    /// <summary>Id of the process. The node's configuration has it, so that objects which Akka creates by type name find their process.</summary>
    public string Id { get; }

    /// <summary>The machine that it runs on.</summary>
    public SimMachine Machine { get; }

    /// <summary>The node, once it has started.</summary>
    public KvNode? Node { get; set; }

    /// <summary>The node's actor system, once there is one.</summary>
    public ExtendedActorSystem? Actors { get; set; }

    /// <summary>The actor that receives what other members send; null before there is one.</summary>
    public IActorRef? Endpoint { get; set; }

    /// <summary>Its member id; none before it has told the transport.</summary>
    public NodeId Self { get; set; }

    /// <summary>Its incarnation.</summary>
    public ulong Incarnation { get; set; }

    /// <summary>The processes that it accepts as the other members.</summary>
    public HeardProcesses Heard { get; } = new(TimeSpan.FromSeconds(5));

    /// <summary>The node's Raft, once it has started. Checkers only read it.</summary>
    public RaftCore? Raft { get; set; }

    /// <summary>The first error in its log, where logs are kept.</summary>
    public string? Error { get; set; }

    /// <summary>The error message of a failed start, if it tells the operator what to do.</summary>
    /// <remarks>Recorded when the exception is first thrown: a failed start reports it from the thread pool, whose timing no seed determines.</remarks>
    public string? Refusal { get; private set; }

    /// <summary>The last error about data or files during its start, recorded in the same way.</summary>
    public string? StartError { get; private set; }

    /// <summary>Whether it has stopped or was killed.</summary>
    public bool IsGone { get; private set; }

    /// <summary>Number of failures of the disk before this run.</summary>
    public long DiskFailures { get; }

    /// <summary>Whether it was delayed by a pause or by its disk, so that its own time-outs may have ended it.</summary>
    public bool WasHeldUp { get; set; }

    /// <summary>Whether it was told to end.</summary>
    public bool IsStopping { get; set; }

    /// <summary>Whether all its actors have ended.</summary>
#pragma warning disable CS0618                                // Akka expects it to be watched, but no actor is left to watch the last actor
    public bool HasStopped => Actors is { LookupRoot.IsTerminated: true };
#pragma warning restore CS0618

    /// <summary>Whether there is something to do now.</summary>
    public bool Ready => _ready.Count > 0 && !Machine.IsPaused;

    /// <summary>The running process of an id.</summary>
    public static SimProcess Of(string id) =>
        _running.TryGetValue(id, out var process) ? process : throw new InvalidOperationException($"no simulated process {id} is running");

    /// <summary>Queues a turn of an actor.</summary>
    public void Queue(IRunnable turn) => Queue(turn, turn);

    /// <summary>Queues a turn of an actor as its dispatcher's work item.</summary>
    public void Queue(IRunnable actor, object turn)
    {
        if (IsGone || IsElsewhere)
        {
            return;
        }

        if (!_keys.TryGetValue(actor, out var key))
        {
            _keys.Add(actor, key = ++_nextKey);
        }

        if (Machine.World.StoreDelay is { } delayOf && IsStore(actor))
        {
            After(delayOf(Machine), Happening.Work, () => Insert(key, turn));
            return;
        }

        Insert(key, turn);
    }

    /// <summary>Queues any other work.</summary>
    public void Queue(Action turn)
    {
        if (!IsGone && !IsElsewhere)
        {
            Insert(++_nextKey, turn);
        }
    }

    /// <summary>Runs one of the turns that are ready.</summary>
    public void RunOne()
    {
        var at = _ready.Count == 1 ? 0 : _random.NextInt(_ready.Count);
        var turn = _ready[at].Turn;
        _ready.RemoveAt(at);
        Machine.World.Happened(Happening.Turn, Machine.Number, at, _ready.Count);
        _inTurn = this;
        if (turn is IRunnable runnable)
        {
            runnable.Run();
        }
        else
        {
            ((Action)turn)();
        }
    }

    private bool IsStore(IRunnable mailbox) =>
        Node?.Actors.Store is ActorRefWithCell { Underlying: ActorCell store } && ReferenceEquals(store.Mailbox, mailbox);

    private void Insert(long key, object turn)
    {
        var at = _ready.Count;
        while (at > 0 && _ready[at - 1].Key > key)
        {
            at--;
        }

        _ready.Insert(at, (key, turn));
    }

    /// <summary>Queues work after a delay, unless the process has ended by then.</summary>
    public Timeline.Scheduled After(TimeSpan delay, Happening what, Action action)
    {
        var scheduled = Machine.World.Timeline.After(delay, () =>
        {
            if (IsGone)
            {
                return;
            }

            Machine.World.Happened(what, Machine.Number, 0, 0);
            Queue(action);
        });
        scheduled.Owner = this;
        return scheduled;
    }

    /// <summary>Registers an action for the end of the process, such as breaking a connection.</summary>
    /// <returns>For <see cref="NoLonger"/>.</returns>
    public long WhenGone(Action action)
    {
        _whenGone.Add(++_callers, action);
        return _callers;
    }

    /// <summary>Removes such an action.</summary>
    public void NoLonger(long caller) => _whenGone.Remove(caller);

    /// <summary>The last steps of an actor system's shutdown come from the pool, and are not part of the history.</summary>
    private bool IsElsewhere => Environment.CurrentManagedThreadId != Machine.World.ThreadId;

    /// <summary>Unregisters the process, so that <see cref="Of"/> no longer finds it.</summary>
    public void Forget() => _running.TryRemove(Id, out _);

    /// <summary>Ends the run.</summary>
    public void End()
    {
        if (IsGone)
        {
            return;
        }

        IsGone = true;
        Forget();
        _ready.Clear();
        _keys.Clear();
        Machine.World.Timeline.Release(this);
        (Node, Actors, Endpoint, Raft) = (null, null, null, null);
        var gone = _whenGone.Values.ToArray();         // removals leave holes that are refilled in the same way in every run
        _whenGone.Clear();
        foreach (var action in gone)
        {
            action();
        }
    }
}
