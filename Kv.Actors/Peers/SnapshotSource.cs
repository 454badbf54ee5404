using Kv.Actors.Model;
using Kv.Actors.Raft;
using Kv.Actors.Snapshots;
using Kv.Actors.State;
using Kv.Persistence.Checkpoint;

namespace Kv.Actors.Peers;

/// <summary>A file with a snapshot, which is sent to members while it is still being written.</summary>
internal sealed class SnapshotSource
{
    private readonly ReceivedSnapshots _snapshots;
    private readonly OutgoingSnapshotFile _file;
    private int _told;

    private SnapshotSource(ReceivedSnapshots snapshots, byte[] id, StoreRoot root)
    {
        (_snapshots, Id, Meta, AboutBytes) = (snapshots, id, root.Meta, root.Kv.Stats.SizeBytes);
        _file = OutgoingSnapshotFile.Create(snapshots.Disk, $"{snapshots.Directory}/{Convert.ToHexStringLower(id)}{SnapshotFile.OutgoingSuffix}");
    }

    /// <summary>Id of the snapshot, unique among all members.</summary>
    public byte[] Id { get; }

    /// <summary>Metadata of the snapshot.</summary>
    public SnapshotMeta Meta { get; }

    /// <summary>Approximate size in bytes.</summary>
    public long AboutBytes { get; }

    /// <summary>Bytes of the body that can be sent so far, and whether the body is complete.</summary>
    public (long Bytes, bool IsWhole) Body => _file.Body;

    /// <summary>The last chunk, which follows the body.</summary>
    public ReadOnlyMemory<byte> Tail => _file.Tail;

    /// <summary>The time since when the file has been unused.</summary>
    public MonotonicTime UnusedSince { get; set; }

    /// <summary>Creates the file.</summary>
    /// <param name="snapshots">The directory of the file.</param>
    /// <param name="id">The id of the snapshot.</param>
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
    /// <exception cref="IOException">The disk is full or failing.</exception>
    public void Write(StoreRoot root, Action grown) => _file.Write(
        writer => EtcdSchema.Write(root.Kv, EtcdMetadataMapper.From(root), new BoltBucketSink(writer)),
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

    /// <summary>A chunk of the body.</summary>
    /// <exception cref="IOException">The disk is failing.</exception>
    public byte[] Read(long offset, int bytes) => _file.Read(offset, bytes);

    /// <summary>Closes the file once it is no longer read. It stays on disk until this member's next start.</summary>
    public void Release() => _file.Release();

    /// <summary>Closes and deletes the file once it is no longer read.</summary>
    public void Delete()
    {
        _file.Release();
        _snapshots.Disk.Delete(_file.Path);
    }
}
