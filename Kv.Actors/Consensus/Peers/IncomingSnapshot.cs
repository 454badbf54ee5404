using Kv.Actors.Raft;
using Kv.Actors.Replication;
using Kv.Actors.Snapshots;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.GarbageCollection;
using Kv.Persistence.Threading;

namespace Kv.Actors.Peers;

/// <summary>Stages of an <see cref="IncomingSnapshot"/>.</summary>
internal enum IncomingStage
{
    /// <summary>Chunks are missing.</summary>
    Receiving,

    /// <summary>All chunks have arrived; the file is being verified, synced and renamed.</summary>
    Storing,

    /// <summary>The snapshot is complete and durable, under its final name.</summary>
    Stored,

    /// <summary>The file is closed, and nothing of the snapshot is in memory.</summary>
    Closed,
}

/// <summary>A bbolt snapshot that is being received from a leader: its file, and the state that is loaded from the chunks as they arrive.</summary>
/// <remarks>
/// <code>
///                     WriteAsync        StoreAsync        whole
///  OpenAsync ──► Receiving ──► Receiving ──► Storing ──────────► Stored
///                  │    ▲                      │ │
///                  │    └─── damaged: retry ───┘ └─ damaged for the third time ──► Closed
///                  └─ Dispose: the file stays, OpenAsync can resume it   ──► Closed
/// </code>
/// Syncing and loading run concurrently with the writing of further chunks. Callers make one call at a time.
/// </remarks>
internal sealed class IncomingSnapshot : IIncomingSnapshot
{
    private const int MaxFailures = 3;
    private const int MaxUnloaded = 32;                        // chunks
    private const long SyncBytes = 8 << 20;

    private readonly ReceivedSnapshots _snapshots;
    private readonly BackgroundExecutor _executor;
    private readonly string _path;
    private readonly long _aboutBytes;
    private readonly NoGcScope? _noGc;
    private IncomingSnapshotFile _file;
    private IncrementalSnapshotLoader? _loader;                // null if the transfer was resumed
    private List<ReadOnlyMemory<byte>> _unloaded = [];
    private Task _loading = Task.CompletedTask;
    private Task _syncing = Task.CompletedTask;                // awaited after the last chunk, which reports any failure
    private long _syncedTo;
    private int _failures;

    private IncomingSnapshot(ReceivedSnapshots snapshots, BackgroundExecutor executor, PeerMessage.SnapshotOffer offer, RaftMessage.InstallSnapshot message)
    {
        (_snapshots, _executor, Id, Message) = (snapshots, executor, offer.Id, message);
        (_path, _aboutBytes) = ($"{snapshots.Directory}/{NameOf(offer.Id)}", offer.AboutBytes);
        _file = IncomingSnapshotFile.Open(snapshots.Disk, _path);
        if (_file.Offset == 0)
        {
            (_loader, _noGc) = (CreateLoader(), NoGcScope.Begin(offer.AboutBytes));
        }
    }

    /// <inheritdoc/>
    public IncomingStage Stage { get; private set; }

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> Id { get; }

    /// <inheritdoc/>
    public RaftMessage.InstallSnapshot Message { get; set; }

    /// <inheritdoc/>
    public bool HasSegments => false;

    /// <inheritdoc/>
    public long Offset => _file.Offset;

    /// <summary>Whether chunks are being loaded into memory.</summary>
    public bool IsLoading => _loader is not null;

    /// <summary>Resumes an interrupted transfer or starts a new one, and removes partial files of other snapshots.</summary>
    /// <param name="snapshots">The directory of received snapshots.</param>
    /// <param name="executor">Runs file operations and loading.</param>
    /// <param name="offer">The leader's offer.</param>
    /// <param name="message">The message that Raft gets when the snapshot is complete.</param>
    /// <exception cref="IOException">The disk is full or failing.</exception>
    public static Task<IncomingSnapshot> OpenAsync(
        ReceivedSnapshots snapshots, BackgroundExecutor executor, PeerMessage.SnapshotOffer offer, RaftMessage.InstallSnapshot message) => executor.Run(
        "snapshot open",
        () =>
        {
            var (disk, name) = (snapshots.Disk, NameOf(offer.Id));
            foreach (var other in disk.List(snapshots.Directory)
                .Where(other => other.EndsWith(SnapshotFile.PartSuffix, StringComparison.Ordinal) && other != name))
            {
                disk.Delete($"{snapshots.Directory}/{other}");
            }

            return new IncomingSnapshot(snapshots, executor, offer, message);
        },
        CancellationToken.None);

    /// <summary>Whether this is the snapshot with that id.</summary>
    public bool Is(ReadOnlyMemory<byte> id) => Id.Span.SequenceEqual(id.Span);

    /// <summary>Writes the next chunk of the body. Waits for the loader only when that lags far behind.</summary>
    /// <param name="chunk">Kept until it is loaded.</param>
    /// <exception cref="IOException">The disk is full or failing.</exception>
    public async Task WriteAsync(ReadOnlyMemory<byte> chunk)
    {
        Require(IncomingStage.Receiving);
        await _executor.Run("snapshot write", () => _file.Append(chunk.Span)).ConfigureAwait(true);
        if (_syncing.IsCompletedSuccessfully && Offset - _syncedTo >= SyncBytes)
        {
            _syncedTo = Offset;                                // so that little remains to sync at the end
            _syncing = _executor.Run("snapshot sync", _file.Sync);
        }

        if (_loader is { IsInvalid: false })
        {
            _unloaded.Add(chunk);
            await LoadAsync(atMost: MaxUnloaded).ConfigureAwait(true);
        }
    }

    /// <summary>Writes the last chunk, then verifies, syncs and renames the file.</summary>
    /// <returns>The message for Raft, at <see cref="IncomingStage.Stored"/>; null if the checksum is wrong. The transfer then restarts or, after too many
    /// failures, is <see cref="IncomingStage.Closed"/>.</returns>
    /// <exception cref="IOException">The disk is full or failing.</exception>
    public async Task<RaftCommand.SnapshotArrived?> StoreAsync(ReadOnlyMemory<byte> tail)
    {
        Move(IncomingStage.Receiving, IncomingStage.Storing);
        await _syncing.ConfigureAwait(true);
        await LoadAsync(atMost: 0).ConfigureAwait(true);
        await _loading.ConfigureAwait(true);
        return await _executor.Run("snapshot store", () => Store(tail.Span), CancellationToken.None).ConfigureAwait(true);
    }

    /// <summary>Closes the file, which can be opened again, and frees what was loaded.</summary>
    public void Dispose()
    {
        if (Stage is IncomingStage.Receiving or IncomingStage.Storing)
        {
            Stage = IncomingStage.Closed;
            _file.Dispose();
        }

        _noGc?.Dispose();
        (_loader, _unloaded) = (null, []);
    }

    /// <summary>Closes the file and removes it.</summary>
    /// <exception cref="IOException">The disk is failing.</exception>
    public void Delete()
    {
        Dispose();
        if (_snapshots.Disk.FileExists(_path))
        {
            _snapshots.Disk.Delete(_path);
        }
    }

    private static string NameOf(ReadOnlyMemory<byte> id) => Convert.ToHexStringLower(id.Span) + SnapshotFile.PartSuffix;

    /// <summary>Loads received chunks in the background, one batch at a time, until at most the given number remain.</summary>
    private async Task LoadAsync(int atMost)
    {
        while (_unloaded.Count > 0 && (_loading.IsCompleted || _unloaded.Count > atMost))
        {
            await _loading.ConfigureAwait(true);
            var (loader, chunks) = (_loader!, _unloaded);
            _unloaded = [];
            _loading = _executor.Run("snapshot stage", () => chunks.ForEach(chunk => loader.Append(chunk.Span)));
        }
    }

    private RaftCommand.SnapshotArrived? Store(ReadOnlySpan<byte> tail)
    {
        var isWhole = _file.Finish(tail);
        if (isWhole)
        {
            _file.Sync();
        }

        _file.Dispose();
        if (!isWhole)
        {
            Restart();
            return null;
        }

        _snapshots.Disk.Rename(_path, _snapshots.PathOf(Message.Meta));
        _snapshots.Disk.SyncDirectory(_snapshots.Directory);
        _snapshots.MarkVerified(Message.Meta);
        var arrived = new RaftCommand.SnapshotArrived(Message, _snapshots.MembersOf(Message.Meta), _loader);
        Move(IncomingStage.Storing, IncomingStage.Stored);
        return arrived;
    }

    private IncrementalSnapshotLoader CreateLoader() => new(_snapshots.Checkpoints?.KeepValuesIn(_path, _aboutBytes))
    {
        MaxKeyBytes = _snapshots.Checkpoints?.Segments.Limits.Keys.LimitBytes ?? long.MaxValue,
    };

    private void Restart()
    {
        _snapshots.Disk.Delete(_path);
        if (++_failures >= MaxFailures)
        {
            Move(IncomingStage.Storing, IncomingStage.Closed);
            return;
        }

        (_file, _syncedTo, _loader) = (IncomingSnapshotFile.Open(_snapshots.Disk, _path), 0, CreateLoader());
        Move(IncomingStage.Storing, IncomingStage.Receiving);
    }

    private void Move(IncomingStage from, IncomingStage to)
    {
        Require(from);
        Stage = to;
    }

    private void Require(IncomingStage stage)
    {
        if (Stage != stage)
        {
            throw new InvalidOperationException($"The snapshot is in stage {Stage}, expected {stage}.");
        }
    }
}
