using Kv.Persistence.Incremental;
using Kv.Persistence.Io;

namespace Kv.Actors.Snapshots;

/// <summary>Makes room for checkpoints on a full disk, or says how many bytes the operator must free. Thread-safe.</summary>
/// <remarks>
/// A dead segment is deleted only after a manifest without it is durable, and that manifest needs segments with all newer records. A manifest of the old
/// state without the dead records would not do, because the log's entries give other results on it. So a member can free only what the older checkpoint holds.
/// </remarks>
/// <param name="files">The directory of checkpoints.</param>
/// <param name="persistenceId">The persistence id of the Raft actor.</param>
internal sealed class CheckpointRoom(SegmentDirectory files, string persistenceId)
{
    private volatile bool _hasFailed, _isFreeing;
    private volatile string? _whyNoRewrite;

    /// <summary>The size of the log's next file. It is part of every figure, because the log may be the first to take the freed space.</summary>
    public long LogFileBytes { get; set; }

    /// <summary>Whether a checkpoint has found the disk full, and none has succeeded since.</summary>
    public bool HasFailed => _hasFailed;

    /// <summary>Whether space is short, and another checkpoint may give some back.</summary>
    public bool WantsCheckpoint => _hasFailed || _isFreeing;

    /// <summary>Why the newest checkpoint has left dead records that only the operator can make room to remove; null if it has not.</summary>
    public string? WhyNoRewrite => _whyNoRewrite;

    /// <summary>Returns the sentence that tells the operator how much to free.</summary>
    /// <param name="neededBytes">The free space that is needed, without the log's next file.</param>
    public string AskFor(long neededBytes) => FreeSpaceAdvice.For(neededBytes + LogFileBytes, files.Disk.Space(files.Path));

    /// <summary>Records a checkpoint that has succeeded, after the files that it made obsolete were deleted.</summary>
    /// <param name="isFreeing">Whether space is short, and the next checkpoint frees some or has more room.</param>
    /// <param name="neededBytes">The free space that the rewrites need for which it had no room; 0 if there are none.</param>
    public void Saved(bool isFreeing, long neededBytes)
    {
        _hasFailed = false;
        _isFreeing = isFreeing;
        _whyNoRewrite = isFreeing || neededBytes == 0
            ? null
            : $"no space left on the device that holds {files.Path} to rewrite the segments that have compacted records. {AskFor(neededBytes)}";
    }

    /// <summary>Gives up the older checkpoint after a new one has found the disk full, and measures what is missing. It blocks on the disk.</summary>
    /// <param name="checkpoint">The checkpoint. No other may be in progress.</param>
    /// <param name="full">Its failure.</param>
    public Shortage Failed(IMeasuredCheckpoint checkpoint, DiskFullException full)
    {
        _hasFailed = true;
        var hasReplacedOlder = false;
        var obstacle = "";
        try
        {
            hasReplacedOlder = FallbackCheckpoint.Replace(files, persistenceId);
        }
        catch (IOException failure)
        {
            obstacle = failure is DiskFullException ? "" : $". The older checkpoint could not be replaced: {failure.Message}";
        }

        var advice = AskFor(checkpoint.MeasureRoom());
        return new Shortage($"no space left on the device that holds {full.Path}: free some space. {advice}{obstacle}", hasReplacedOlder);
    }

    /// <summary>The result of <see cref="Failed"/>.</summary>
    /// <param name="Reason">The message for the operator, with the bytes to free.</param>
    /// <param name="HasReplacedOlder">Whether all checkpoints have the newest state, so that the log and the snapshots up to it can be deleted.</param>
    public sealed record Shortage(string Reason, bool HasReplacedOlder);
}
