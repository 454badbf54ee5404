using Google.Protobuf;
using Grpc.Core;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Protos.Etcdserverpb;
using Kv.Testing;

namespace Kv.Chaos.Pressure.Store;

/// <summary>Writes the keys and leases of a <see cref="StorePlan"/>.</summary>
internal sealed class StoreFiller(StorePlan plan, ChannelBase channel, CancellationToken cancellation)
{
    private const int PutsPerTxn = 128;

    private readonly KV.KVClient _kv = new(channel);

    /// <summary>Returns the store's revision. The plan is an estimate, so the store may be full before the end.</summary>
    public async Task<long> FillAsync()
    {
        var leases = new Lease.LeaseClient(channel);
        await ForAsync(plan.Leases, parallelism: 64, async number =>
            await leases.LeaseGrantAsync(new LeaseGrantRequest { ID = number + 1, TTL = 3600 }, cancellationToken: cancellation));
        for (var number = 0; number < Keys.LargeCount; number++)
        {
            await _kv.PutAsync(CreatePut(Keys.Large(number), plan.LargeValueBytes), cancellationToken: cancellation);
        }

        var txns = (plan.KeyCount + PutsPerTxn - 1) / PutsPerTxn;
        await ForAsync(txns * plan.Versions, parallelism: 4, txn => PutAsync(first: txn % txns * PutsPerTxn));
        var delete = new DeleteRangeRequest { Key = Keys.Stored(0, 0).ToBytes(), RangeEnd = Keys.Stored(plan.DeletedKeys, 0).ToBytes() };
        var deleted = await _kv.DeleteRangeAsync(delete, cancellationToken: cancellation);
        return deleted.Header.Revision;
    }

    private static PutRequest CreatePut(string key, int valueBytes) =>
        new() { Key = key.ToBytes(), Value = UnsafeByteOperations.UnsafeWrap(TestValues.Create(key, valueBytes)) };

    private static Task ForAsync(int count, int parallelism, Func<int, Task> run) =>
        Parallel.ForAsync(0, count, new ParallelOptions { MaxDegreeOfParallelism = parallelism }, async (number, _) => await run(number));

    private async Task PutAsync(int first)
    {
        var txn = new TxnRequest();
        for (var number = first; number < Math.Min(first + PutsPerTxn, plan.KeyCount); number++)
        {
            var put = CreatePut(Keys.Stored(number, plan.KeyLength), plan.ValueBytes);
            put.Lease = plan.HasLeasedKeys ? 1 + (number % plan.Leases) : 0;
            txn.Success.Add(new RequestOp { RequestPut = put });
        }

        try
        {
            await _kv.TxnAsync(txn, cancellationToken: cancellation);
        }
        catch (RpcException full) when (full.StatusCode == StatusCode.ResourceExhausted && plan.Fill > 0.9)
        {
            return;
        }
    }
}
