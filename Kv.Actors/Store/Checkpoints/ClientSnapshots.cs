using Kv.Actors.State;
using Kv.Persistence.Threading;

namespace Kv.Actors.Snapshots;

/// <summary>Opens snapshots for clients, a few at a time, because each begins with a sort and a pass over all records.</summary>
internal sealed class ClientSnapshots(RetainedStates retained, BackgroundExecutor executor, TimeProvider clock, ValuePlacement? values = null)
{
    /// <summary>The number of snapshots that are being opened at a time. Further callers wait, but never for a slow reader.</summary>
    internal const int MaxOpening = 2;

    private readonly Lock _gate = new();
    private readonly Queue<TaskCompletionSource> _waiting = [];
    private int _opening;

    /// <summary>Waits for the caller's turn, and opens a <see cref="SnapshotStream"/>.</summary>
    /// <param name="root">Returns the state.</param>
    /// <param name="cancel">Cancels the wait.</param>
    public async Task<Stream> OpenAsync(Func<StoreRoot> root, CancellationToken cancel)
    {
        await EnterAsync(cancel).ConfigureAwait(false);
        try
        {
            return await executor.Run<Stream>("snapshot", () => Open(root()), cancel).ConfigureAwait(false);
        }
        finally
        {
            Leave();
        }
    }

    private SnapshotStream Open(StoreRoot root)
    {
        var state = retained.Add(root.Kv.Stats);               // first, because a compaction can end while the file is measured
        try
        {
            return new SnapshotStream(ExportedDatabase.Of(root, values?.ReadFailed), state, executor, clock);
        }
        catch
        {
            state.Dispose();
            throw;
        }
    }

    private async Task EnterAsync(CancellationToken cancel)
    {
        TaskCompletionSource turn;
        lock (_gate)
        {
            if (_opening < MaxOpening)
            {
                _opening++;
                return;
            }

            turn = executor.Promise();
            _waiting.Enqueue(turn);
        }

        await using var end = cancel.UnsafeRegister(static waiting => ((TaskCompletionSource)waiting!).TrySetCanceled(), turn).ConfigureAwait(false);
        await turn.Task.ConfigureAwait(false);
    }

    private void Leave()
    {
        while (TakeWaiting() is { } next)
        {
            if (next.TrySetResult())
            {
                return;                                        // this waiter gets the slot; the others have cancelled
            }
        }
    }

    private TaskCompletionSource? TakeWaiting()
    {
        lock (_gate)
        {
            if (_waiting.TryDequeue(out var next))
            {
                return next;
            }

            _opening--;
            return null;
        }
    }
}
