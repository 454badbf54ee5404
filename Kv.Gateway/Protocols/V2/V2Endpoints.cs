using System.Buffers;
using System.Text.Json;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Adapters.V2;
using Kv.Gateway.Grpc;
using Kv.Gateway.Http;

namespace Kv.Gateway.V2;

/// <summary>Serves etcd's v2 keys API under <c>/v2/keys</c>. It translates HTTP and JSON; the rules are in <see cref="V2Store"/>.</summary>
internal sealed class V2Endpoints(StoreClient client, V2Store store, V2Watches watches, V2Stats stats)
{
    public const string Root = "/v2/keys";

    public async Task AnswerAsync(HttpContext http)
    {
        var path = http.Request.Path.Value![Root.Length..];
        if (V2RequestReader.OperationOf(http.Request.Method) is not { } operation)
        {
            http.Response.Headers.Allow = "HEAD,GET,PUT,POST,DELETE";
            await TextResponses.Write(http, StatusCodes.Status405MethodNotAllowed, TextResponses.Text, "Method Not Allowed\n", noSniff: true)
                .ConfigureAwait(false);
        }
        else if (TextResponses.HasDoubledSlash(path))
        {
            await TextResponses.UnknownPath(http).ConfigureAwait(false);
        }
        else if (await ExecuteAsync(http, operation, path).ConfigureAwait(false) is { } failure)
        {
            var error = failure is StoreError { Code: var code } ? new V2Error(V2ErrorCode.RaftError, ErrorMap.Text(code)) : (V2Error)failure;
            await RespondAsync(http, StatusOf(error.Code), error.Index, json => V2Bodies.WriteError(json, error)).ConfigureAwait(false);
        }
    }

    private static UnrestrictedCaller CallerOf(HttpContext http) => new(http.RequestAborted) { Origin = $"{http.Connection.RemoteIpAddress} (v2)" };

    private static int StatusOf(V2ErrorCode code) => code switch
    {
        V2ErrorCode.KeyNotFound => StatusCodes.Status404NotFound,
        V2ErrorCode.CompareFailed or V2ErrorCode.KeyExists => StatusCodes.Status412PreconditionFailed,
        V2ErrorCode.NotFile or V2ErrorCode.NotEmpty => StatusCodes.Status403Forbidden,
        V2ErrorCode.NoUser => StatusCodes.Status401Unauthorized,
        V2ErrorCode.RaftError => StatusCodes.Status500InternalServerError,
        _ => StatusCodes.Status400BadRequest,
    };

    private static async Task WriteBodyAsync(HttpContext http, Action<Utf8JsonWriter> write)
    {
        var body = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(body, JsonBody.Format))
        {
            write(json);
        }

        body.Write("\n"u8);
        await JsonBody.SendCountedAsync(http, body.WrittenMemory, isOnly: false).ConfigureAwait(false);
    }

    /// <summary>Executes a request and sends its response, or returns an error without sending anything.</summary>
    private async Task<AdapterError?> ExecuteAsync(HttpContext http, V2Operation operation, string path)
    {
        if (store.CheckAvailable() is { } unavailable)
        {
            return unavailable;
        }

        watches.StartCountingExpiries();
        var request = await V2RequestReader.ReadAsync(http.Request, operation, path).ConfigureAwait(false);
        if (!request.Ok)
        {
            return request.Error;
        }

        var error = await (request.Value switch
        {
            { IsWait: true, IsQuorum: false } => WaitAsync(http, request.Value),
            { Operation: V2Operation.Get } => GetAsync(http, request.Value),
            _ => ChangeAsync(http, request.Value),
        }).ConfigureAwait(false);
        stats.Count(request.Value, isSuccess: error is null);
        return error;
    }

    private async Task<AdapterError?> GetAsync(HttpContext http, V2Request request)
    {
        var found = await store.GetAsync(CallerOf(http), request).ConfigureAwait(false);
        if (found.Ok)
        {
            var (node, index) = found.Value;
            SetHeaders(http, StatusCodes.Status200OK, index);
            if (!HttpMethods.IsHead(http.Request.Method))
            {
                using var parts = new JsonParts(http, json => V2Bodies.WriteRead(json, node, client.Clock.GetUtcNow()), JsonBody.Format, endsLine: true);
                await parts.SendAsync(isOnly: false).ConfigureAwait(false);
            }
        }

        return found.Error;
    }

    private async Task<AdapterError?> ChangeAsync(HttpContext http, V2Request request)
    {
        var change = await store.ChangeAsync(CallerOf(http), request).ConfigureAwait(false);
        if (change.Ok)
        {
            var status = change.Value is { Before: null, Action: "set" or "create" } ? StatusCodes.Status201Created : StatusCodes.Status200OK;
            await RespondAsync(http, status, change.Value.Node.Modified, BodyOf(change.Value, request.IsBrief)).ConfigureAwait(false);
        }

        return change.Error;
    }

    private Task<AdapterError?> WaitAsync(HttpContext http, V2Request request) => watches.WaitAsync(
        request,
        accepted: index =>
        {
            SetHeaders(http, StatusCodes.Status200OK, index);
            return http.Response.BodyWriter.FlushAsync(http.RequestAborted).AsTask();      // the headers tell the client that the wait has started
        },
        send: change => WriteBodyAsync(http, BodyOf(change, isBrief: false)),
        http.RequestAborted);

    private Action<Utf8JsonWriter> BodyOf(V2Event change, bool isBrief) => json => V2Bodies.WriteEvent(json, change, isBrief, client.Clock.GetUtcNow());

    private Task RespondAsync(HttpContext http, int status, long index, Action<Utf8JsonWriter> write)
    {
        SetHeaders(http, status, index);
        return HttpMethods.IsHead(http.Request.Method) ? Task.CompletedTask : WriteBodyAsync(http, write);
    }

    private void SetHeaders(HttpContext http, int status, long index)
    {
        var (response, member) = (http.Response, client.Node.Status);
        response.StatusCode = status;
        response.ContentType = "application/json";
        response.Headers["X-Etcd-Cluster-Id"] = member.Cluster.ToString();
        response.Headers["X-Etcd-Index"] = $"{index}";
        if (status < StatusCodes.Status400BadRequest)
        {
            response.Headers["X-Raft-Index"] = $"{member.CommitIndex}";
            response.Headers["X-Raft-Term"] = $"{member.Raft.Term}";
        }
    }
}
