using Kv.Actors.Model;

namespace Kv.Actors.Peers;

/// <summary>The sender's view of one snapshot transfer: the offset that the receiver has acknowledged, and the chunks in flight.</summary>
/// <remarks>
/// The receiver acknowledges each new chunk with the number of contiguous bytes that it has. A duplicate acknowledgement indicates a loss, and everything from
/// that offset is resent. The file may still be growing: full chunks are sent as they become available, and the rest and the tail once it is complete.
/// <code>
///  10 bytes, chunk 2, window 4      Acknowledge(0)   send 0, 2
///                                   Acknowledge(2)   send 4
///                                   Acknowledge(2)   2 was lost: send 2, 4
///                                   Acknowledge(10)  send the tail, at 10
/// </code>
/// </remarks>
/// <param name="chunkBytes">Bytes of a chunk.</param>
/// <param name="windowBytes">Maximum number of bytes in flight.</param>
/// <param name="now">The start time.</param>
internal sealed class SnapshotSendWindow(int chunkBytes, long windowBytes, MonotonicTime now)
{
    private static readonly TimeSpan RewindPause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan StalePause = TimeSpan.FromMilliseconds(500);
    private MonotonicTime _rewoundAt = new(long.MinValue / 2);
    private long _there;
    private long _sent;
    private bool _whole;
    private bool _tailSent;

    /// <summary>Start time of the transfer.</summary>
    public MonotonicTime Started { get; } = now;

    /// <summary>Time at which the receiver last acknowledged more than before.</summary>
    public MonotonicTime ProgressAt { get; private set; } = now;

    /// <summary>Time at which the receiver was last heard from.</summary>
    public MonotonicTime HeardAt { get; private set; } = now;

    /// <summary>Number of bytes that the receiver has.</summary>
    public long Acknowledged { get; private set; } = -1;

    /// <summary>Records that more of the snapshot is available.</summary>
    /// <param name="body">The total number of bytes, and whether only the tail follows them.</param>
    public void Grow((long Bytes, bool IsWhole) body) => (_there, _whole) = (Math.Max(_there, body.Bytes), _whole || body.IsWhole);

    /// <summary>Records that the receiver has everything up to <paramref name="offset"/> and wants what follows.</summary>
    public void Acknowledge(long offset, MonotonicTime at)
    {
        HeardAt = at;
        if (offset < 0 || offset > _there || (offset < Acknowledged && at.Since(ProgressAt) < StalePause))
        {
            return;                                            // a late acknowledgement; a receiver that restarted will repeat it
        }

        var (repeated, restarted) = (offset == Acknowledged && at.Since(_rewoundAt) >= RewindPause, offset < Acknowledged);
        if (offset > Acknowledged || restarted)
        {
            ProgressAt = at;
        }

        if (repeated || restarted || offset > _sent)
        {
            (_sent, _tailSent) = (offset, false);              // some or all data was lost, or the receiver has more than this sender sent
            _rewoundAt = at;
        }

        Acknowledged = offset;
    }

    /// <summary>Returns the next chunk to send, if there is one and the window has room.</summary>
    /// <param name="offset">Offset of the chunk.</param>
    /// <param name="bytes">Length of the chunk; 0 for the tail.</param>
    public bool TryNext(out long offset, out int bytes)
    {
        (offset, bytes) = (_sent, (int)Math.Min(chunkBytes, _there - _sent));
        if (Acknowledged < 0 || _sent - Acknowledged >= windowBytes || _tailSent || (bytes < chunkBytes && !_whole))
        {
            return false;
        }

        _sent += bytes;
        _tailSent = bytes == 0;
        return true;
    }
}
