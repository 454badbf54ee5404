using Kv.Actors.Model;
using Kv.Actors.Raft;
using Kv.Actors.Replication;

namespace Kv.Actors.Peers;

/// <summary>A snapshot that is being received from a leader. Callers make one call at a time. Disposing it keeps its files for a later transfer.</summary>
internal interface IIncomingSnapshot : IDisposable
{
    IncomingStage Stage { get; }

    /// <summary>The sender's id for the snapshot.</summary>
    ReadOnlyMemory<byte> Id { get; }

    /// <summary>The Raft message that the snapshot belongs to. A leader of a later term may offer the same snapshot again.</summary>
    RaftMessage.InstallSnapshot Message { get; set; }

    /// <summary>The member that sends the snapshot.</summary>
    NodeId From => new(Message.From);

    /// <summary>Offset in the body of the next byte that is needed.</summary>
    long Offset { get; }

    /// <summary>Whether the files of this transfer can serve the transfer of another snapshot.</summary>
    bool HasSegments { get; }

    /// <summary>Writes the bytes at <see cref="Offset"/>.</summary>
    /// <exception cref="IOException">The disk is full or failing.</exception>
    Task WriteAsync(ReadOnlyMemory<byte> chunk);

    /// <summary>Takes the last chunk, and makes the snapshot durable.</summary>
    /// <returns>The message for Raft; null if the checksum is wrong. The transfer then restarts or, after too many failures, is closed.</returns>
    /// <exception cref="IOException">The disk is full or failing.</exception>
    Task<RaftCommand.SnapshotArrived?> StoreAsync(ReadOnlyMemory<byte> tail);

    /// <summary>Closes its files and removes them.</summary>
    /// <exception cref="IOException">The disk is failing.</exception>
    void Delete();

    /// <summary>Closes its files after a failure, and removes those that a later transfer cannot use.</summary>
    /// <exception cref="IOException">The disk is failing.</exception>
    void Abandon(IOException failure) => Delete();
}
