namespace Kv.Client.Recipes;

/// <summary>A queue for many producers and consumers; each item goes to one consumer.</summary>
/// <remarks>
/// Items are keys, in the order of their names: <c>NAME/PRIORITY/REVISION-ID</c>. The revision is read before the item is written, so that an item
/// that is enqueued after another one sorts after it.
/// </remarks>
/// <example><code>
/// var jobs = new KvQueue(kv, "jobs");
/// await jobs.EnqueueAsync("resize photo.jpg");
/// await jobs.EnqueueAsync("reset password", priority: -1);
/// Console.WriteLine(await jobs.DequeueAsync());            // reset password
/// Console.WriteLine(await jobs.TryDequeueAsync());         // resize photo.jpg; null when there is none
/// </code></example>
/// <param name="client">The cluster.</param>
public sealed class KvQueue(KvClient client, string name)
{
    private static readonly KvReadOptions _first = new() { Limit = 1 };
    private static readonly KvReadOptions _newest = new() { Limit = 1, KeysOnly = true };
    private readonly KvRange _items = KvRange.Prefix(name + "/");

    /// <summary>Adds an item exactly once.</summary>
    /// <param name="value">The item.</param>
    /// <param name="priority">Items with a smaller number come first; those with the same number keep the order in which they were added.</param>
    /// <param name="cancellationToken">Cancels the call; the item may still be added.</param>
    public async Task EnqueueAsync(KvBytes value, int priority = 0, CancellationToken cancellationToken = default)
    {
        var now = await client.ListAsync(_items, _newest, cancellationToken).ConfigureAwait(false);
        var key = $"{name}/{(uint)(priority ^ int.MinValue):x8}/{now.Revision:x16}-{Guid.NewGuid():n}";
        await client.Transaction().Then(KvOperation.Put(key, value)).CommitOnceAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Removes and returns the first item, waiting until there is one. If the process crashes before it has handled the item, the item is lost.
    /// </summary>
    public async Task<KvBytes> DequeueAsync(CancellationToken cancellationToken = default)
    {
        while (true)
        {
            var (item, revision) = await TakeFirstAsync(cancellationToken).ConfigureAwait(false);
            if (item is { } taken)
            {
                return taken;
            }

            await client.WaitForAsync(_items, KvEventKind.Put, revision, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Removes and returns the first item; null if the queue is empty.</summary>
    public async Task<KvBytes?> TryDequeueAsync(CancellationToken cancellationToken = default) =>
        (await TakeFirstAsync(cancellationToken).ConfigureAwait(false)).Item;

    /// <summary>Takes the first item. If there is none, returns null and the revision at which the queue was empty.</summary>
    private async Task<(KvBytes? Item, long Revision)> TakeFirstAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            var (first, revision) = await FindFirstAsync(cancellationToken).ConfigureAwait(false);
            if (first is null)
            {
                return (null, revision);
            }

            // This must not be cancelled, or the item would be lost.
            var taking = client.Transaction().If(KvCondition.Exists(first.Key))
                .Then(KvOperation.Delete(first.Key)).CommitOnceAsync(CancellationToken.None);
            if ((await taking.ConfigureAwait(false)).Succeeded)
            {
                return (first.Value, revision);
            }
        }
    }

    /// <summary>Finds the first item, and the revision at which the search began. The keys of a queue <c>NAME/OTHER</c> have more segments.</summary>
    private async Task<(KvEntry? First, long Revision)> FindFirstAsync(CancellationToken cancellationToken)
    {
        var found = await client.ListAsync(_items, _first, cancellationToken).ConfigureAwait(false);
        var revision = found.Revision;
        while (found is [var first])
        {
            if (first.Key.Span[_items.Start.Length..].Count((byte)'/') <= 1)
            {
                return (first, revision);
            }

            KvBytes otherFolder = first.Key.Memory[..(first.Key.Span.LastIndexOf((byte)'/') + 1)];
            var rest = KvRange.Between(KvRange.Prefix(otherFolder).End, _items.End);
            found = await client.ListAsync(rest, _first, cancellationToken).ConfigureAwait(false);
        }

        return (null, revision);
    }
}
