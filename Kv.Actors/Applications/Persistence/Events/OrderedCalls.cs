namespace Kv.Actors.Events;

/// <summary>Runs the calls of each persistence id one after another, in the order in which they were made. Thread-safe.</summary>
/// <remarks>Each waiting call has its own task: .NET moves a task's second continuation to the thread pool, which a simulation does not control.</remarks>
internal sealed class OrderedCalls(IEventStore store)
{
    private readonly Dictionary<string, Queue<TaskCompletionSource<bool>>?> _waiting = new(StringComparer.Ordinal);    // for each id with a call in flight

    /// <summary>Waits until the calls made so far have ended, successfully or not.</summary>
    public Task WaitAsync(string id) => RunAsync(id, static () => Task.CompletedTask);

    /// <summary>Runs a call when the earlier calls of its persistence id have ended.</summary>
    public async Task RunAsync(string id, Func<Task> call)
    {
        await EnterAsync(id).ConfigureAwait(false);
        try
        {
            await call().ConfigureAwait(false);
        }
        finally
        {
            Leave(id)?.SetResult(true);
        }
    }

    private Task EnterAsync(string id)
    {
        lock (_waiting)
        {
            if (_waiting.TryAdd(id, null))
            {
                return Task.CompletedTask;
            }

            var turn = store.Promise<bool>();
            (_waiting[id] ??= new()).Enqueue(turn);
            return turn.Task;
        }
    }

    private TaskCompletionSource<bool>? Leave(string id)
    {
        lock (_waiting)
        {
            if (_waiting[id] is { Count: > 0 } queue)
            {
                return queue.Dequeue();
            }

            _waiting.Remove(id);
            return null;
        }
    }
}
