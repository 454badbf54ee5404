using Kv.Persistence.Checkpoint;

namespace Kv.Actors.Snapshots;

/// <summary>Whether a checkpoint is wanted, and whether one is being written.</summary>
public enum CheckpointPhase
{
    /// <summary>No checkpoint is due or being written.</summary>
    Idle,

    /// <summary>A checkpoint is due.</summary>
    Due,

    /// <summary>A checkpoint is being written.</summary>
    Writing,

    /// <summary>A checkpoint is being written, and another one of a later state is due.</summary>
    WritingAndDue,
}

/// <summary>Decides when a checkpoint is written: one at a time, when the log has grown enough or on request.</summary>
/// <remarks><code>
///         log has grown, or requested          Begin                    End
///   Idle ────────────────────────────► Due ──────────► Writing ─────────────────► Idle
///                                       ▲                 │ requested
///                                       └────── End ── WritingAndDue
/// </code>
/// A request that arrives while a checkpoint is being written waits for the next one, because the current one may lack the caller's latest writes.
/// A failed checkpoint is retried when the log has grown by the policy's minimum, then by twice as much, and so on up to the policy's
/// regular threshold. The disk may have been full only briefly, or may stay full.
/// <para>
/// The log between the two newest checkpoints is kept, and in data format 1 is as large as the state. So when the store is idle after a load, one more
/// checkpoint is written, which allows that log to be deleted. It needs a later entry, or it would only replace the newest checkpoint.
/// </para>
/// </remarks>
/// <param name="policy">Defines how much the log must grow between checkpoints.</param>
internal sealed class CheckpointScheduler(CheckpointPolicy policy)
{
    /// <summary>The store is idle if its log has grown by less than this fraction of the policy's minimum within <see cref="Rest"/>.</summary>
    private const int RestingPart = 64;
    private static readonly TimeSpan Rest = TimeSpan.FromSeconds(15);

    /// <summary>The time in which deleted files free their space, before a postponed checkpoint is tried again.</summary>
    private static readonly TimeSpan Postponement = TimeSpan.FromSeconds(1);

    private readonly List<TaskCompletionSource> _later = [];
    private readonly List<TaskCompletionSource> _served = [];
    private long _entries;
    private long _bytes;
    private long _keptBytes;                                   // size of the log between the two newest checkpoints
    private (TimeSpan Time, long Bytes) _watched;              // since the last check for idleness
    private TimeSpan _sinceLast;                               // since the end of the last checkpoint
    private int _failuresSinceCompaction;
    private int _failures;                                     // since the last successful checkpoint
    private bool _isPostponed;

    public CheckpointPhase Phase { get; private set; }

    /// <summary>Records applied entries, which may make a checkpoint due.</summary>
    /// <param name="bytes">The bytes that they have added to the store or the log, whichever is more.</param>
    /// <param name="stateBytes">The bytes that a checkpoint writes even if little has changed.</param>
    public void Applied(long entries, long bytes, long stateBytes)
    {
        _entries += entries;
        _bytes += bytes;
        _watched.Bytes += bytes;
        if (Phase != CheckpointPhase.Idle)
        {
            return;
        }

        // Each failure doubles the amount of log that must be written before the next attempt.
        var isRetryDue = _failures > 0 && _bytes >> (_failures - 1) >= policy.MinLogBytes;
        if (policy.IsDue(_bytes, stateBytes, _entries) || isRetryDue)
        {
            Phase = CheckpointPhase.Due;
        }
    }

    /// <summary>Records that time has passed, which may make a checkpoint due.</summary>
    /// <param name="time">The time since the last call.</param>
    /// <param name="wantedAfter">See <see cref="ICheckpointStore.WantedAfter"/>. Each failed checkpoint adds to it, up to eight minutes.</param>
    public void Passed(TimeSpan time, TimeSpan? wantedAfter = null)
    {
        _sinceLast += time;
        if (Phase == CheckpointPhase.Idle && _sinceLast >= DelayFor(wantedAfter))
        {
            Phase = CheckpointPhase.Due;
        }

        _watched.Time += time;
        if (_watched.Time < Rest)
        {
            return;
        }

        var isResting = _watched.Bytes < policy.MinLogBytes / RestingPart;
        var keepsMuchLog = _keptBytes >= (2 * policy.MinLogBytes) + _bytes;
        if (Phase == CheckpointPhase.Idle && _entries > 0 && isResting && keepsMuchLog)
        {
            Phase = CheckpointPhase.Due;
        }

        _watched = default;
    }

    /// <summary>Records that a compaction has finished. It may free the space that failed checkpoints lacked, so the next one does not wait longer.</summary>
    public void Compacted() => _failuresSinceCompaction = 0;

    /// <summary>Requests a checkpoint, regardless of the policy.</summary>
    /// <param name="done">Completes once the checkpoint is on disk, or fails with an <see cref="IOException"/>; null if the caller does not wait.</param>
    public void Ask(TaskCompletionSource? done = null)
    {
        if (done is not null)
        {
            _later.Add(done);
        }

        Phase = Phase is CheckpointPhase.Idle or CheckpointPhase.Due ? CheckpointPhase.Due : CheckpointPhase.WritingAndDue;
    }

    /// <summary>Begins the due checkpoint, with the newest state.</summary>
    /// <exception cref="InvalidOperationException">No checkpoint is due.</exception>
    public void Begin()
    {
        if (Phase != CheckpointPhase.Due)
        {
            throw new InvalidOperationException($"a checkpoint was begun while {Phase}");
        }

        Phase = CheckpointPhase.Writing;
        _isPostponed = false;
        _keptBytes = _bytes;
        _entries = 0;
        _bytes = 0;
        _served.AddRange(_later);
        _later.Clear();
    }

    /// <summary>Records that the checkpoint has found no room, and that files are being deleted. It is due again in a second, and its callers wait.</summary>
    public void Postpone()
    {
        _later.AddRange(_served);
        _served.Clear();
        Phase = CheckpointPhase.Idle;
        _isPostponed = true;
        _sinceLast = TimeSpan.Zero;
    }

    /// <summary>Records that the checkpoint was written, or has failed.</summary>
    /// <param name="isStored">Whether it was written.</param>
    /// <param name="reason">The reason of a failure for the callers; null refers them to the log.</param>
    public void End(bool isStored, string? reason = null)
    {
        foreach (var done in _served)
        {
            if (isStored)
            {
                done.TrySetResult();
            }
            else
            {
                done.TrySetException(new IOException($"The checkpoint could not be written; {reason ?? "the log names the reason"}."));
            }
        }

        _served.Clear();
        _sinceLast = TimeSpan.Zero;
        if (isStored)
        {
            _failures = 0;
        }
        else
        {
            _failures = Math.Min(_failures + 1, 32);
            _keptBytes = 0;
        }

        _failuresSinceCompaction = Math.Min(_failuresSinceCompaction + 1, _failures);
        Phase = Phase == CheckpointPhase.WritingAndDue ? CheckpointPhase.Due : CheckpointPhase.Idle;
    }

    /// <summary>Cancels all requests, because no more checkpoints will be written.</summary>
    public void Stop()
    {
        foreach (var done in _served.Concat(_later))
        {
            done.TrySetCanceled();
        }
    }

    /// <summary>The time from the end of the last checkpoint until the next one is due, or null if none is wanted.</summary>
    private TimeSpan? DelayFor(TimeSpan? wantedAfter) => _isPostponed ? Postponement : wantedAfter + (Rest * _failuresSinceCompaction);
}
