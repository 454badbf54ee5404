namespace Kv.Actors.Replication;

/// <content>Sends the commit index to the followers if no further append carries it within two milliseconds.</content>
internal sealed partial class RaftActor
{
    private const string IdleTimer = "idle";

    /// <summary>A client that writes in a loop sends its next request within this time. The scheduler adds up to a millisecond.</summary>
    private static readonly TimeSpan _idleAfter = TimeSpan.FromMilliseconds(1);

    private bool _isIdleTimerRunning;

    private void UpdateIdleTimer()
    {
        var isNeeded = _core.WithholdsCommit();
        if (isNeeded == _isIdleTimerRunning)
        {
            return;
        }

        _isIdleTimerRunning = isNeeded;
        if (isNeeded)
        {
            Timers.StartSingleTimer(IdleTimer, RaftCommand.CheckIdle.Instance, _idleAfter);
        }
        else
        {
            Timers.Cancel(IdleTimer);
        }
    }

    private void AnnounceCommitIfIdle()
    {
        _isIdleTimerRunning = false;
        if (_core.WithholdsCommit())
        {
            _core.AnnounceCommit();
            Drain(urgent: true);
        }
    }
}
