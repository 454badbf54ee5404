using System.Text.Json;
using Kv.Actors.Membership;
using Kv.Actors.Raft;
using Kv.Actors.Snapshots;
using Kv.Actors.State;
using Kv.Persistence.Bolt;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.Incremental;
using Kv.Persistence.Io;

namespace Kv.Actors.ContinuousBackups;

/// <summary>The payload of a <see cref="BaseObject"/>, which is the unchanged manifest of a checkpoint.</summary>
internal sealed class BaseContent
{
    private readonly ReadOnlyMemory<byte> _manifest;

    /// <summary>Parses a manifest.</summary>
    /// <exception cref="InvalidDataException">It is malformed.</exception>
    public BaseContent(ReadOnlyMemory<byte> manifest)
    {
        _manifest = manifest;
        try
        {
            using var reader = Open();
            var metadata = EtcdSchema.ReadMetadata(new BoltBucketSource(reader));
            Meta = NodeCheckpoint.ReadRaft(new OpenCheckpoint(new CheckpointInfo("", 0, 0), reader, reader.Name)).Meta;
            (Segments, Lineage, Members) = (SegmentManifest.Read(reader), metadata.Lineage, EtcdMetadataMapper.MembersOf(metadata));
            Secret = RestoreSecret.In(reader);
            Revision = Math.Max(metadata.LeastRevision, Segments is [.., var last] ? last.Last.Main : 0);
        }
        catch (Exception bad) when (bad is DamagedFileException or JsonException or ArgumentException)
        {
            throw new InvalidDataException(bad.Message, bad);
        }
    }

    /// <summary>The last entry that the state includes.</summary>
    public SnapshotMeta Meta { get; }

    /// <summary>The store's revision.</summary>
    public long Revision { get; }

    public IReadOnlyList<SegmentInfo> Segments { get; }

    public Lineage Lineage { get; }

    /// <summary>The members of the cluster.</summary>
    public MemberSet Members { get; }

    /// <summary>See <see cref="RestoreSecret"/>.</summary>
    public string Secret { get; }

    /// <summary>The manifest.</summary>
    public ReadOnlySpan<byte> Bytes => _manifest.Span;

    /// <summary>Opens the manifest. The caller disposes the reader.</summary>
    public BoltReader Open() => new(BoltSource.From(_manifest, "the manifest"));
}
