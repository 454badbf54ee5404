using Kv.Gateway.Http;
using Kv.Gateway.Http2;

namespace Kv.Gateway.ZooKeeper;

/// <summary>Charges the frames of a ZooKeeper connection, and lets a large request wait for its memory. Thread-safe.</summary>
/// <remarks>The reservation for a large request covers the connection's frames until the request is answered, so that they are not charged twice.</remarks>
internal sealed class FrameMemory(ClientMemory client, TimeProvider clock)
{
    /// <summary>A write is held as a frame and as a log entry.</summary>
    private const int Copies = 2;

    private readonly Lock _gate = new();
    private readonly MemoryCharge _uncovered = new(client);
    private Upload? _upload;
    private bool _isReceiving;
    private long _heldBytes;

    /// <summary>Accounts for frames; a negative number releases them.</summary>
    public void Hold(long bytes)
    {
        lock (_gate)
        {
            _heldBytes += bytes;
            Charge();
        }
    }

    /// <summary>Waits until the rest of a large request may be read; false after a timeout. Later calls for the same request return at once.</summary>
    public async ValueTask<bool> BeginReceiveAsync(int frameBytes)
    {
        Upload? upload;
        lock (_gate)
        {
            if (_isReceiving)
            {
                return true;
            }

            EndUpload();
            Charge();
            _isReceiving = true;
            upload = _upload = client.TryBeginUpload((long)Copies * frameBytes);
            Charge();
        }

        // The client's pings are behind the request, so a longer wait would endanger its session.
        var began = clock.GetTimestamp();
        while (upload is { Admitted.IsCompleted: false } && clock.GetElapsedTime(began) < ResponseMemory.WaitTimeout)
        {
            client.PassSlowUploads();
            await upload.Admitted.WaitAsync(UploadQueue.SlowAfter, clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        if (upload is { Admitted.IsCompleted: true })
        {
            return true;
        }

        client.ReportRefusal();
        return false;
    }

    /// <summary>Reports that a request is complete, or that the input has ended. Only the connection's reader calls it.</summary>
    public void EndReceive()
    {
        if (!_isReceiving)
        {
            return;
        }

        lock (_gate)
        {
            _isReceiving = false;
            Charge();
        }
    }

    private void Charge()
    {
        if (!_isReceiving && _heldBytes <= Upload.FirstBytes)
        {
            EndUpload();
        }

        _uncovered.Set(Math.Max(0, _heldBytes - (_upload?.Bytes ?? 0)));
    }

    private void EndUpload()
    {
        _upload?.Dispose();
        _upload = null;
    }
}
