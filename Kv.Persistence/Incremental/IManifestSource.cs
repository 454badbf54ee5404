using Kv.Persistence.Bolt;
using Kv.Persistence.Io;

namespace Kv.Persistence.Incremental;

/// <summary>The content of an incremental checkpoint. The snapshot store calls its methods in this order, on one background thread.</summary>
internal interface IManifestSource
{
    /// <summary>Writes the segments that the manifest needs and that do not exist yet. They are durable when this returns.</summary>
    /// <param name="log">Takes a message for the operator.</param>
    void WriteSegments(Action<IDiskFile> sync, Action<string> log);

    /// <summary>Writes the manifest's buckets.</summary>
    void WriteTo(BoltWriter writer);

    /// <summary>Called once the manifest is durable.</summary>
    void Stored();

    /// <summary>Called last, after older checkpoints were deleted, and also after a failure.</summary>
    void Ended();
}
