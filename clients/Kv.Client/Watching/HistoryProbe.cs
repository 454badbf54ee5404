namespace Kv.Client.Watching;

/// <summary>Finds out which revisions the store's history has.</summary>
/// <param name="key">A key that the user may read. It need not exist.</param>
internal sealed class HistoryProbe(KvClient client, byte[] key)
{
    /// <summary>Whether a compaction has passed a revision, or a restore has skipped it.</summary>
    public async Task<bool> IsCompactedAsync(long revision, CancellationToken cancel)
    {
        try
        {
            await client.GetAsync(key, new KvReadOptions { Revision = revision, KeysOnly = true }, cancel).ConfigureAwait(false);
            return false;
        }
        catch (KvCompactedException)
        {
            return true;
        }
    }

    /// <summary>Finds the first revision whose changes the history has.</summary>
    /// <remarks>The protocol reports the compact revision only when it ends a watch.</remarks>
    public async Task<long> FindOldestAsync(CancellationToken cancel)
    {
        const long First = 1;
        if (!await IsCompactedAsync(First, cancel).ConfigureAwait(false))
        {
            return First;
        }

        var position = new WatchPosition(First);
        var watcher = new Watcher(client.Connection, key, new KvWatchOptions(), position);
        await watcher.FollowAsync(cancel).AnyAsync(cancel).ConfigureAwait(false);
        return Math.Max(First, position.CompactRevision);
    }

    /// <summary>Whether a restore has skipped a revision. False once a compaction has passed it, because a client then cannot tell.</summary>
    public async Task<bool> IsSkippedAsync(long revision, CancellationToken cancel)
    {
        try
        {
            return await IsCompactedAsync(revision, cancel).ConfigureAwait(false) && await FindOldestAsync(cancel).ConfigureAwait(false) < revision;
        }
        catch (KvException future) when (future.StatusCode == Grpc.Core.StatusCode.OutOfRange)
        {
            return false;
        }
    }
}
