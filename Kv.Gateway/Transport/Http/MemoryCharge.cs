using Kv.Gateway.Http2;

namespace Kv.Gateway.Http;

/// <summary>The changing amount of a connection's memory that one response holds. Disposing it releases the memory.</summary>
/// <param name="memory">Null if the transport has no account.</param>
internal sealed class MemoryCharge(ClientMemory? memory) : IDisposable
{
    private long _bytes;

    public long Bytes => Volatile.Read(ref _bytes);

    public void Set(long bytes)
    {
        var growth = bytes - Interlocked.Exchange(ref _bytes, bytes);
        if (growth != 0)
        {
            memory?.Hold(growth);
        }
    }

    /// <inheritdoc/>
    public void Dispose() => Set(0);
}
