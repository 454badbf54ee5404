using System.Globalization;
using Kv.Persistence.Io;

namespace Kv.Persistence.Etcd;

/// <summary>Reads the members of etcd's Raft configuration: those of its newest snapshot, with the later changes in its log.</summary>
/// <remarks><code>
///  file           0000000000000002-00000000000186a1.snap    term, index
///                 message { 1 CRC-32C of field 2   2 snapshot { 1 v2 store  2 metadata { 1 configuration  2 index  3 term } } }
///  configuration  { 1 voter  2 learner  3 outgoing voter  4 next learner }, each repeated and not packed
///  change         { 1 id  2 type  3 node }    types: 0 add, 1 remove, 2 update, 3 add a learner
/// </code></remarks>
internal static class EtcdRaftMembers
{
    private const ulong Remove = 1, Update = 2;
    private const int LastMemberField = 4;

    /// <summary>Returns the ids that may be voters or learners: every addition counts, but only a committed removal.</summary>
    /// <param name="disk">The disk.</param>
    /// <param name="directory">etcd's folder <c>snap</c>.</param>
    /// <param name="wal">Its log.</param>
    /// <exception cref="DamagedFileException">The snapshot is missing or damaged.</exception>
    public static HashSet<ulong> Read(IDisk disk, string directory, EtcdWal wal)
    {
        var path = string.Create(CultureInfo.InvariantCulture, $"{directory}/{wal.SnapshotTerm:x16}-{wal.SnapshotIndex:x16}.snap");
        var members = wal.SnapshotIndex == 0 ? [] : ReadSnapshot(disk, path);
        foreach (var entry in wal.Entries.Where(entry => entry.IsConfChange && entry.Index > wal.SnapshotIndex))
        {
            var change = wal.ConfChangeOf(entry);
            var type = Field(change, 2).Value;
            var node = Field(change, 3).Value;
            if (type is not (Remove or Update))
            {
                members.Add(node);
            }
            else if (type == Remove && entry.Index <= wal.Commit)
            {
                members.Remove(node);
            }
        }

        return members;
    }

    private static HashSet<ulong> ReadSnapshot(IDisk disk, string path)
    {
        if (!disk.FileExists(path))
        {
            throw new DamagedFileException(path, 0, "the log names this snapshot, which lists the members, but it is missing");
        }

        using var file = disk.Open(path, DiskOpen.Read);
        var bytes = new byte[file.Length];
        var message = bytes.AsSpan(0, file.Read(bytes, 0));
        var snapshot = Field(message, 2).Bytes;
        if (snapshot.IsEmpty || Crc32C.Compute(snapshot) != Field(message, 1).Value)
        {
            throw new DamagedFileException(path, 0, "its checksum does not match");
        }

        var metadata = Field(snapshot, 2).Bytes;
        var configuration = new MessageFields(Field(metadata, 1).Bytes);
        var members = new HashSet<ulong>();
        while (configuration.Next())
        {
            if (configuration.Number <= LastMemberField)
            {
                members.Add(configuration.Value);
            }
        }

        return members;
    }

    /// <summary>Finds a field. A missing one is zero and empty.</summary>
    private static MessageFields Field(ReadOnlySpan<byte> message, int number)
    {
        var fields = new MessageFields(message);
        while (fields.Next())
        {
            if (fields.Number == number)
            {
                return fields;
            }
        }

        return default;
    }
}
