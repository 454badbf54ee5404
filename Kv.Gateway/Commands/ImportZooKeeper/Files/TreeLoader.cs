namespace Kv.Gateway.Commands.ImportZooKeeper.Files;

/// <summary>Rebuilds the tree of a stopped ZooKeeper from its newest valid snapshot and the logs after it.</summary>
internal sealed class TreeLoader
{
    private readonly SavedFiles _files;
    private readonly List<string> _notes;

    /// <summary>The newest snapshot that is damaged, and the error.</summary>
    private (SavedFile File, string Error)? _damaged;

    private TreeLoader(SavedFiles files)
    {
        _files = files;
        _notes = [.. files.Ignored.Select(static path => $"{path} was ignored: ZooKeeper does not use such names.")];
    }

    /// <summary>Reads the files.</summary>
    /// <param name="files">The listing.</param>
    /// <param name="isSnapshotOnly">Whether to ignore the logs.</param>
    /// <exception cref="InvalidDataException">Files are damaged or missing.</exception>
    /// <exception cref="IOException">A file cannot be read, or ZooKeeper is running.</exception>
    public static LoadedTree Load(SavedFiles files, bool isSnapshotOnly)
    {
        var loader = new TreeLoader(files);
        try
        {
            return loader.Load(isSnapshotOnly);
        }
        catch (InvalidDataException damage) when (loader._damaged is var (_, error))
        {
            throw new InvalidDataException($"{damage.Message}. The newest snapshot is damaged: {error}", damage);
        }
        finally
        {
            files.CheckStopped();                              // its error comes first, because files that are being written may look damaged
        }
    }

    private LoadedTree Load(bool isSnapshotOnly)
    {
        if (_files.Snapshots.Count == 0 && _files.Logs.Count == 0)
        {
            throw new InvalidDataException($"{_files.SnapshotFolder} has no files named snapshot.ZXID or log.ZXID: give ZooKeeper's dataDir");
        }

        if (_files.Logs.Count == 0 && !isSnapshotOnly)
        {
            throw new InvalidDataException(
                $"{_files.LogFolder} has no transaction log, so the changes after the last snapshot would be lost. "
                + "Give ZooKeeper's dataLogDir with --log-dir, or use --snapshot-only if there is no log");
        }

        var (snapshot, tree) = ReadSnapshot();
        if (snapshot is null && isSnapshotOnly)
        {
            throw new InvalidDataException($"{_files.SnapshotFolder} has no valid snapshot");
        }

        // The configuration's zxids are versions of the ensemble, which need not be in the log.
        var config = tree.Find("/zookeeper/config");
        var shown = tree.Walk().Where(one => one.Node != config).Max(static one => Math.Max(one.Node.Mzxid, one.Node.Pzxid));
        var replay = new LogReplay(tree, snapshot?.Zxid);
        if (!isSnapshotOnly)
        {
            Replay(replay, shown);
        }
        else if (shown > replay.LastZxid)
        {
            _notes.Add($"The tree changed while the snapshot was written, so it has only some of the changes after zxid 0x{replay.LastZxid:x}.");
        }

        var last = Math.Max(replay.LastZxid, shown);
        var sessions = tree.Sessions.Count;
        var ephemerals = tree.CloseAllSessions(last + 1);
        var quotas = DropBuiltInNodes(tree);
        var withoutAcl = tree.Walk().FirstOrDefault(static one => one.Node.Acl is null).Path;
        if (withoutAcl is not null)
        {
            throw new InvalidDataException($"{snapshot?.Path}: the ACL of {withoutAcl} is missing");
        }

        return new LoadedTree(tree, last)
        {
            Snapshot = snapshot,
            Transactions = replay.Count,
            Sessions = sessions,
            Ephemerals = ephemerals,
            Quotas = quotas,
            Notes = _notes,
        };
    }

    /// <returns>The number of quotas.</returns>
    private static int DropBuiltInNodes(SavedTree tree)
    {
        var builtIn = tree.Find("/zookeeper")?.Children;
        if (builtIn is null)
        {
            return 0;
        }

        builtIn.Remove("config");
        builtIn.Remove("quota", out var quota);
        if (quota is null)
        {
            return 0;
        }

        return new SavedTree(quota).Walk().Count(static one => one.Path.EndsWith("/zookeeper_limits", StringComparison.Ordinal));
    }

    private (SavedFile? Snapshot, SavedTree Tree) ReadSnapshot()
    {
        foreach (var snapshot in _files.Snapshots.Reverse())
        {
            using var file = snapshot.Open();
            try
            {
                return (snapshot, SnapshotReader.Read(file, snapshot.Path));
            }
            catch (InvalidDataException damage)
            {
                _damaged ??= (snapshot, damage.Message);
                _notes.Add($"A damaged snapshot was skipped: {damage.Message}.");
            }
        }

        return (null, SavedTree.CreateEmpty());
    }

    /// <param name="replay">Positioned at the snapshot.</param>
    /// <param name="shown">The highest zxid in the snapshot.</param>
    private void Replay(LogReplay replay, long shown)
    {
        // A log is named after its first transaction, so the next transaction is in the last log that does not begin after it.
        var next = replay.LastZxid + 1;
        var firstNeeded = _files.Logs.Count(log => log.Zxid <= next) - 1;
        foreach (var log in _files.Logs.Skip(firstNeeded))
        {
            using var file = log.Open();
            var torn = LogReader.Read(file, log.Path, replay.Apply);
            if (torn is not null)
            {
                _notes.Add($"{log.Path} ends with an incomplete record at offset {torn}, which was skipped. A crash of ZooKeeper leaves such a record.");
            }
        }

        // A snapshot at the start of an epoch is named after a zxid that no transaction has.
        var damagedZxid = _damaged?.File.Zxid ?? 0;
        var isStartOfEpoch = (int)damagedZxid == 0;
        var needed = Math.Max(shown, isStartOfEpoch ? 0 : damagedZxid);
        if (replay.LastZxid < needed)
        {
            throw new InvalidDataException(
                $"the logs in {_files.LogFolder} are incomplete: the data reaches zxid 0x{replay.LastZxid:x}, but a snapshot has 0x{needed:x}");
        }
    }
}
