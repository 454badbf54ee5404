using Kv.Persistence.Checkpoint;
using Kv.Persistence.Io;

namespace Kv.Persistence.Incremental;

/// <summary>The segments in a directory of checkpoints. A segment stays as long as a manifest in the directory lists it. Thread-safe.</summary>
/// <remarks><code>
///  0000000000000002-0000f000-0badf00d.kvseg           a segment: first revision, records, checksum of the index
///  0000000000000002-0000f000-0badf00d.kvseg.part      being received from a leader
///  0000000000000002-0000f000-0badf00d.kvseg.damaged   marker: a failed read has stopped the node, so the next start verifies all of its values
///  new.kvseg.tmp                                      being written by a checkpoint
/// </code></remarks>
internal sealed class SegmentDirectory(IDisk disk, string directory)
{
    private const string PartSuffix = ".part", DamagedSuffix = ".damaged";
    private readonly Lock _gate = new();
    private readonly HashSet<string> _unlisted = [];           // written by the checkpoint in progress, whose manifest does not exist yet

    public IDisk Disk => disk;

    public string Path => directory;

    private string Temporary => $"{directory}/new{SnapshotCleanup.SegmentTemporary}";

    public string PathOf(SegmentInfo segment) => $"{directory}/{segment.Name}";

    /// <summary>Returns the path of a segment that is being received.</summary>
    public string PartOf(SegmentInfo segment) => PathOf(segment) + PartSuffix;

    /// <summary>Returns the path of a segment's marker: see <see cref="MarkDamaged"/>.</summary>
    public static string MarkerOf(string segmentPath) => segmentPath + DamagedSuffix;

    /// <summary>Opens a segment for reading.</summary>
    /// <exception cref="DamagedFileException">The file is missing.</exception>
    public IDiskFile Open(SegmentInfo segment)
    {
        try
        {
            return disk.Open(PathOf(segment), DiskOpen.Read);
        }
        catch (FileNotFoundException missing)
        {
            throw new DamagedFileException(PathOf(segment), 0, "the file is missing", missing);
        }
    }

    /// <summary>Creates the file for the next segment of a checkpoint.</summary>
    public IDiskFile Create()
    {
        DeleteIfExists(Temporary);
        return disk.Open(Temporary, DiskOpen.Create);
    }

    /// <summary>Verifies the file of <see cref="Create"/>, which will be the only copy of its records, and names it.</summary>
    /// <remarks>It is protected from <see cref="Sweep"/> until <see cref="EndCheckpoint"/>. The name is durable once the directory is synced.</remarks>
    /// <exception cref="DamagedFileException">The file does not hold the data that was written.</exception>
    public void Add(SegmentInfo segment, SegmentReader reader, Func<RecordId, bool>? isLost = null)
    {
        using (var file = disk.Open(Temporary, DiskOpen.Read))
        {
            reader.Verify(file, segment, isLost);
        }

        lock (_gate)
        {
            _unlisted.Add(segment.Name);
            disk.Rename(Temporary, PathOf(segment));
        }
    }

    /// <summary>Ends a checkpoint, whether it has succeeded or not, and sweeps.</summary>
    /// <returns>As <see cref="Sweep"/>.</returns>
    public long EndCheckpoint()
    {
        DeleteIfExists(Temporary);
        lock (_gate)
        {
            _unlisted.Clear();
            return Sweep();
        }
    }

    /// <summary>Runs work during which no segment is deleted, such as adding or renaming a manifest.</summary>
    public T WithoutSweep<T>(Func<T> work)
    {
        lock (_gate)
        {
            return work();
        }
    }

    /// <summary>Deletes the segments that no manifest lists. Deletes nothing while a manifest cannot be read.</summary>
    /// <returns>The number of bytes deleted.</returns>
    public long Sweep()
    {
        lock (_gate)
        {
            var names = disk.List(directory);
            var listed = new HashSet<string>(_unlisted);
            foreach (var name in names.Where(CheckpointFile.IsManifest))
            {
                if (TryReadManifest($"{directory}/{name}") is not { } segments)
                {
                    return 0;
                }

                if (!disk.FileExists($"{directory}/{name}"))
                {
                    return 0;                                  // a checkpoint has replaced it since the listing, and sweeps when it ends
                }

                listed.UnionWith(segments.Select(static segment => segment.Name));
            }

            var deletedBytes = 0L;
            foreach (var name in names)
            {
                if (SegmentOf(name) is { } segment && !listed.Contains(segment))
                {
                    deletedBytes += Delete($"{directory}/{name}");
                }
            }

            return deletedBytes;
        }
    }

    /// <summary>Reads the list of segments in a manifest.</summary>
    /// <returns>Null if the manifest is damaged; an empty list if it has just been deleted.</returns>
    public List<SegmentInfo>? TryReadManifest(string path)
    {
        try
        {
            using var manifest = CheckpointFile.Open(disk, path);
            return SegmentManifest.Read(manifest.Reader);
        }
        catch (FileNotFoundException)
        {
            return [];
        }
        catch (DamagedFileException)
        {
            return null;
        }
    }

    /// <summary>Writes the marker of a segment that could not be read; it is durable when this returns.</summary>
    public void MarkDamaged(string segmentPath)
    {
        lock (_gate)
        {
            if (!disk.FileExists(MarkerOf(segmentPath)))
            {
                disk.Open(MarkerOf(segmentPath), DiskOpen.Create).Dispose();
                disk.SyncDirectory(directory);
            }
        }
    }

    /// <summary>Verifies the indexes of segments, and the values of those with a marker. The marker of an intact segment is deleted.</summary>
    /// <param name="readsAllValues">Whether to verify the values of all segments.</param>
    /// <exception cref="DamagedFileException">A segment is damaged or missing.</exception>
    public void Verify(IEnumerable<SegmentInfo> segments, bool readsAllValues)
    {
        var reader = new SegmentReader();
        foreach (var segment in segments)
        {
            using var file = Open(segment);
            if (readsAllValues || disk.FileExists(MarkerOf(file.Path)))
            {
                reader.Verify(file, segment);
                DeleteIfExists(MarkerOf(file.Path));
            }
            else
            {
                reader.Begin(file, segment);
            }
        }
    }

    /// <summary>Returns the name of the segment that a file belongs to; null for other files, and for files that were set aside.</summary>
    private static string? SegmentOf(string name)
    {
        var segment = System.IO.Path.GetExtension(name) is PartSuffix or DamagedSuffix ? System.IO.Path.GetFileNameWithoutExtension(name) : name;
        return segment.EndsWith(SegmentInfo.Suffix, StringComparison.Ordinal) ? segment : null;
    }

    private long Delete(string path)
    {
        long bytes;
        using (var file = disk.Open(path, DiskOpen.Read))
        {
            bytes = file.Length;
        }

        disk.Delete(path);
        return bytes;
    }

    private void DeleteIfExists(string path)
    {
        if (disk.FileExists(path))
        {
            disk.Delete(path);
        }
    }
}
