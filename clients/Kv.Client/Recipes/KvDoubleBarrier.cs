namespace Kv.Client.Recipes;

/// <summary>
/// A barrier that a number of processes enter and leave together: none starts before all have arrived, and none continues before all have finished.
/// </summary>
/// <example><code>
/// var step = new KvDoubleBarrier(kv, "job-17/step-2", count: 3);
/// await using var inside = await step.EnterAsync();
/// await WorkAsync();
/// await step.LeaveAsync(inside);
/// </code></example>
/// <param name="client">The cluster.</param>
/// <param name="name">Its name; use a new one for each round.</param>
/// <param name="count">Number of processes.</param>
/// <param name="ttl">Time until a crashed process counts as finished; 10 s if not given.</param>
public sealed class KvDoubleBarrier(KvClient client, string name, int count, TimeSpan? ttl = null)
{
    private readonly KvGroup _group = new(client, name, ttl);
    private readonly KvRange _keys = KvRange.Prefix(name + "/");

    /// <summary>Waits until all processes have arrived.</summary>
    /// <exception cref="KvCompactedException">The server compacted the history of arrivals while this client was disconnected.</exception>
    public async Task<KvMembership> EnterAsync(CancellationToken cancellationToken = default)
    {
        var id = $"{Guid.NewGuid():n}";

        // Watch for arrivals from before the join. If its response is lost and it is retried, the others may have entered and finished in between.
        var before = await ReadAsync(cancellationToken).ConfigureAwait(false);
        var (inside, members) = await JoinAsync(id, cancellationToken).ConfigureAwait(false);
        if (AreAll([.. members.Where(_group.IsMember).Select(static member => member.Key)]))
        {
            return inside;
        }

        var (there, seen) = (before.Where(_group.IsMember).Select(static member => member.Key).ToHashSet(), before.Revision);
        try
        {
            while (true)
            {
                using var waiting = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, inside.Lost);
                try
                {
                    await foreach (var batch in client.WatchBatchesAsync(
                        _keys, new KvWatchOptions { FromRevision = seen + 1 }, waiting.Token).ConfigureAwait(false))
                    {
                        if (IsCompletedBy(batch, there))
                        {
                            return inside;
                        }

                        seen = batch.Revision;
                    }
                }
                catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
                {
                    (inside, _) = await JoinAsync(id, cancellationToken).ConfigureAwait(false);
                }
            }
        }
        catch
        {
            await inside.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Marks this process as finished and waits until all are.</summary>
    public async Task LeaveAsync(KvMembership inside, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(inside);
        await inside.DisposeAsync().ConfigureAwait(false);
        while (true)
        {
            var left = await client.ListAsync(_keys, new KvReadOptions { KeysOnly = true }, cancellationToken).ConfigureAwait(false);
            if (!left.Any(_group.IsMember))
            {
                return;
            }

            await client.WaitForAsync(_keys, KvEventKind.Delete, left.Revision, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Reads the keys of the processes that have arrived, retrying until a server answers.</summary>
    private async Task<KvEntryList> ReadAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                return await client.ListAsync(_keys, new KvReadOptions { KeysOnly = true }, cancellationToken).ConfigureAwait(false);
            }
            catch (KvUnavailableException)
            {
                // The client has already waited for its timeout.
            }
        }
    }

    /// <summary>Joins the group. A key left by an earlier attempt has the same id, so no process is counted twice.</summary>
    private async Task<(KvMembership Inside, KvEntryList Members)> JoinAsync(string id, CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                return await _group.EnterAsync($"{id}-", default, cancellationToken).ConfigureAwait(false);
            }
            catch (Exception failure) when (failure is KvUnavailableException or KvLeaseNotFoundException)
            {
                // No member answered for a while: retry with another lease.
            }
        }
    }

    /// <summary>Replays joins and departures change by change, because a process may have finished and left before this process checks.</summary>
    private bool IsCompletedBy(KvEventBatch batch, HashSet<KvBytes> there)
    {
        if (batch.IsReset)
        {
            throw new KvCompactedException(
                $"The history of the barrier {name} was compacted while this client was disconnected, so it is unknown whether all participants had entered.");
        }

        foreach (var change in batch)
        {
            if (change.Kind == KvEventKind.Delete)
            {
                there.Remove(change.Key);
            }
            else if (_group.IsMember(change.Entry))
            {
                var isNew = there.Add(change.Key);
                if (isNew && AreAll(there))
                {
                    return true;
                }
            }
        }

        return false;
    }

    /// <summary>Whether the keys belong to the required number of processes.</summary>
    private bool AreAll(HashSet<KvBytes> keys) =>
        keys.Count >= count && keys.Select(static key => key.ToString()).DistinctBy(static key => key[..key.LastIndexOf('-')]).Count() >= count;
}
