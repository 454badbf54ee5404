namespace Kv.Persistence.Threading;

/// <summary>Runs each task on a thread outside the pool: an idle one, or a new one when all are busy.</summary>
/// <remarks>
/// Otherwise work that comes in short pieces, such as the chunks of a snapshot, would need a new thread for each piece. An idle thread exits after a while.
/// </remarks>
internal sealed class KeptThreads : TaskScheduler
{
    private static readonly TimeSpan KeptFor = TimeSpan.FromSeconds(5);
    private readonly Lock _gate = new();
    private readonly List<Worker> _idle = [];

    /// <inheritdoc/>
    protected override void QueueTask(Task task)
    {
        lock (_gate)
        {
            if (_idle.Count > 0)
            {
                var worker = _idle[^1];                        // take the most recently used, so that the others time out first
                _idle.RemoveAt(_idle.Count - 1);
                worker.Next = task;
                worker.HasNext.Set();
                return;
            }
        }

        new Thread(Run) { IsBackground = true, Name = "kv-work" }.Start(new Worker { Next = task });
    }

    /// <inheritdoc/>
    protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) => false;

    /// <inheritdoc/>
    protected override IEnumerable<Task> GetScheduledTasks() => [];

    private void Run(object? started)
    {
        using var worker = (Worker)started!;
        do
        {
            TryExecuteTask(worker.Next!);
            worker.Next = null;
            lock (_gate)
            {
                _idle.Add(worker);
            }
        }
        while (worker.HasNext.WaitOne(KeptFor) || (!MayEnd(worker) && worker.HasNext.WaitOne()));
    }

    /// <summary>Whether an idle worker may end; otherwise it is being given a task at the last moment.</summary>
    private bool MayEnd(Worker worker)
    {
        lock (_gate)
        {
            return _idle.Remove(worker);
        }
    }

    private sealed class Worker : IDisposable
    {
        public AutoResetEvent HasNext { get; } = new(initialState: false);

        public Task? Next { get; set; }

        public void Dispose() => HasNext.Dispose();
    }
}
