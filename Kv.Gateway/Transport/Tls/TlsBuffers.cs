using Kv.Actors.Model;

namespace Kv.Gateway.Tls;

/// <summary>Charges OpenSSL's two buffers to a client when they grow. They never shrink. One reader and one writer may call it at once.</summary>
internal sealed class TlsBuffers(ClientAccount client) : IDisposable
{
    /// <summary>The handshake has already made room for records of this size.</summary>
    private const int SmallBytes = 2048;

    private readonly Lock _gate = new();
    private int _receivedBytes;                                // since the last write, because a record may arrive in small pieces
    private bool _hasInput;
    private bool _hasOutput;
    private bool _isDisposed;

    /// <summary>Whether further reads need not be reported.</summary>
    public bool HasInput => _hasInput;

    public void Received(int bytes)
    {
        if (Interlocked.Add(ref _receivedBytes, bytes) > SmallBytes)
        {
            Charge(ref _hasInput);
        }
    }

    public void Sent(int bytes)
    {
        Volatile.Write(ref _receivedBytes, 0);
        if (bytes > SmallBytes && !_hasOutput)
        {
            Charge(ref _hasOutput);
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        using var locked = _gate.EnterScope();
        _isDisposed = true;
        Release(ref _hasInput);
        Release(ref _hasOutput);
    }

    private void Charge(ref bool isCharged)
    {
        using var locked = _gate.EnterScope();
        if (!isCharged && !_isDisposed)
        {
            isCharged = client.TryTake(MemoryCost.TlsBuffer, isExempt: true);
        }
    }

    private void Release(ref bool isCharged)
    {
        if (isCharged)
        {
            isCharged = false;
            client.Release(MemoryCost.TlsBuffer);
        }
    }
}
