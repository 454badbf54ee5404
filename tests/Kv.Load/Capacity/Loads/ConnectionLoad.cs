namespace Kv.Load.Capacity.Loads;

/// <summary>Connections from one address, which each make a read and stay open.</summary>
internal sealed class ConnectionLoad(Func<LoadClient> connect) : MemoryLoad(connect())
{
    private const int AtOnce = 16;

    /// <summary>A check covers one connection in this many, and the next check their neighbours.</summary>
    private const int Stride = 16;

    private readonly List<LoadClient> _clients = [];
    private int _count;
    private int _checks;

    public override async Task RunAsync(int amount)
    {
        while (_clients.Count < amount)
        {
            _clients.Add(_clients.Count == 0 ? Client : connect());
        }

        await Concurrently.ForAsync(_count, amount, AtOnce, number => _clients[number].PingAsync());
        _count = amount;
    }

    public override async Task CheckHeldAsync()
    {
        _checks++;
        await Concurrently.ForAsync(0, _clients.Count / Stride, AtOnce, index => _clients[(index * Stride) + (_checks % Stride)].PingAsync());
        if (_clients.Exists(static each => each.HasReconnected))
        {
            throw new IOException("The server has closed an earlier connection.");
        }
    }

    public override void Dispose()
    {
        _clients.ForEach(static each => each.Dispose());
        base.Dispose();
    }
}
