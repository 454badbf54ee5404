using System.Runtime.CompilerServices;

namespace Kv.Gateway.Http2;

/// <content>Shares the threads with other connections, and measures for how long the input has waited.</content>
internal sealed partial class Http2Connection
{
    /// <summary>The requests, or the bytes, that end a turn. The socket's loop would keep the thread for as long as the client keeps sending.</summary>
    private const int TurnRequests = 64, TurnBytes = 2 * 1024 * 1024;

    /// <summary>After a turn with so many requests, the connection counts as busy.</summary>
    private const int BusyRequests = 3;

    private readonly InputDelay _delay;
    private QueuedInput _queued;
    private int _begunBeforeTurn;
    private long _bytesBeforeTurn, _bytesBeforeCheck;

    /// <summary>Whether the client has called an urgent method.</summary>
    public bool HasUrgentCalls { get; set; }

    /// <summary>For how long the request that is being read has waited, in the sockets and in the client.</summary>
    public TimeSpan InputAge => TimeSpan.FromTicks(Math.Max(_delay.Value.Ticks, _queued.AgeAt(_frameBytes).Ticks));

    private bool IsTurnOver => _begun - _begunBeforeTurn >= TurnRequests || _frameBytes - _bytesBeforeTurn >= TurnBytes;

    /// <summary>Begins a turn because new input has arrived. Returns whether the connection is busy, and must wait for it.</summary>
    private bool WakeUp()
    {
        var isBusy = _begun - _begunBeforeTurn >= BusyRequests || _receiveWindow.HasRefusals;
        _queued = default;
        BeginTurn();
        return isBusy;
    }

    private void BeginTurn()
    {
        _begunBeforeTurn = _begun;
        _bytesBeforeTurn = _frameBytes;
    }

    /// <param name="bufferedBytes">The input that has been read from the socket, and not processed.</param>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    private async ValueTask WaitForTurnAsync(long bufferedBytes)
    {
        var turn = (HasUrgentCalls ? _limits.UrgentReaders : _limits.BusyReaders).WaitAsync();
        if (turn.IsCompleted)
        {
            return;
        }

        var queued = _clock.GetTimestamp();
        await turn.ConfigureAwait(false);
        var wait = _queued.AgeAt(_frameBytes) + _clock.GetElapsedTime(queued);
        _queued = wait < InputDelay.Interval ? default : new QueuedInput(_frameBytes, bufferedBytes + _delay.SocketBytes, wait);
    }

    private void MeasureDelay(bool hasBufferedInput)
    {
        _delay.Check(_frameBytes - _bytesBeforeCheck, hasBufferedInput);
        _bytesBeforeCheck = _frameBytes;
        if (_delay.IsPingDue)
        {
            SendDelayPing();
        }
    }

    private void SendDelayPing()
    {
        var payload = new byte[InputDelay.PayloadBytes];
        if (_delay.TryBeginPing(payload))
        {
            Output.Send(frames => frames.Write(FrameType.Ping, FrameFlags.None, 0, payload));
            Output.Flush();
        }
    }
}
