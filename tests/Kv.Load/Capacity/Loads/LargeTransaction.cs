using Etcdserverpb;
using Mvccpb;

namespace Kv.Load.Capacity.Loads;

/// <summary>One transaction that reads a range and deletes it.</summary>
internal sealed class LargeTransaction(LoadClient client) : LargeResponse(client, "transaction")
{
    protected override async Task<IReadOnlyList<KeyValue>> FetchAsync(KeyPrefix prefix)
    {
        var read = new RequestOp { RequestRange = new RangeRequest { Key = prefix.Start, RangeEnd = prefix.End } };
        var delete = new RequestOp { RequestDeleteRange = new DeleteRangeRequest { Key = prefix.Start, RangeEnd = prefix.End } };
        var response = await AwaitDeletionAsync(Client.Store.TxnAsync(new TxnRequest { Success = { read, delete } }, Client.Options));
        return response.Responses is [{ ResponseRange: { } range }, { ResponseDeleteRange: { } deletion }] && deletion.Deleted == range.Count
            ? range.Kvs
            : throw new InvalidDataException("the transaction has not deleted what it read");
    }
}
