namespace Kv.Gateway.Http2;

/// <summary>States of a connection's keep-alive.</summary>
internal enum KeepAliveState
{
    /// <summary>The client was heard of lately.</summary>
    Alive,

    /// <summary>The client has been silent for long: a ping is to be sent now.</summary>
    SendPing,

    /// <summary>A ping is under way.</summary>
    PingSent,

    /// <summary>The ping was not answered in time: the client is gone.</summary>
    TimedOut,
}

/// <summary>Decides when a silent client is pinged, and when it is given up.</summary>
/// <param name="interval">Silence after which the client is pinged; infinite for never.</param>
/// <param name="timeout">Wait for anything from the client after that; infinite for ever.</param>
/// <param name="clock">Its timestamps are the time.</param>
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
