using Kv.Actors.Model;

namespace Kv.Actors.Replication;

/// <content>Sends the commit index to the followers if no further append carries it within two milliseconds.</content>
internal sealed partial class RaftActor
{
    /// <summary>A client that writes in a loop sends its next request within this time. The timer adds up to a millisecond.</summary>
    private static readonly TimeSpan _idleAfter = TimeSpan.FromMicroseconds(750);

    private ulong _withheldCommit;
    private MonotonicTime _withheldSince;
    private bool _isIdleCheckQueued;

    private void NoteWithheldCommit()
    {
        if (!_core.WithholdsCommit())
        {
            return;
        }

        if (_withheldCommit != _core.Log.Committed)
        {
            _withheldCommit = _core.Log.Committed;
            _withheldSince = MonotonicTime.Now(_setup.Shared.Clock);
        }

        if (!_isIdleCheckQueued)
        {
            _isIdleCheckQueued = true;
            Timers.StartSingleTimer("idle", RaftCommand.CheckIdle.Instance, _timerResolution);
        }
    }

    private void AnnounceCommitIfIdle()
    {
        _isIdleCheckQueued = false;
        if (!_core.WithholdsCommit())
        {
            return;
        }

        if (MonotonicTime.Now(_setup.Shared.Clock).Since(_withheldSince) >= _idleAfter)
        {
            _core.AnnounceCommit();
        }

        Drain(urgent: true);
    }
}
