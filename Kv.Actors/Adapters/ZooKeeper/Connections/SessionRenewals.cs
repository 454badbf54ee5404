using Kv.Actors.Adapters.Shared;
using Kv.Actors.Model;
using Kv.Actors.Requests;

namespace Kv.Actors.Adapters.ZooKeeper.Connections;

/// <summary>Renews a member's sessions on the leader. One call is in flight, and the next carries all sessions that wait. Thread-safe.</summary>
internal sealed class SessionRenewals(StoreClient store)
{
    private static readonly TimeSpan _retryPause = TimeSpan.FromMilliseconds(50);

    private readonly Lock _gate = new();
    private readonly Queue<ClientConnection> _waiting = new();
    private bool _isRunning;

    /// <summary>Renews a connection's session, and retries until that succeeds or the connection is closed.</summary>
    public void Request(ClientConnection connection)
    {
        lock (_gate)
        {
            _waiting.Enqueue(connection);
            if (_isRunning)
            {
                return;
            }

            _isRunning = true;
        }

        _ = RunAsync();
    }

    private async Task RunAsync()
    {
        while (TakeBatch() is { Count: > 0 } batch)
        {
            var sent = MonotonicTime.Now(store.Clock);
            var leases = batch.ConvertAll(static connection => new LeaseId(connection.Session!.Id));
            var outcome = await store.RenewLeasesAsync(leases).ConfigureAwait(false);
            if (!outcome.Ok)
            {
                await RetryAsync(batch).ConfigureAwait(false);
                continue;
            }

            var ended = outcome.Value.Ended.ToHashSet();
            var deferred = outcome.Value.Deferred.ToHashSet();
            List<ClientConnection> retried = [];
            for (var i = 0; i < batch.Count; i++)
            {
                if (ended.Contains(leases[i]))
                {
                    batch[i].OnSessionEnded();
                }
                else if (deferred.Contains(leases[i]))
                {
                    retried.Add(batch[i]);
                }
                else
                {
                    batch[i].OnRenewed(sent);
                }
            }

            if (retried.Count > 0)
            {
                _ = RetryAsync(retried);
            }
        }
    }

    private async Task RetryAsync(List<ClientConnection> connections)
    {
        await store.PauseAsync(_retryPause).ConfigureAwait(false);
        connections.ForEach(Request);
    }

    private List<ClientConnection> TakeBatch()
    {
        var batch = new List<ClientConnection>();
        lock (_gate)
        {
            while (batch.Count < LeaseBatches.MaxLeases && _waiting.TryDequeue(out var connection))
            {
                if (!connection.IsClosed && !store.Stopping.IsCancellationRequested)
                {
                    batch.Add(connection);
                }
            }

            _isRunning = batch.Count > 0;
        }

        return batch;
    }
}
