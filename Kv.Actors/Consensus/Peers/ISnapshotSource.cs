using Kv.Actors.Model;
using Kv.Actors.Raft;

namespace Kv.Actors.Peers;

/// <summary>The bytes of a snapshot that is sent to members: a body in chunks, and then a tail.</summary>
internal interface ISnapshotSource
{
    /// <summary>Id of the snapshot, unique among all members.</summary>
    byte[] Id { get; }

    /// <summary>Metadata of the snapshot.</summary>
    SnapshotMeta Meta { get; }

    /// <summary>Whether the body is a manifest with its segments, rather than a bbolt file.</summary>
    bool HasSegments { get; }

    /// <summary>Approximate size in bytes.</summary>
    long AboutBytes { get; }

    /// <summary>Size of its segments that the newest checkpoint no longer has. They take disk space until the source is released.</summary>
    long ObsoleteBytes => 0;

    /// <summary>Bytes of the body that can be sent so far, and whether the body is complete.</summary>
    (long Bytes, bool IsWhole) Body { get; }

    /// <summary>The last chunk, which follows the body.</summary>
    ReadOnlyMemory<byte> Tail { get; }

    /// <summary>The time since when no transfer has used it.</summary>
    MonotonicTime UnusedSince { get; set; }

    /// <summary>Reads a chunk of the body.</summary>
    /// <exception cref="IOException">The disk is failing.</exception>
    byte[] Read(long offset, int bytes);

    /// <summary>Closes its files once they are no longer in use.</summary>
    void Release();

    /// <summary>Closes its files, and deletes those that were written only to be sent.</summary>
    void Delete();
}
