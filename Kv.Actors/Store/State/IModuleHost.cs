using Kv.Actors.Model;
using Kv.Actors.Mvcc;

namespace Kv.Actors.State;

/// <summary>The state machine, as an <see cref="IStateModule"/> uses it.</summary>
internal interface IModuleHost
{
    /// <summary>Whether a NOSPACE alarm is raised. A module then refuses writes that add data.</summary>
    bool HasNoSpace { get; }

    /// <summary>The id of the state's lineage, which changes with each restore.</summary>
    ulong LineageId { get; }

    /// <summary>Whether this member has a listener for <see cref="Emit"/>. It must not affect the state.</summary>
    bool IsObserved { get; }

    /// <summary>Opens a transaction, which creates at most one revision. The module ends it.</summary>
    MvccStore.WriteTxn BeginTxn();

    /// <summary>Puts a key, on a lease that exists or on none. The value is copied unless it is large and fills its array.</summary>
    void Put(MvccStore.WriteTxn txn, byte[] key, ReadOnlyMemory<byte> value, LeaseId lease = default);

    /// <summary>Deletes the keys of a range.</summary>
    void Delete(MvccStore.WriteTxn txn, KeyRange keys);

    /// <summary>Grants a lease; false if the id is in use.</summary>
    bool Grant(LeaseId lease, long ttlSeconds);

    /// <summary>Whether a lease is from before the cluster went back in time.</summary>
    bool IsInherited(LeaseId lease);

    /// <summary>Revokes a lease. No transaction may be open.</summary>
    void Revoke(LeaseId lease);

    /// <summary>Passes an event to this member's listeners, together with the first published state that contains it.</summary>
    void Emit(object moduleEvent);
}
