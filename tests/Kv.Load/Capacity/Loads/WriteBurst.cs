
namespace Kv.Load.Capacity.Loads;

/// <summary>Large puts that all start at once on one connection, as Kubernetes sends a burst of Secrets.</summary>
internal sealed class WriteBurst(LoadClient client) : MemoryLoad(client)
{
    private const int ValueBytes = 700_000;
    private readonly KeyPrefix _prefix = new("writes/");
    private int _started;
    private int _acknowledged;

    public override async Task RunAsync(int amount)
    {
        await Client.PingAsync();
        var numbers = Enumerable.Range(_started, amount);
        _started += amount;
        await Task.WhenAll(numbers.Select(PutAsync));
    }

    public override async Task CheckStoredAsync(LoadClient reader)
    {
        Require(await reader.CountAsync(_prefix) >= _acknowledged, "large values are missing");
        await reader.CheckValuesAsync(_prefix, ValueBytes);
    }

    private async Task PutAsync(int number)
    {
        await Client.PutAsync(_prefix.Key(number), ValueBytes);
        Interlocked.Increment(ref _acknowledged);
    }
}
