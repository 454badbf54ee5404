using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Raft;
using Kv.Actors.State;
using Kv.Persistence.Bolt;
using Kv.Persistence.Checkpoint;

namespace Kv.Actors.Snapshots;

/// <summary>The content of a checkpoint in data format 1: the state machine in etcd's buckets, and Raft's state in a bucket beside them.</summary>
/// <remarks>
/// <code>
///  bucket raft   key state   RaftEvent.Checkpoint, encoded as the journal keeps events
/// </code>
/// </remarks>
/// <param name="root">The state at <see cref="StoreRoot.AppliedIndex"/>.</param>
/// <param name="raft">Hard state, membership, and the log after that index.</param>
/// <param name="values">Moves values into the file once it is durable; null to leave them in place.</param>
internal sealed class NodeCheckpoint(StoreRoot root, RaftEvent.Checkpoint raft, ValuePlacement? values = null) : ICheckpointSource, IMeasuredCheckpoint
{
    private IReadOnlyList<KeyVersion> _records = [];

    private static ReadOnlySpan<byte> RaftBucket => "raft"u8;

    private static ReadOnlySpan<byte> StateKey => "state"u8;

    /// <inheritdoc/>
    public void WriteTo(BoltWriter writer)
    {
        var records = new RecordList(root.Kv);
        records.AddRange(root.Kv.Records());                   // only once, because sorting the records that survived a compaction is slow
        foreach (var record in records)
        {
            record.VerifyValue(values?.ReadFailed);
        }

        _records = records;
        EtcdSchema.Write(root.Kv, EtcdMetadataMapper.From(root), new BoltBucketSink(writer), _records);
        WriteRaft(writer, raft);
    }

    /// <inheritdoc/>
    /// <remarks>The newest file stays as the fallback, so its space returns only after two checkpoints. O(size of the store).</remarks>
    public long MeasureRoom() => 2 * CheckpointFile.Measure(WriteTo);

    /// <summary>Writes the bucket with Raft's state.</summary>
    public static void WriteRaft(BoltWriter writer, RaftEvent.Checkpoint raft)
    {
        writer.BeginBucket(RaftBucket);
        RaftWire.Write(raft, writer.Reserve(StateKey, RaftWire.Size(raft)));
        writer.EndBucket();
    }

    /// <inheritdoc/>
    public void Stored(string path)
    {
        values?.Place(root.Kv, _records, path);
        _records = [];
    }

    /// <summary>Reads Raft's state from a checkpoint.</summary>
    /// <exception cref="InvalidDataException">The file has no Raft state: it is an etcd snapshot, not a checkpoint of this service.</exception>
    public static RaftEvent.Checkpoint ReadRaft(OpenCheckpoint checkpoint)
    {
        ArgumentNullException.ThrowIfNull(checkpoint);
        var bucket = checkpoint.Reader.Bucket(RaftBucket);
        var state = bucket is null ? null : checkpoint.Reader.Get(bucket, StateKey);
        if (state is null)
        {
            throw new InvalidDataException($"{checkpoint.Reader.Name} holds no Raft state; it was not written by this service.");
        }

        return RaftWire.DecodeEvent(state) as RaftEvent.Checkpoint
            ?? throw new InvalidDataException($"{checkpoint.Reader.Name} holds a Raft event where its Raft state should be.");
    }
}
