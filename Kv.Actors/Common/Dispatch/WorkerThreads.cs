using Akka.Dispatch;
using Kv.Persistence.Threading;

namespace Kv.Actors.Dispatch;

/// <summary>Runs a dispatcher's actors on dedicated threads, one per processor, outside the process's thread pool.</summary>
/// <remarks>
/// If actors block all threads, so that queued work is not taken for a tenth of a second, one more thread is started. A thread that
/// has been idle for a while exits.
/// </remarks>
internal sealed class WorkerThreads : ExecutorService
{
    private const int MaxThreads = 256;
    private static readonly TimeSpan _idleTime = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan _patience = TimeSpan.FromMilliseconds(100);

    private readonly object _gate = new();                     // Monitor can wait, Lock cannot
    private readonly Queue<IRunnable> _waiting = new();
    private readonly Timer _check;
    private readonly bool _isLowPriority;
    private int _threads;
    private int _asleep;
    private bool _isChecking;
    private bool _hasTaken;
    private bool _isOver;

    /// <summary>Creates the executor. Threads are started on demand.</summary>
    /// <param name="id">The dispatcher's id, which is also the name of the threads.</param>
    /// <param name="isLowPriority">Whether the threads run at low priority, so that they yield to the store.</param>
    public WorkerThreads(string id, bool isLowPriority = false)
        : base(id)
    {
        _isLowPriority = isLowPriority;
        _check = new Timer(static threads => ((WorkerThreads)threads!).Check(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <inheritdoc/>
    public override void Execute(IRunnable run)
    {
        lock (_gate)
        {
            _waiting.Enqueue(run);
            Monitor.Pulse(_gate);
            if (_asleep >= _waiting.Count || _isOver)
            {
                return;
            }

            if (_threads < Environment.ProcessorCount)
            {
                Start();
            }
            else if (!_isChecking)
            {
                (_isChecking, _hasTaken) = (true, false);
                _check.Change(_patience, Timeout.InfiniteTimeSpan);
            }
        }
    }

    /// <summary>Ends the threads after the queued work.</summary>
    public override void Shutdown()
    {
        lock (_gate)
        {
            _isOver = true;
            Monitor.PulseAll(_gate);
            _check.Dispose();
        }
    }

    private void Start()
    {
        _threads++;
        new Thread(Run) { IsBackground = true, Name = Id }.Start();
    }

    /// <summary>Starts one more thread if all others are blocked.</summary>
    private void Check()
    {
        lock (_gate)
        {
            _isChecking = _waiting.Count > 0 && !_isOver;
            if (!_isChecking)
            {
                return;
            }

            if (!_hasTaken && _threads < MaxThreads)
            {
                Start();
            }

            _hasTaken = false;
            _check.Change(_patience, Timeout.InfiniteTimeSpan);
        }
    }

    private void Run()
    {
        if (_isLowPriority)
        {
            LowPriority.Enter();
        }

        while (TryTake(out var work))
        {
            work.Run();
        }
    }

    private bool TryTake(out IRunnable work)
    {
        lock (_gate)
        {
            while (!_waiting.TryDequeue(out work!))
            {
                var wasWoken = false;
                if (!_isOver)
                {
                    _asleep++;
                    wasWoken = Monitor.Wait(_gate, _idleTime);
                    _asleep--;
                }

                if (_waiting.Count == 0 && (_isOver || !wasWoken))
                {
                    _threads--;
                    return false;
                }
            }

            _hasTaken = true;
            return true;
        }
    }
}
