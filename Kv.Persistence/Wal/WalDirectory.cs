using System.Globalization;
using Kv.Persistence.Io;

namespace Kv.Persistence.Wal;

/// <summary>Names and orders the files of a log's directory.</summary>
/// <remarks><code>
///  0000000000000001.kvwal         segment 1
///  0000000000000003.kvwal.spare   blocks reserved and synced, waiting to become segment 3
///  0000000000000003.kvwal.tmp     being filled; worthless after a restart
///  0000000000000001.kvwal.set-aside   left when --force-new-cluster continued without it; the next time .set-aside-2
///  kvactors-lock.wal              empty; locked as long as the log is open
///  kvactors-synced                a position up to which the log was synced: <see cref="SyncedEnd"/>
/// </code></remarks>
public static class WalDirectory
{
    /// <summary>
    /// The name of the lock file. It has the suffix of etcd's segments, so that an etcd started here stops instead of deleting a directory without segments.
    /// </summary>
    public const string LockName = DataLayout.LogLock;

    /// <summary>Suffix of the names of files that were set aside.</summary>
    public const string AsideSuffix = ".set-aside";

    private const string Segment = ".kvwal", Spare = ".kvwal.spare", Temporary = ".kvwal.tmp";

    /// <summary>Returns the path of a segment.</summary>
    public static string SegmentPath(string directory, long sequence) => Named(directory, sequence, Segment);

    /// <summary>Returns the path of a prepared segment.</summary>
    public static string SparePath(string directory, long sequence) => Named(directory, sequence, Spare);

    /// <summary>Returns the path of a segment that is being prepared.</summary>
    public static string TemporaryPath(string directory, long sequence) => Named(directory, sequence, Temporary);

    /// <summary>Lists the sequences of the segments, ascending and without a gap.</summary>
    /// <exception cref="ForeignDirectoryException">The directory holds etcd's log.</exception>
    /// <exception cref="DamagedFileException">A segment in the middle is missing.</exception>
    public static IReadOnlyList<long> Segments(IDisk disk, string directory)
    {
        var found = SegmentsWithGaps(disk, directory);
        for (var i = 1; i < found.Count; i++)
        {
            if (found[i] != found[i - 1] + 1)
            {
                throw new DamagedFileException(SegmentPath(directory, found[i - 1] + 1), 0, "the file is missing, though later segments exist");
            }
        }

        return found;
    }

    /// <summary>Like <see cref="Segments"/>, but accepts missing segments.</summary>
    internal static List<long> SegmentsWithGaps(IDisk disk, string directory)
    {
        var found = new List<long>();
        foreach (var name in disk.List(directory))
        {
            if (name.EndsWith(".wal", StringComparison.Ordinal) && name != LockName)
            {
                throw new ForeignDirectoryException(directory, $"it holds etcd's log ({name})");
            }

            if (TryParse(name, Segment, out var sequence))
            {
                found.Add(sequence);
            }
        }

        found.Sort();
        return found;
    }

    /// <summary>Removes the files of an interrupted preparation, and spares for other sequences than <paramref name="next"/>.</summary>
    public static void RemoveLeftovers(IDisk disk, string directory, long next)
    {
        var removed = false;
        foreach (var name in disk.List(directory))
        {
            var worthless = TryParse(name, Temporary, out _) || (TryParse(name, Spare, out var sequence) && sequence != next);
            if (!worthless)
            {
                continue;
            }

            disk.Delete($"{directory}/{name}");
            removed = true;
        }

        if (removed)
        {
            disk.SyncDirectory(directory);
        }
    }

    /// <summary>
    /// Refuses a log whose last segments are missing. A spare is only created once the segment before it is durable, so one further
    /// ahead shows the loss.
    /// </summary>
    /// <exception cref="DamagedFileException">Names the segment that is missing.</exception>
    public static void RefuseLostSegments(IDisk disk, string directory, long last)
    {
        foreach (var name in disk.List(directory))
        {
            if (!TryParse(name, Spare, out var sequence) || sequence <= last + 1)
            {
                continue;
            }

            throw new DamagedFileException(
                SegmentPath(directory, last + 1), 0, $"the file is missing, though {name} was prepared to follow segment {sequence - 1}");
        }
    }

    /// <summary>
    /// Sets aside a log that is no longer used. Its files are renamed with the suffix <see cref="AsideSuffix"/>, plus a number if an earlier log was also set
    /// aside.
    /// </summary>
    /// <remarks>Newest first, so that a crash leaves a log that is still known to be incomplete.</remarks>
    public static void SetAside(IDisk disk, string directory)
    {
        var names = disk.List(directory).Where(static name => TryParse(name, Segment, out _) || TryParse(name, Spare, out _)).Reverse().ToList();
        var suffix = AsideSuffix;
        for (var number = 2; names.Exists(name => disk.FileExists($"{directory}/{name}{suffix}")); number++)
        {
            suffix = string.Create(CultureInfo.InvariantCulture, $"{AsideSuffix}-{number}");
        }

        foreach (var name in names)
        {
            disk.Rename($"{directory}/{name}", $"{directory}/{name}{suffix}");
        }

        disk.SyncDirectory(directory);
    }

    private static string Named(string directory, long sequence, string suffix) =>
        string.Create(CultureInfo.InvariantCulture, $"{directory}/{sequence:x16}{suffix}");

    private static bool TryParse(string name, string suffix, out long sequence)
    {
        sequence = 0;
        return name.Length == 16 + suffix.Length
            && name.EndsWith(suffix, StringComparison.Ordinal)
            && long.TryParse(name.AsSpan(0, 16), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out sequence)
            && sequence > 0;
    }
}
