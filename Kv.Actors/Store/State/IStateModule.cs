using Kv.Actors.Model;
using Kv.Actors.Mvcc;

namespace Kv.Actors.State;

/// <summary>A part of the state machine with its own kind of log entry and its own keys, for rules that a transaction cannot express.</summary>
/// <remarks>
/// Every member applies a module's entries, whatever its flags. A module is deterministic and keeps all its state in keys, so checkpoints, snapshots and
/// backups cover it. Changing the result of an entry needs a new <see cref="Apply.DataVersion"/>.
/// </remarks>
internal interface IStateModule
{
    /// <summary>Identifies the module in log entries. It never changes.</summary>
    uint Id { get; }

    /// <summary>The prefix of all its keys.</summary>
    KeyRange Keys { get; }

    /// <summary>One of its keys, which only the module can put. While that key exists, other requests cannot change any of <see cref="Keys"/>.</summary>
    byte[] MarkerKey { get; }

    /// <summary>Applies an entry and returns the response for its proposer. It must not throw, whatever the bytes.</summary>
    object Apply(IModuleHost host, ReadOnlyMemory<byte> command);

    /// <summary>Returns the lease that an entry may grant or revoke; null for none. It must not throw, whatever the bytes.</summary>
    LeaseId? LeaseChangedBy(ReadOnlyMemory<byte> command);

    /// <summary>Called when a lease with keys of the module is revoked, in the transaction that then deletes the lease's remaining keys.</summary>
    /// <param name="host">The state machine.</param>
    /// <param name="txn">The open transaction.</param>
    /// <param name="keys">All keys of the lease, in ascending order.</param>
    void OnRevoke(IModuleHost host, MvccStore.WriteTxn txn, IReadOnlyList<byte[]> keys);
}
