namespace Kv.Persistence.Threading;

/// <summary>Runs work outside actors: on threads in production, on one simulated thread in tests.</summary>
/// <remarks>
/// This base class uses real threads. A simulation overrides every member, so that one thread runs everything in an order that it chooses. The product starts
/// threads and pool tasks only through this class.
/// </remarks>
public class BackgroundExecutor
{
    private readonly KeptThreads _threads = new();

    /// <summary>The executor that uses threads and the thread pool.</summary>
    public static BackgroundExecutor Threads { get; } = new();

    /// <summary>Whether the log may have its own threads; otherwise it requests each step by <see cref="Step"/>.</summary>
    public virtual bool HasThreads => true;

    /// <summary>The number of work items that can run at once.</summary>
    internal int Processors => HasThreads ? Environment.ProcessorCount : 1;

    /// <summary>Whether work items wait for a thread.</summary>
    internal bool HasBacklog => HasThreads && ThreadPool.PendingWorkItemCount > 0;

    /// <summary>Creates the promise of an answer. Its continuations run on the pool, not in the turn of the actor that answers.</summary>
    public virtual TaskCompletionSource<T> Promise<T>() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Creates a promise without a value, as <see cref="Promise{T}"/> does.</summary>
    public virtual TaskCompletionSource Promise() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Runs work that may take long, on a thread that has nothing else to do meanwhile.</summary>
    /// <remarks>
    /// The pool is not used, because it starts with one thread per processor. With two processors, a checkpoint and a compaction's hash would occupy both
    /// threads, and every call would wait half a second or more until the pool adds a third.
    /// </remarks>
    /// <param name="name">A short name for diagnostics.</param>
    /// <param name="work">The work, which must be safe to run on any thread.</param>
    /// <param name="cancel">Cancels the work until it has started.</param>
    public virtual Task<T> Run<T>(string name, Func<T> work, CancellationToken cancel) =>
        Task.Factory.StartNew(work, cancel, TaskCreationOptions.HideScheduler | TaskCreationOptions.DenyChildAttach, _threads);

    /// <summary>Like <see cref="Run{T}"/>, for work without a result.</summary>
    public Task Run(string name, Action work) => Run(
        name,
        () =>
        {
            work();
            return true;
        },
        CancellationToken.None);

    /// <summary>Reads a sequence ahead of its consumer. The consumer sees its end and its exceptions at the same position as without read-ahead.</summary>
    /// <param name="sequence">The sequence, which is enumerated once on any thread. It is not read after the enumeration of the result has ended.</param>
    public virtual IEnumerable<T> Ahead<T>(IEnumerable<T> sequence) => ReadAhead.Enumerate(
        sequence, static read => Task.Factory.StartNew(read, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default));

    /// <summary>Runs a short piece of work soon. Allocates nothing.</summary>
    public virtual void Queue(IThreadPoolWorkItem work) => ThreadPool.UnsafeQueueUserWorkItem(work, preferLocal: false);

    /// <summary>Schedules the next step of work that has no thread of its own. The step never runs inside this call.</summary>
    /// <param name="name">A short name for diagnostics.</param>
    /// <param name="step">The step. Only one runs at a time for each name and log.</param>
    public virtual void Step(string name, Action step) =>
        throw new NotSupportedException($"{name}: an executor with its own threads does not run work in steps");
}
