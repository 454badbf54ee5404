using Grpc.Core;
using Mvccpb;

namespace Kv.Load.Capacity.Loads;

/// <summary>Stores values of 10 kB, and gets them all in one response. The amount is in MB, and is the same in each run of one instance.</summary>
internal abstract class LargeResponse(LoadClient client, string name) : MemoryLoad(client)
{
    private const int ValuesPerMegabyte = 100, ValueBytes = 1_000_000 / ValuesPerMegabyte;
    private int _deletions;

    /// <summary>The number of keys that certainly exist below <see cref="Prefix"/>.</summary>
    private int _stored;

    /// <summary>It changes with each deletion, because one that has timed out may still be applied.</summary>
    private KeyPrefix Prefix => new($"{name}/{_deletions}/");

    public override async Task PrepareAsync(int amount)
    {
        var count = amount * ValuesPerMegabyte;
        await Client.FillAsync(_stored, count, Prefix.Key, ValueBytes, batch: 10);
        _stored = count;
    }

    public override async Task RunAsync(int amount)
    {
        await PrepareAsync(amount);
        var (prefix, count) = (Prefix, _stored);
        var found = await FetchAsync(prefix);
        Require(found.Count == count, $"{found.Count} of {count} values");
        Require(found.Index().All(each => each.Item.Key == prefix.Key(each.Index) && IsIntact(each.Item)), "a key or value differs");
    }

    public override async Task CheckStoredAsync(LoadClient reader)
    {
        Require(await reader.CountAsync(Prefix) >= _stored, "values are missing");
        await reader.CheckValuesAsync(Prefix, ValueBytes);
    }

    protected abstract Task<IReadOnlyList<KeyValue>> FetchAsync(KeyPrefix prefix);

    /// <summary>Awaits a call that deletes all the keys. If it is refused, they must still exist.</summary>
    protected async Task<T> AwaitDeletionAsync<T>(AsyncUnaryCall<T> call)
    {
        var (prefix, count) = (Prefix, _stored);
        _deletions++;
        _stored = 0;
        try
        {
            return await call;
        }
        catch (RpcException failure) when (Ending.IsRefusal(failure))
        {
            Require(await Client.CountAsync(prefix) == count, "a refused request has deleted its keys");
            throw;
        }
    }
}
