namespace Kv.Actors.Replication;

/// <content>The end of a run: the last write to the log, after which the next start applies everything that this run has applied.</content>
internal sealed partial class RaftActor
{
    private RaftCommand.Stop? _stop;

    private void BeginStop(RaftCommand.Stop stop)
    {
        _stop = stop;
        IgnoreCommands();                                      // no further entry arrives or is committed, so the writes come to an end
        _core.WritesEveryCommit = true;
        Drain(urgent: true);
        EndStop();
    }

    /// <summary>Answers the stop once nothing is left to write.</summary>
    private void EndStop()
    {
        if (_stop is null || _writing)
        {
            return;
        }

        // A run that has not caught up after a crash cannot speak for the runs before it.
        var committed = _core.Log.Committed;
        var hasAllServed = _setup.Member.Status.ServedBefore <= committed;
        var record = _rollbackDetector.Record(_core) with { StoppedAt = hasAllServed ? committed : 0 };
        _stop.Done.TrySetResult(record);
    }
}
