using System.Text.Json;
using Grpc.Core;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Adapters.ZooKeeper.Import;
using Kv.Actors.Model;
using Kv.Actors.ZooKeeperTree;
using Kv.Gateway.Audit;
using Kv.Gateway.CommandEndpoints;
using Kv.Gateway.Grpc;
using Kv.Gateway.Http;

namespace Kv.Gateway.ZooKeeper.Import;

/// <summary>Serves <c>kvactors import-zookeeper</c> on the client port, in the format of <see cref="ImportWire"/>.</summary>
internal sealed class ImportProtocol(ProtocolContext context) : IProtocol
{
    /// <summary>Room in a request besides its batch.</summary>
    private const int EnvelopeBytes = 4096;

    private readonly TreeImporter _importer = new(new StoreClient(context.Node, context.Clock, context.Stopping));

    /// <inheritdoc/>
    public IEnumerable<HttpRoute> Routes =>
    [
        CommandHttp.Route(ImportWire.Begin, AnswerAsync),
        CommandHttp.Route(ImportWire.Nodes, AnswerAsync),
        CommandHttp.Route(ImportWire.Finish, context.Audited(AnswerAsync)),
        CommandHttp.Route(ImportWire.Abandon, context.Audited(AnswerAsync)),
    ];

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private static Status StatusOf(AdapterError error) => error switch
    {
        StoreError { Code: KvError.UserEmpty or KvError.InvalidAuthToken or KvError.AuthOldRevision } store =>
            new Status(StatusCode.Unauthenticated, ErrorMap.Text(store.Code)),
        StoreError { Code: KvError.PermissionDenied } =>
            new Status(StatusCode.PermissionDenied, $"{ErrorMap.Text(KvError.PermissionDenied)}: an import needs the role root"),
        StoreError { Code: KvError.RequestTooManyRequests } store => new Status(StatusCode.Unavailable, ErrorMap.Text(store.Code)),
        StoreError store => ErrorMap.Status(store.Code),
        ImportError import => new Status(StatusCode.FailedPrecondition, import.Message),
        _ => throw new InvalidOperationException($"Unexpected error of an import: {error}."),
    };

    private async Task AnswerAsync(HttpContext http)
    {
        try
        {
            var caller = new CommandCaller(http, context, http.RequestAborted);
            var progress = await RunAsync(http, caller).ConfigureAwait(false);
            if (!progress.Ok)
            {
                await RefuseAsync(http, StatusOf(progress.Error), caller.User).ConfigureAwait(false);
                return;
            }

            var line = JsonSerializer.SerializeToUtf8Bytes(progress.Value, ImportWire.Default.ImportProgress);
            await CommandHttp.SendLineAsync(http, line).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is OperationCanceledException or IOException && http.RequestAborted.IsCancellationRequested)
        {
            return;                                            // the client has disconnected
        }
    }

    /// <summary>Sends an error. Of the calls that are not audited anyway, those that are denied get an audit line here.</summary>
    private Task RefuseAsync(HttpContext http, Status status, string user)
    {
        RequestDelegate refuse = http =>
        {
            if (user.Length > 0)
            {
                AuditScope.Current?.LoggedIn(user);
            }

            return CommandHttp.RefuseAsync(http, status);
        };
        var isDenied = status.StatusCode is StatusCode.PermissionDenied or StatusCode.Unauthenticated;
        var needsAuditLine = isDenied && AuditScope.Current is null;
        var handler = needsAuditLine ? context.Audited(refuse) : refuse;
        return handler(http);
    }

    private async Task<AdapterResult<ImportProgress>> RunAsync(HttpContext http, IStoreCaller caller)
    {
        // Base64 needs four bytes for three.
        var maxBytes = (2L * context.Node().Settings.MaxRequestBytes) + EnvelopeBytes;
        var received = await CommandHttp.ReadBodyAsync(http, maxBytes).ConfigureAwait(false);
        if (received is not { } body)
        {
            return new ImportError("the batch exceeds this member's --max-request-bytes");
        }

        ImportRequest? request;
        try
        {
            request = JsonSerializer.Deserialize(body.Span, ImportWire.Default.ImportRequest);
        }
        catch (JsonException wrong)
        {
            return new ImportError($"the request is not valid at {wrong.Path}");
        }

        return (http.Request.Path.Value, request) switch
        {
            (ImportWire.Begin, { Plan: { } plan }) => await _importer.BeginAsync(caller, plan).ConfigureAwait(false),
            (ImportWire.Nodes, { Nodes: { } nodes }) => await _importer.AddAsync(caller, request.Id, request.First, nodes).ConfigureAwait(false),
            (ImportWire.Finish, not null) => await _importer.FinishAsync(caller, request.Id).ConfigureAwait(false),
            (ImportWire.Abandon, not null) => await _importer.AbandonAsync(caller).ConfigureAwait(false),
            _ => new ImportError("the request lacks its plan or its nodes"),
        };
    }
}
