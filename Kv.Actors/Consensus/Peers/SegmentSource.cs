using Kv.Actors.Model;
using Kv.Actors.Raft;
using Kv.Actors.Replication;
using Kv.Actors.Snapshots;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.Incremental;
using Kv.Persistence.Io;

namespace Kv.Actors.Peers;

/// <summary>The newest checkpoint as a snapshot. It is sent from its own manifest and segments, so it needs no space.</summary>
internal sealed class SegmentSource : ISnapshotSource
{
    private readonly SegmentStore _store;
    private readonly OutgoingSegments _stream;

    private SegmentSource(SegmentStore store, byte[] id, SnapshotMeta meta, OutgoingSegments stream) => (_store, Id, Meta, _stream) = (store, id, meta, stream);

    /// <inheritdoc/>
    public byte[] Id { get; }

    /// <inheritdoc/>
    public SnapshotMeta Meta { get; }

    /// <inheritdoc/>
    public bool HasSegments => true;

    /// <inheritdoc/>
    public long AboutBytes => _stream.Bytes;

    /// <inheritdoc/>
    public long ObsoleteBytes =>
        _stream.Segments.ExceptBy(_store.Newest.Select(static segment => segment.Name), static segment => segment.Name).Sum(static segment => segment.Bytes);

    /// <inheritdoc/>
    public (long Bytes, bool IsWhole) Body => (_stream.Bytes, true);

    /// <inheritdoc/>
    /// <remarks>It only marks the end: the manifest and the segments have their own checksums.</remarks>
    public ReadOnlyMemory<byte> Tail { get; } = new byte[1];

    /// <inheritdoc/>
    public MonotonicTime UnusedSince { get; set; }

    /// <summary>Opens the newest checkpoint.</summary>
    /// <returns>Null if it is of format 1.</returns>
    /// <exception cref="IOException">The disk is failing, or a file is damaged.</exception>
    public static SegmentSource? Open(SegmentStore store, byte[] id) => store.Files.WithoutSweep(() =>
    {
        if (store.Lost?.Describe() is { } lost)
        {
            throw new IOException($"{lost}. If the cluster has no quorum without the new member, first stop this member and run kvactors recover");
        }

        var disk = store.Files.Disk;
        if (CheckpointFile.List(disk, store.Files.Path, RaftActor.Id) is not [{ HasSegments: true } newest, ..])
        {
            return null;
        }

        using var manifest = CheckpointFile.Open(disk, newest.Path);
        using var file = disk.Open(newest.Path, DiskOpen.Read);
        var (meta, segments) = (NodeCheckpoint.ReadRaft(manifest).Meta, SegmentManifest.Read(manifest.Reader));
        return new SegmentSource(store, id, meta, Reporting(store, () => new OutgoingSegments(store.Files, file, segments)));
    });

    /// <inheritdoc/>
    public byte[] Read(long offset, int bytes) => Reporting(_store, () => _stream.Read(offset, bytes));

    /// <inheritdoc/>
    public void Release() => _stream.Dispose();

    /// <inheritdoc/>
    public void Delete() => Release();

    /// <summary>Reports a damaged segment, so that the checkpoint for the next attempt writes it again.</summary>
    private static T Reporting<T>(SegmentStore store, Func<T> read)
    {
        try
        {
            return read();
        }
        catch (DamagedFileException damage)
        {
            store.ReportDamage(damage.Path);
            throw;
        }
    }
}
