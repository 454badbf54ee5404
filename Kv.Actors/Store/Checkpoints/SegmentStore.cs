using System.Globalization;
using System.Runtime.CompilerServices;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.Incremental;
using Kv.Persistence.Io;

namespace Kv.Actors.Snapshots;

/// <summary>A member's segments: which of them hold the store's records, which are damaged, and when they need another checkpoint. Thread-safe.</summary>
/// <param name="files">The directory of checkpoints.</param>
/// <param name="persistenceId">The persistence id of the Raft actor.</param>
/// <param name="limits">Sizes and rates.</param>
/// <param name="values">Moves values out of memory; null to leave them in place.</param>
internal sealed class SegmentStore(SegmentDirectory files, string persistenceId, StoreFileLimits limits, ValuePlacement? values)
{
    /// <summary>The time after a checkpoint at which another one frees space. Under load, the regular one comes first.</summary>
    private static readonly TimeSpan _reclaimDelay = TimeSpan.FromSeconds(5);

    /// <summary>The time after a checkpoint at which another one frees memory.</summary>
    private static readonly TimeSpan _shrinkDelay = TimeSpan.FromSeconds(1);

    /// <summary>The time after which a rewrite that found no room is tried again.</summary>
    private static readonly TimeSpan _roomDelay = TimeSpan.FromMinutes(5);

    private readonly ConditionalWeakTable<RemovalLog, SavedSegments> _saved = [];      // a leader's snapshot replaces the store, and with it the log
    private readonly Lock _gate = new();
    private readonly Lock _raising = new();                    // a checkpoint and a transfer may both be the first to need format 2
    private readonly HashSet<string> _damaged = [];
    private volatile SavedSegments _newest = SavedSegments.None;
    private volatile bool _hasFormat1Checkpoint, _olderHoldsSpace, _hasStopped;
    private long _lastRewrittenBytes, _rewrittenBytes, _manifestBytes;

    /// <summary>The directory.</summary>
    public SegmentDirectory Files => files;

    /// <summary>Sizes and rates.</summary>
    public StoreFileLimits Limits => limits;

    /// <summary>Moves values out of memory; null to leave them in place.</summary>
    public ValuePlacement? Values => values;

    /// <summary>The values that the member continues without. While it is null, every failed read stops the node.</summary>
    public LostValues? Lost { get; set; }

    /// <summary>The damaged files of the log; null while no values are read from the log.</summary>
    public DamagedLogFiles? DamagedLog => values?.Log?.DamagedFiles;

    /// <summary>Whether <see cref="Stop"/> was called.</summary>
    public bool HasStopped => _hasStopped;

    /// <summary>Decides which segments are rewritten.</summary>
    public SegmentPlanner Planner { get; } = new(limits.SegmentBytes);

    /// <summary>Handles a full disk.</summary>
    public CheckpointRoom Room { get; } = new(files, persistenceId);

    /// <summary>The segments of the newest checkpoint or received snapshot.</summary>
    public IReadOnlyList<SegmentInfo> Newest => _newest.Segments;

    /// <summary>Bytes of the segments that were rewritten since this member started.</summary>
    public long RewrittenBytes => Interlocked.Read(ref _rewrittenBytes);

    /// <summary>Size of the newest manifest: the part of the state that every checkpoint writes again.</summary>
    public long ManifestBytes => Interlocked.Read(ref _manifestBytes);

    /// <summary>The Raft index of the newest checkpoint.</summary>
    public ulong SavedIndex { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>Whether the newest checkpoint is a bbolt file with all keys.</summary>
    public bool HasFormat1Checkpoint { get => _hasFormat1Checkpoint; set => _hasFormat1Checkpoint = value; }

    /// <summary>Whether the directory has a format file, which etcd's directory lacks until it is taken over.</summary>
    public bool CanRaiseFormat => files.Disk.FileExists($"{MemberFolder}/{DataLayout.Format}");

    private string MemberFolder => files.Path[..Math.Max(0, files.Path.LastIndexOfAny(['/', Path.DirectorySeparatorChar]))];

    /// <summary>Finds the segments that an earlier root of the same store was saved to or loaded from.</summary>
    public SavedSegments? Find(MvccRoot root) => _saved.TryGetValue(root.Removals, out var saved) ? saved : null;

    /// <summary>Records the segments that hold a root.</summary>
    public void Adopt(MvccRoot root, SavedSegments saved)
    {
        _saved.AddOrUpdate(root.Removals, saved);
        _newest = saved;
    }

    /// <summary>Makes the next checkpoint of a store write all records.</summary>
    public void Forget(MvccRoot root) => _saved.Remove(root.Removals);

    /// <summary>Records a durable checkpoint.</summary>
    /// <param name="root">Its state.</param>
    /// <param name="saved">Its segments.</param>
    /// <param name="written">Names of the segments that it wrote.</param>
    /// <param name="rewrittenBytes">Bytes of those that replace older segments.</param>
    /// <param name="manifestBytes">See <see cref="ManifestBytes"/>.</param>
    public void Saved(MvccRoot root, SavedSegments saved, IEnumerable<string> written, long rewrittenBytes, long manifestBytes)
    {
        Adopt(root, saved);
        root.Removals.DropBefore(root.RemovalCount);
        Lost?.Saved(root);
        DamagedLog?.CheckpointSaved();
        HasFormat1Checkpoint = false;
        Interlocked.Exchange(ref _manifestBytes, manifestBytes);
        Interlocked.Exchange(ref _lastRewrittenBytes, rewrittenBytes);
        Interlocked.Add(ref _rewrittenBytes, rewrittenBytes);
        lock (_gate)
        {
            _damaged.ExceptWith(written);
            _damaged.IntersectWith(saved.Segments.Select(static segment => segment.Name));
        }
    }

    /// <summary>Deletes the segments that no manifest lists any more, after a checkpoint has succeeded or failed.</summary>
    /// <param name="isIdle">Whether the checkpoint has written no segment.</param>
    /// <returns>Whether space is short, and the next checkpoint frees some or has more room for rewrites.</returns>
    public bool EndCheckpoint(bool isIdle)
    {
        var deleted = files.EndCheckpoint();
        var newest = _newest;
        values?.FilesDeleted(deleted, newest.LiveWeight, isIdle, newest.IsShort || Room.WantsCheckpoint);
        CheckOlder();
        var hasGainedRoom = newest.LacksRoom && deleted > 0;
        return newest.IsShort && (_olderHoldsSpace || hasGainedRoom);
    }

    /// <summary>Checks whether the older checkpoint, or a snapshot that the next one removes, keeps files that the newest checkpoint does not need.</summary>
    public void CheckOlder()
    {
        var needed = Newest.Select(static segment => segment.Name).ToHashSet();
        var all = CheckpointFile.List(files.Disk, files.Path, persistenceId);
        var received = ReceivedManifest.List(files.Disk, files.Path).Where(snapshot => snapshot.Index <= SavedIndex).Select(static snapshot => snapshot.Path);
        var worthBytes = _newest.IsShort ? 1 : Planner.SmallBytes;
        var older = all.Skip(1).Select(static checkpoint => checkpoint.Path).Concat(received);
        _olderHoldsSpace = all is [{ HasSegments: true }, ..] && older.Any(path => HoldsSpace(path, needed, worthBytes));
    }

    /// <summary>Whether known damage needs a checkpoint. Until then, a start may be refused.</summary>
    public bool WantsRepair(MvccRoot root)
    {
        lock (_gate)
        {
            return _damaged.Count > 0 || Lost?.WantsCheckpoint(root) == true || DamagedLog?.WantCheckpoint == true;
        }
    }

    /// <summary>Implements <see cref="ICheckpointStore.WantedAfter"/> for a state that is saved as segments. O(1).</summary>
    public TimeSpan? WantedAfter(MvccRoot root)
    {
        if (WantsRepair(root))
        {
            return TimeSpan.Zero;
        }

        var saved = Find(root);
        if (values?.WantsCheckpoint(root, saved) == true)
        {
            return _shrinkDelay;
        }

        if (saved is null)
        {
            return HasFormat1Checkpoint ? TimeSpan.Zero : null;
        }

        var pause = TimeSpan.FromSeconds((double)Interlocked.Read(ref _lastRewrittenBytes) / limits.RewriteBytesPerSecond);
        var hasShrunk = root.FinishedCompactRevision == root.CompactRevision && saved.LiveWeight - root.Stats.RecordBytes >= Planner.SmallBytes;
        if (saved.HasRewritesLeft && pause > TimeSpan.Zero)
        {
            return pause;
        }

        var canReclaim = saved.HasRewritesLeft || hasShrunk || _olderHoldsSpace || Room.WantsCheckpoint;
        if (canReclaim)
        {
            return pause + _reclaimDelay;
        }

        return saved.LacksRoom ? _roomDelay : null;
    }

    /// <summary>Makes the next checkpoint write a segment again from the store. A value without another copy is lost: see <see cref="LostValues"/>.</summary>
    public void ReportDamage(string path)
    {
        lock (_gate)
        {
            _damaged.Add(Path.GetFileName(path));
        }
    }

    /// <summary>Whether damage was reported for a segment.</summary>
    public bool IsDamaged(SegmentInfo segment)
    {
        lock (_gate)
        {
            return _damaged.Count > 0 && _damaged.Contains(segment.Name);
        }
    }

    /// <summary>Opens a segment to read values from.</summary>
    public ValueFile OpenValues(SegmentInfo segment)
    {
        var opened = files.Open(segment);
        values?.OpenFiles.Track(opened);
        var file = new StoredValues(opened, this);
        return values?.OpenFiles.Add(file, segment.Bytes) ?? file;
    }

    /// <summary>Whether the value of a record is lost, so that its segment cannot be any better than it is.</summary>
    public bool IsLost(RecordId record) => Lost?.Contains(SavedSegments.RevisionOf(record)) == true;

    /// <summary>Stops the node, because it cannot continue without a value. A segment is marked for the next start, which verifies the log anyway.</summary>
    public void Stop(string path, IOException failure)
    {
        _hasStopped = true;
        try
        {
            if (path.EndsWith(SegmentInfo.Suffix, StringComparison.Ordinal))
            {
                files.MarkDamaged(path);
            }
        }
        catch (Exception unmarked) when (unmarked is IOException or UnauthorizedAccessException)
        {
            failure = new IOException($"{failure.Message}; this could not be recorded for the next start: {unmarked.Message}", failure);
        }

        values?.ReadFailed?.Invoke(failure);
    }

    /// <summary>Raises the directory to format 2, before it gets a manifest that older releases would overlook.</summary>
    public void RaiseFormat()
    {
        if (CanRaiseFormat)
        {
            lock (_raising)
            {
                DataDirectory.RaiseFormat(files.Disk, MemberFolder);
            }
        }
    }

    /// <summary>Says why the disk cannot take segments with all records of a store; null if it can.</summary>
    /// <param name="bytes">The size of the records.</param>
    /// <param name="manifestBytes">The size of the manifests, if that is not included.</param>
    public string? WhyNoRoom(long bytes, long manifestBytes = 0)
    {
        var room = LogReserve.Available(files.Disk, files.Path);
        if (room >= bytes)
        {
            return null;
        }

        var purpose = HasFormat1Checkpoint ? "the migration to data format 2" : "a checkpoint";
        var advice = Room.AskFor(LogReserve.FreeBytesFor(bytes) + manifestBytes);
        return string.Create(
            CultureInfo.InvariantCulture,
            $"no space left for {purpose}: it writes about {bytes} bytes, "
            + $"and the disk of {files.Path} has {room} beside the space for the log. {advice}; nothing has been changed");
    }

    /// <summary>Whether an older checkpoint keeps enough bytes on the disk to be worth replacing. True for format 1 and for a damaged manifest.</summary>
    private bool HoldsSpace(string path, HashSet<string> needed, long worthBytes)
    {
        if (!CheckpointFile.IsManifest(path) || files.TryReadManifest(path) is not { } listed)
        {
            return true;
        }

        var unneeded = listed.Where(segment => !needed.Contains(segment.Name));
        return unneeded.Sum(static segment => segment.Bytes) >= worthBytes;
    }
}
