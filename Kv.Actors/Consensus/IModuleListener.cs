using Kv.Actors.State;

namespace Kv.Actors.Replication;

/// <summary>Follows the events of the state machine's modules. It is called on the store's thread, so it must only queue its work.</summary>
internal interface IModuleListener
{
    /// <summary>Reports a published state and the events since the previous one, before the proposers of its entries are answered.</summary>
    void Applied(StoreRoot root, IReadOnlyList<object> events);

    /// <summary>Reports that a snapshot has replaced the state, so that events are missing.</summary>
    void Replaced(StoreRoot root);
}
