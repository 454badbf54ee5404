namespace Kv.Actors.Node;

/// <summary>
/// Work that the watch actors' thread does after it has run all ready turns. It lets the events of many streams on one connection go out in one write.
/// </summary>
public static class AfterTurns
{
    [ThreadStatic]
    private static Queue<IThreadPoolWorkItem>? t_waiting;

    /// <summary>Queues work on the calling thread. Returns false if the thread does not accept such work.</summary>
    public static bool TryQueue(IThreadPoolWorkItem work)
    {
        t_waiting?.Enqueue(work);
        return t_waiting is not null;
    }

    /// <summary>Makes the calling thread accept such work. The thread must call <see cref="Run"/>.</summary>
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
