namespace Kv.Gateway.Http2;

/// <summary>Delays the acknowledgement of grpc-go's bandwidth probe while a connection carries little data. Not thread-safe.</summary>
/// <remarks>
/// grpc-go sends this ping whenever it receives data and its last probe is acknowledged, so each single response or event would cost another round trip. It
/// counts the bytes until the acknowledgement, and enlarges its window if they fill two thirds of it. The window has 64 KiB or more, so an acknowledgement
/// after fewer than <see cref="EnoughBytes"/> changes nothing. The probe has no timeout; keep-alive pings have another payload.
/// </remarks>
internal sealed class BandwidthProbe(FrameWriter frames)
{
    public const int EnoughBytes = 32 * 1024;

    private long _sentBytes;                                   // since the last acknowledgement
    private bool _isWaiting;

    public static ReadOnlySpan<byte> Payload => [2, 4, 16, 16, 9, 14, 7, 7];

    /// <summary>Takes a probe from the client.</summary>
    public void Received()
    {
        Acknowledge();                                         // another client may send several at once
        _isWaiting = true;
        Sent(0);
    }

    /// <summary>Counts the payload of a DATA frame.</summary>
    public void Sent(int bytes)
    {
        _sentBytes += bytes;
        if (_sentBytes >= EnoughBytes)
        {
            Acknowledge();
        }
    }

    /// <summary>Acknowledges the probe that is waiting; false if there is none.</summary>
    public bool Acknowledge()
    {
        if (!_isWaiting)
        {
            return false;
        }

        frames.Write(FrameType.Ping, FrameFlags.Ack, 0, Payload);
        _isWaiting = false;
        _sentBytes = 0;
        return true;
    }
}
