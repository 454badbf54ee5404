using System.Diagnostics;
using System.Globalization;
using Grpc.Core;
using Kv.Actors.Admission;
using Kv.Actors.Apply;
using Kv.Actors.Auth;
using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Node;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Replication;
using Kv.Actors.State;
using Kv.Gateway.Auth;
using Kv.Gateway.Grpc;
using Kv.Gateway.Logging;

namespace Kv.Gateway.Services;

/// <summary>Implements etcdserverpb.KV: validates and authorizes requests, reads from the published state, and proposes writes.</summary>
public sealed class KvService(KvNode node, RequestAuthorizer authorizer, ILogger<KvService> log) : KvBinding.KvBase
{
    /// <summary>The estimated number of keys in a chunk of a streamed range.</summary>
    private const int ChunkKeys = 5000;

    private readonly LogRateLimiter _slowReads = new(TimeProvider.System);
    private readonly Histogram _succeeded = node.Metrics.RangeDuration.With("true");
    private readonly Histogram _failed = node.Metrics.RangeDuration.With("false");
    private readonly RequestDuration _readTxns = new(node.Metrics.RequestDuration, "ReadonlyTxn");
    private readonly RequestDuration _writeTxns = new(node.Metrics.RequestDuration, "Txn");

    /// <inheritdoc/>
    public override Task<RangeResponseEncoder> Range(RangeRequest request, ServerCallContext context)
    {
        var error = RequestValidation.CheckRange(request);
        if (error == KvError.None)
        {
            error = MemberStateCheck.CheckRange(node.Status.Raft, request);
        }

        if (error != KvError.None)
        {
            return GrpcResults.Failed<RangeResponseEncoder>(error);
        }

        var found = authorizer.FindRootAsync(context, linearizable: !request.Serializable);
        if (!found.IsCompletedSuccessfully)
        {
            return ReadLater(found, request, context).OrThrow();
        }

        var root = found.Result;
        return root.Ok ? Read(root.Value, request, context) : GrpcResults.Failed<RangeResponseEncoder>(root.Error);
    }

    /// <inheritdoc/>
    public override Task RangeStream(RangeRequest request, IServerStreamWriter<RangeStreamResponse> responseStream, ServerCallContext context) =>
        StreamRangeAsync(request, chunk => responseStream.WriteAsync(chunk.ToMessage()), context);

    /// <summary>Like <see cref="RangeStream"/>, with chunks that are encoded while the client reads them.</summary>
    internal async Task StreamRangeAsync(RangeRequest request, Func<RangeChunkEncoder, Task> write, ServerCallContext context)
    {
        RequestValidation.CheckRangeStream(request).ThrowIfError();
        var root = (await authorizer.FindRootAsync(context, linearizable: !request.Serializable).ConfigureAwait(false)).OrThrow();
        authorizer.CheckRange(context, root, request).ThrowIfError();
        var query = KvMapper.QueryOf(request);
        if (request.CountOnly)
        {
            var counted = await CountInTurnAsync(root, request, context).ConfigureAwait(false);
            await write(new RangeChunkEncoder(counted, request.KeysOnly, SummaryOf(root, counted.Count, counted.More))).ConfigureAwait(false);
            return;
        }

        node.Metrics.Ranges.Add();
        node.Metrics.ServedRequests.Add();
        var pager = RangePager.Begin(root.Kv, query, node.Settings.MaxRequestBytes).OrThrow();
        var demand = new Demand(request.Key.Memory, ScannedKeys: ChunkKeys) { IsLarge = Demand.Of(root.Kv, request).IsLarge };
        var first = await NextInTurnAsync(root, request, pager, demand, context).ConfigureAwait(false);
        (await authorizer.EnterResponseAsync(context, root, demand, first.Size()).ConfigureAwait(false)).ThrowIfError();
        await write(first).ConfigureAwait(false);

        var started = demand with { IsLarge = false };         // a stream that has started is finished
        while (!pager.IsDone)
        {
            var chunk = await NextInTurnAsync(root, request, pager, started, context).ConfigureAwait(false);
            await write(chunk).ConfigureAwait(false);
        }
    }

    /// <inheritdoc/>
    public override Task<PutResponse> Put(PutRequest request, ServerCallContext context)
    {
        var error = RequestValidation.CheckPut(request);
        return error == KvError.None
            ? authorizer.ProposeAsync<PutResponse>(new InternalRaftRequest { Put = request }, context)
            : GrpcResults.Failed<PutResponse>(error);
    }

    /// <inheritdoc/>
    public override Task<DeleteRangeResponseEncoder> DeleteRange(DeleteRangeRequest request, ServerCallContext context)
    {
        var error = RequestValidation.CheckDelete(request);
        return error == KvError.None
            ? authorizer.ProposeAsync<DeleteRangeResponseEncoder>(new InternalRaftRequest { DeleteRange = request }, context)
            : GrpcResults.Failed<DeleteRangeResponseEncoder>(error);
    }

    /// <inheritdoc/>
    public override Task<TxnResponse> Txn(TxnRequest request, ServerCallContext context) => TxnAsync<TxnResponse>(request, context);

    /// <inheritdoc/>
    internal override Task<TxnResponseEncoder> EncodedTxnAsync(TxnRequest request, ServerCallContext context) => TxnAsync<TxnResponseEncoder>(request, context);

    /// <typeparam name="TResponse">The complete message, or its encoder.</typeparam>
    private Task<TResponse> TxnAsync<TResponse>(TxnRequest request, ServerCallContext context)
        where TResponse : class
    {
        var error = RequestValidation.CheckTxn(request, node.Settings.MaxTxnOps);
        if (error != KvError.None)
        {
            return GrpcResults.Failed<TResponse>(error);
        }

        var started = Stopwatch.GetTimestamp();
        return RequestValidation.IsReadOnly(request)
            ? ReadOnly<TResponse>(request, context).OrThrow(_readTxns, started)
            : authorizer.TryProposeAsync<TResponse>(new InternalRaftRequest { Txn = request }, context).OrThrow(_writeTxns, started);
    }

    /// <inheritdoc/>
    public override Task<CompactionResponse> Compact(CompactionRequest request, ServerCallContext context) =>
        authorizer.ProposeAsync<CompactionResponse>(new InternalRaftRequest { Compaction = request }, context);

    private async Task<Outcome<TResponse>> ReadOnly<TResponse>(TxnRequest request, ServerCallContext context)
        where TResponse : class
    {
        var root = (await authorizer.FindRootAsync(context, linearizable: !RequestValidation.IsSerializable(request)).ConfigureAwait(false)).OrThrow();
        authorizer.FindAccess(context, root.Auth, out var access).ThrowIfError();
        if (!access.IsUnlimited && !RequestAccess.CanRead(request, access))
        {
            throw ErrorMap.Exception(KvError.PermissionDenied);
        }

        var demand = Demand.Of(root.Kv, request);
        var isEncoded = typeof(TResponse) == typeof(TxnResponseEncoder);
        TxnResponseEncoder response;
        using (var turn = await authorizer.EnterReadAsync(context, root, demand).ConfigureAwait(false))
        {
            if (turn is { Error: not KvError.None })
            {
                return turn.Error;
            }

            var read = KvApplier.ReadTxnEncoded(root.Kv, request, isEncoded ? TxnEvaluator.SmallResponseBytes : long.MaxValue);
            turn?.EndRead(keys: 0, read.Value?.Size() ?? 0);
            response = read.OrThrow();
        }

        var error = await authorizer.EnterResponseAsync(context, root, demand, response.Size()).ConfigureAwait(false);
        if (error != KvError.None)
        {
            return error;
        }

        AppliedOperationMetrics.AddRead(node.Metrics, request, response.Outline);
        node.Status.Stamp(response.Outline.Header);
        return (TResponse)(object)(isEncoded ? response : response.Outline);
    }

    private async Task<Outcome<RangeResponseEncoder>> ReadLater(ValueTask<Outcome<StoreRoot>> found, RangeRequest request, ServerCallContext context)
    {
        var asked = Stopwatch.GetTimestamp();
        var root = (await found.ConfigureAwait(false)).OrThrow();
        authorizer.CheckRange(context, root, request).ThrowIfError();
        return await ReadInTurnAsync(root, request, Demand.Of(root.Kv, request), context, asked).ConfigureAwait(false);
    }

    private async ValueTask<Outcome<RangeResponseEncoder>> ReadInTurnAsync(
        StoreRoot root, RangeRequest request, Demand demand, ServerCallContext context, long asked)
    {
        RangeResponseEncoder reply;
        using (var turn = await authorizer.EnterReadAsync(context, root, demand).ConfigureAwait(false))
        {
            if (turn is { Error: not KvError.None })
            {
                return turn.Error;
            }

            reply = Reply(request, RangeOf(root, request, context, asked).OrThrow());
            turn?.EndRead(reply.Kvs.Length, reply.Size());
        }

        return await SendInTurnAsync(root, demand, reply, context).ConfigureAwait(false);
    }

    private async ValueTask<Outcome<RangeResponseEncoder>> SendInTurnAsync(StoreRoot root, Demand demand, RangeResponseEncoder reply, ServerCallContext context)
    {
        var error = await authorizer.EnterResponseAsync(context, root, demand, reply.Size()).ConfigureAwait(false);
        return error == KvError.None ? reply : error;
    }

    private async ValueTask<RangeResult> CountInTurnAsync(StoreRoot root, RangeRequest request, ServerCallContext context)
    {
        using var turn = await authorizer.EnterReadAsync(context, root, Demand.Of(root.Kv, request)).ConfigureAwait(false);
        turn?.Error.ThrowIfError();
        var result = RangeOf(root, request, context).OrThrow();
        turn?.EndRead(keys: 0, bytes: 0);
        return result;
    }

    private async ValueTask<RangeChunkEncoder> NextInTurnAsync(StoreRoot root, RangeRequest request, RangePager pager, Demand demand, ServerCallContext context)
    {
        using var turn = await authorizer.EnterReadAsync(context, root, demand).ConfigureAwait(false);
        turn?.Error.ThrowIfError();
        var keys = VerifiedRange.Verify(root.Kv, pager.Next(), request.Revision, request.KeysOnly).OrThrow();
        var summary = pager.IsDone ? SummaryOf(root, pager.Count, pager.More) : null;
        var chunk = new RangeChunkEncoder(keys, request.KeysOnly, summary);
        turn?.EndRead(chunk.Kvs.Length, chunk.Size());
        return chunk;
    }

    private Task<RangeResponseEncoder> Read(StoreRoot root, RangeRequest request, ServerCallContext context)
    {
        var error = authorizer.CheckRange(context, root, request);
        if (error != KvError.None)
        {
            return GrpcResults.Failed<RangeResponseEncoder>(error);
        }

        var demand = Demand.Of(root.Kv, request);
        if (RequestGate.MayWait(root, demand))
        {
            return ReadInTurnAsync(root, request, demand, context, asked: 0).AsTask().OrThrow();
        }

        var result = RangeOf(root, request, context);
        if (!result.Ok)
        {
            return GrpcResults.Failed<RangeResponseEncoder>(result.Error);
        }

        var reply = Reply(request, result.Value);
        return Demand.IsLargeResponse(reply.Size()) ? SendInTurnAsync(root, demand, reply, context).AsTask().OrThrow() : Task.FromResult(reply);
    }

    /// <param name="root">The state.</param>
    /// <param name="request">The range request.</param>
    /// <param name="asked">Timestamp at which the linearizable read began; 0 if the call did not wait for one.</param>
    private Outcome<RangeResult> RangeOf(StoreRoot root, RangeRequest request, ServerCallContext context, long asked = 0)
    {
        var started = Stopwatch.GetTimestamp();
        var result = VerifiedRange.Read(root.Kv, KvMapper.QueryOf(request), request.KeysOnly);
        var took = Stopwatch.GetElapsedTime(started);
        (result.Ok ? _succeeded : _failed).Record(took.TotalSeconds);
        node.Metrics.Ranges.Add();
        node.Metrics.ServedRequests.Add();
        if (asked != 0)
        {
            took = Stopwatch.GetElapsedTime(asked);
        }

        if (took > node.Settings.SlowApply && _slowReads.TryTake(out var unlogged))
        {
            var response = result.Ok
                ? string.Create(CultureInfo.InvariantCulture, $"range_response_count:{result.Value.Kvs.Length} size:{Reply(request, result.Value).Size()}")
                : $"error:{ErrorMap.Text(result.Error)}";
            log.SlowRead(took, node.Settings.SlowApply, RequestText.Describe(request), response, authorizer.NoteUser(context, root), unlogged);
        }

        return result;
    }

    private RangeResponseEncoder Reply(RangeRequest request, RangeResult result) => new(result, request.KeysOnly)
    {
        ClusterId = node.Status.Cluster.Value,
        MemberId = node.Status.Self.Value,
        RaftTerm = node.Status.Raft.Term,
    };

    private RangeResponse SummaryOf(StoreRoot root, long count, bool more) =>
        new() { Header = node.Status.Header(root.Kv.CurrentRevision), Count = count, More = more };
}
