namespace Kv.Actors.Requests;

/// <summary>Measures how long the log's current write has been waiting for the disk. Thread-safe.</summary>
internal sealed class DiskWait(TimeProvider clock)
{
    private long _since;

    /// <summary>Duration of the current write; zero when there is none.</summary>
    public TimeSpan Elapsed => Interlocked.Read(ref _since) is var since and not 0 ? clock.GetElapsedTime(since) : TimeSpan.Zero;

    /// <summary>Records that a write begins.</summary>
    public void Begin() => Interlocked.Exchange(ref _since, Math.Max(1, clock.GetTimestamp()));

    /// <summary>Records that the disk has answered.</summary>
    public void End() => Interlocked.Exchange(ref _since, 0);
}
