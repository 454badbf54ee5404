using Akka.Dispatch;
using Kv.Actors.Node;
using Kv.Persistence.Threading;

namespace Kv.Actors.Dispatch;

/// <summary>Runs a dispatcher's actors on one dedicated thread, which sleeps while there is nothing to do.</summary>
/// <remarks>
/// Akka's fork-join-executor spins before it sleeps. With a single client, that took a third of a cluster's CPU time (<c>put-1</c>, three members).
/// If the length of a turn is limited, a new thread replaces one whose turn keeps other actors waiting. The old thread finishes that turn and ends.
/// </remarks>
internal sealed class SingleThreadExecutor : ExecutorService
{
    private const long NoTurn = 0;

    private readonly Lock _gate = new();
    private readonly AutoResetEvent _work = new(initialState: false);
    private readonly Queue<IRunnable> _waiting = new();
    private readonly bool _isLowPriority;
    private readonly bool _gathersWrites;
    private int _threadNumber;                                 // of the thread that takes turns
    private long _turnsTaken;
    private long _runningTurn = NoTurn;                        // on that thread
    private bool _isAsleep;
    private bool _isOver;

    /// <summary>Starts the thread.</summary>
    /// <param name="id">The dispatcher's id, which is also the thread's name.</param>
    /// <param name="isLowPriority">Whether the thread runs at low priority.</param>
    /// <param name="gathersWrites">Whether the thread accepts work for <see cref="AfterTurns"/>.</param>
    /// <param name="maxTurn">A turn delays other turns for one to two times this long at most; zero for no limit.</param>
    public SingleThreadExecutor(string id, bool isLowPriority = false, bool gathersWrites = false, TimeSpan maxTurn = default)
        : base(id)
    {
        (_isLowPriority, _gathersWrites) = (isLowPriority, gathersWrites);
        StartThread();
        if (maxTurn > TimeSpan.Zero)
        {
            new Thread(() => WatchTurns(maxTurn)) { IsBackground = true, Name = "kv-watchdog" }.Start();
        }
    }

    /// <inheritdoc/>
    public override void Execute(IRunnable run)
    {
        bool isAsleep;
        lock (_gate)
        {
            _waiting.Enqueue(run);
            (isAsleep, _isAsleep) = (_isAsleep, false);
        }

        Wake(isAsleep);
    }

    /// <summary>Stops the thread after the queued work.</summary>
    public override void Shutdown()
    {
        bool isAsleep;
        lock (_gate)
        {
            _isOver = true;
            (isAsleep, _isAsleep) = (_isAsleep, false);
        }

        Wake(isAsleep);
    }

    /// <summary>Wakes the thread. Called outside the lock, so that the thread does not have to wait for it.</summary>
    private void Wake(bool isAsleep)
    {
        if (isAsleep)
        {
            _work.Set();
        }
    }

    private void StartThread()
    {
        var number = ++_threadNumber;
        _runningTurn = NoTurn;
        new Thread(() => Run(number)) { IsBackground = true, Name = Id }.Start();
    }

    /// <summary>Replaces the thread if it runs the same turn at two checks in a row while work waits. Polling keeps timers out of the short turns.</summary>
    private void WatchTurns(TimeSpan interval)
    {
        var seenTurn = NoTurn;
        while (true)
        {
            // A timer would depend on the thread pool, which may be busy just when the node thread is. This thread has no other work.
            Thread.Sleep(interval);
            lock (_gate)
            {
                if (_isOver)
                {
                    return;
                }

                if (_runningTurn != NoTurn && _runningTurn == seenTurn && _waiting.Count > 0)
                {
                    StartThread();
                }

                seenTurn = _runningTurn;
            }
        }
    }

    private void Run(int number)
    {
        if (_isLowPriority)
        {
            LowPriority.Enter();
        }

        if (_gathersWrites)
        {
            AfterTurns.Allow();
        }

        while (WaitForTurns(number) is > 0 and var ready)
        {
            for (; ready > 0 && Take(number) is { } turn; ready--)
            {
                turn.Run();
            }

            AfterTurns.Run();
        }
    }

    /// <summary>Returns the next turn, which <see cref="WaitForTurns"/> has counted; null if the calling thread was replaced.</summary>
    private IRunnable? Take(int number)
    {
        lock (_gate)
        {
            if (number != _threadNumber)
            {
                return null;
            }

            _runningTurn = ++_turnsTaken;
            return _waiting.Dequeue();
        }
    }

    /// <summary>Returns the number of queued turns, once there are any; 0 if the calling thread is to end.</summary>
    private int WaitForTurns(int number)
    {
        while (true)
        {
            lock (_gate)
            {
                if (number != _threadNumber)
                {
                    return 0;
                }

                _runningTurn = NoTurn;
                if (_waiting.Count > 0)
                {
                    return _waiting.Count;
                }

                if (_isOver)
                {
                    _work.Dispose();
                    return 0;
                }

                _isAsleep = true;
            }

            _work.WaitOne();
        }
    }
}
