using Kv.Actors.Events;

namespace Kv.Client.Akka;

/// <summary>The store of a projection in a program without a member.</summary>
internal sealed class ClientProjectionStore(KvClient client, IEventStore events) : IProjectionStore
{
    public IEventStore Events => events;

    public async Task<IProjectionLease> GrantAsync(TimeSpan ttl, CancellationToken cancel) =>
        new Lease(client, await client.GrantLeaseAsync(ttl, cancel).ConfigureAwait(false));

    private sealed class Lease(KvClient client, KvLease lease) : IProjectionLease
    {
        public CancellationToken Lost => lease.Lost;

        public bool IsHeld => lease.IsHeld;

        public async Task<bool> TryCreateAsync(byte[] key, byte[] value, CancellationToken cancel)
        {
            var create = client.Transaction().If(KvCondition.Missing(new KvBytes(key))).Then(KvOperation.Put(key, value, lease));
            var result = await create.CommitAsync(cancel).ConfigureAwait(false);
            return result.Succeeded;
        }

        public ValueTask DisposeAsync() => lease.DisposeAsync();
    }
}
