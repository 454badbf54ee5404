namespace Kv.Gateway.Http2;

/// <summary>The flow-control window for receiving on a stream (RFC 9113, section 5.2).</summary>
/// <remarks>Thread-safe. A mutable struct, so do not copy it. The window is replenished once half of it is consumed, not for each frame.</remarks>
/// <param name="bytes">Size of the window.</param>
/// <param name="firstBytes">Its size until it is first replenished.</param>
internal struct ReceiveWindow(int bytes, int firstBytes)
{
    private int _size = firstBytes;
    private int _left = firstBytes;
    private int _consumed;

    /// <summary>Records received bytes; false when they exceed the window.</summary>
    public bool TryReceive(int length) => Interlocked.Add(ref _left, -length) >= 0;

    /// <summary>Records consumed bytes.</summary>
    /// <returns>The increment to send in WINDOW_UPDATE now; 0 for none yet.</returns>
    public int Consume(int length)
    {
        if (Interlocked.Add(ref _consumed, length) < _size / 2)
        {
            return 0;
        }

        var growth = bytes - Interlocked.Exchange(ref _size, bytes);
        var more = growth + Interlocked.Exchange(ref _consumed, 0);
        Interlocked.Add(ref _left, more);
        return more;
    }
}
