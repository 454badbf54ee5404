using Etcdserverpb;

namespace Kv.Load.Capacity.Loads;

/// <summary>Keys with one small version each.</summary>
internal sealed class KeyLoad(LoadClient client) : MemoryLoad(client)
{
    private const int ValueBytes = 100;
    private readonly KeyPrefix _prefix = new("keys/");
    private int _count;

    public override async Task RunAsync(int amount)
    {
        await Client.FillAsync(_count, amount, _prefix.ScatteredKey, ValueBytes, batch: 100);
        _count = amount;
    }

    public override async Task CheckStoredAsync(LoadClient reader)
    {
        Require(await reader.CountAsync(_prefix) >= _count, "keys are missing");
        foreach (var number in Sample(_count))
        {
            var response = await reader.Store.RangeAsync(new RangeRequest { Key = _prefix.ScatteredKey(number) }, reader.Options);
            Require(response.Kvs is [var found] && IsIntact(found), "a key has lost its value");
        }

        await reader.CheckValuesAsync(_prefix, ValueBytes);
    }
}
