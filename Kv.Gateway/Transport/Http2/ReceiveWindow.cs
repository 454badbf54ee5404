namespace Kv.Gateway.Http2;

/// <summary>The bytes that a client may send until it is allowed more (RFC 9113, section 5.2), on a stream or on all.</summary>
/// <remarks>Thread-safe; to be used in place, not as a copy. The client is allowed more once half of the window was taken, not for each frame.</remarks>
/// <param name="bytes">Size of the window.</param>
internal struct ReceiveWindow(int bytes)
{
    private readonly int _enough = bytes / 2;
    private int _left = bytes;
    private int _consumed;

    /// <summary>Counts bytes that came; false when they are more than the client may send.</summary>
    public bool TryReceive(int length) => Interlocked.Add(ref _left, -length) >= 0;

    /// <summary>Counts bytes that nobody holds any longer.</summary>
    /// <returns>How many more the client is to be allowed now; 0 for none yet.</returns>
    public int Consume(int length)
    {
        if (Interlocked.Add(ref _consumed, length) < _enough)
        {
            return 0;
        }

        var more = Interlocked.Exchange(ref _consumed, 0);
        Interlocked.Add(ref _left, more);
        return more;
    }
}
