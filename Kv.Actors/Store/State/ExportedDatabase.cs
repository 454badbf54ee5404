using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Persistence.Bolt;

namespace Kv.Actors.State;

/// <summary>Writes a state as a bbolt database for etcd's tools: a snapshot or a backup.</summary>
/// <remarks>
/// The buckets are those of <see cref="EtcdSchema"/>. etcdutl takes the revision from the last record, both to show it and to raise it. So if no record has the
/// state's revision, as after a restore, an empty record marks it. Hashes and checkpoints have no such record, because all releases must agree on them.
/// </remarks>
/// <param name="keys">The keys.</param>
/// <param name="metadata">Everything else.</param>
/// <param name="records">The records in revision order. Each write enumerates them once.</param>
internal sealed class ExportedDatabase(MvccRoot keys, EtcdMetadata metadata, IEnumerable<KeyVersion> records)
{
    private Action<Exception>? Stop { get; init; }

    /// <summary>Collects a state's records. It keeps 8 bytes for each record at or below the compact revision.</summary>
    /// <param name="stop">See <see cref="KeyVersion.VerifyValue"/>.</param>
    public static ExportedDatabase Of(StoreRoot root, Action<Exception>? stop = null)
    {
        var compacted = root.Kv.CompactedRecords();
        var later = root.Kv.ReadHistory(root.Kv.CompactRevision + 1, int.MaxValue, long.MaxValue);
        return new ExportedDatabase(root.Kv, EtcdMetadataMapper.From(root), compacted.Concat(later)) { Stop = stop };
    }

    /// <summary>Writes all buckets. The caller finishes the writer.</summary>
    public void WriteTo(BoltWriter writer)
    {
        foreach (var record in WriteAroundRecords(writer).OfType<KeyVersion>())
        {
            Add(writer, record);
        }
    }

    /// <summary>Computes the meta pages from the sizes of the records, without reading their values.</summary>
    public BoltMeta Measure()
    {
        var writer = new BoltWriter(Stream.Null);
        foreach (var record in WriteAroundRecords(writer).OfType<KeyVersion>())
        {
            Reserve(writer, record);
        }

        writer.Finish();
        return writer.Meta!.Value;
    }

    /// <summary>Produces the file from front to back. Each piece is valid until the next one is requested.</summary>
    /// <param name="meta">The result of <see cref="Measure"/>.</param>
    /// <param name="pieceBytes">A piece ends with the first leaf of keys, roles or users that reaches this size.</param>
    public IEnumerable<ReadOnlyMemory<byte>> Pieces(BoltMeta meta, int pieceBytes)
    {
        using var piece = new MemoryStream();
        var writer = new BoltWriter(piece, meta);
        foreach (var record in WriteAroundRecords(writer))
        {
            if (record is not null)
            {
                Add(writer, record);
            }

            if (piece.Length >= pieceBytes)
            {
                yield return piece.GetBuffer().AsMemory(0, (int)piece.Length);
                piece.SetLength(0);
            }
        }

        writer.Finish();
        yield return piece.GetBuffer().AsMemory(0, (int)piece.Length);
    }

    /// <summary>Writes everything but the keys' records, and yields each of those when the caller has to add it; null after a role or a user.</summary>
    private IEnumerable<KeyVersion?> WriteAroundRecords(BoltWriter writer)
    {
        var sink = new BoltBucketSink(writer);
        foreach (var _ in EtcdSchema.WriteBeforeKeys(metadata, sink))
        {
            yield return null;
        }

        writer.BeginBucket(EtcdSchema.KeyBucket);
        var lastRevision = 1L;                                 // that of an empty store
        foreach (var record in records)
        {
            lastRevision = record.ModRevision;
            yield return record;
        }

        if (lastRevision < keys.CurrentRevision)
        {
            var mark = new byte[KvWire.RecordKeyBytes];
            KvWire.WriteRevision(mark, new Revision(keys.CurrentRevision, 0));
            writer.Add(mark, []);
        }

        writer.EndBucket();
        EtcdSchema.WriteAfterKeys(keys, metadata, sink);
    }

    private void Add(BoltWriter writer, KeyVersion record)
    {
        record.VerifyValue(Stop);
        KvWire.WriteRecordValue(Reserve(writer, record), record);
    }

    private static Span<byte> Reserve(BoltWriter writer, KeyVersion record)
    {
        Span<byte> key = stackalloc byte[KvWire.RecordKeyBytes + 1];
        var keyBytes = KvWire.WriteRecordKey(key, record);
        return writer.Reserve(key[..keyBytes], KvWire.RecordValueSize(record));
    }
}
