using System.Buffers.Binary;
using Kv.Persistence.Io;

namespace Kv.Persistence.Etcd;

/// <summary>One entry of etcd's log, without its bytes.</summary>
/// <param name="Index">Index of the entry.</param>
/// <param name="Term">The leader's term.</param>
/// <param name="IsConfChange">Whether the entry changes the membership.</param>
/// <param name="IsRequest">Whether the entry may change keys, leases, alarms or users. A new leader's first entry does not. Neither do entries with member
/// names, URLs or the cluster version, in any etcd release's form.</param>
public readonly record struct EtcdEntry(ulong Index, ulong Term, bool IsConfChange, bool IsRequest);

/// <summary>Reads etcd's log, to decide whether an etcd data directory can be taken over.</summary>
/// <remarks><code>
///  file     0000000000000003-0000000000012345.wal    sequence, first index
///  frame    length, 8 bytes little-endian: the low 56 bits; the top byte says how many bytes of padding follow
///           record: message { 1 type  2 crc  3 data }
///           a length of 0 ends the file, which is filled with zeros in advance
///  types    1 metadata { 1 node  2 cluster }          2 entry { 1 type  2 term  3 index  4 data }
///           3 hard state { 1 term  2 vote  3 commit } 4 crc: begins a file with the sum of the one before
///           5 snapshot { 1 index  2 term }
///  crc      CRC-32C over the data of all records so far
/// </code>
/// The format is the same from etcd 3.4 to 3.6. An entry replaces those at and after its index. A torn tail is an error here: etcd truncates it when it starts,
/// and a cleanly stopped directory has none.
/// </remarks>
public sealed class EtcdWal
{
    private const int Metadata = 1, Entry = 2, State = 3, Crc = 4, Snapshot = 5;
    private readonly List<EtcdEntry> _entries = [];
    private readonly List<ReadOnlyMemory<byte>> _addedMembers = [];
    private readonly Dictionary<ulong, byte[]> _confChanges = [];
    private bool _hasMetadata;
    private uint _crc;

    private EtcdWal()
    {
    }

    /// <summary>Id of the member.</summary>
    public ulong NodeId { get; private set; }

    /// <summary>Id of the cluster.</summary>
    public ulong ClusterId { get; private set; }

    /// <summary>Raft's term in the last hard state.</summary>
    public ulong Term { get; private set; }

    /// <summary>Highest index known committed.</summary>
    public ulong Commit { get; private set; }

    /// <summary>Index of the newest snapshot; 0 if there was none.</summary>
    public ulong SnapshotIndex { get; private set; }

    /// <summary>Term of the newest snapshot.</summary>
    public ulong SnapshotTerm { get; private set; }

    /// <summary>The entries in order of index.</summary>
    public IReadOnlyList<EtcdEntry> Entries => _entries;

    /// <summary>The members' records, as JSON, in the log's membership entries. In a restored directory these are the members of the new cluster.</summary>
    public IReadOnlyList<ReadOnlyMemory<byte>> AddedMembers => _addedMembers;

    /// <summary>Returns the message of one of the <see cref="Entries"/> that change the membership.</summary>
    internal ReadOnlySpan<byte> ConfChangeOf(EtcdEntry entry) => _confChanges.GetValueOrDefault(entry.Index);

    /// <summary>Whether <paramref name="name"/> is the name of a file of etcd's log.</summary>
    public static bool IsSegment(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        return DataLayout.IsEtcdSegment(name);
    }

    /// <summary>Reads the log in <paramref name="directory"/>, without changing it.</summary>
    /// <exception cref="DamagedFileException">A record is damaged, or there is no log.</exception>
    public static EtcdWal Read(IDisk disk, string directory)
    {
        ArgumentNullException.ThrowIfNull(disk);
        var wal = new EtcdWal();
        if (disk.DirectoryExists(directory))
        {
            foreach (var name in disk.List(directory).Where(IsSegment))     // in sequence order, because all names have the same length
            {
                using var file = disk.Open($"{directory}/{name}", DiskOpen.Read);
                var bytes = new byte[file.Length];
                wal.Read(file.Path, bytes.AsSpan(0, file.Read(bytes, 0)));
            }
        }

        return wal._hasMetadata ? wal : throw new DamagedFileException(directory, 0, "it holds no log with a metadata record that identifies the member");
    }

    private void Read(string path, ReadOnlySpan<byte> bytes)
    {
        for (var at = 0; at + 8 <= bytes.Length;)
        {
            var frame = BinaryPrimitives.ReadInt64LittleEndian(bytes[at..]);
            if (frame == 0)
            {
                return;
            }

            var length = frame & 0x00ff_ffff_ffff_ffff;
            var padding = frame < 0 ? (int)((ulong)frame >> 56) & 7 : 0;
            if (length + padding > bytes.Length - at - 8)
            {
                throw new DamagedFileException(path, at, $"a record of {length} bytes does not fit: was etcd stopped cleanly?");
            }

            if (!Take(bytes.Slice(at + 8, (int)length)))
            {
                throw new DamagedFileException(path, at, "a record's checksum does not match: was etcd stopped cleanly?");
            }

            at += 8 + (int)length + padding;
        }
    }

    /// <summary>Reads a record; false if it is damaged.</summary>
    private bool Take(ReadOnlySpan<byte> record)
    {
        ulong type = 0, crc = 0;
        ReadOnlySpan<byte> data = default;
        var fields = new MessageFields(record);
        while (fields.Next())
        {
            switch (fields.Number)
            {
                case 1: type = fields.Value; break;
                case 2: crc = fields.Value; break;
                case 3: data = fields.Bytes; break;
            }
        }

        if (fields.IsBad)
        {
            return false;
        }

        if (type == Crc)
        {
            var follows = _crc == 0 || _crc == (uint)crc;
            _crc = (uint)crc;
            return follows;
        }

        _crc = Crc32C.Append(_crc, data);
        return _crc == (uint)crc && Keep((int)type, data);
    }

    private bool Keep(int type, ReadOnlySpan<byte> data)
    {
        Span<ulong> numbers = stackalloc ulong[4];
        var isRequest = false;
        var fields = new MessageFields(data);
        while (fields.Next())
        {
            if (type == Entry && fields.Number == 4)
            {
                isRequest = IsRequest(fields.Bytes);
                if (numbers[1] != 0)                           // the entry's type and index come before its data
                {
                    KeepMember(fields.Bytes);
                    _confChanges[numbers[3]] = fields.Bytes.ToArray();
                }
            }
            else if (fields.Number is >= 1 and <= 3)
            {
                numbers[fields.Number] = fields.Value;
            }
        }

        switch (type)
        {
            case Metadata:
                (_hasMetadata, NodeId, ClusterId) = (true, numbers[1], numbers[2]);
                break;
            case Entry:
                while (_entries.Count > 0 && _entries[^1].Index >= numbers[3])
                {
                    _entries.RemoveAt(_entries.Count - 1);
                }

                _entries.Add(new EtcdEntry(numbers[3], numbers[2], numbers[1] != 0, isRequest && numbers[1] == 0));
                break;
            case State:
                (Term, Commit) = (numbers[1], numbers[3]);
                break;
            case Snapshot when numbers[1] >= SnapshotIndex:
                (SnapshotIndex, SnapshotTerm) = (numbers[1], numbers[2]);
                break;
        }

        return !fields.IsBad;
    }

    /// <summary>Keeps the record in a membership change: message { 1 id  2 type  3 node  4 record }.</summary>
    private void KeepMember(ReadOnlySpan<byte> change)
    {
        var fields = new MessageFields(change);
        while (fields.Next())
        {
            if (fields.Number == 4 && !fields.Bytes.IsEmpty)
            {
                _addedMembers.Add(fields.Bytes.ToArray());
            }
        }
    }

    /// <summary>Whether an entry is a request to the store: message { 1 id  2 v2 request  3… bodies  100 header  1300… membership }.</summary>
    /// <remarks>etcd 3.4 writes membership as v2 requests: as field 2, or bare, when field 2 is the verb.</remarks>
    private static bool IsRequest(ReadOnlySpan<byte> data)
    {
        var hasBody = false;
        var fields = new MessageFields(data);
        while (fields.Next())
        {
            if (fields.Number == 2)
            {
                return false;
            }

            hasBody |= fields.Number is >= 3 and < 1300 and not 100;
        }

        return hasBody || fields.IsBad;                        // an unreadable entry is not assumed to be harmless
    }
}
