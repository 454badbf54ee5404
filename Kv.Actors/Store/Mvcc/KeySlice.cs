using System.Buffers.Binary;
using Kv.Actors.Model;
using Kv.Persistence.Io;

namespace Kv.Actors.Mvcc;

/// <summary>A range of keys and the hash of its live keys at a revision, which members compare.</summary>
/// <remarks>
/// The hash is the same on every member that can read the revision. It depends neither on a member's compaction progress nor on whether a value is in memory or
/// in a file. For a value in a file, its stored checksum is used, which every read of the value verifies.
/// </remarks>
/// <param name="Range">The keys.</param>
/// <param name="Hash">CRC-32C over the live keys in order, each with its revisions, version and lease, and length and CRC-32C of its value.</param>
/// <param name="Keys">Number of keys visited, deleted ones included.</param>
internal sealed record KeySlice(KeyRange Range, long Revision, uint Hash, int Keys)
{
    private const int FieldBytes = 48;

    /// <summary>Hashes the start of a range.</summary>
    /// <param name="tree">The keys.</param>
    /// <param name="within">The range: not a single key.</param>
    /// <param name="revision">A revision that can be read.</param>
    /// <param name="maxKeys">The slice ends once it has this many keys; at least 1.</param>
    /// <param name="maxBytes">The slice also ends once it has this many bytes of keys and values.</param>
    internal static KeySlice Take(KeyNode tree, History history, KeyRange within, long revision, int maxKeys, long maxBytes)
    {
        Span<byte> fields = stackalloc byte[FieldBytes];
        var (hash, keys, bytes) = (0u, 0, 0L);
        var cursor = new KeyCursor(tree, within);
        while (cursor.MoveNext())
        {
            var slot = cursor.Slot;
            if (keys == maxKeys || bytes >= maxBytes)
            {
                return new KeySlice(new KeyRange(within.Key, KeySlot.Key(slot)), revision, hash, keys);
            }

            keys++;
            if (KeySlot.LiveAt(slot, revision, history) is not { } live)
            {
                continue;
            }

            BinaryPrimitives.WriteInt32LittleEndian(fields, live.Key.Length);
            BinaryPrimitives.WriteInt32LittleEndian(fields[4..], live.ValueLength);
            BinaryPrimitives.WriteUInt32LittleEndian(fields[8..], live.ValueChecksum());
            BinaryPrimitives.WriteInt32LittleEndian(fields[12..], live.Sub);
            BinaryPrimitives.WriteInt64LittleEndian(fields[16..], live.ModRevision);
            BinaryPrimitives.WriteInt64LittleEndian(fields[24..], live.CreateRevision);
            BinaryPrimitives.WriteInt64LittleEndian(fields[32..], live.Version);
            BinaryPrimitives.WriteInt64LittleEndian(fields[40..], live.Lease.Value);
            hash = Crc32C.Append(Crc32C.Append(hash, live.Key), fields);
            bytes += live.Key.Length + live.ValueLength;
        }

        return new KeySlice(within, revision, hash, keys);
    }
}
