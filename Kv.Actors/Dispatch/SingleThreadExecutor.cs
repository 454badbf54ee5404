using Akka.Dispatch;
using Kv.Actors.Node;
using Kv.Persistence.Threading;

namespace Kv.Actors.Dispatch;

/// <summary>Runs a dispatcher's actors on one dedicated thread, which sleeps while there is nothing to do.</summary>
/// <remarks>
/// Akka's fork-join-executor spins before it sleeps. With a single client, that took a third of a cluster's CPU time (<c>put-1</c>, three members).
/// </remarks>
internal sealed class SingleThreadExecutor : ExecutorService
{
    private readonly Lock _gate = new();
    private readonly AutoResetEvent _work = new(initialState: false);
    private Queue<IRunnable> _waiting = new();
    private readonly bool _isLowPriority;
    private readonly bool _gathersWrites;
    private bool _isAsleep;
    private bool _isOver;

    /// <summary>Starts the thread.</summary>
    /// <param name="id">The dispatcher's id, which is also the thread's name.</param>
    /// <param name="isLowPriority">Whether the thread runs at low priority.</param>
    /// <param name="gathersWrites">Whether the thread accepts work for <see cref="AfterTurns"/>.</param>
    public SingleThreadExecutor(string id, bool isLowPriority = false, bool gathersWrites = false)
        : base(id)
    {
        (_isLowPriority, _gathersWrites) = (isLowPriority, gathersWrites);
        new Thread(Run) { IsBackground = true, Name = id }.Start();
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

    private void Run()
    {
        if (_isLowPriority)
        {
            LowPriority.Enter();
        }

        if (_gathersWrites)
        {
            AfterTurns.Allow();
        }

        var turns = new Queue<IRunnable>();
        while (TryTake(ref turns))
        {
            while (turns.TryDequeue(out var turn))
            {
                turn.Run();
            }

            AfterTurns.Run();
        }

        _work.Dispose();
    }

    /// <summary>Swaps the queue for an empty one and returns the queued work in order.</summary>
    private bool TryTake(ref Queue<IRunnable> turns)
    {
        while (true)
        {
            lock (_gate)
            {
                if (_waiting.Count > 0)
                {
                    (turns, _waiting) = (_waiting, turns);
                    return true;
                }

                if (_isOver)
                {
                    return false;
                }

                _isAsleep = true;
            }

            _work.WaitOne();
        }
    }
}
