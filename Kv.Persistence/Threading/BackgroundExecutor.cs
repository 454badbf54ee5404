namespace Kv.Persistence.Threading;

/// <summary>Runs work outside actors: on threads in production, on one simulated thread in tests.</summary>
/// <remarks>
/// A process has threads for it: that is this class as it is. A simulation overrides every member, so that one thread runs
/// everything in an order of its own choosing. Nothing in the product starts a thread or a pool task but through here.
/// </remarks>
public class BackgroundExecutor
{
    private readonly KeptThreads _threads = new();

    /// <summary>The executor that uses threads and the thread pool.</summary>
    public static BackgroundExecutor Threads { get; } = new();

    /// <summary>Whether the log may have its own threads; otherwise it requests each step by <see cref="Step"/>.</summary>
    public virtual bool HasThreads => true;

    /// <summary>Creates the promise of an answer. Its continuations run on the pool, not in the turn of the actor that answers.</summary>
    public virtual TaskCompletionSource<T> Promise<T>() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Creates a promise without a value, as <see cref="Promise{T}"/> does.</summary>
    public virtual TaskCompletionSource Promise() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Runs work that may take long, on a thread that has nothing else to do meanwhile.</summary>
    /// <remarks>
    /// Not on the pool, which begins with a thread for each processor: with two of them a checkpoint and a compaction's hash would take
    /// both, and every call would wait, for half a second and more, until it starts a third.
    /// </remarks>
    /// <param name="name">What it is, in a word, for whoever watches.</param>
    /// <param name="work">Safe from any thread.</param>
    /// <param name="cancel">Until it has begun.</param>
    public virtual Task<T> Run<T>(string name, Func<T> work, CancellationToken cancel) =>
        Task.Factory.StartNew(work, cancel, TaskCreationOptions.HideScheduler | TaskCreationOptions.DenyChildAttach, _threads);

    /// <summary>As <see cref="Run{T}"/>, for what has no value.</summary>
    public Task Run(string name, Action work) => Run(
        name,
        () =>
        {
            work();
            return true;
        },
        CancellationToken.None);

    /// <summary>Reads a sequence ahead of its consumer. Its end and its exceptions reach the consumer in the same place as without.</summary>
    /// <param name="sequence">Safe from any thread; enumerated once. Nothing is read of it any more when the enumeration of the answer has ended.</param>
    public virtual IEnumerable<T> Ahead<T>(IEnumerable<T> sequence) => ReadAhead.Enumerate(
        sequence, static read => Task.Factory.StartNew(read, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default));

    /// <summary>Runs a short piece of work soon. Allocates nothing.</summary>
    public virtual void Queue(IThreadPoolWorkItem work) => ThreadPool.UnsafeQueueUserWorkItem(work, preferLocal: false);

    /// <summary>Runs the next step of work that has no thread; never inside this call.</summary>
    /// <param name="name">What it is, in a word, for whoever watches.</param>
    /// <param name="step">One at a time for each name and log.</param>
    public virtual void Step(string name, Action step) =>
        throw new NotSupportedException($"{name}: an executor with its own threads does not run work in steps");
}
