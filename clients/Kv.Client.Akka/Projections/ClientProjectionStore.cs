using Kv.Actors.Consumers;
using Kv.Actors.Events;

namespace Kv.Client.Akka;

/// <summary>The store of a projection in a program without a member.</summary>
internal sealed class ClientProjectionStore(KvClient client, IEventStore events) : IProjectionStore
{
    public IEventStore Events => events;

    public async Task<long?> FindUnownedAsync(byte[] key, CancellationToken cancel)
    {
        var entry = await client.GetAsync(key, cancel).ConfigureAwait(false);
        return entry is { LeaseId: not 0 } ? null : entry?.ModRevision ?? 0;
    }

    public async Task<IOwnerLease> GrantAsync(TimeSpan ttl, CancellationToken cancel) =>
        new Lease(client, await client.GrantLeaseAsync(ttl, cancel).ConfigureAwait(false));

    private sealed class Lease(KvClient client, KvLease lease) : IOwnerLease
    {
        public long Id => lease.Id;

        public CancellationToken Lost => lease.Lost;

        public bool IsHeld => lease.IsHeld;

        public async Task<bool> TryPutAsync(byte[] key, byte[] value, long revision, CancellationToken cancel)
        {
            var put = client.Transaction().If(KvCondition.ModRevision(new KvBytes(key)).EqualTo(revision)).Then(KvOperation.Put(key, value, lease));
            var result = await put.CommitAsync(cancel).ConfigureAwait(false);
            return result.Succeeded;
        }

        public ValueTask DisposeAsync() => lease.DisposeAsync();
    }
}
