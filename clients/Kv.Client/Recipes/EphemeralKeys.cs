namespace Kv.Client.Recipes;

/// <summary>Steps that locks, queues, groups and barriers share.</summary>
internal static class EphemeralKeys
{
    private static readonly KvReadOptions _oldestFirst = new() { KeysOnly = true, OrderBy = KvOrder.CreateRevision };

    /// <summary>Writes a key with a lease, and reads its sibling keys in the same transaction.</summary>
    /// <param name="client">The cluster.</param>
    /// <param name="folder">The prefix of the keys to read.</param>
    /// <param name="key">The key. It is named after its lease, so writing it twice is harmless.</param>
    /// <returns>The keys, the oldest first, without values.</returns>
    public static async Task<KvEntryList> CreateAsync(
        this KvClient client, KvBytes folder, KvBytes key, KvBytes value, KvLease lease, CancellationToken cancellationToken)
    {
        var joined = await client.Transaction().Then(KvOperation.Put(key, value, lease), KvOperation.Get(KvRange.Prefix(folder), _oldestFirst))
            .CommitRepeatablyAsync(cancellationToken).ConfigureAwait(false);
        return joined[1].Entries;
    }

    /// <summary>Reads the keys of a folder again, as <see cref="CreateAsync"/> does.</summary>
    public static Task<KvEntryList> ReadOldestFirstAsync(this KvClient client, KvBytes folder, CancellationToken cancellationToken) =>
        client.ListAsync(KvRange.Prefix(folder), _oldestFirst, cancellationToken);

    /// <summary>Waits for an event of the given kind in a range after a revision. It also returns after a compaction, so the caller must read again.</summary>
    public static async Task WaitForAsync(this KvClient client, KvRange range, KvEventKind kind, long after, CancellationToken cancellationToken)
    {
        await foreach (var change in client.WatchAsync(range, new KvWatchOptions { FromRevision = after + 1 }, cancellationToken).ConfigureAwait(false))
        {
            if (change.Kind == kind || change.Kind == KvEventKind.Reset)
            {
                return;
            }
        }
    }
}
