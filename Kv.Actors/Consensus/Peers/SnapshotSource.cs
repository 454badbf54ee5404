using Kv.Actors.Model;
using Kv.Actors.Raft;
using Kv.Actors.Snapshots;
using Kv.Actors.State;
using Kv.Persistence.Checkpoint;

namespace Kv.Actors.Peers;

/// <summary>A bbolt file with a snapshot for a cluster of data format 1, which is sent to members while it is still being written.</summary>
internal sealed class SnapshotSource : ISnapshotSource
{
    private readonly ReceivedSnapshots _snapshots;
    private readonly OutgoingSnapshotFile _file;
    private int _told;

    private SnapshotSource(ReceivedSnapshots snapshots, byte[] id, StoreRoot root)
    {
        (_snapshots, Id, Meta, AboutBytes) = (snapshots, id, root.Meta, root.Kv.Stats.SizeBytes);
        _file = OutgoingSnapshotFile.Create(snapshots.Disk, $"{snapshots.Directory}/{Convert.ToHexStringLower(id)}{SnapshotFile.OutgoingSuffix}");
    }

    /// <inheritdoc/>
    public byte[] Id { get; }

    /// <inheritdoc/>
    public SnapshotMeta Meta { get; }

    /// <inheritdoc/>
    public bool HasSegments => false;

    /// <inheritdoc/>
    public long AboutBytes { get; }

    /// <inheritdoc/>
    public (long Bytes, bool IsWhole) Body => _file.Body;

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> Tail => _file.Tail;

    /// <inheritdoc/>
    public MonotonicTime UnusedSince { get; set; }

    /// <summary>Creates the file.</summary>
    /// <param name="snapshots">The directory of the file.</param>
    /// <param name="root">The state.</param>
    /// <exception cref="IOException">The disk is failing or full, or would be nearly so.</exception>
    public static SnapshotSource Create(ReceivedSnapshots snapshots, byte[] id, StoreRoot root)
    {
        LogReserve.Check(snapshots.Disk, snapshots.Directory, root.Kv.Stats.SizeBytes, isForMember: true);
        return new SnapshotSource(snapshots, id, root);
    }

    /// <summary>Writes the state, once.</summary>
    /// <param name="root">The same as for <see cref="Create"/>.</param>
    /// <param name="grown">Called on this thread when more can be sent; not again before <see cref="TakeGrown"/>.</param>
    /// <param name="values">The node's values, through which a changed value stops it.</param>
    /// <exception cref="IOException">The disk is full or failing.</exception>
    public void Write(StoreRoot root, Action grown, ValuePlacement? values = null) => _file.Write(
        writer => EtcdSchema.Write(root.Kv, EtcdMetadataMapper.From(root), new BoltBucketSink(writer), root.Kv.Records().Select(one => Verified(one, values))),
        () =>
        {
            if (Interlocked.Exchange(ref _told, 1) == 0)
            {
                grown();
            }
        });

    /// <summary>Returns the current size, and enables the next growth notification.</summary>
    public (long Bytes, bool IsWhole) TakeGrown()
    {
        Interlocked.Exchange(ref _told, 0);                    // before the size is read
        return Body;
    }

    /// <inheritdoc/>
    public byte[] Read(long offset, int bytes) => _file.Read(offset, bytes);

    /// <summary>Closes the file once it is no longer read. It stays on disk until this member's next start.</summary>
    public void Release() => _file.Release();

    /// <summary>Closes and deletes the file once it is no longer read.</summary>
    public void Delete()
    {
        _file.Release();
        _snapshots.Disk.Delete(_file.Path);
    }

    private static KeyVersion Verified(KeyVersion record, ValuePlacement? values)
    {
        record.VerifyValue(values?.ReadFailed);
        return record;
    }
}
