extern alias client;

using Akka.Actor;
using Akka.Configuration;
using client::Kv.Actors.Consumers;
using client::Kv.Actors.Events;
using Kv.Actors.EventStore;
using Kv.Actors.Extensions;
using Kv.Actors.Node;
using Kv.Client.Akka;

namespace Kv.Hosting;

/// <summary>The store of a projection in an application with a member.</summary>
internal sealed class MemberProjectionStore(ExtendedActorSystem system) : IProjectionStore
{
    public IEventStore Events { get; } = new MemberEventAdapter(new MemberEventStore(system));

    /// <summary>Returns the store if a read journal is the member's; otherwise null.</summary>
    public static IProjectionStore? Open(ExtendedActorSystem system, Config readJournal)
    {
        var isOfMember = readJournal.GetString("class", "").StartsWith(typeof(Actors.Node.KvReadJournal).FullName!, StringComparison.Ordinal);
        return isOfMember ? new MemberProjectionStore(system) : null;
    }

    public async Task<long?> FindUnownedAsync(byte[] key, CancellationToken cancel)
    {
        var state = await KvNode.Of(system).Context.ReadAsync(cancel).ConfigureAwait(false);
        var entry = state.Get(key);
        return entry is { Lease.Value: not 0 } ? null : entry?.ModRevision ?? 0;
    }

    public async Task<IOwnerLease> GrantAsync(TimeSpan ttl, CancellationToken cancel)
    {
        var kv = KvNode.Of(system).Context;
        return new Lease(kv, await kv.HoldLeaseAsync(ttl).ConfigureAwait(false));
    }

    private sealed class Lease(KvContext kv, KvLease lease) : IOwnerLease
    {
        public long Id => lease.Id.Value;

        public CancellationToken Lost => lease.Lost;

        public bool IsHeld => !lease.Lost.IsCancellationRequested;

        public async Task<bool> TryPutAsync(byte[] key, byte[] value, long revision, CancellationToken cancel)
        {
            var result = await kv.CommitAsync(new KvTxn().IfUnchanged(key, revision).Put(key, value, lease.Id)).ConfigureAwait(false);
            return result.Succeeded;
        }

        public ValueTask DisposeAsync() => lease.DisposeAsync();
    }
}
