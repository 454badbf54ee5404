namespace Kv.Gateway.Http2;

/// <summary>The flow-control window for receiving on a connection. It shrinks while many calls are refused at their headers. Thread-safe.</summary>
/// <remarks>
/// Headers are not flow-controlled. With a small window they overtake the data, and the client drops the data of a refused call instead of sending it.
/// Receiving that data would be most of the cost of a refusal.
/// </remarks>
internal sealed class ConnectionWindow
{
    public const int SmallBytes = 128 * 1024;

    /// <summary>The window is small from this score on. A refused call adds two, and an accepted one takes one off.</summary>
    private const int ManyRefusals = 128, MaxScore = (4 * ManyRefusals) - 1;

    private readonly Lock _gate = new();
    private int _size = Http2ConnectionLimits.ConnectionWindow;
    private int _left = Http2ConnectionLimits.ConnectionWindow;
    private int _consumed;
    private volatile int _score;                               // a lost update does no harm

    /// <summary>Whether calls were refused in the last few seconds, and few were accepted since.</summary>
    public bool HasRefusals => _score > 0;

    private int WantedBytes => _score >= ManyRefusals ? SmallBytes : Http2ConnectionLimits.ConnectionWindow;

    public void CountCall(bool isRefused) => _score = Math.Clamp(_score + (isRefused ? 2 : -1), 0, MaxScore);

    /// <summary>Forgets old refusals. Call it once a second, and then <see cref="Consume"/>, because an idle stream may hold most of a small window.</summary>
    public void Decay() => _score /= 2;

    /// <summary>Records received bytes; false when they exceed the window.</summary>
    public bool TryReceive(int length) => Interlocked.Add(ref _left, -length) >= 0;

    /// <summary>Records consumed bytes. The window is replenished once half of it is consumed, and shrinks by not being replenished.</summary>
    /// <returns>The increment to send in WINDOW_UPDATE now; 0 for none yet.</returns>
    public int Consume(int length)
    {
        var wanted = WantedBytes;
        if (Interlocked.Add(ref _consumed, length) < _size / 2 && wanted <= _size)
        {
            return 0;
        }

        using var locked = _gate.EnterScope();
        var open = _size - Interlocked.Exchange(ref _consumed, 0);
        _size = Math.Max(open, wanted);
        var more = _size - open;
        Interlocked.Add(ref _left, more);
        return more;
    }
}
