namespace Kv.Gateway.Http2;

internal enum KeepAliveState
{
    /// <summary>The client has sent something recently.</summary>
    Alive,

    /// <summary>The client has been idle too long: send a ping now.</summary>
    SendPing,

    /// <summary>A ping is awaiting its reply.</summary>
    PingSent,

    /// <summary>The ping was not answered in time: the client is gone.</summary>
    TimedOut,
}

/// <summary>Decides when an idle client is pinged, and when it is disconnected.</summary>
/// <param name="interval">Idle time after which the client is pinged; infinite for never.</param>
/// <param name="timeout">How long to wait for any data after that ping; infinite for no limit.</param>
internal sealed class KeepAlive(TimeSpan interval, TimeSpan timeout, TimeProvider clock)
{
    private KeepAliveState _state;
    private long _heard = clock.GetTimestamp();
    private long _pinged;

    /// <summary>Records that something came from the client.</summary>
    public void Heard() => Volatile.Write(ref _heard, clock.GetTimestamp());

    /// <summary>Returns the state at this time; called by one timer, about once a second.</summary>
    public KeepAliveState Check()
    {
        var heard = Volatile.Read(ref _heard);
        if (_state != KeepAliveState.Alive && heard < _pinged)
        {
            return _state = timeout != Timeout.InfiniteTimeSpan && clock.GetElapsedTime(_pinged) > timeout ? KeepAliveState.TimedOut : KeepAliveState.PingSent;
        }

        if (interval == Timeout.InfiniteTimeSpan || clock.GetElapsedTime(heard) < interval)
        {
            return _state = KeepAliveState.Alive;
        }

        _pinged = clock.GetTimestamp();
        return _state = KeepAliveState.SendPing;
    }
}
