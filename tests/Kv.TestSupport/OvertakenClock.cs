namespace Kv.Testing;

/// <summary>A manual clock that stalls a thread right after it has read the time, while a later caller runs on another thread.</summary>
/// <remarks>Code that reads the time under its lock makes the later caller wait. Other code then uses a time that is older than the last one.</remarks>
internal sealed class OvertakenClock : TimeProvider
{
    private long _ticks = TimeSpan.TicksPerDay;
    private Action? _afterRead;

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp()
    {
        var ticks = Interlocked.Read(ref _ticks);
        Interlocked.Exchange(ref _afterRead, null)?.Invoke();
        return ticks;
    }

    public override DateTimeOffset GetUtcNow() => DateTimeOffset.UnixEpoch.AddTicks(GetTimestamp());

    public void Advance(TimeSpan time) => Interlocked.Add(ref _ticks, time.Ticks);

    /// <summary>Runs both calls to their end. The second begins <paramref name="delay"/> after the first has read the time.</summary>
    public void Overtake(Action stalled, TimeSpan delay, Action later)
    {
        var other = new Thread(() => later());
        _afterRead = () =>
        {
            Advance(delay);
            other.Start();
            SpinWait.SpinUntil(() => (other.ThreadState & (ThreadState.Stopped | ThreadState.WaitSleepJoin)) != 0);
        };
        stalled();
        other.Join();
    }
}
