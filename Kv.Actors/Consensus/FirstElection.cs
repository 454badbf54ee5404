namespace Kv.Actors.Replication;

/// <summary>
/// Shortens the wait for the first election after a start, as etcd does: once two other members are connected, two heartbeat
/// intervals are enough to learn whether there is a leader.
/// </summary>
/// <param name="isShortened">Whether the wait is shortened at all.</param>
/// <param name="electionTicks">Ticks of an election timeout.</param>
/// <param name="tickInterval">Time between two ticks.</param>
internal sealed class FirstElection(bool isShortened, int electionTicks, TimeSpan tickInterval)
{
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(5);

    private bool _isOver = !isShortened;
    private int _ticks;

    /// <summary>Counts a tick and returns the number of ticks that may be skipped.</summary>
    /// <param name="isDecided">Whether this member knows a leader or is a candidate.</param>
    /// <param name="connected">Number of other members connected.</param>
    /// <returns>The number of ticks by which the election may be brought forward; usually 0, and always 0 after the first seconds.</returns>
    public int Tick(bool isDecided, int connected)
    {
        if (_isOver)
        {
            return 0;
        }

        _isOver = ++_ticks * tickInterval >= MaxWait || isDecided;
        if (_isOver || connected < 2)
        {
            return 0;
        }

        return Skip(_ticks);
    }

    /// <summary>
    /// Returns the number of ticks that an initial member may skip after waiting for the others, since it would have heard of any leader by then.
    /// </summary>
    public int SkipAfterBootstrap() => _isOver ? 0 : Skip(0);

    private int Skip(int waited)
    {
        _isOver = true;
        return Math.Max(0, electionTicks - 2 - waited);
    }
}
