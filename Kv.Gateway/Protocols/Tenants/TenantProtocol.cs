using System.Text.Json;
using Grpc.Core;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Model;
using Kv.Actors.Replication;
using Kv.Actors.Tenants;
using Kv.Actors.Tenants.Definitions;
using Kv.Gateway.Audit;
using Kv.Gateway.CommandEndpoints;
using Kv.Gateway.Grpc;
using Kv.Gateway.Http;

namespace Kv.Gateway.Tenants;

/// <summary>Serves <c>kvactors tenant</c> on the client port.</summary>
internal sealed class TenantProtocol(ProtocolContext context) : IProtocol
{
    private const int MaxBodyBytes = 1 << 20;

    private readonly StoreClient _store = new(context.Node, context.Clock, context.Stopping);

    /// <inheritdoc/>
    public IEnumerable<HttpRoute> Routes =>
    [
        CommandHttp.Route(TenantWire.List, http => AnswerAsync(http, ListAsync)),
        CommandHttp.Route(TenantWire.Edit, context.Audited(http => AnswerAsync(http, EditAsync))),
    ];

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private static RpcException Invalid(string text) => new(new Status(StatusCode.InvalidArgument, text));

    private static RpcException Refusal(KvError error) => error switch
    {
        KvError.UserEmpty or KvError.AuthOldRevision => new RpcException(new Status(StatusCode.Unauthenticated, ErrorMap.Text(error))),
        _ => ErrorMap.Exception(error),
    };

    private async Task AnswerAsync(HttpContext http, Func<HttpContext, StoreView, Task<TenantList>> serve)
    {
        try
        {
            var view = await AuthenticateAsync(http).ConfigureAwait(false);
            var list = await serve(http, view).ConfigureAwait(false);
            await CommandHttp.SendLineAsync(http, JsonSerializer.SerializeToUtf8Bytes(list, TenantWire.Default.TenantList)).ConfigureAwait(false);
        }
        catch (RpcException refused)
        {
            await CommandHttp.RefuseAsync(http, refused.Status).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is OperationCanceledException or IOException && http.RequestAborted.IsCancellationRequested)
        {
            return;                                            // the client has disconnected
        }
    }

    private async Task<StoreView> AuthenticateAsync(HttpContext http)
    {
        if (!LearnerRule.Allows(_store.Node.Status.Raft, CallKind.Etcd))
        {
            throw Refusal(KvError.NotSupportedForLearner);
        }

        var caller = new CommandCaller(http, context, http.RequestAborted);
        var view = await _store.ReadAsync(caller).ConfigureAwait(false);
        return view.Ok ? view.Value : throw Refusal(((StoreError)view.Error).Code);
    }

    private async Task<TenantList> ListAsync(HttpContext http, StoreView view)
    {
        var query = await CommandHttp.ReadAsync(http, TenantWire.Default.TenantQuery, MaxBodyBytes).ConfigureAwait(false);
        var tenants = TenantReports.VisibleTo(view.Root, view.User).Where(tenant => query.Name is null || tenant.Name == query.Name).ToList();
        if (query.Name is not null && tenants.Count == 0)
        {
            throw Invalid(view.Access.IsUnlimited ? $"there is no tenant {query.Name}" : $"the user does not belong to a tenant {query.Name}");
        }

        return await _store.Tenants.Reports.ListAsync(view.Root, tenants, view.User).ConfigureAwait(false);
    }

    private async Task<TenantList> EditAsync(HttpContext http, StoreView view)
    {
        var edit = await CommandHttp.ReadAsync(http, TenantWire.Default.TenantEdit, MaxBodyBytes).ConfigureAwait(false);
        AuditScope.Current?.Targets = [("tenant", edit.Name)];
        var edited = await _store.Tenants.Editor.EditAsync(edit, view.User, http.RequestAborted).ConfigureAwait(false);
        var result = edited.Value ?? throw Refusal(edited.Error);
        if (result.Problem is { } problem)
        {
            throw Invalid(problem);
        }

        await RecordAsync(edit).ConfigureAwait(false);
        var root = _store.LocalState;
        var list = await _store.Tenants.Reports.ListAsync(root, root.Tenants.Find(edit.Name) is { } tenant ? [tenant] : [], view.User).ConfigureAwait(false);
        return list with { Warnings = [.. result.Warnings, .. list.Warnings] };
    }

    private ValueTask RecordAsync(TenantEdit edit)
    {
        if (context.Audit is not { } audit || AuditScope.Current is not { } scope)
        {
            return ValueTask.CompletedTask;
        }

        return audit.Value.RecordAsync(scope, $"tenant-{edit.Action}", json =>
        {
            json.WritePropertyName("tenant");
            JsonSerializer.Serialize(json, edit, TenantWire.Default.TenantEdit);
        });
    }
}
