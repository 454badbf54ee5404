using Kv.Persistence.Threading;

namespace Kv.Persistence.Wal;

/// <summary>The options of a log. Defaults suit a node; <see cref="Validate"/> reports values out of bounds.</summary>
public sealed record WalOptions
{
    /// <summary>Size of a segment file in bytes. A record that needs more gets a segment of its own size.</summary>
    public long SegmentBytes { get; init; } = 64L << 20;

    /// <summary>Size of a new log's first segment in bytes: small, as a node waits for it to be filled before it can start.</summary>
    public long FirstSegmentBytes { get; init; } = 1L << 20;

    /// <summary>Size limit of a payload in bytes.</summary>
    public int MaxRecordBytes { get; init; } = WalRecord.MaxPayloadBytes;

    /// <summary>Limit of bytes that wait for the disk, beyond which callers wait inside <c>AppendAsync</c>. One record may exceed it.</summary>
    public int MaxQueuedBytes { get; init; } = 64 << 20;

    /// <summary>Whether the next segment is prepared in the background, so that the log never waits for a file to be filled.</summary>
    public bool PrepareAhead { get; init; } = true;

    /// <summary>
    /// Whether the thread that appends to an idle log writes and syncs itself instead of waking the writer thread. This saves two
    /// thread switches and blocks the caller for one sync, so it is only for dedicated threads.
    /// </summary>
    public bool WriteInline { get; init; }

    /// <summary>The size limit, including headers, for writes by <see cref="WriteInline"/>. A caller that writes more has other work to do meanwhile.</summary>
    public int InlineBytes { get; init; } = int.MaxValue;

    /// <summary>Called before each inline write: whether the caller's thread may wait for the disk now; null for always.</summary>
    public Func<bool>? MayWait { get; init; }

    /// <summary>
    /// Whether code that awaits an append continues on the writer thread between two commits. This saves a thread switch and delays
    /// the next commit, so the code must be short and must not wait. Otherwise it continues on the thread pool.
    /// </summary>
    public bool CompleteInline { get; init; }

    /// <summary>Identity for a log that does not exist yet, created by the caller so that the log needs no random numbers.</summary>
    public Guid NewLogId { get; init; }

    /// <summary>Identity of the log that must exist; null for any, or a new one where there is none.</summary>
    public Guid? Existing { get; init; }

    /// <summary>Clock for measuring syncs.</summary>
    public TimeProvider Clock { get; init; } = TimeProvider.System;

    /// <summary>Smallest size of a segment in bytes; tests use it to begin new ones often.</summary>
    public const long MinSegmentBytes = 512;

    /// <summary>Runs the log's work: on two threads of its own, or in steps.</summary>
    public BackgroundExecutor Executor { get; init; } = BackgroundExecutor.Threads;

    /// <summary>Checks the bounds.</summary>
    /// <exception cref="ArgumentException">Names the option, its bounds and its value.</exception>
    public void Validate()
    {
        Check(nameof(SegmentBytes), SegmentBytes, MinSegmentBytes, 1L << 40);
        Check(nameof(FirstSegmentBytes), FirstSegmentBytes, MinSegmentBytes, 1L << 40);
        Check(nameof(MaxRecordBytes), MaxRecordBytes, 1, WalRecord.MaxPayloadBytes);
        Check(nameof(MaxQueuedBytes), MaxQueuedBytes, 1, 512 << 20);
        Check(nameof(InlineBytes), InlineBytes, 0, int.MaxValue);
    }

    private static void Check(string name, long value, long min, long max)
    {
        if (value < min || value > max)
        {
            throw new ArgumentException($"{name} must be between {min} and {max}, not {value}");
        }
    }
}

/// <summary>Receives the log's events. Called on the log's own threads; must return quickly and not throw.</summary>
public interface IWalObserver
{
    /// <summary>Called when the log begins to wait for the disk, and when it has stopped; one or more <see cref="Committed"/> come in between.</summary>
    void WaitsForDisk(bool isWaiting);

    /// <summary>Called after each write and its sync.</summary>
    /// <param name="records">Records in the write.</param>
    /// <param name="bytes">Bytes written, headers and padding included.</param>
    /// <param name="write">Time the write took.</param>
    /// <param name="sync">Time the sync took.</param>
    void Committed(int records, int bytes, TimeSpan write, TimeSpan sync);

    /// <summary>Called when the log begins a new segment.</summary>
    void Rolled(long sequence, long sizeBytes);

    /// <summary>Called when an old segment was removed.</summary>
    void Removed(long sequence);

    /// <summary>Called when preparing the next segment or removing an old one failed. The log continues until it needs the space.</summary>
    void HousekeepingFailed(Exception error);

    /// <summary>Called when recording the log's synced end begins to fail. The log continues.</summary>
    void RecordingEndFailed(Exception error)
    {
        // Only the journal reports it.
    }

    /// <summary>Called once when a write or sync failed. The log accepts no more writes, and the process must stop.</summary>
    void Failed(Exception error);
}

/// <summary>The findings of opening a log.</summary>
/// <param name="Segments">Segment files.</param>
/// <param name="Records">Records replayed, the log's own included.</param>
/// <param name="Bytes">Their bytes.</param>
/// <param name="CutFile">The segment whose torn end was cut off; null if it ended cleanly.</param>
/// <param name="CutOffset">Offset of the cut.</param>
/// <param name="CutBytes">Bytes from the cut to the last byte that was not zero.</param>
/// <param name="CutReason">The problem found there.</param>
public sealed record WalRecovery(int Segments, long Records, long Bytes, string? CutFile, long CutOffset, long CutBytes, string? CutReason);

/// <summary>Receives the records of a replay.</summary>
/// <param name="position">Position of the record.</param>
/// <param name="type">Type of the record, 1..127: the log's own records are skipped.</param>
/// <param name="payload">Valid during the call.</param>
public delegate void WalVisitor(in WalPosition position, byte type, ReadOnlySpan<byte> payload);
