using Grpc.Core;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Tenants.Admission;
using Kv.Actors.Watch;
using Kv.Gateway.Auth;
using Kv.Gateway.Grpc;

namespace Kv.Gateway.Services;

/// <summary>Implements etcdserverpb.Watch: passes requests to a watch stream and its responses to the client, independently of each other.</summary>
internal sealed class WatchService(
    KvNode node, RequestAuthorizer authorizer, LeaderLossMonitor leader, OpenWatches? watches, ClientErrors errors, CancellationToken stopping)
    : WatchBinding.WatchBase
{
    private static readonly WriteOptions Buffered = new(WriteFlags.BufferHint);

    /// <inheritdoc/>
    public override async Task Watch(IAsyncStreamReader<WatchRequest> requestStream, IServerStreamWriter<WatchFrame> responseStream, ServerCallContext context)
    {
        var leaderLost = leader.LostFor(context);
        using var over = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken, stopping, leaderLost);
        WatchStream? stream = null;
        IDisposable? tracked = null;
        var ending = Task.CompletedTask;
        var remaining = new RemainingWatchers();
        try
        {
            while (await requestStream.MoveNext(over.Token).ConfigureAwait(false))
            {
                if (stream is not null)
                {
                    remaining.Note(requestStream.Current);
                    await RequestAsync(stream, requestStream.Current, context).ConfigureAwait(false);
                }
                else if (await FirstAsync(requestStream.Current, responseStream, context).ConfigureAwait(false) is { } first)
                {
                    remaining.Note(requestStream.Current);
                    var account = context.AccountIn(node.Memory);
                    stream = await node.OpenWatchAsync(batch => WriteAsync(batch, responseStream, remaining), account).ConfigureAwait(false);
                    watches?.Add(stream, context);
                    tracked = Track(stream, first.User);
                    ending = EndWithAsync(stream, over);
                    over.Token.Register(static stream => _ = ((WatchStream)stream!).CloseAsync(), stream);
                    await stream.CreateAsync(first).ConfigureAwait(false);
                }
            }

            // half-closed: the watchers stay, and events continue.
            var ended = stream?.Ended ?? Task.Delay(Timeout.InfiniteTimeSpan, over.Token);
            var isJson = context.Header("grpcgateway-accept") is not null;
            if (isJson && await Task.WhenAny(ended, remaining.WhenLastIsDenied()).ConfigureAwait(false) != ended)
            {
                throw ErrorMap.Exception(KvError.PermissionDenied);
            }

            await ended.ConfigureAwait(false);
        }
        catch (OperationCanceledException)
            when (stopping.IsCancellationRequested || leaderLost.IsCancellationRequested || !context.CancellationToken.IsCancellationRequested)
        {
            throw ErrorMap.Exception(leaderLost.IsCancellationRequested ? KvError.NoLeader : KvError.Stopped);
        }
        finally
        {
            if (stream is not null)
            {
                watches?.Remove(stream);
            }

            tracked?.Dispose();
            var closed = stream?.CloseAsync() ?? Task.CompletedTask;
            await ending.ConfigureAwait(false);
            await closed.ConfigureAwait(false);
        }

        if (!context.CancellationToken.IsCancellationRequested)
        {
            // The leader was lost during a half-closed stream, or the node ended the stream: the error makes the client try another member.
            throw ErrorMap.Exception(leaderLost.IsCancellationRequested ? KvError.NoLeader : KvError.Stopped);
        }
    }

    /// <summary>Ends the wait for the client's next request when the node has ended the stream.</summary>
    private static async Task EndWithAsync(WatchStream stream, CancellationTokenSource waiting)
    {
        await Task.WhenAny(stream.Ended).ConfigureAwait(false);
        await waiting.CancelAsync().ConfigureAwait(false);
    }

    /// <summary>
    /// Handles a request on a call without watchers, where cancel and progress requests have no effect. The node's stream is opened only when an authenticated
    /// client creates a watcher.
    /// </summary>
    /// <returns>The first watcher; null while there is none.</returns>
    private async Task<WatchSpec?> FirstAsync(WatchRequest request, IServerStreamWriter<WatchFrame> responseStream, ServerCallContext context)
    {
        if (request.RequestUnionCase != WatchRequest.RequestUnionOneofCase.CreateRequest)
        {
            return null;
        }

        var signed = await authorizer.SignAsync(WatchSpec.From(request.CreateRequest), context).ConfigureAwait(false);
        NoteIfAhead(signed.Ok ? signed.Value : null, context);
        if (!signed.Ok)
        {
            var refused = Kv.Actors.Watch.WatchResponse.Refused(ErrorMap.GoText(signed.Error), node.PublishedState.Current.Kv.CurrentRevision);
            await WriteAsync(new WatchResponseBatch([refused]), responseStream).ConfigureAwait(false);
        }

        return signed.Value;
    }

    /// <summary>Counts a stream's watchers for the tenant of its user.</summary>
    private IDisposable? Track(WatchStream stream, string? user) =>
        user is { Length: > 0 } ? node.Tenants.Clients.Track(() => new ClientUsage(user, Watchers: stream.Watchers)) : null;

    private Task RequestAsync(WatchStream stream, WatchRequest request, ServerCallContext context) => request.RequestUnionCase switch
    {
        WatchRequest.RequestUnionOneofCase.CreateRequest => CreateAsync(stream, WatchSpec.From(request.CreateRequest), context),
        WatchRequest.RequestUnionOneofCase.CancelRequest => stream.CancelAsync(request.CancelRequest.WatchId),
        WatchRequest.RequestUnionOneofCase.ProgressRequest => stream.RequestProgressAsync(),
        _ => Task.CompletedTask,                               // unknown request: ignored, and the stream stays open
    };

    /// <summary>Creates a watcher. The call's credentials are checked again for each watcher.</summary>
    private async Task CreateAsync(WatchStream stream, WatchSpec spec, ServerCallContext context)
    {
        var signed = await authorizer.SignAsync(spec, context).ConfigureAwait(false);
        NoteIfAhead(signed.Ok ? signed.Value : null, context);
        await (signed.Ok ? stream.CreateAsync(signed.Value) : stream.RefuseAsync(ErrorMap.GoText(signed.Error))).ConfigureAwait(false);
    }

    private void NoteIfAhead(WatchSpec? spec, ServerCallContext context)
    {
        var current = node.PublishedState.Current.Kv.CurrentRevision;
        if (spec?.StartRevision > current + 1)
        {
            errors.AddFutureWatch(spec.StartRevision, context.Peer, current);
        }
    }

    /// <summary>Writes a batch of responses with a single flush.</summary>
    private async Task WriteAsync(WatchResponseBatch batch, IServerStreamWriter<WatchFrame> writer, RemainingWatchers? remaining = null)
    {
        var header = new WatchHeader(node.Status.Cluster.Value, node.Status.Self.Value, node.Status.Raft.Term);
        for (var i = 0; i < batch.Responses.Length; i++)
        {
            writer.WriteOptions = i < batch.Responses.Length - 1 ? Buffered : WriteOptions.Default;
            try
            {
                await writer.WriteAsync(new WatchFrame(batch.Responses[i], header)).ConfigureAwait(false);
                remaining?.Note(batch.Responses[i]);
            }
            catch (LostValueException)
            {
                // The client resumes its watchers. The loss is known by then, so only those that need the value are cancelled.
                throw new RpcException(new Status(StatusCode.Unavailable, ErrorMap.Text(KvError.ValueLost)));
            }
        }
    }
}
