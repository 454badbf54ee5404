using Kv.Actors.Adapters.Shared;
using Kv.Actors.Model;
using Kv.Actors.Watch;

namespace Kv.Actors.Adapters.V2;

/// <summary>Delivers the events of the v2 key tree to waiting clients, and counts expired nodes for the statistics. Thread-safe.</summary>
internal sealed class V2Watches(StoreClient store)
{
    private long _expired;
    private int _waiting;
    private int _isCounting;

    /// <summary>The number of clients that are waiting.</summary>
    public int Waiting => Volatile.Read(ref _waiting);

    /// <summary>The number of nodes that have expired since the first call of <see cref="StartCountingExpiries"/>.</summary>
    public long Expired => Volatile.Read(ref _expired);

    /// <summary>Waits for the first event that concerns the request's path, or for all of them if the request is a stream.</summary>
    /// <remarks>The wait ends without an event when it is cancelled, the member stops, auth is enabled, or a compaction or a lost value overtakes it.</remarks>
    /// <param name="request">The path and the first index.</param>
    /// <param name="accepted">Called with the current index before the first event.</param>
    /// <param name="send">Sends an event to the client.</param>
    /// <param name="cancel">Cancelled when the client disconnects.</param>
    /// <returns>Null, or an error if the first index is compacted or precedes a lost value. No callback is called in that case.</returns>
    public async Task<AdapterError?> WaitAsync(V2Request request, Func<long, Task> accepted, Func<V2Event, Task> send, CancellationToken cancel)
    {
        var kv = store.LocalState.Kv;
        var skippedTo = kv.Skipped.EndOfLoss(request.WaitIndex) ?? 0;
        var clearedTo = Math.Max(Math.Max(kv.CompactRevision, skippedTo), store.Node.LostValuesEnd);
        if (request.WaitIndex > 0 && request.WaitIndex <= clearedTo)
        {
            var cause = $"the requested history has been cleared [{clearedTo + 1}/{request.WaitIndex}]";
            return new V2Error(V2ErrorCode.IndexCleared, cause, kv.CurrentRevision);
        }

        await accepted(kv.CurrentRevision).ConfigureAwait(false);
        await WatchAsync(request, request.WaitIndex > 0 ? request.WaitIndex : kv.CurrentRevision + 1, send, cancel).ConfigureAwait(false);
        return null;
    }

    /// <summary>Starts the watch that counts expired nodes, unless it is running.</summary>
    public void StartCountingExpiries()
    {
        if (Interlocked.Exchange(ref _isCounting, 1) == 0)
        {
            _ = CountExpiriesAsync();
        }
    }

    private static WatchSpec From(long revision) => new() { Range = V2Keys.All, StartRevision = revision, PrevKv = true };

    private async Task WatchAsync(V2Request request, long firstRevision, Func<V2Event, Task> send, CancellationToken cancel)
    {
        using var aborted = CancellationTokenSource.CreateLinkedTokenSource(cancel, store.Stopping);
        var finished = store.Promise();
        var watch = await store.OpenWatchAsync(async batch =>
        {
            foreach (var response in batch.Responses)
            {
                if (response.IsCanceled)
                {
                    finished.TrySetResult();
                }

                try
                {
                    await SendEventsAsync(response).ConfigureAwait(false);
                }
                catch (LostValueException)
                {
                    finished.TrySetResult();                   // the client waits again, and the loss is known by then
                }
            }
        }).ConfigureAwait(false);
        Interlocked.Increment(ref _waiting);
        try
        {
            await watch.CreateAsync(From(firstRevision)).ConfigureAwait(false);
            await Task.WhenAny(finished.Task, watch.Ended).WaitAsync(aborted.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (aborted.IsCancellationRequested)
        {
            return;                                            // the client has disconnected, or must use another member
        }
        finally
        {
            Interlocked.Decrement(ref _waiting);
            await watch.CloseAsync().ConfigureAwait(false);
        }

        async Task SendEventsAsync(WatchResponse response)
        {
            var changes = V2Keys.ReadEvents(response).Where(change => !finished.Task.IsCompleted && change.Concerns(request.Path, request.IsRecursive));
            foreach (var change in changes)
            {
                await send(change).ConfigureAwait(false);
                if (!request.IsStream)
                {
                    finished.TrySetResult();
                }
            }
        }
    }

    private async Task CountExpiriesAsync()
    {
        try
        {
            var watch = await store.OpenWatchAsync(batch =>
            {
                foreach (var response in batch.Responses)
                {
                    Interlocked.Add(ref _expired, V2Keys.ReadEvents(response).Count(static change => change.Action == "expire"));
                }

                return Task.CompletedTask;
            }).ConfigureAwait(false);
            await watch.CreateAsync(From(store.LocalState.Kv.CurrentRevision + 1)).ConfigureAwait(false);
            await watch.Ended.ConfigureAwait(false);
        }
        finally
        {
            Volatile.Write(ref _isCounting, 0);                // the next request starts a new watch
        }
    }
}
