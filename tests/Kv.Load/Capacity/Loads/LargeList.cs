using Etcdserverpb;
using Mvccpb;

namespace Kv.Load.Capacity.Loads;

/// <summary>One range request without a limit.</summary>
internal sealed class LargeList(LoadClient client) : LargeResponse(client, "list")
{
    protected override async Task<IReadOnlyList<KeyValue>> FetchAsync(KeyPrefix prefix)
    {
        var response = await Client.Store.RangeAsync(new RangeRequest { Key = prefix.Start, RangeEnd = prefix.End }, Client.Options);
        return response.Kvs;
    }
}
