using System.Globalization;
using Google.Protobuf;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Actors.Adapters.V2;

/// <summary>A planned change.</summary>
/// <param name="Event">The event, without its revision.</param>
/// <param name="Txn">Makes the change, unless the tree has changed since it was planned.</param>
internal sealed record V2Plan(V2Event Event, TxnRequest Txn);

/// <summary>Turns a write request into a transaction for one state of the tree, or into an error. It does no I/O.</summary>
internal sealed class V2Planner(V2Tree tree, V2Request request)
{
    /// <summary>Plans the removal of the keys that an expired directory has left on the request's path. Returns null if there are none.</summary>
    public TxnRequest? PlanSweep() => tree.Find(request.Path).Value is { Missing: [var topmost, ..] } && tree.HasKeysBelow(topmost)
        ? Plan(new V2Event("delete", new V2Node(topmost, null)) { IsSilent = true }, [V2Keys.DeleteBelow(topmost)], mustStillExist: null).Txn
        : null;

    /// <summary>Plans the change. <see cref="PlanSweep"/> must have returned null.</summary>
    /// <param name="now">The start of the node's time to live.</param>
    /// <param name="lease">The lease for a node with a time to live.</param>
    public AdapterResult<V2Plan> PlanChange(DateTimeOffset now, LeaseId lease)
    {
        var path = request.Operation == V2Operation.CreateInOrder
            ? string.Create(CultureInfo.InvariantCulture, $"{request.Path.TrimEnd('/')}/{tree.Index + 1:d20}")
            : request.Path;
        if (path == "/")
        {
            return tree.Error(V2ErrorCode.RootReadOnly, path);
        }

        var lookup = tree.Find(path);
        if (!lookup.Ok)
        {
            return lookup.Error;
        }

        return request.Operation == V2Operation.Delete ? PlanDelete(lookup.Value) : PlanPut(path, lookup.Value, now, lease);
    }

    private AdapterResult<V2Plan> PlanDelete(V2Lookup lookup)
    {
        if (lookup.Found is not { } node)
        {
            return tree.Error(V2ErrorCode.KeyNotFound, lookup.Missing[0]);
        }

        if (CheckComparison(node) is { } failed)
        {
            return failed;
        }

        if (node.IsDirectory && !request.IsRecursive)
        {
            if (!request.IsDirectory)
            {
                return tree.Error(V2ErrorCode.NotFile, node.Path);
            }

            if (tree.HasKeysBelow(node.Path))
            {
                return tree.Error(V2ErrorCode.NotEmpty, node.Path);
            }
        }

        var deleted = new V2Event(request.IsCompare ? "compareAndDelete" : "delete", node.AsDeleted(), node);
        return Plan(deleted, [V2Keys.DeleteBelow(node.Path), V2Keys.Delete(node.Path)], mustStillExist: node.Path);
    }

    private AdapterResult<V2Plan> PlanPut(string path, V2Lookup lookup, DateTimeOffset now, LeaseId lease)
    {
        var found = lookup.Found;
        var action = request switch
        {
            { Operation: V2Operation.CreateInOrder } or { MustExist: false } => "create",
            { IsCompare: true } => "compareAndSwap",
            { MustExist: true } => "update",
            _ => "set",
        };
        var error = (action, found) switch
        {
            ("create", not null) => tree.Error(V2ErrorCode.KeyExists, path),
            ("compareAndSwap" or "update", null) => tree.Error(V2ErrorCode.KeyNotFound, lookup.Missing[0]),
            ("compareAndSwap", { } existing) => CheckComparison(existing),
            ("update", { IsDirectory: true }) when request.Value.Length > 0 => tree.Error(V2ErrorCode.NotFile, path),
            ("set", { IsDirectory: true }) => tree.Error(V2ErrorCode.NotFile, path),
            _ => null,
        };
        if (error is not null)
        {
            return error;
        }

        var isDirectory = action == "update" ? found!.IsDirectory : request.IsDirectory;
        var fileValue = request.IsRefresh ? found?.Value ?? "" : request.Value;
        var value = isDirectory ? null : fileValue;
        var created = action is "compareAndSwap" or "update" ? found!.Created : 0;
        var node = new V2Node(path, value, created, Expires: request.TtlSeconds is { } seconds ? now.AddSeconds(seconds) : null) { IsDirectory = isDirectory };
        var parents = lookup.Missing.SkipLast(1).Select(static parent => V2Keys.Put(new V2Node(parent, null) { IsDirectory = true }, LeaseId.None));
        return Plan(new V2Event(action, node, found) { IsSilent = request.IsRefresh }, [.. parents, V2Keys.Put(node, lease)], mustStillExist: found?.Path);
    }

    /// <summary>Checks the request's previous value and index against a node. Returns null if they match, or if the request has neither.</summary>
    private V2Error? CheckComparison(V2Node node)
    {
        if (request.IsCompare && node.IsDirectory)
        {
            return tree.Error(V2ErrorCode.NotFile, node.Path);
        }

        var differences = new List<string>();
        if (request.PreviousValue is { } value && value != node.Value)
        {
            differences.Add($"[{value} != {node.Value}]");
        }

        if (request.PreviousIndex > 0 && request.PreviousIndex != node.Modified)
        {
            differences.Add(string.Create(CultureInfo.InvariantCulture, $"[{request.PreviousIndex} != {node.Modified}]"));
        }

        return differences.Count == 0 ? null : tree.Error(V2ErrorCode.CompareFailed, string.Join(' ', differences));
    }

    /// <summary>Makes operations conditional on the last event. An expiry stores no event, so an existing node needs a condition of its own.</summary>
    private V2Plan Plan(V2Event change, RequestOp[] operations, string? mustStillExist)
    {
        var txn = new TxnRequest { Success = { operations, V2Keys.Put(change) } };
        txn.Compare.Add(new Compare
        {
            Key = ByteString.CopyFrom(V2Keys.Event),
            Target = Compare.Types.CompareTarget.Mod,
            ModRevision = tree.LastEventRevision,
        });
        if (mustStillExist is not null)
        {
            txn.Compare.Add(new Compare
            {
                Key = ByteString.CopyFrom(V2Keys.Of(mustStillExist)),
                Target = Compare.Types.CompareTarget.Version,
                Result = Compare.Types.CompareResult.Greater,
            });
        }

        return new V2Plan(change, txn);
    }
}
