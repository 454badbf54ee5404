using Etcdserverpb;

namespace Kv.Load.Capacity.Loads;

/// <summary>Small versions of a few keys, which are never compacted.</summary>
internal sealed class VersionLoad(LoadClient client) : MemoryLoad(client)
{
    private const int KeyCount = 100, ValueBytes = 100;
    private readonly KeyPrefix _prefix = new("versions/");
    private int _count;

    public override async Task RunAsync(int amount)
    {
        await Client.FillAsync(_count, amount, number => _prefix.Key(number % KeyCount), ValueBytes, batch: KeyCount);
        _count = amount;
    }

    public override async Task CheckStoredAsync(LoadClient reader)
    {
        var newest = await reader.Store.RangeAsync(new RangeRequest { Key = _prefix.Start, RangeEnd = _prefix.End }, reader.Options);
        Require(newest.Kvs.Sum(static each => each.Version) >= _count, "versions are missing");
        Require(newest.Kvs.All(IsIntact), "a value differs");
        foreach (var each in newest.Kvs)
        {
            var oldest = await reader.Store.RangeAsync(new RangeRequest { Key = each.Key, Revision = each.CreateRevision }, reader.Options);
            Require(oldest.Kvs is [{ Version: 1 } first] && IsIntact(first), "a key has lost its first version");
        }
    }
}
