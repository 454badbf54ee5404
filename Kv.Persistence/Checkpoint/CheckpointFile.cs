using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Kv.Persistence.Bolt;
using Kv.Persistence.Io;

namespace Kv.Persistence.Checkpoint;

/// <summary>The content of a checkpoint, which writes itself as buckets. Written once, on a background thread, so it must be immutable.</summary>
public interface ICheckpointSource
{
    /// <summary>Writes every bucket. The bucket "kvactors" is the checkpoint's own and must not be written.</summary>
    void WriteTo(BoltWriter writer);

    /// <summary>Called once the checkpoint is durable, on the same thread.</summary>
    /// <param name="path">The file. It is removed when newer checkpoints replace it, but open handles can still read it.</param>
    /// <exception cref="DamagedFileException">It does not hold what was written: the checkpoint counts as failed.</exception>
    void Stored(string path)
    {
    }
}

/// <summary>The description of a checkpoint, stored in its bucket <c>kvactors</c>.</summary>
/// <param name="PersistenceId">Persistence id of the state.</param>
/// <param name="SequenceNr">The last event in it.</param>
/// <param name="Timestamp">UTC ticks.</param>
/// <param name="SerializerId">The id of the payload's serializer; -1 for a payload that wrote buckets.</param>
/// <param name="Manifest">That serializer's manifest.</param>
public sealed record CheckpointInfo(string PersistenceId, long SequenceNr, long Timestamp, int SerializerId = -1, string Manifest = "");

/// <summary>An opened and verified checkpoint, which the receiving actor decodes and disposes.</summary>
/// <param name="Info">Description of the checkpoint.</param>
/// <param name="Reader">Reads the buckets.</param>
public sealed record OpenCheckpoint(CheckpointInfo Info, BoltReader Reader, string Path) : IDisposable
{
    /// <summary>
    /// Whether a newer checkpoint was found damaged, now or at an earlier start. This is then the last usable checkpoint, and a new one should be saved soon.
    /// </summary>
    public bool IsFallback { get; init; }

    /// <inheritdoc/>
    public void Dispose() => Reader.Dispose();
}

/// <summary>Writes, names, verifies and opens checkpoint files.</summary>
/// <remarks><code>
///  name   0000000000001234-08de12ab34cd56ef-0badf00d.db    sequence number, UTC ticks, CRC-32C of the persistence id
///  bytes  bbolt database, a multiple of 4096 | SHA-256 of all of it, 32 bytes
///         bucket "kvactors": persistence-id, sequence-nr (8 BE), timestamp (8 BE), serializer-id (4 BE), manifest, format;
///         a serialized payload is in bucket "kvactors-payload" under "payload"
/// </code>
/// This is the format of <c>etcdctl snapshot save</c>, so etcd's tools can read and restore the file unchanged. A file gets its final name only once it is
/// complete and synced.
/// <para>
/// A manifest, whose name ends in <c>.manifest</c>, lists segments instead of containing the keys. Its SHA-256 also covers the prefix "kvactors-manifest", so
/// that no tool accepts it as a snapshot of an empty store.
/// </para>
/// </remarks>
public static class CheckpointFile
{
    /// <summary>Name of the bucket that describes the checkpoint.</summary>
    public const string Bucket = "kvactors";

    /// <summary>Size in bytes of the checksum after the database.</summary>
    public const int TrailerBytes = 32;

    /// <summary>Suffix of a damaged checkpoint's name.</summary>
    public const string BrokenSuffix = ".broken";

    internal const string Temporary = ".db.tmp";

    /// <summary>Suffix of a manifest's name.</summary>
    internal const string ManifestSuffix = ".manifest";

    private const string PayloadBucket = "kvactors-payload", Suffix = ".db";

    /// <summary>A checkpoint file, as its name describes it.</summary>
    /// <param name="SequenceNr">Last event in it.</param>
    /// <param name="Timestamp">UTC ticks.</param>
    public readonly record struct Entry(string Path, long SequenceNr, long Timestamp)
    {
        /// <summary>Whether it must be decompressed before it is opened (<see cref="CompressedCheckpoint"/>). Release 0.1.0 compressed older ones.</summary>
        public bool IsCompressed => Path.EndsWith(CompressedCheckpoint.Suffix, StringComparison.Ordinal);

        /// <summary>Whether it lists segments instead of containing the keys.</summary>
        internal bool HasSegments => IsManifest(Path);
    }

    /// <summary>Whether a name or path is that of a manifest.</summary>
    internal static bool IsManifest(string path) => path.EndsWith(ManifestSuffix, StringComparison.Ordinal);

    /// <summary>Lists the checkpoints of a persistence id in a directory, newest first. Files with other names are ignored.</summary>
    public static IReadOnlyList<Entry> List(IDisk disk, string directory, string persistenceId) => List(disk, directory, persistenceId, "");

    /// <summary>Lists the persistence ids that have checkpoints in a directory, in the form that <see cref="IdOf"/> gives them.</summary>
    public static IReadOnlySet<string> ListIds(IDisk disk, string directory) =>
        disk.DirectoryExists(directory)
            ? disk.List(directory).Where(static name => name.Length > 42 && name[42..] is Suffix or Suffix + CompressedCheckpoint.Suffix)
                .Select(static name => name[34..42]).ToHashSet()
            : new HashSet<string>();

    /// <summary>A persistence id as it is in the names of its checkpoints.</summary>
    public static string IdOf(string persistenceId) => Crc32C.Compute(Encoding.UTF8.GetBytes(persistenceId)).ToString("x8", CultureInfo.InvariantCulture);

    /// <summary>Lists the damaged checkpoints that were renamed, newest first; at most the last one is kept.</summary>
    public static IReadOnlyList<Entry> ListBroken(IDisk disk, string directory, string persistenceId) => List(disk, directory, persistenceId, BrokenSuffix);

    private static List<Entry> List(IDisk disk, string directory, string persistenceId, string suffix)
    {
        var found = new List<Entry>();
        if (!disk.DirectoryExists(directory))
        {
            return found;
        }

        var id = $"-{IdOf(persistenceId)}";
        string[] tails = [id + Suffix + suffix, id + Suffix + CompressedCheckpoint.Suffix + suffix, id + ManifestSuffix + suffix];
        foreach (var name in disk.List(directory))
        {
            if (name.Length > 33 && name[16] == '-' && tails.Contains(name[33..])
                && long.TryParse(name.AsSpan(0, 16), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var sequenceNr)
                && long.TryParse(name.AsSpan(17, 16), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var timestamp))
            {
                // Otherwise a crash left both forms, and this one sorts second.
                if (found is not [.., var last] || (last.SequenceNr, last.Timestamp) != (sequenceNr, timestamp))
                {
                    found.Add(new Entry($"{directory}/{name}", sequenceNr, timestamp));
                }
            }
        }

        found.Sort((a, b) => (b.SequenceNr, b.Timestamp).CompareTo((a.SequenceNr, a.Timestamp)));
        return found;
    }

    /// <summary>Writes a checkpoint, which is durable when this returns. A checkpoint with the same number is replaced.</summary>
    /// <param name="directory">Created if missing.</param>
    /// <param name="info">Description of the checkpoint.</param>
    /// <param name="content">Writes the buckets.</param>
    /// <param name="payload">A serialized payload, or null.</param>
    /// <param name="sync">Syncs the data written so far; called after each megabyte and at the end. Null means <see cref="IDiskFile.Sync"/>.</param>
    /// <returns>The file's path.</returns>
    public static string Write(
        IDisk disk, string directory, CheckpointInfo info, Action<BoltWriter> content, byte[]? payload = null, Action<IDiskFile>? sync = null)
    {
        var path = Write(disk, directory, info, Suffix, content, payload, sync);
        foreach (var other in List(disk, directory, info.PersistenceId))
        {
            if (other.SequenceNr == info.SequenceNr && other.Path != path)
            {
                disk.Delete(other.Path);
            }
        }

        return path;
    }

    /// <summary>Writes a manifest, as <see cref="Write(IDisk, string, CheckpointInfo, Action{BoltWriter}, byte[], Action{IDiskFile})"/> does.</summary>
    /// <remarks>Checkpoints with the same number are kept, and sort as older ones even if the clock was set back.</remarks>
    internal static string WriteManifest(IDisk disk, string directory, CheckpointInfo info, Action<BoltWriter> content, Action<IDiskFile>? sync = null)
    {
        var sameSequenceNr = List(disk, directory, info.PersistenceId).Where(other => other.SequenceNr == info.SequenceNr);
        var timestamp = sameSequenceNr.Select(static other => other.Timestamp + 1).Append(info.Timestamp).Max();
        return Write(disk, directory, info with { Timestamp = timestamp }, ManifestSuffix, content, payload: null, sync);
    }

    /// <summary>Returns the path of a manifest.</summary>
    internal static string ManifestPath(string directory, CheckpointInfo info) => PathOf(directory, info, ManifestSuffix);

    /// <summary>Returns the size that a checkpoint with some content would have, rounded up. It writes nothing.</summary>
    internal static long Measure(Action<BoltWriter> content)
    {
        var writer = new BoltWriter(Stream.Null);
        content(writer);
        writer.Finish();
        return writer.Bytes + (2 * BoltWriter.DefaultPageSize);        // its own bucket, and the checksum
    }

    private static string PathOf(string directory, CheckpointInfo info, string suffix) =>
        string.Create(CultureInfo.InvariantCulture, $"{directory}/{info.SequenceNr:x16}-{info.Timestamp:x16}-{IdOf(info.PersistenceId)}{suffix}");

    private static string Write(
        IDisk disk, string directory, CheckpointInfo info, string suffix, Action<BoltWriter> content, byte[]? payload, Action<IDiskFile>? sync)
    {
        disk.CreateDirectory(directory);
        var path = PathOf(directory, info, suffix);
        var temporary = path + ".tmp";
        if (disk.FileExists(temporary))
        {
            disk.Delete(temporary);
        }

        try
        {
            WriteDatabase(
                disk,
                temporary,
                writer =>
                {
                    content(writer);
                    WriteOwn(writer, info, payload, FormatOf(path));
                },
                sync);
            disk.Rename(temporary, path);
        }
        catch (IOException) when (disk.FileExists(temporary))
        {
            disk.Delete(temporary);                // the log needs the space
            throw;
        }

        disk.SyncDirectory(directory);
        return path;
    }

    /// <summary>
    /// Writes a new file with a database followed by its checksum, as <c>etcdctl snapshot save</c> does. When this returns, the content is durable but the
    /// directory entry is not.
    /// </summary>
    /// <param name="path">The file, which must not exist.</param>
    /// <param name="content">Writes the buckets.</param>
    /// <param name="sync">Syncs the data written so far; called after each megabyte and at the end. Null means <see cref="IDiskFile.Sync"/>.</param>
    public static void WriteDatabase(IDisk disk, string path, Action<BoltWriter> content, Action<IDiskFile>? sync = null)
    {
        ArgumentNullException.ThrowIfNull(disk);
        ArgumentNullException.ThrowIfNull(content);
        sync ??= static file => file.Sync();
        using var file = disk.Open(path, DiskOpen.Create);
        using var stream = new SteadilySyncedStream(file, sync);
        var writer = new BoltWriter(stream);
        content(writer);
        writer.Finish();
        stream.Flush();
        file.Write(Hash(file, writer.Bytes), writer.Bytes);
        sync(file);
    }

    /// <summary>Reads all of a checkpoint, or another file of <see cref="WriteDatabase"/>, to verify its checksum.</summary>
    /// <returns>False when it is damaged, or cannot be read.</returns>
    public static bool IsWhole(IDisk disk, string path)
    {
        try
        {
            using var file = disk.Open(path, DiskOpen.Read);
            Verify(file);
            return true;
        }
        catch (IOException)
        {
            return false;
        }
    }

    /// <summary>Opens a checkpoint after reading all of it to verify its checksum.</summary>
    /// <param name="isVerified">Whether <see cref="IsWhole"/> has just verified it.</param>
    /// <exception cref="DamagedFileException">The file is damaged, or the disk cannot read it.</exception>
    public static OpenCheckpoint Open(IDisk disk, string path, bool isVerified = false)
    {
        var file = disk.Open(path, DiskOpen.Read);
        BoltReader? reader = null;
        try
        {
            if (!isVerified)
            {
                Verify(file);
            }

            reader = new BoltReader(BoltSource.From(file));
            return new OpenCheckpoint(ReadOwn(reader), reader, path);
        }
        catch (Exception e)
        {
            if (reader is null)
            {
                file.Dispose();
            }
            else
            {
                reader.Dispose();
            }

            if (e is IOException and not StorageException)
            {
                throw new DamagedFileException(path, 0, $"it cannot be read: {e.Message}", e);      // an unreadable sector is as bad as a corrupt one
            }

            throw;
        }
    }

    /// <summary>Reads the serialized payload of a checkpoint that has one.</summary>
    public static byte[] Payload(OpenCheckpoint checkpoint)
    {
        var bucket = checkpoint.Reader.Bucket(Encoding.UTF8.GetBytes(PayloadBucket));
        var payload = bucket is null ? null : checkpoint.Reader.Get(bucket, "payload"u8);
        return payload ?? throw new DamagedFileException(checkpoint.Path, 0, "its payload is missing");
    }

    /// <summary>Deletes a checkpoint durably.</summary>
    public static void Delete(IDisk disk, string directory, in Entry entry)
    {
        disk.Delete(entry.Path);
        if (disk.FileExists(entry.Path + CompressedCheckpoint.Suffix))
        {
            disk.Delete(entry.Path + CompressedCheckpoint.Suffix);
        }

        disk.SyncDirectory(directory);
    }

    /// <summary>Renames a damaged checkpoint, so that no start falls back to it.</summary>
    /// <remarks>
    /// etcd does the same with its snapshots. The file is kept for inspection, and older damaged files are deleted. Newer ones are kept: if the disk fails to
    /// read for a while, one start sets aside every checkpoint, and the newest may still be good.
    /// </remarks>
    /// <returns>The new path.</returns>
    public static string SetAside(IDisk disk, string directory, string persistenceId, in Entry entry)
    {
        foreach (var other in ListBroken(disk, directory, persistenceId))
        {
            if (other.SequenceNr <= entry.SequenceNr)
            {
                disk.Delete(other.Path);
            }
        }

        var aside = entry.Path + BrokenSuffix;
        disk.Rename(entry.Path, aside);
        disk.SyncDirectory(directory);
        return aside;
    }

    private static void Verify(IDiskFile file)
    {
        var length = file.Length - TrailerBytes;
        if (length < 4096 || length % 512 != 0)
        {
            throw new DamagedFileException(
                file.Path, Math.Max(file.Length, 0), $"its length of {file.Length} bytes is not a whole number of pages plus a checksum");
        }

        var trailer = new byte[TrailerBytes];
        var read = file.Read(trailer, length);
        if (read < TrailerBytes || !Hash(file, length).AsSpan().SequenceEqual(trailer))
        {
            throw new DamagedFileException(file.Path, length, "the SHA-256 at its end does not match its content");
        }
    }

    private static byte[] Hash(IDiskFile file, long length)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        hash.AppendData(FormatOf(file.Path) == "2" ? "kvactors-manifest"u8 : []);
        Read(file, 0, length, hash.AppendData);
        return hash.GetHashAndReset();
    }

    /// <summary>Reads a part of a file, piece by piece.</summary>
    internal static void Read(IDiskFile file, long from, long bytes, Action<ReadOnlySpan<byte>> take)
    {
        var buffer = new byte[Math.Min(256 << 10, bytes)];
        for (var offset = from; offset < from + bytes;)
        {
            var read = file.Read(buffer.AsSpan(0, (int)Math.Min(buffer.Length, from + bytes - offset)), offset);
            if (read == 0)
            {
                throw new DamagedFileException(file.Path, offset, "the file ends before its database does");
            }

            take(buffer.AsSpan(0, read));
            offset += read;
        }
    }

    /// <summary>Returns the format that a file has, according to its final or temporary name.</summary>
    private static string FormatOf(string path) => IsManifest(path) || path.EndsWith(SnapshotCleanup.ManifestTemporary, StringComparison.Ordinal) ? "2" : "1";

    private static void WriteOwn(BoltWriter writer, CheckpointInfo info, byte[]? payload, string format)
    {
        Span<byte> number = stackalloc byte[8];
        writer.BeginBucket(Encoding.UTF8.GetBytes(Bucket));
        writer.Add("format"u8, Encoding.UTF8.GetBytes(format));
        writer.Add("manifest"u8, Encoding.UTF8.GetBytes(info.Manifest));
        writer.Add("persistence-id"u8, Encoding.UTF8.GetBytes(info.PersistenceId));
        BinaryPrimitives.WriteInt64BigEndian(number, info.SequenceNr);
        writer.Add("sequence-nr"u8, number);
        BinaryPrimitives.WriteInt32BigEndian(number, info.SerializerId);
        writer.Add("serializer-id"u8, number[..4]);
        BinaryPrimitives.WriteInt64BigEndian(number, info.Timestamp);
        writer.Add("timestamp"u8, number);
        writer.EndBucket();
        if (payload is null)
        {
            return;
        }

        writer.BeginBucket(Encoding.UTF8.GetBytes(PayloadBucket));
        writer.Add("payload"u8, payload);
        writer.EndBucket();
    }

    private static CheckpointInfo ReadOwn(BoltReader reader)
    {
        var bucket = reader.Bucket(Encoding.UTF8.GetBytes(Bucket))
            ?? throw new DamagedFileException(reader.Name, 0, $"it has no bucket {Bucket}: it is a database, but not a checkpoint");
        var format = Encoding.UTF8.GetString(Own("format", 1));
        if (format != FormatOf(reader.Name))
        {
            throw new ForeignDirectoryException(reader.Name, $"its checkpoint format is {format}, this program reads {FormatOf(reader.Name)}");
        }

        return new CheckpointInfo(
            Encoding.UTF8.GetString(Own("persistence-id", -1)),
            BinaryPrimitives.ReadInt64BigEndian(Own("sequence-nr", 8)),
            BinaryPrimitives.ReadInt64BigEndian(Own("timestamp", 8)),
            BinaryPrimitives.ReadInt32BigEndian(Own("serializer-id", 4)),
            Encoding.UTF8.GetString(Own("manifest", -1)));

        byte[] Own(string key, int bytes)
        {
            var value = reader.Get(bucket, Encoding.UTF8.GetBytes(key));
            return value is not null && (bytes < 0 || value.Length == bytes)
                ? value
                : throw new DamagedFileException(reader.Name, 0, $"{key} in bucket {Bucket} is missing or too short");
        }
    }
}
