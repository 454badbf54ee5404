using Kv.Actors.Metrics;
using Kv.Actors.Mvcc;

namespace Kv.Actors.Replication;

/// <summary>A compaction in small steps, between which the store applies entries, and the requests that are answered at its end.</summary>
/// <remarks>
/// <code>
///  TryBegin ──► running ──Step: more──► running ──Step: none──► TakeWaiting
/// </code>
/// A compaction that is requested while one is running is merged into it.
/// </remarks>
/// <param name="stepRecords">History records that one step may examine.</param>
/// <param name="clock">Measures its duration.</param>
/// <param name="metrics">Counts what it removes.</param>
internal sealed class CompactionRun(int stepRecords, TimeProvider clock, NodeMetrics metrics)
{
    /// <summary>The step size for each new version. Examining and removing a version count one each, so a compaction is twice as fast as the writes.</summary>
    private const int RecordsPerNewVersion = 4;

    private readonly List<Proposal> _waiting = [];
    private long _started;
    private long _owedRecords;                                 // for the writes since the last step

    /// <summary>Whether more steps remain.</summary>
    public bool IsRunning { get; private set; }

    /// <summary>Duration of the last compaction.</summary>
    public TimeSpan Took { get; private set; }

    /// <summary>Begins, unless it runs already.</summary>
    /// <returns>Whether the caller is to take the first step.</returns>
    public bool TryBegin()
    {
        if (IsRunning)
        {
            return false;
        }

        (IsRunning, _started) = (true, clock.GetTimestamp());
        return true;
    }

    /// <summary>Removes the next records that the compaction has made superfluous.</summary>
    /// <param name="publish">Publishes the state without them; its duration counts as part of the step.</param>
    /// <returns>Whether there is more to do.</returns>
    public bool Step(MvccStore store, Action publish)
    {
        var (started, before) = (clock.GetTimestamp(), store.Stats.Records);
        IsRunning = store.CompactStep(stepRecords);
        _owedRecords = 0;
        publish();
        metrics.CompactedKeys.Add(before - store.Stats.Records);
        metrics.CompactionPause.Record(clock.GetElapsedTime(started).TotalMilliseconds);
        if (!IsRunning)
        {
            Took = clock.GetElapsedTime(_started);
            metrics.CompactionDuration.Record(Took.TotalMilliseconds);
            metrics.LastCompaction.Set(clock.GetUtcNow().ToUnixTimeSeconds());
        }

        return IsRunning;
    }

    /// <summary>Does work in proportion to the writes, if the steps alone are too slow. The next step reports the end if this reaches it.</summary>
    /// <param name="newVersions">The number of versions that the write has added.</param>
    public void KeepAhead(MvccStore store, long newVersions)
    {
        _owedRecords += newVersions * RecordsPerNewVersion;
        if (_owedRecords < Math.Min(stepRecords, MvccStore.DefaultCompactBudget))
        {
            return;
        }

        var before = store.Stats.Records;
        var records = Math.Min(_owedRecords, int.MaxValue);
        _owedRecords = 0;
        store.CompactStep((int)records);
        metrics.CompactedKeys.Add(before - store.Stats.Records);
    }

    /// <summary>Adds a request that is answered when the compaction has finished.</summary>
    public void AnswerAtEnd(Proposal request) => _waiting.Add(request);

    /// <summary>Takes the requests that wait for the compaction.</summary>
    public IReadOnlyList<Proposal> TakeWaiting()
    {
        Proposal[] taken = [.. _waiting];
        _waiting.Clear();
        return taken;
    }
}
