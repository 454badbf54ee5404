namespace Kv.Actors.Node;

/// <summary>
/// Work that the thread of the watch actors does when it has run the turns that are ready. The events of many streams of one connection so leave in one write.
/// </summary>
public static class AfterTurns
{
    [ThreadStatic]
    private static Queue<IThreadPoolWorkItem>? t_waiting;

    /// <summary>Queues work on the calling thread; false if that is not such a thread.</summary>
    public static bool TryQueue(IThreadPoolWorkItem work)
    {
        t_waiting?.Enqueue(work);
        return t_waiting is not null;
    }

    /// <summary>Lets the calling thread take such work from now on. It has to call <see cref="Run"/>.</summary>
    internal static void Allow() => t_waiting = new Queue<IThreadPoolWorkItem>();

    /// <summary>Does the work that the calling thread has queued.</summary>
    internal static void Run()
    {
        while (t_waiting is { } waiting && waiting.TryDequeue(out var work))
        {
            work.Execute();
        }
    }
}
