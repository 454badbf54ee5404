using Etcdserverpb;
using Mvccpb;

namespace Kv.Load.Capacity.Loads;

/// <summary>One watch response, without fragments, that has the previous values of a deleted range.</summary>
internal sealed class LargeEvent(LoadClient client) : LargeResponse(client, "event")
{
    protected override async Task<IReadOnlyList<KeyValue>> FetchAsync(KeyPrefix prefix)
    {
        using var watch = new WatchCall(Client);
        await watch.CreateAsync(new WatchCreateRequest { Key = prefix.Start, RangeEnd = prefix.End, PrevKv = true });
        await AwaitDeletionAsync(Client.Store.DeleteRangeAsync(new DeleteRangeRequest { Key = prefix.Start, RangeEnd = prefix.End }, Client.Options));
        var response = await watch.NextAsync();
        return [.. response.Events.Select(static change => change.PrevKv).Where(static previous => previous is not null)];
    }
}
