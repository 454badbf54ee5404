using Kv.Persistence.Io;

namespace Kv.Testing;

/// <summary>Thrown when the simulated machine crashes during a file operation, and by all later ones until <see cref="SimDisk.Crash"/>.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class SimCrashException() : IOException("the simulated machine has crashed");

/// <summary>A disk in memory that loses unsynced data in a crash, tears writes, and fails on demand. Its random numbers come from the seed.</summary>
/// <remarks>
/// A file consists of its durable bytes and the writes since its last sync. A directory consists of its durable names and the renames, creations and
/// removals since its last sync. <see cref="Crash"/> keeps a random part of both, as a journaling file system does: any set of whole sectors (512
/// bytes or 4 KiB) of the writes, and a prefix of each directory's changes. Modifying operations are counted, so that a test can inject a crash or a
/// failure at each in turn. <see cref="Copy"/> simulates disk images and backups. The class is thread-safe.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed partial class SimDisk(int seed, int sectorBytes = 512) : IDisk
{
    private readonly Lock _lock = new();
    private readonly Random _random = new(seed);
    private readonly Dictionary<string, SimDirectory> _directories = new(StringComparer.Ordinal) { ["/"] = new SimDirectory() };
    private readonly HashSet<string> _locks = new(StringComparer.Ordinal);
    private readonly List<string> _copied = [];
    private readonly ManualResetEventSlim _answers = new(true);
    private int _generation;
    private long _filesMade;
    private volatile bool _crashed;

    /// <summary>The seed, for failure messages.</summary>
    public int Seed { get; } = seed;

    /// <summary>Changes so far: writes, syncs, creations, renames, removals, length changes.</summary>
    public long Operations { get; private set; }

    /// <summary>Syncs of files so far.</summary>
    public long Syncs { get; private set; }

    /// <summary>The machine crashes after this many operations. The operation in progress may take partial effect.</summary>
    public long CrashAfter { get; set; } = long.MaxValue;

    /// <summary>The operation with this number fails with EIO. A failed sync drops the pending writes, as Linux does.</summary>
    public long FailAt { get; set; } = long.MaxValue;

    /// <summary>If set, <see cref="FailAt"/> counts only file syncs.</summary>
    public bool FailSyncsOnly { get; set; }

    /// <summary>Capacity in bytes. Writes beyond it fail with ENOSPC.</summary>
    public long CapacityBytes { get; set; } = long.MaxValue;

    /// <summary>Syncs of files succeed and do nothing: a disk that lies.</summary>
    public bool LiesAboutSync { get; set; }

    /// <summary>Selects files and directories, by path, whose syncs do nothing, as if the program had left them out.</summary>
    public Predicate<string>? SkipsSyncOf { get; set; }

    /// <summary>Whether a file has an identity that its copies do not have.</summary>
    public bool TellsCopies { get; set; } = true;

    /// <summary>While this is false, writes and syncs block, as on a frozen file system or during a storage failover.</summary>
    /// <remarks>Reads still succeed, as if from the page cache. This blocks threads, so it does not suit a single-threaded simulation.</remarks>
    public bool Answers
    {
        get => _answers.IsSet;
        set
        {
            if (value)
            {
                _answers.Set();
            }
            else
            {
                _answers.Reset();
            }
        }
    }

    /// <summary>Called before every change with the path, the kind of change, the offset and the bytes.</summary>
    public Action<string, string, long, long>? Observer { get; init; }

    /// <summary>Number of operations that failed because of an injected fault or a full disk.</summary>
    public long Failures { get; private set; }

    /// <summary>Whether the machine crashed during an operation and has not yet been restarted by <see cref="Crash"/>.</summary>
    public bool HasCrashed => _crashed;

    /// <summary>Bytes in all files.</summary>
    public long UsedBytes
    {
        get
        {
            lock (_lock)
            {
                return _directories.Values.Sum(d => d.Names.Values.Sum(f => (long)f.Content.Length));
            }
        }
    }

    /// <summary>Simulates a power failure and a reboot: some unsynced changes are lost, and handles and locks are released.</summary>
    /// <param name="keepNothing">Lose everything that was not synced, instead of a random part.</param>
    public void Crash(bool keepNothing = false)
    {
        lock (_lock)
        {
            _generation++;
            _crashed = false;
            CrashAfter = FailAt = long.MaxValue;
            _locks.Clear();
            foreach (var path in _directories.Keys.Order(StringComparer.Ordinal))
            {
                _directories[path].Crash(keepNothing ? 0 : _random.Next(_directories[path].Pending.Count + 1));
            }

            foreach (var path in _directories.Keys.Order(StringComparer.Ordinal))
            {
                foreach (var (_, file) in _directories[path].Names.OrderBy(n => n.Key, StringComparer.Ordinal))
                {
                    file.Crash(_random, sectorBytes, keepNothing);
                }
            }
        }
    }

    /// <summary>Simulates kill -9 of the process: no data is lost, and handles and locks are released.</summary>
    public void Kill()
    {
        lock (_lock)
        {
            _generation++;
            _crashed = false;
            CrashAfter = FailAt = long.MaxValue;
            _locks.Clear();
        }
    }

    /// <summary>Paths of all files, in ordinal order.</summary>
    public IReadOnlyList<string> Files()
    {
        lock (_lock)
        {
            return [.. _directories.SelectMany(static d => d.Value.Names.Keys.Select(name => d.Key == "/" ? "/" + name : $"{d.Key}/{name}"))
                .Order(StringComparer.Ordinal)];
        }
    }

    /// <summary>A copy of a file's bytes as a reader sees them.</summary>
    public byte[] ReadAll(string path)
    {
        lock (_lock)
        {
            return Find(path).Content.ToArray();
        }
    }

    /// <summary>Replaces a file's bytes, durably, as bit rot or an operator would.</summary>
    public void Overwrite(string path, byte[] content)
    {
        lock (_lock)
        {
            var (directory, name) = Split(path);
            if (!_directories[directory].Names.ContainsKey(name))
            {
                _directories[directory].Put(name, new SimFile(++_filesMade, _filesMade));
            }

            _directories[directory].Sync();
            Find(path).Replace(content);
        }
    }

    /// <summary>Makes every later read of one byte of a file fail with EIO, like a bad sector.</summary>
    public void MakeUnreadable(string path, long offset)
    {
        lock (_lock)
        {
            Find(path).UnreadableAt = offset;
        }
    }

    /// <summary>A copy of all files below a directory, as a reader sees them now.</summary>
    public SimDiskCopy Copy(string directory)
    {
        lock (_lock)
        {
            var at = Normal(directory);
            var directories = Below(at);
            _copied.AddRange(directories);
            return new SimDiskCopy(
                [.. directories.Select(found => found[at.Length..])],
                [.. directories.SelectMany(found =>
                    _directories[found].Names.Select(file =>
                        new SimDiskCopy.File(found[at.Length..], file.Key, file.Value.Content.ToArray(), file.Value.Born, file.Value.Dated)))]);
        }
    }

    /// <summary>Replaces a directory durably by a copy. No process may be running on it.</summary>
    /// <param name="copy">The new contents.</param>
    /// <param name="directory">The target directory, which may differ from the copy's source.</param>
    /// <param name="asFiles">
    /// Whether to create new files with the old dates, like <c>cp -a</c>. Otherwise files keep their identity, as in a disk image.
    /// </param>
    public void PutBack(SimDiskCopy copy, string directory, bool asFiles)
    {
        ArgumentNullException.ThrowIfNull(copy);
        lock (_lock)
        {
            Remove(directory);
            CreateDirectory(directory);
            foreach (var below in copy.Directories)
            {
                CreateDirectory(Normal(directory) + below);
            }

            foreach (var saved in copy.Files)
            {
                var file = new SimFile(asFiles ? ++_filesMade : saved.Born, saved.Dated);
                file.Replace(saved.Content);
                var into = _directories[Normal(directory) + saved.Directory];
                into.Put(saved.Name, file);
                into.Sync();
            }
        }
    }

    /// <summary>
    /// Durably writes a copy over a directory, like <c>cp -a</c> onto existing files: they keep their identity, and files that the copy lacks remain.
    /// No process may be using the directory.
    /// </summary>
    public void PutOver(SimDiskCopy copy, string directory)
    {
        ArgumentNullException.ThrowIfNull(copy);
        lock (_lock)
        {
            foreach (var below in copy.Directories)
            {
                CreateDirectory(Normal(directory) + below);
            }

            foreach (var saved in copy.Files)
            {
                var into = _directories[Normal(directory) + saved.Directory];
                var file = into.Names.GetValueOrDefault(saved.Name) ?? new SimFile(++_filesMade, saved.Dated);
                file.Replace(saved.Content);
                file.Dated = saved.Dated;
                into.Put(saved.Name, file);
                into.Sync();
            }
        }
    }

    /// <summary>Removes a directory and all below it, durably. No process may be running on it.</summary>
    public void Remove(string directory)
    {
        lock (_lock)
        {
            foreach (var gone in Below(Normal(directory)))
            {
                _directories.Remove(gone);
            }
        }
    }

    /// <inheritdoc/>
    public long CreatedAt(string path)
    {
        lock (_lock)
        {
            return Find(path).Dated;
        }
    }

    /// <inheritdoc/>
    public FileIdentity IdentityOf(string path)
    {
        lock (_lock)
        {
            return new FileIdentity(TellsCopies ? Find(path).Born : 0, 0);
        }
    }

    /// <inheritdoc/>
    public IOpenWatch? WatchOpens(string path) => new CopyWatch(this, Normal(path));

    /// <inheritdoc/>
    public bool DirectoryExists(string path)
    {
        lock (_lock)
        {
            return _directories.ContainsKey(Normal(path));
        }
    }

    /// <inheritdoc/>
    public bool FileExists(string path)
    {
        lock (_lock)
        {
            var (directory, name) = Split(path);
            return _directories.TryGetValue(directory, out var found) && found.Names.ContainsKey(name);
        }
    }

    /// <inheritdoc/>
    public void CreateDirectory(string path)
    {
        _answers.Wait();
        lock (_lock)
        {
            Alive();
            for (var at = Normal(path); !_directories.ContainsKey(at); at = Split(at).Directory)
            {
                _directories[at] = new SimDirectory();
            }
        }
    }

    /// <inheritdoc/>
    public IReadOnlyList<string> List(string directory)
    {
        lock (_lock)
        {
            Alive();
            var at = Normal(directory);
            if (!_directories.TryGetValue(at, out var found))
            {
                throw new DirectoryNotFoundException(directory);
            }

            var below = _directories.Keys.Where(d => d != "/" && d != at && Split(d).Directory == at).Select(d => Split(d).Name);
            return [.. found.Names.Keys.Concat(below).Order(StringComparer.Ordinal)];
        }
    }

    /// <inheritdoc/>
    public IDiskFile Open(string path, DiskOpen mode)
    {
        if (mode == DiskOpen.Create)
        {
            _answers.Wait();
        }

        lock (_lock)
        {
            Alive();
            if (mode == DiskOpen.Create)
            {
                var (directory, name) = Split(path);
                if (!_directories.TryGetValue(directory, out var into))
                {
                    throw new DirectoryNotFoundException(directory);
                }

                if (into.Names.ContainsKey(name))
                {
                    throw new IOException($"{path} exists");
                }

                Count(path, "create");
                into.Put(name, new SimFile(++_filesMade, _filesMade));
            }

            return new Handle(this, path, Find(path), _generation, mode != DiskOpen.Read);
        }
    }

    /// <inheritdoc/>
    public void Rename(string from, string to)
    {
        _answers.Wait();
        lock (_lock)
        {
            var file = Find(from);
            var (fromDirectory, fromName) = Split(from);
            var (toDirectory, toName) = Split(to);
            Count(from, "rename");
            if (fromDirectory == toDirectory)
            {
                _directories[fromDirectory].Move(fromName, toName, file);
                return;
            }

            // Each directory is synced by itself, so a crash may leave both names or neither.
            _directories[toDirectory].Put(toName, file);
            _directories[fromDirectory].Remove(fromName);
        }
    }

    /// <inheritdoc/>
    public void Delete(string path)
    {
        _answers.Wait();
        lock (_lock)
        {
            Find(path);
            Count(path, "delete");
            _directories[Split(path).Directory].Remove(Split(path).Name);
        }
    }

    /// <inheritdoc/>
    public void SyncDirectory(string directory)
    {
        _answers.Wait();
        lock (_lock)
        {
            Count(directory, "sync directory");
            if (SkipsSyncOf?.Invoke(directory) != true)
            {
                _directories[Normal(directory)].Sync();
            }
        }
    }

    /// <inheritdoc/>
    public IDisposable Lock(string path)
    {
        lock (_lock)
        {
            Alive();
            if (!_locks.Add(Normal(path)))
            {
                throw new DiskLockedException(path);
            }

            return new Held(this, Normal(path), _generation);
        }
    }

    /// <inheritdoc/>
    public DiskSpace Space(string path) => new(CapacityBytes, CapacityBytes - UsedBytes);

    /// <summary>Detects when <see cref="Copy"/> copies the directory that contains a file.</summary>
    private sealed class CopyWatch(SimDisk disk, string path) : IOpenWatch
    {
        private int _seen = disk._copied.Count;

        public bool WasOpened()
        {
            lock (disk._lock)
            {
                var since = disk._copied.Skip(_seen).Contains(Split(path).Directory);
                _seen = disk._copied.Count;
                return since;
            }
        }

        public void Dispose()
        {
            // There is nothing to release.
        }
    }

    private List<string> Below(string directory) =>
        [.. _directories.Keys.Where(found => found == directory || found.StartsWith(directory + "/", StringComparison.Ordinal)).Order(StringComparer.Ordinal)];

    private SimFile Find(string path)
    {
        var (directory, name) = Split(path);
        return _directories.TryGetValue(directory, out var found) && found.Names.TryGetValue(name, out var file)
            ? file
            : throw new FileNotFoundException($"{path} is not there", path);
    }

    private void Alive()
    {
        if (_crashed)
        {
            throw new SimCrashException();
        }
    }

    /// <summary>Counts an operation; returns true if the machine crashes during it.</summary>
    private bool Counted(string path, bool isSync, string what, long offset, long bytes)
    {
        Alive();
        Observer?.Invoke(path, what, offset, bytes);
        Operations++;
        if (isSync)
        {
            Syncs++;
        }

        if ((FailSyncsOnly ? (isSync ? Syncs : -1) : Operations) == FailAt)
        {
            Failures++;
            throw new IOException($"simulated EIO on {path} (operation {Operations}, seed {Seed})", 5);
        }

        if (Operations <= CrashAfter)
        {
            return false;
        }

        _crashed = true;
        return true;
    }

    private void Count(string path, string what)
    {
        if (Counted(path, isSync: false, what, 0, 0))
        {
            throw new SimCrashException();
        }
    }

    private static string Normal(string path)
    {
        var rooted = path.StartsWith('/') ? path : "/" + path;
        return rooted.Length > 1 ? rooted.TrimEnd('/') : rooted;
    }

    private static (string Directory, string Name) Split(string path)
    {
        var normal = Normal(path);
        var slash = normal.LastIndexOf('/');
        return (slash == 0 ? "/" : normal[..slash], normal[(slash + 1)..]);
    }
}
