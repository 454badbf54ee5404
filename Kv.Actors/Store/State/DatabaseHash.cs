using Kv.Actors.Model;
using Kv.Persistence.Io;

namespace Kv.Actors.State;

/// <summary>Computes the hash of the whole database: CRC-32C over every bucket's name and records, in key order.</summary>
/// <remarks>
/// The records for consistent index, term, membership and storage version are left out, so that members with equal state have
/// equal hashes. Source: docs/reference/semantics/kv.md §10. For testing only; O(records).
/// </remarks>
public static class DatabaseHash
{
    /// <summary>Computes the hash of a root.</summary>
    public static uint Compute(StoreRoot root)
    {
        ArgumentNullException.ThrowIfNull(root);
        return Compute(root, root.Kv.Records());
    }

    /// <summary>Computes the hash that a root would have with these records.</summary>
    internal static uint Compute(StoreRoot root, IEnumerable<KeyVersion> records)
    {
        var sink = new Sink();
        EtcdSchema.Write(root.Kv, EtcdMetadataMapper.From(root), sink, records);
        return sink.Hash;
    }

    private sealed class Sink : IBucketSink
    {
        private bool _isMeta;

        public uint Hash { get; private set; }

        public void BeginBucket(ReadOnlySpan<byte> name)
        {
            _isMeta = name.SequenceEqual("meta"u8);
            Hash = Crc32C.Append(Hash, name);
        }

        public void Add(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
        {
            if (_isMeta && (key.SequenceEqual("consistent_index"u8) || key.SequenceEqual("term"u8) || key.SequenceEqual("storageVersion"u8)))
            {
                return;
            }

            Hash = Crc32C.Append(Crc32C.Append(Hash, key), value);
        }

        public void EndBucket()
        {
        }
    }
}
