using Google.Protobuf.Collections;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.State;
using Kv.Actors.ZooKeeperTree;

namespace Kv.Actors.Apply;

/// <summary>Lists the modules of the state machine, and protects their keys from other requests.</summary>
internal static class StateModules
{
    /// <summary>All modules. The list does not depend on flags: every member and every restore must apply the same entries in the same way.</summary>
    public static IStateModule[] All { get; } = [new TreeModule()];

    /// <summary>Whether a request could change the keys of a module. For a transaction, both branches count.</summary>
    /// <remarks>Deleting exactly the module's prefix is allowed. That is how an operator removes the module's data.</remarks>
    public static bool IsReserved(InternalRaftRequest request, MvccStore store)
    {
        foreach (var module in All)
        {
            var isReserved = request.BodyCase switch
            {
                InternalRaftRequest.BodyOneofCase.Put => IsReserved(request.Put, module, store),
                InternalRaftRequest.BodyOneofCase.DeleteRange =>
                    IsReserved(request.DeleteRange, module, store) && KvMapper.RangeOf(request.DeleteRange.Key, request.DeleteRange.RangeEnd) != module.Keys,
                InternalRaftRequest.BodyOneofCase.Txn => IsReserved(request.Txn, module, store),
                _ => false,
            };
            if (isReserved)
            {
                return true;
            }
        }

        return false;
    }

    private static bool IsReserved(PutRequest put, IStateModule module, MvccStore store) =>
        put.Key.Span.StartsWith(module.Keys.Key) && (put.Key.Span.SequenceEqual(module.MarkerKey) || store.Contains(module.MarkerKey));

    private static bool IsReserved(DeleteRangeRequest delete, IStateModule module, MvccStore store) =>
        (delete.RangeEnd.IsEmpty ? delete.Key.Span.StartsWith(module.Keys.Key) : KvMapper.RangeOf(delete.Key, delete.RangeEnd).Overlaps(module.Keys))
        && store.Contains(module.MarkerKey);

    private static bool IsReserved(TxnRequest txn, IStateModule module, MvccStore store) =>
        IsReserved(txn.Success, module, store) || IsReserved(txn.Failure, module, store);

    private static bool IsReserved(RepeatedField<RequestOp> operations, IStateModule module, MvccStore store)
    {
        for (var i = 0; i < operations.Count; i++)
        {
            var operation = operations[i];
            var isReserved = operation.RequestCase switch
            {
                RequestOp.RequestOneofCase.RequestPut => IsReserved(operation.RequestPut, module, store),
                RequestOp.RequestOneofCase.RequestDeleteRange => IsReserved(operation.RequestDeleteRange, module, store),
                RequestOp.RequestOneofCase.RequestTxn => IsReserved(operation.RequestTxn, module, store),
                _ => false,
            };
            if (isReserved)
            {
                return true;
            }
        }

        return false;
    }
}
