using Kv.Actors.ContinuousBackups;
using Kv.Persistence.Io;

namespace Kv.Actors.Backups;

/// <summary>The scheduled backups in a directory. Each file is read once, and again when it has changed. Not thread-safe.</summary>
internal sealed class BackupCatalog(IDisk disk, string directory)
{
    private Dictionary<string, Entry> _entries = [];

    public string Directory { get; } = directory.Length > 1 ? directory.TrimEnd('/') : directory;

    /// <summary>The keys of the encrypted files. Call <see cref="Refresh"/> after a change.</summary>
    public BackupKeys Keys { get; set; } = BackupKeys.None;

    /// <summary>The files that the last <see cref="Refresh"/> found, by name.</summary>
    public IEnumerable<Entry> Entries => _entries.Values.OrderBy(static entry => entry.Path, StringComparer.Ordinal);

    /// <summary>The backups among them that are not known to be damaged.</summary>
    public IEnumerable<StoredBackup> Usable => Entries.Where(static entry => entry.Problem is null).Select(static entry => entry.Backup!);

    private BackupDisk Files => new(disk, Keys);

    /// <summary>Lists the directory and reads the metadata of new files. Files with other names are ignored.</summary>
    /// <exception cref="IOException">The directory cannot be read.</exception>
    public void Refresh()
    {
        var entries = new Dictionary<string, Entry>();
        foreach (var fileName in disk.List(Directory))
        {
            if (BackupFile.TryParse(fileName, out var name) && Read($"{Directory}/{fileName}", name) is { } entry)
            {
                entries[entry.Path] = entry;
            }
        }

        _entries = entries;
    }

    /// <summary>Verifies a backup unless it was verified before. A damaged backup is removed from <see cref="Usable"/>.</summary>
    /// <param name="backup">A backup of this catalog.</param>
    /// <param name="pause">See <see cref="BackupReader.Verify"/>.</param>
    /// <param name="again">Whether to read a file again that was good before.</param>
    /// <returns>The number of its live keys; null if it is not good.</returns>
    public long? Verify(StoredBackup backup, Action? pause = null, bool again = false)
    {
        var entry = _entries[backup.Path];
        if (entry.Problem is null && (again || entry.Keys is null))
        {
            try
            {
                entry = entry with { Keys = BackupReader.Verify(Files, entry.Path, pause).Keys };
            }
            catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
            {
                entry = entry.Failed(failure);
            }

            _entries[entry.Path] = entry;
        }

        return entry.Keys;
    }

    /// <summary>Adds a file that the caller has just written and verified.</summary>
    /// <exception cref="IOException">It cannot be read.</exception>
    public StoredBackup AddVerified(string path, long keys)
    {
        var backup = BackupReader.Describe(Files, path);
        _entries[path] = new Entry(path, backup.Name, disk.CreatedAt(path)) { Backup = backup, Keys = keys };
        return backup;
    }

    /// <returns>Null for a file that another member has just deleted.</returns>
    private Entry? Read(string path, BackupFile name)
    {
        var entry = new Entry(path, name, 0);
        try
        {
            entry = entry with { Modified = disk.CreatedAt(path) };
            if (_entries.TryGetValue(path, out var known) && known.Modified == entry.Modified && IsSettled(known))
            {
                return known;
            }

            var backup = BackupReader.Describe(Files, path);
            var problem = backup.IsSuspect ? "it was written while the CORRUPT alarm was raised" : null;
            return entry with { Backup = backup, Problem = problem, IsDamaged = backup.IsSuspect };
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return disk.FileExists(path) ? entry.Failed(failure) : null;
        }
    }

    /// <summary>Whether another read of an unchanged file would give the same metadata.</summary>
    private bool IsSettled(Entry known)
    {
        var hasLostKey = known.Backup?.Key is { } key && !Keys.Has(key);
        return !hasLostKey && (known.Backup is not null || known.IsDamaged);
    }

    /// <summary>A file with the name of a scheduled backup.</summary>
    /// <param name="Name">The parts of its name.</param>
    /// <param name="Modified">Changes when the file is written to.</param>
    internal sealed record Entry(string Path, BackupFile Name, long Modified)
    {
        /// <summary>The backup's metadata; null if it cannot be read.</summary>
        public StoredBackup? Backup { get; init; }

        /// <summary>Number of live keys; null unless the file was verified and is good.</summary>
        public long? Keys { get; init; }

        /// <summary>Why it cannot be restored; null if no reason is known.</summary>
        public string? Problem { get; init; }

        /// <summary>Whether the file's content is damaged. If false, the file could not be read and may still be good.</summary>
        public bool IsDamaged { get; init; }

        /// <summary>Whether this user may not read it.</summary>
        public bool IsDenied { get; init; }

        /// <summary>The header of a file whose key is missing; null for any other file.</summary>
        public EncryptionHeader? Locked { get; init; }

        /// <summary>The file name without the directory.</summary>
        public string FileName => System.IO.Path.GetFileName(Path);

        /// <summary>Whether it is a backup of this member, as far as that can be determined.</summary>
        public bool BelongsTo(BackupOwner owner) => Backup is null ? owner.Owns(Name) || (Locked is not null && owner.Owns(Locked)) : owner.Owns(Backup);

        /// <summary>Whether its name has a higher revision than a backup, or a later date if that backup has one.</summary>
        public bool IsNamedAfter(StoredBackup backup) => Name.Revision > backup.Revision || (backup.Name.Taken != default && Name.Taken > backup.Name.Taken);

        /// <summary>Returns a copy of this entry that records a failed read.</summary>
        public Entry Failed(Exception failure) => this with
        {
            Keys = null,
            Problem = failure.Message,
            IsDamaged = failure is DamagedFileException,
            IsDenied = failure is UnauthorizedAccessException,
            Locked = (failure as MissingKeyException)?.Header,
        };
    }
}
