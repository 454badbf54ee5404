using System.Buffers;
using System.Text.Json;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.State;
using Kv.Actors.Watch;
using Kv.Gateway.Grpc;
using Kv.Gateway.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Gateway.V2;

/// <summary>etcd's v2 keys API under <c>/v2/keys</c>, for clients that know no other: <see cref="V2Tree"/> decides, this carries out. Beside it <see cref="V2Members"/>.</summary>
internal sealed class V2Endpoints(Func<KvNode> node, V2Stats stats, TimeProvider clock, CancellationToken stopping)
{
    public const string Root = "/v2/keys";

    private const string Allowed = "HEAD,GET,PUT,POST,DELETE";

    /// <summary>Serializes changes, as a second one at the same time would find the tree changed and have to be repeated.</summary>
    private readonly SemaphoreSlim _turn = new(1);

    public async Task AnswerAsync(HttpContext http)
    {
        var (method, path) = (http.Request.Method, http.Request.Path.Value![Root.Length..]);
        if (!Allowed.Split(',').Contains(method))
        {
            http.Response.Headers.Allow = Allowed;
            await TextResponses.Write(http, StatusCodes.Status405MethodNotAllowed, TextResponses.Text, "Method Not Allowed\n", noSniff: true).ConfigureAwait(false);
            return;
        }

        if (TextResponses.HasDoubledSlash(path))
        {
            await TextResponses.UnknownPath(http).ConfigureAwait(false);
            return;
        }

        V2Request? request = null;
        try
        {
            _ = TreeOf(node().PublishedState.Current);
            if (!node().HasCurrentData)
            {
                throw new V2Refusal(V2Refusal.RaftError, ErrorMap.Text(KvError.NoLeader));
            }

            stats.CountExpired();
            var form = http.Request.HasFormContentType ? await FormAsync(http.Request).ConfigureAwait(false) : FormCollection.Empty;
            request = V2Request.Read(method, path, name => form.TryGetValue(name, out var value) || http.Request.Query.TryGetValue(name, out value) ? value[0] : null);
            if (request is { IsWait: true, IsQuorum: false })
            {
                await WaitAsync(http, request).ConfigureAwait(false);
            }
            else if (HttpMethods.IsGet(method) || HttpMethods.IsHead(method))
            {
                var root = request.IsQuorum ? OrRefuse(await node().Reads.LinearizableAsync(http.RequestAborted).ConfigureAwait(false)) : node().PublishedState.Current;
                var found = TreeOf(root).Get(request.Path, request.IsRecursive);
                await WriteAsync(http, StatusCodes.Status200OK, root.Kv.CurrentRevision, json => Write(json, new V2Event("get", found), isBrief: false)).ConfigureAwait(false);
            }
            else
            {
                var change = await ChangeAsync(request, http.RequestAborted).ConfigureAwait(false);
                var isNew = change is { Before: null, Action: "set" or "create" };
                await WriteAsync(
                    http, isNew ? StatusCodes.Status201Created : StatusCodes.Status200OK, change.Node.Modified, json => Write(json, change, request.IsBrief)).ConfigureAwait(false);
            }

            stats.Count(request, isSuccess: true);
        }
        catch (V2Refusal refused)
        {
            if (request is not null)
            {
                stats.Count(request, isSuccess: false);
            }

            await WriteAsync(http, refused.HttpStatus, refused.Index, refused.WriteTo).ConfigureAwait(false);
        }
    }

    /// <summary>The tree in a root; refused when auth is on in that very root, or it is part of a copy.</summary>
    private static V2Tree TreeOf(StoreRoot root) =>
        root.Auth.IsEnabled ? throw new V2Refusal(V2Refusal.NoUser, "the v2 API knows no users")
        : root.Kv.IsPartial ? throw new V2Refusal(V2Refusal.RaftError, ErrorMap.Text(KvError.TakeoverCopying))
        : new V2Tree(root.Kv);

    private static async Task<IFormCollection> FormAsync(HttpRequest request)
    {
        try
        {
            return await request.ReadFormAsync(new FormOptions { ValueLengthLimit = Limits.DefaultMaxRequestBytes }).ConfigureAwait(false);
        }
        catch (InvalidDataException form)
        {
            throw new V2Refusal(V2Refusal.InvalidForm, form.Message);
        }
    }

    /// <summary>Makes a change, as often as it takes until nothing else came between.</summary>
    private async Task<V2Event> ChangeAsync(V2Request request, CancellationToken cancel)
    {
        await _turn.WaitAsync(cancel).ConfigureAwait(false);
        try
        {
            while (true)
            {
                var tree = TreeOf(OrRefuse(await node().Reads.LinearizableAsync(cancel).ConfigureAwait(false)));
                if (tree.Sweep(request) is { } sweep)
                {
                    await ProposeAsync<TxnResponse>(new InternalRaftRequest { Txn = sweep }).ConfigureAwait(false);
                    continue;
                }

                var lease = request.TtlSeconds is null ? LeaseId.None : node().Leases.NextId();
                var (change, txn) = tree.Change(request, clock.GetUtcNow(), lease.Value);
                if (request.TtlSeconds is { } seconds)
                {
                    await ProposeAsync<LeaseGrantResponse>(new InternalRaftRequest { LeaseGrant = new LeaseGrantRequest { ID = lease.Value, TTL = Math.Max(seconds, 1) } }).ConfigureAwait(false);
                }

                var applied = await ProposeAsync<TxnResponse>(new InternalRaftRequest { Txn = txn }).ConfigureAwait(false);
                if (applied.Succeeded)
                {
                    return change.At(applied.Header.Revision);
                }

                if (lease != LeaseId.None)
                {
                    await ProposeAsync<LeaseRevokeResponse>(new InternalRaftRequest { LeaseRevoke = new LeaseRevokeRequest { ID = lease.Value } }).ConfigureAwait(false);
                }
            }
        }
        finally
        {
            _turn.Release();
        }
    }

    private async Task<T> ProposeAsync<T>(InternalRaftRequest request)
        where T : class => OrRefuse(await node().ProposeAsync<T>(request).ConfigureAwait(false));

    private static T OrRefuse<T>(Outcome<T> outcome)
        where T : class => outcome.Ok ? outcome.Value : throw new V2Refusal(V2Refusal.RaftError, ErrorMap.Text(outcome.Error));

    /// <summary>Answers with the first event that concerns a path, or with each. The answer ends without one when there can be none any more.</summary>
    private async Task WaitAsync(HttpContext http, V2Request request)
    {
        var kv = node().PublishedState.Current.Kv;
        if (request.WaitIndex > 0 && request.WaitIndex <= kv.CompactRevision)
        {
            throw new V2Refusal(V2Refusal.IndexCleared, $"the requested history has been cleared [{kv.CompactRevision + 1}/{request.WaitIndex}]", kv.CurrentRevision);
        }

        Head(http, StatusCodes.Status200OK, kv.CurrentRevision);
        await http.Response.BodyWriter.FlushAsync(http.RequestAborted).ConfigureAwait(false);      // the headers say that the wait has begun
        using var over = CancellationTokenSource.CreateLinkedTokenSource(http.RequestAborted, stopping);
        var answered = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var watch = await node().OpenWatchAsync(async batch =>
        {
            foreach (var response in batch.Responses)
            {
                if (response.IsCanceled)                       // auth was enabled, or the history that it reads has been compacted
                {
                    answered.TrySetResult();
                }

                foreach (var told in V2Tree.EventsIn(response).Where(told => !answered.Task.IsCompleted && told.Concerns(request.Path, request.IsRecursive)))
                {
                    await BodyAsync(http, json => Write(json, told, isBrief: false)).ConfigureAwait(false);
                    if (!request.IsStream)
                    {
                        answered.TrySetResult();
                    }
                }
            }
        }).ConfigureAwait(false);
        stats.CountWatcher(1);
        try
        {
            await watch.CreateAsync(new WatchSpec { Range = V2Tree.Keys, StartRevision = request.WaitIndex > 0 ? request.WaitIndex : kv.CurrentRevision + 1, PrevKv = true }).ConfigureAwait(false);
            await Task.WhenAny(answered.Task, watch.Ended).WaitAsync(over.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (over.IsCancellationRequested)
        {
            return;                                            // the client has left, or has to go elsewhere
        }
        finally
        {
            stats.CountWatcher(-1);
            await watch.CloseAsync().ConfigureAwait(false);
        }
    }

    private void Write(Utf8JsonWriter json, V2Event told, bool isBrief)
    {
        json.WriteStartObject();
        json.WriteString("action", told.Action);
        if (!isBrief)
        {
            json.WritePropertyName("node");
            told.Node.WriteTo(json, clock.GetUtcNow());
            if (told.Before is { } before)
            {
                json.WritePropertyName("prevNode");
                before.WriteTo(json, clock.GetUtcNow());
            }
        }

        json.WriteEndObject();
    }

    private void Head(HttpContext http, int status, long index)
    {
        var (response, state) = (http.Response, node().Status);
        response.StatusCode = status;
        response.ContentType = "application/json";
        response.Headers["X-Etcd-Cluster-Id"] = state.Cluster.ToString();
        response.Headers["X-Etcd-Index"] = $"{index}";
        if (status < StatusCodes.Status400BadRequest)
        {
            response.Headers["X-Raft-Index"] = $"{state.CommitIndex}";
            response.Headers["X-Raft-Term"] = $"{state.Raft.Term}";
        }
    }

    private Task WriteAsync(HttpContext http, int status, long index, Action<Utf8JsonWriter> write)
    {
        Head(http, status, index);
        return HttpMethods.IsHead(http.Request.Method) ? Task.CompletedTask : BodyAsync(http, write);
    }

    private static async Task BodyAsync(HttpContext http, Action<Utf8JsonWriter> write)
    {
        var body = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(body, JsonBody.Format))
        {
            write(json);
        }

        body.Write("\n"u8);
        await JsonBody.SendAsync(http.Response, body, isOnly: false, http.RequestAborted).ConfigureAwait(false);
    }
}
