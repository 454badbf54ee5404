using System.Diagnostics;
using Grpc.Core;
using Kv.Actors.Apply;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.State;
using Kv.Actors.Tenants.Admission;
using Kv.Actors.Tenants.Scheduling;
using Kv.Gateway.Grpc;

namespace Kv.Gateway.Services;

/// <content>Lets reads wait for their tenant's turn. A read first gets its state, so that the wait for the leader is not charged.</content>
public sealed partial class KvService
{
    /// <summary>The estimated number of keys in a chunk of a streamed range.</summary>
    private const int ChunkKeys = 5000;

    private static long BytesOf(RangeResult result, RangeRequest request) => new RangeResponseEncoder(result, request.KeysOnly).Size();

    private async Task<RangeResponseEncoder> ReadInTurnAsync(RangeRequest request, ServerCallContext context)
    {
        var asked = Stopwatch.GetTimestamp();
        var found = await authorizer.FindRootAsync(context, linearizable: !request.Serializable).ConfigureAwait(false);
        var root = found.OrThrow();
        authorizer.CheckRange(context, root, request).ThrowIfError();
        var result = await RangeInTurnAsync(root, request, context, asked).ConfigureAwait(false);
        return Reply(request, result);
    }

    private async ValueTask<RangeResult> RangeInTurnAsync(StoreRoot root, RangeRequest request, ServerCallContext context, long asked)
    {
        using var turn = await TakeTurnAsync(root, RequestSize.Of(root.Kv, request), context).ConfigureAwait(false);
        var result = RangeOf(root, request, context, asked).OrThrow();
        turn?.EndRead(result.Kvs.Length, BytesOf(result, request));
        return result;
    }

    private async ValueTask<RangeResult> NextInTurnAsync(StoreRoot root, RangeRequest request, RangePager pager, ServerCallContext context)
    {
        using var turn = await TakeTurnAsync(root, new RequestSize(request.Key, ScannedKeys: ChunkKeys), context).ConfigureAwait(false);
        var chunk = pager.Next();
        turn?.EndRead(chunk.Kvs.Length, BytesOf(chunk, request));
        return chunk;
    }

    /// <summary>Waits for a read's turn, and begins to measure the read. Returns null in a cluster without tenants.</summary>
    private async ValueTask<Turn?> TakeTurnAsync(StoreRoot root, RequestSize size, ServerCallContext context)
    {
        if (root.Tenants.IsEmpty)
        {
            return null;
        }

        var tenant = root.Tenants.OfRequest(authorizer.NoteUser(context, root), size.Key);
        var turn = await node.Tenants.Scheduler.EnterAsync(tenant, RequestWeight.OfRead(size.ScannedKeys), context.Aborted).ConfigureAwait(false);
        turn.Error.ThrowIfError();
        turn.BeginRead();
        return turn;
    }
}
