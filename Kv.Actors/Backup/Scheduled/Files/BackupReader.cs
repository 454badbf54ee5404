using System.Buffers.Binary;
using System.Text.Json;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.State;
using Kv.Persistence.Bolt;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.Io;

namespace Kv.Actors.Backups;

/// <summary>Reads backup files, and snapshots of etcd, without loading their keys into memory.</summary>
internal static class BackupReader
{
    /// <summary>Reads revision, lineage and members. Costs a few pages whatever the size of the file, and does not verify the checksum.</summary>
    /// <exception cref="DamagedFileException">The file is not such a database.</exception>
    /// <exception cref="MissingKeyException">The file needs another key.</exception>
    public static StoredBackup Describe(BackupDisk disk, string path)
    {
        var file = disk.Open(path, DiskOpen.Read);
        var encrypted = file as EncryptedFile;
        using var reader = new BoltReader(BoltSource.From(file));
        try
        {
            var metadata = EtcdSchema.ReadMetadata(new SmallBuckets(reader));
            return new StoredBackup(path, Math.Max(LastRevision(reader), metadata.LeastRevision), metadata.Lineage, EtcdMetadataMapper.MembersOf(metadata))
            {
                Name = BackupFile.TryParse(Path.GetFileName(path), out var name) ? name : default,
                Index = metadata.ConsistentIndex,
                Bytes = encrypted?.StoredBytes ?? file.Length,
                Key = encrypted?.Header.Key,
                Secret = RestoreSecret.In(reader),
                IsSuspect = metadata.Alarms.Any(static alarm => alarm.Alarm == AlarmType.Corrupt),
            };
        }
        catch (Exception bad) when (bad is InvalidDataException or JsonException or ArgumentException)       // the last one: a record's name occurs twice
        {
            throw new DamagedFileException(path, 0, bad.Message, bad);
        }
    }

    /// <summary>Reads the whole file from the disk: its checksum, then every record.</summary>
    /// <param name="pause">Called after each record; it may block to limit the load on the disk.</param>
    /// <returns>The number of records in all buckets, and of live keys.</returns>
    /// <exception cref="DamagedFileException">The file is damaged.</exception>
    /// <exception cref="MissingKeyException">The file needs another key.</exception>
    public static (long Records, long Keys) Verify(BackupDisk disk, string path, Action? pause = null)
    {
        if (!IsWhole(disk, path))
        {
            throw new DamagedFileException(path, 0, "the SHA-256 at its end does not match its content");
        }

        var file = disk.Open(path, DiskOpen.Read);
        using var reader = new BoltReader(BoltSource.From(file));
        var compacted = reader.Bucket("meta"u8) is { } meta ? RevisionOf(reader.Get(meta, "finishedCompactRev"u8)) : 0;
        var (records, keys) = (0L, 0L);
        foreach (var name in reader.BucketNames())
        {
            var hasKeys = EtcdSchema.KeyBucket.SequenceEqual(name);
            for (var cursor = reader.Open(reader.Bucket(name)!); cursor.MoveNext(); records++)
            {
                keys += hasKeys ? KeysAdded(cursor.Key, cursor.Value, compacted) : 0;
                pause?.Invoke();
            }
        }

        file.DropCache();
        return (records, keys);
    }

    /// <summary>Reads the whole file from the disk, and checks its checksum.</summary>
    /// <exception cref="IOException">The file cannot be opened, for example because it needs another key.</exception>
    public static bool IsWhole(BackupDisk disk, string path)
    {
        using (var cached = disk.Open(path, DiskOpen.Read))
        {
            cached.DropCache();
        }

        return CheckpointFile.IsWhole(disk, path);
    }

    /// <summary>Finds the highest revision by bisection, because a cursor only moves forward.</summary>
    private static long LastRevision(BoltReader reader)
    {
        if (reader.Bucket(EtcdSchema.KeyBucket) is not { } bucket)
        {
            return 1;
        }

        var cursor = reader.Open(bucket);
        Span<byte> key = stackalloc byte[sizeof(long)];
        var (low, high) = (1L, long.MaxValue);
        while (low < high)
        {
            var middle = high - ((high - low) / 2);
            BinaryPrimitives.WriteInt64BigEndian(key, middle);
            (low, high) = cursor.Seek(key) ? (middle, high) : (low, middle - 1);
        }

        return low;
    }

    /// <summary>Returns by how much a record changes the number of live keys. A compaction leaves one record for each key that was live then.</summary>
    private static int KeysAdded(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long compacted)
    {
        if (value.IsEmpty)
        {
            return 0;                                          // it only marks a raised revision
        }

        var isTombstone = key is [.., (byte)'t'] && key.Length > KvWire.RecordKeyBytes;
        var isCompacted = RevisionOf(key) <= compacted;
        if (isTombstone)
        {
            return isCompacted ? 0 : -1;
        }

        return isCompacted || VersionOf(value) == 1 ? 1 : 0;
    }

    private static long RevisionOf(ReadOnlySpan<byte> key) => BinaryPrimitives.TryReadInt64BigEndian(key, out var revision) ? revision : 0;

    /// <summary>Reads field 4 of a KeyValue message; 0 without it.</summary>
    private static ulong VersionOf(ReadOnlySpan<byte> message)
    {
        const ulong VersionTag = 4 << 3, LengthDelimited = 2;
        while (!message.IsEmpty)
        {
            var (tag, number) = (TakeVarint(ref message), TakeVarint(ref message));
            if (tag == VersionTag)
            {
                return number;
            }

            message = (tag & 7) == LengthDelimited ? message[(int)Math.Min(number, (ulong)message.Length)..] : message;
        }

        return 0;
    }

    private static ulong TakeVarint(ref ReadOnlySpan<byte> bytes)
    {
        var value = 0UL;
        for (var (shift, hasMore) = (0, true); hasMore && !bytes.IsEmpty; shift += 7)
        {
            value |= (ulong)(bytes[0] & 0x7f) << shift;
            hasMore = bytes[0] >= 0x80;
            bytes = bytes[1..];
        }

        return value;
    }

    /// <summary>Hides the buckets whose size depends on the amount of data.</summary>
    private sealed class SmallBuckets(BoltReader reader) : IBucketSource
    {
        private readonly BoltBucketSource _all = new(reader);

        public IBucketCursor? Open(ReadOnlySpan<byte> name) => name.SequenceEqual("lease"u8) || name.StartsWith("auth"u8) ? null : _all.Open(name);
    }
}
