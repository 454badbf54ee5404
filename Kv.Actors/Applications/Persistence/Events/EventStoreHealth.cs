namespace Kv.Actors.Events;

/// <summary>The health check of the journal and the snapshot store: a linearizable read, which needs a leader and a permission, and the alarms.</summary>
internal static class EventStoreHealth
{
    /// <summary>Below the 5 s that Akka.Persistence waits for the answer of a check.</summary>
    private const int TimeoutSeconds = 3;

    /// <summary>Returns the reason why the store cannot be used; null if it can.</summary>
    public static async Task<EventStoreException?> CheckAsync(IEventStore store, EventKeys keys, bool isJournal, CancellationToken cancel)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(TimeoutSeconds), store.Clock);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancel, timeout.Token);
        try
        {
            _ = await store.GetAsync([keys.Section], either.Token).WaitAsync(either.Token).ConfigureAwait(false);
            if (await store.IsOutOfSpaceAsync(either.Token).WaitAsync(either.Token).ConfigureAwait(false))
            {
                return new EventStoreException(
                    EventStoreFailure.Refused, "The cluster refuses writes: the NOSPACE alarm is raised. Free space, then run etcdctl alarm disarm.");
            }

            return isJournal ? await FindAbandonedAsync(store, keys, either.Token).WaitAsync(either.Token).ConfigureAwait(false) : null;
        }
        catch (EventStoreException failure)
        {
            return failure;
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            return new EventStoreException(EventStoreFailure.NotDone, $"The store did not answer within {TimeoutSeconds} s.");
        }
    }

    /// <summary>A projection that no application registers any more has no health check of its own.</summary>
    private static async Task<EventStoreException?> FindAbandonedAsync(IEventStore store, EventKeys keys, CancellationToken cancel)
    {
        var projections = await RegisteredProjections.ReadAsync(store, keys, cancel).ConfigureAwait(false);
        foreach (var (name, _, _, _) in projections.All.Where(static projection => !projection.HasOwner))
        {
            var held = await store.ReadAsync(EventKeys.Numbers(keys.HeldBy(name)) with { Limit = 1 }, cancel).ConfigureAwait(false);
            if (held.Entries.Count > 0)
            {
                return new EventStoreException(
                    EventStoreFailure.NotDone,
                    $"The projection {name} holds deleted events, and no process runs it. Start it, or remove it with KvProjection.RemoveAsync.");
            }
        }

        return null;
    }
}
