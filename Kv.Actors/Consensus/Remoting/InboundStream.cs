namespace Kv.Actors.Remoting;

/// <summary>A stream that another member opened. This side only sends keep-alives over it.</summary>
/// <param name="head">The stream header, which identifies the sender.</param>
/// <param name="remote">Address and port that it comes from.</param>
/// <param name="reader">Reads it.</param>
/// <param name="ending">Cancelled to end the stream; disposed of with this object.</param>
internal sealed class InboundStream(PeerStreamHead head, string remote, Stream stream, PeerFrameReader reader, CancellationTokenSource ending) : IDisposable
{
    private const int MaxQuietChecks = 4;
    private readonly Lock _gate = new();
    private Task _writing = Task.CompletedTask;
    private int _quietChecks;
    private bool _isOver;

    public PeerStreamHead Head { get; } = head;

    public string Remote { get; } = remote;

    public CancellationToken Ended { get; } = ending.Token;

    /// <returns>Whether anything was read since the last call.</returns>
    public bool CheckTimeouts()
    {
        lock (_gate)
        {
            _quietChecks = reader.TakeHasRead() ? 0 : _quietChecks + 1;
            if (_isOver || !_writing.IsCompleted)
            {
                return _quietChecks == 0;
            }

            if (_quietChecks > MaxQuietChecks)
            {
                ending.Cancel();
                return false;
            }

            _writing = SendKeepAliveAsync();
            return _quietChecks == 0;
        }
    }

    public void End()
    {
        lock (_gate)
        {
            if (!_isOver)
            {
                _ = ending.CancelAsync();
            }
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _isOver = true;
            ending.Dispose();
        }
    }

    private async Task SendKeepAliveAsync()
    {
        try
        {
            await stream.WriteAsync(PeerFrame.Empty, Ended).ConfigureAwait(false);
        }
        catch (Exception broken) when (broken is IOException or OperationCanceledException or ObjectDisposedException or InvalidOperationException)
        {
            // The stream's reader detects the failure.
        }
    }
}
