using System.Buffers.Binary;
using Kv.Actors.Model;
using Kv.Actors.State;
using Kv.Persistence.Io;

namespace Kv.Actors.Bootstrap;

/// <summary>The file <c>member/kvactors-times</c>, which holds a member's <see cref="RevisionTimes"/>.</summary>
/// <remarks><code>
///  offset  size  field
///       0     8  "kvtimes" and the version, 1
///       8     8  cluster
///      16     4  crc        CRC-32C of the 16 bytes before
///      20     8  revision   ┐
///      28     8  time       │ milliseconds since 1970
///      36     4  crc        ┘ CRC-32C of these 16 bytes, seeded with the crc before
///      40        the next note
/// </code>
/// Little-endian. Records are appended without a sync, so a power failure may lose the last ones. The file is rewritten when it has twice the kept number.
/// </remarks>
internal sealed class RevisionTimesFile(IDisk disk, string path, ClusterId cluster, int keeps)
{
    /// <summary>Suffix of a file that was set aside.</summary>
    public const string AsideSuffix = ".set-aside";

    private const int HeaderBytes = 20, NoteBytes = 20;

    /// <summary>Number of records that a crash may have truncated or zeroed, because the system flushes them only after half a minute.</summary>
    private const int MaxTorn = 10;

    private static readonly byte[] _magic = [.. "kvtimes"u8, 1];
    private int _notes = -1;                                   // records in the file; -1 if it has to be rewritten
    private uint _crc;

    /// <summary>Reads the complete records. A damaged or foreign file is set aside.</summary>
    /// <param name="problem">Why the file was set aside; null if it was not.</param>
    /// <exception cref="IOException">The disk fails.</exception>
    public IReadOnlyList<RevisionNote> Read(out string? problem)
    {
        problem = null;
        if (!disk.FileExists(path))
        {
            return [];
        }

        byte[] content;
        try
        {
            content = SmallFile.Read(disk, path);
        }
        catch (DamagedFileException tooLong)
        {
            problem = tooLong.Message;
            PutAside();
            return [];
        }

        var notes = new List<RevisionNote>();
        problem = Parse(content, cluster, notes, out _crc);
        if (problem is not null)
        {
            PutAside();
        }
        else if (content.Length == HeaderBytes + (notes.Count * NoteBytes))
        {
            _notes = notes.Count;
        }

        return notes;
    }

    /// <summary>Adds a note.</summary>
    /// <param name="all">All notes, this one among them, for a new file.</param>
    /// <exception cref="IOException">There is no room for it, or the disk fails. The next call repairs the file.</exception>
    public void Append(RevisionNote note, RevisionTimes all)
    {
        if (_notes < 0 || _notes >= 2 * keeps || !disk.FileExists(path))
        {
            _notes = -1;
            var notes = all.Notes;
            SmallFile.Write(disk, path, Encode(cluster, notes, out _crc));
            _notes = notes.Length;
            return;
        }

        Span<byte> bytes = stackalloc byte[NoteBytes];
        var crc = Write(bytes, note, _crc);
        using (var file = disk.Open(path, DiskOpen.Write))
        {
            file.Write(bytes, HeaderBytes + ((long)_notes * NoteBytes));
        }

        _notes++;
        _crc = crc;
    }

    /// <summary>Encodes a whole file.</summary>
    internal static byte[] Encode(ClusterId cluster, IReadOnlyList<RevisionNote> notes, out uint crc)
    {
        var content = new byte[HeaderBytes + (notes.Count * NoteBytes)];
        _magic.CopyTo(content, 0);
        BinaryPrimitives.WriteUInt64LittleEndian(content.AsSpan(8), cluster.Value);
        crc = Crc32C.Compute(content.AsSpan(0, 16));
        BinaryPrimitives.WriteUInt32LittleEndian(content.AsSpan(16), crc);
        for (var i = 0; i < notes.Count; i++)
        {
            crc = Write(content.AsSpan(HeaderBytes + (i * NoteBytes)), notes[i], crc);
        }

        return content;
    }

    /// <summary>Reads the records up to the first incomplete one.</summary>
    /// <param name="content">The file's bytes.</param>
    /// <param name="cluster">The cluster that the file must belong to.</param>
    /// <param name="notes">Gets the notes.</param>
    /// <param name="crc">Seed for the next note.</param>
    /// <returns>The damage, unless a crash explains it; null for none.</returns>
    internal static string? Parse(ReadOnlySpan<byte> content, ClusterId cluster, List<RevisionNote> notes, out uint crc)
    {
        crc = 0;
        if (content.Length < HeaderBytes || !content[..7].SequenceEqual(_magic.AsSpan(0, 7))
            || BinaryPrimitives.ReadUInt32LittleEndian(content[16..]) != Crc32C.Compute(content[..16]))
        {
            return "its header is invalid";
        }

        if (content[7] != _magic[7])
        {
            return $"it has version {content[7]}, this program reads {_magic[7]}";
        }

        if (BinaryPrimitives.ReadUInt64LittleEndian(content[8..]) != cluster.Value)
        {
            return "it belongs to another cluster";
        }

        crc = BinaryPrimitives.ReadUInt32LittleEndian(content[16..]);
        var rest = content[HeaderBytes..];
        while (rest.Length >= NoteBytes)
        {
            var next = Crc32C.Append(crc, rest[..16]);
            if (next != BinaryPrimitives.ReadUInt32LittleEndian(rest[16..]))
            {
                break;
            }

            notes.Add(new RevisionNote(BinaryPrimitives.ReadInt64LittleEndian(rest), BinaryPrimitives.ReadInt64LittleEndian(rest[8..])));
            crc = next;
            rest = rest[NoteBytes..];
        }

        return rest.Length <= MaxTorn * NoteBytes ? null : $"note {notes.Count + 1} is damaged";
    }

    private static uint Write(Span<byte> target, RevisionNote note, uint seed)
    {
        BinaryPrimitives.WriteInt64LittleEndian(target, note.Revision);
        BinaryPrimitives.WriteInt64LittleEndian(target[8..], note.At);
        var crc = Crc32C.Append(seed, target[..16]);
        BinaryPrimitives.WriteUInt32LittleEndian(target[16..], crc);
        return crc;
    }

    private void PutAside() => disk.Rename(path, path + AsideSuffix);
}
