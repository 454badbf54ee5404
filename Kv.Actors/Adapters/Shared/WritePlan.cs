using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Actors.Adapters.Shared;

/// <summary>The result of planning a write in one state: a transaction, an error, or neither if nothing has to change.</summary>
/// <param name="Txn">Its conditions must cover every key that the plan depends on.</param>
/// <param name="Error">The reason why the write is rejected in this state.</param>
internal readonly record struct WritePlan(TxnRequest? Txn, AdapterError? Error)
{
    /// <summary>The state needs no change.</summary>
    public static WritePlan NoChange => default;

    public static implicit operator WritePlan(TxnRequest? txn) => new(txn, null);

    public static implicit operator WritePlan(AdapterError error) => new(null, error);
}
