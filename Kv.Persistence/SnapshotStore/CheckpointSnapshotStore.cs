using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Persistence;
using Akka.Persistence.Snapshot;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.Incremental;
using Kv.Persistence.Io;
using Kv.Persistence.Threading;
using AkkaSerialization = Akka.Serialization.Serialization;

namespace Kv.Persistence.Plugins;

/// <summary>Akka.Persistence's snapshot store over checkpoint files. Settings: <c>hocon/wal-journal.conf</c>.</summary>
/// <remarks>
/// A snapshot that is an <see cref="ICheckpointSource"/> is written as buckets in the background, comes back as a
/// <see cref="OpenCheckpoint"/>, and only the newest few are kept. Any other object is serialized, comes back as itself, and
/// is kept until deleted, as Akka expects. A damaged file is set aside with a warning, and the next older one is taken.
/// An <see cref="IManifestSource"/> is handled in the same way, after it has written its segments.
/// </remarks>
public sealed class CheckpointSnapshotStore : SnapshotStore
{
    private readonly ExtendedActorSystem _system;
    private readonly AkkaSerialization _serialization;
    private readonly ILoggingAdapter _log;
    private readonly IDisk _disk;
    private readonly BackgroundExecutor _executor;
    private readonly TimeProvider _clock;
    private readonly ICheckpointObserver? _observer;
    private readonly string _directory;
    private readonly int _keep;
    private readonly Exception? _failure;
    private CheckpointVerification? _verification;
    private readonly Lock _files = new();   // saves, loads and deletions run on pool threads
    private readonly Dictionary<string, Task> _lastSaves = [];   // by persistence id

    /// <summary>Created by Akka.Persistence.</summary>
    /// <param name="config">The plugin's configuration section.</param>
    public CheckpointSnapshotStore(Config config)
    {
        ArgumentNullException.ThrowIfNull(config);
        _system = (ExtendedActorSystem)Context.System;
        _serialization = _system.Serialization;
        _log = Context.GetLogger();
        var storage = StorageExtension.For(_system);
        (_disk, _executor, _clock, _observer) = (storage.Disk, storage.Executor, storage.Clock, storage.CheckpointObserver);
        _verification = storage.Verification;
        _directory = config.GetString("dir") ?? "";
        _keep = config.GetInt("keep", 2);
        try
        {
            if (_directory.Length == 0)
            {
                throw new ConfigurationException("the checkpoint store's dir is not set");
            }

            if (_keep < 1)
            {
                throw new ConfigurationException($"the checkpoint store's keep must be at least 1, not {_keep}");
            }

            if (config.GetString("compress-from-bytes", "off") != "off")
            {
                _log.Warning("the checkpoint store's compress-from-bytes is obsolete: checkpoints are no longer compressed");
            }

            _disk.CreateDirectory(_directory);
            SnapshotCleanup.RemoveLeftovers(_disk, _directory);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ConfigurationException)
        {
            _failure = e;   // reported on each call: a recovering actor would not be told that the store failed to start
        }
    }

    /// <inheritdoc/>
    protected override Task<SelectedSnapshot> LoadAsync(string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken) =>
        _executor.Run("checkpoint load", () =>
        {
            ThrowIfFailed();
            foreach (var found in Matching(persistenceId, criteria))
            {
                var entry = found;
                try
                {
                    entry = entry.IsCompressed ? Unpack(entry) : entry;
                    return Load(persistenceId, entry);
                }
                catch (DamagedFileException e)
                {
                    lock (_files)
                    {
                        _log.Warning(
                            "skipping checkpoint {0} in favor of the next older one, and keeping it as {1}: {2}", entry.Path,
                            CheckpointFile.SetAside(_disk, _directory, persistenceId, entry), e.Message);
                    }
                }
                catch (FileNotFoundException e)
                {
                    _log.Warning("skipping checkpoint {0} in favor of the next older one: {1}", entry.Path, e.Message);
                }
            }

            return null!;
        }, cancellationToken);

    /// <inheritdoc/>
    protected override Task SaveAsync(SnapshotMetadata metadata, object snapshot, CancellationToken cancellationToken)
    {
        var timestamp = metadata.Timestamp == DateTime.MinValue ? _clock.GetUtcNow().UtcDateTime : metadata.Timestamp;
        var info = new CheckpointInfo(metadata.PersistenceId, metadata.SequenceNr, timestamp.Ticks);

        // Saves run in order: the last save of a number replaces earlier ones, and a save that Akka timed out is still running.
        lock (_lastSaves)
        {
            var before = _lastSaves.GetValueOrDefault(info.PersistenceId, Task.CompletedTask);
            return _lastSaves[info.PersistenceId] = before.IsCompleted ? Save() : SaveAfter(before);
        }

        Task Save() => _executor.Run("checkpoint", () => this.Save(info, snapshot), cancellationToken);

        async Task SaveAfter(Task before)
        {
            await before.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await Save().ConfigureAwait(false);
        }
    }

    /// <inheritdoc/>
    /// <remarks>A save cannot be interrupted, so the host waits for it before it unlocks the directory.</remarks>
    protected override void PostStop()
    {
        lock (_lastSaves)
        {
            foreach (var save in _lastSaves.Values.Where(static save => !save.IsCompleted))
            {
                StorageExtension.For(_system).AddUnfinishedSave(save);
            }
        }

        base.PostStop();
    }

    /// <inheritdoc/>
    protected override Task DeleteAsync(SnapshotMetadata metadata, CancellationToken cancellationToken) =>
        _executor.Run("checkpoint removal", () => DeleteWhere(
            metadata.PersistenceId,
            e => e.SequenceNr == metadata.SequenceNr && (metadata.Timestamp == DateTime.MinValue || metadata.Timestamp.Ticks == e.Timestamp)),
            cancellationToken);

    /// <inheritdoc/>
    protected override Task DeleteAsync(string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken) =>
        _executor.Run("checkpoint removal", () => DeleteWhere(persistenceId, e => Matches(e, criteria)), cancellationToken);

    private void ThrowIfFailed()
    {
        if (_failure is not null)
        {
            throw new IOException($"the checkpoints in {_directory} cannot be used: {_failure.Message}", _failure);
        }
    }

    private CheckpointFile.Entry Unpack(in CheckpointFile.Entry entry)
    {
        _log.Info("decompressing checkpoint {0} in order to read it", entry.Path);
        lock (_files)
        {
            return CompressedCheckpoint.Unpack(_disk, _directory, entry);
        }
    }

    private SelectedSnapshot Load(string persistenceId, in CheckpointFile.Entry entry)
    {
        var checkpoint = CheckpointFile.Open(_disk, entry.Path, isVerified: Interlocked.Exchange(ref _verification, null)?.Covers(entry.Path) == true);
        try
        {
            if (checkpoint.Info.PersistenceId != persistenceId || checkpoint.Info.SequenceNr != entry.SequenceNr)
            {
                throw new DamagedFileException(entry.Path, 0, $"it holds {checkpoint.Info.PersistenceId} at {checkpoint.Info.SequenceNr}");
            }

            var metadata = new SnapshotMetadata(persistenceId, entry.SequenceNr, new DateTime(entry.Timestamp, DateTimeKind.Utc));
            if (checkpoint.Info.SerializerId < 0)
            {
                var isFallback = CheckpointFile.ListBroken(_disk, _directory, persistenceId).Any(broken => broken.SequenceNr >= metadata.SequenceNr);
                var selected = new SelectedSnapshot(metadata, checkpoint with { IsFallback = isFallback });
                checkpoint = null;                             // the actor owns it from here on
                return selected;
            }

            return new SelectedSnapshot(
                metadata, _serialization.Deserialize(CheckpointFile.Payload(checkpoint), checkpoint.Info.SerializerId, checkpoint.Info.Manifest));
        }
        finally
        {
            checkpoint?.Dispose();
        }
    }

    private bool Save(CheckpointInfo info, object snapshot)
    {
        ThrowIfFailed();
        switch (snapshot)
        {
            case IManifestSource manifest:
                SaveManifest(info, manifest);
                return true;
            case ICheckpointSource source:
                SaveDatabase(info, source);
                return true;
        }

        var serializer = _serialization.FindSerializerFor(snapshot);
        var payload = AkkaSerialization.WithTransport(_system, () => serializer.ToBinary(snapshot));
        info = info with { SerializerId = serializer.Identifier, Manifest = AkkaSerialization.ManifestFor(serializer, snapshot) };
        CheckpointFile.Write(_disk, _directory, info, static _ => { }, payload);
        return true;
    }

    private void SaveManifest(CheckpointInfo info, IManifestSource source)
    {
        try
        {
            WriteMeasured(sync =>
            {
                source.WriteSegments(sync, message => _log.Info("{0}", message));
                return CheckpointFile.WriteManifest(_disk, _directory, info, source.WriteTo, sync);
            });
            source.Stored();
            DeleteOldest(info.PersistenceId);
            DeleteDamagedDatabases(info.PersistenceId);
        }
        finally
        {
            source.Ended();
        }
    }

    private void SaveDatabase(CheckpointInfo info, ICheckpointSource source)
    {
        var path = WriteMeasured(sync => CheckpointFile.Write(_disk, _directory, info, source.WriteTo, sync: sync));
        try
        {
            source.Stored(path);
        }
        catch (DamagedFileException)
        {
            _disk.Delete(path);                                // the older checkpoints and the log since then are kept
            throw;
        }

        DeleteOldest(info.PersistenceId);
    }

    /// <summary>Writes a checkpoint, and reports how long that and its syncs took.</summary>
    /// <param name="write">Gets the function that syncs a file, and returns the checkpoint's path.</param>
    private string WriteMeasured(Func<Action<IDiskFile>, string> write)
    {
        var (started, sync) = (_clock.GetTimestamp(), TimeSpan.Zero);
        var path = write(file =>
        {
            var syncStarted = _clock.GetTimestamp();
            file.Sync();
            sync += _clock.GetElapsedTime(syncStarted);
        });
        _observer?.Saved(_clock.GetElapsedTime(started), sync);
        return path;
    }

    private void DeleteOldest(string persistenceId)
    {
        lock (_files)
        {
            foreach (var old in CheckpointFile.List(_disk, _directory, persistenceId).Skip(_keep))
            {
                CheckpointFile.Delete(_disk, _directory, old);
            }
        }
    }

    /// <summary>Deletes the damaged checkpoints of format 1 once only later manifests are kept. Each is as large as the store.</summary>
    private void DeleteDamagedDatabases(string persistenceId)
    {
        lock (_files)
        {
            foreach (var broken in CheckpointFile.ListBroken(_disk, _directory, persistenceId))
            {
                if (!CheckpointFile.IsManifest(broken.Path[..^CheckpointFile.BrokenSuffix.Length])
                    && CheckpointFile.List(_disk, _directory, persistenceId).All(kept => kept.HasSegments && kept.SequenceNr >= broken.SequenceNr))
                {
                    CheckpointFile.Delete(_disk, _directory, broken);
                }
            }
        }
    }

    private bool DeleteWhere(string persistenceId, Func<CheckpointFile.Entry, bool> matches)
    {
        lock (_files)
        {
            foreach (var entry in CheckpointFile.List(_disk, _directory, persistenceId))
            {
                if (matches(entry))
                {
                    CheckpointFile.Delete(_disk, _directory, entry);
                }
            }
        }

        return true;
    }

    private IEnumerable<CheckpointFile.Entry> Matching(string persistenceId, SnapshotSelectionCriteria criteria) =>
        CheckpointFile.List(_disk, _directory, persistenceId).Where(e => Matches(e, criteria));

    private static bool Matches(CheckpointFile.Entry entry, SnapshotSelectionCriteria criteria) =>
        entry.SequenceNr <= criteria.MaxSequenceNr && entry.Timestamp <= criteria.MaxTimeStamp.Ticks
        && entry.SequenceNr >= criteria.MinSequenceNr && entry.Timestamp >= (criteria.MinTimestamp?.Ticks ?? 0);
}
