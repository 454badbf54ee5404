namespace Kv.Actors.Backups;

/// <summary>
/// Throttles a backup with pauses, so that it uses a fifth of one CPU and of the disk's time while the store is busy. An idle store causes no pauses.
/// </summary>
/// <param name="clock">Measures the work.</param>
/// <param name="appliedIndex">Returns the store's applied index.</param>
internal sealed class BackupPace(TimeProvider clock, Func<ulong> appliedIndex)
{
    private const int PausePerWork = 4, BusyEntriesPerSecond = 2000;
    private static readonly TimeSpan _shortestWork = TimeSpan.FromMilliseconds(20), _longestPause = TimeSpan.FromSeconds(5);

    private (long Time, ulong Index) _began = (clock.GetTimestamp(), appliedIndex());

    /// <summary>Counts work from now on.</summary>
    public void Restart() => _began = (clock.GetTimestamp(), appliedIndex());

    /// <summary>Returns the pause that is due for the work done since the last pause; zero for none.</summary>
    public TimeSpan Due()
    {
        var worked = clock.GetElapsedTime(_began.Time);
        return worked >= _shortestWork && appliedIndex() - _began.Index >= BusyEntriesPerSecond * worked.TotalSeconds
            ? TimeSpan.FromTicks(Math.Min((worked * PausePerWork).Ticks, _longestPause.Ticks))
            : TimeSpan.Zero;
    }

    /// <summary>Blocks the calling thread for the pause that is due.</summary>
    public void Pause()
    {
        if (clock.GetElapsedTime(_began.Time) >= _shortestWork)
        {
            Task.Delay(Due(), clock).GetAwaiter().GetResult();
            Restart();
        }
    }
}
