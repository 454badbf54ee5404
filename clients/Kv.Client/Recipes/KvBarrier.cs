namespace Kv.Client.Recipes;

/// <summary>A barrier at which processes wait until it is opened.</summary>
/// <example><code>
/// var migration = new KvBarrier(kv, "migration");
/// await migration.CloseAsync();        // one process
/// await migration.OpenAsync();
/// await migration.WaitAsync();         // all others
/// </code></example>
/// <param name="client">The cluster.</param>
/// <param name="name">Its name, which is also the key that exists while it is closed.</param>
public sealed class KvBarrier(KvClient client, string name)
{
    /// <summary>Closes it, if it is open.</summary>
    /// <remarks>
    /// The user should have permission for <see cref="KvClientOptions.MarkerPrefix"/>. Otherwise a request that is repeated during a failover may close the
    /// barrier again after it was opened.
    /// </remarks>
    /// <param name="lease">Opens the barrier when this lease ends; null to keep it closed.</param>
    public Task CloseAsync(KvLease? lease = null, CancellationToken cancellationToken = default) =>
        client.Transaction().If(KvCondition.Missing(name)).Then(KvOperation.Put(name, "", lease)).CommitOnceIfPermittedAsync(cancellationToken);

    /// <summary>Opens the barrier for all waiting and later processes.</summary>
    public Task OpenAsync(CancellationToken cancellationToken = default) =>
        client.Transaction().Then(KvOperation.Delete(name)).CommitOnceAsync(cancellationToken);

    /// <summary>Waits until the barrier is open.</summary>
    public async Task WaitAsync(CancellationToken cancellationToken = default)
    {
        while (true)
        {
            var closed = await client.ListAsync(name, cancellationToken: cancellationToken).ConfigureAwait(false);
            if (closed.Count == 0)
            {
                return;
            }

            await client.WaitForAsync(name, KvEventKind.Delete, closed.Revision, cancellationToken).ConfigureAwait(false);
        }
    }
}
