using System.Net;
using System.Text.Json;
using Grpc.Core;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Grpc;
using Kv.Gateway.Tls;

namespace Kv.Gateway.Audit;

/// <summary>Records calls that change state, and failed logins. It wraps their handlers, so it costs nothing when the audit log is off.</summary>
internal sealed class AuditTrail
{
    private readonly AuditLog _log;
    private readonly Func<ServerCallContext, string?> _userOf;
    private readonly TimeProvider _clock;
    private readonly Func<KvError, string> _errorText;

    /// <summary>Starts observing the member's proposals. A member has one trail.</summary>
    /// <param name="log">Takes the lines.</param>
    /// <param name="authors">Takes the author of each revision.</param>
    /// <param name="node">The member.</param>
    /// <param name="userOf">Returns the authenticated user of a call; null if there is none, as while auth is off.</param>
    /// <param name="clock">Timestamps the lines.</param>
    /// <param name="errorText">Returns the text that clients get for an error.</param>
    public AuditTrail(
        AuditLog log, ChangeAuthors authors, KvNode node, Func<ServerCallContext, string?> userOf, TimeProvider clock, Func<KvError, string> errorText)
    {
        (_log, _userOf, _clock, _errorText) = (log, userOf, clock, errorText);
        node.ProposalObserver = new ProposalRecorder(() => node.PublishedState.Current.Kv, authors, errorText);
    }

    /// <summary>Binds services so that their changes are recorded.</summary>
    public ServiceBinderBase Over(ServiceBinderBase binder) => new Binder(binder, this);

    /// <summary>Records an action of a protocol that describes its changes itself.</summary>
    public ValueTask RecordAsync(AuditScope scope, string action, Action<Utf8JsonWriter> write) =>
        _log.AddAsync(AuditLine.Line(_clock.GetUtcNow(), scope, action, write));

    /// <summary>Serves a request of an HTTP API. Records it if it has changed something, or if it asks for a change.</summary>
    /// <param name="http">The request.</param>
    /// <param name="handler">Serves it.</param>
    /// <param name="rules">The rules of its API.</param>
    public async Task RecordAsync(HttpContext http, RequestDelegate handler, AuditRules rules)
    {
        var (method, path) = (http.Request.Method, http.Request.Path.Value ?? "");
        var from = http.Connection.RemoteIpAddress is { } address ? new IPEndPoint(address, http.Connection.RemotePort).ToString() : "unix";
        var certificateName = http.Features.Get<ClientCertificate>()?.CommonName ?? "";
        var scope = new AuditScope(from, () => certificateName).Enter();
        int? status = null;
        try
        {
            await handler(http).ConfigureAwait(false);
            status = http.Response.HasStarted || !http.RequestAborted.IsCancellationRequested ? http.Response.StatusCode : null;
        }
        finally
        {
            scope.Close();
            if (scope.RefusedName is { } name)
            {
                await _log.AddAsync(AuditLine.OfLogin(_clock.GetUtcNow(), scope, name, _errorText(KvError.AuthFailed))).ConfigureAwait(false);
            }

            var isRead = HttpMethods.IsGet(method) || HttpMethods.IsHead(method);
            if ((!isRead && !scope.IsRenewal) || scope.Changes.Count > 0 || (status >= StatusCodes.Status400BadRequest && rules.ChangesByGet(path)))
            {
                await _log.AddAsync(AuditLine.OfHttp(_clock.GetUtcNow(), scope, method, path, status, rules)).ConfigureAwait(false);
            }
        }
    }

    private async Task<TResponse> RecordAsync<TRequest, TResponse>(
        string method, UnaryServerMethod<TRequest, TResponse> handler, TRequest request, ServerCallContext context)
        where TRequest : class
        where TResponse : class
    {
        // The user is looked up before the call, which may disable auth or outlast the token, and else again later, because the call may enable auth.
        var user = _userOf(context);
        var scope = new AuditScope(FromOf(context), () => (user ??= _userOf(context)) ?? context.CertificateName() ?? "").Enter();
        try
        {
            var response = await handler(request, context).ConfigureAwait(false);
            await AddAsync(response, null).ConfigureAwait(false);
            return response;
        }
        catch (Exception failure)
        {
            await AddAsync(null, failure is RpcException refused ? refused.Status.Detail : failure.Message).ConfigureAwait(false);
            throw;
        }

        async ValueTask AddAsync(object? response, string? error)
        {
            scope.Close();
            var line = AuditLine.Of(_clock.GetUtcNow(), scope, method, request, response, error);
            if (!line.IsEmpty)
            {
                await _log.AddAsync(line).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Records a login if it fails. Clients also try to log in while auth is off, which is not a failure.</summary>
    private async Task<TResponse> RecordLoginAsync<TResponse>(Func<Task<TResponse>> login, string name, ServerCallContext context)
    {
        try
        {
            return await login().ConfigureAwait(false);
        }
        catch (RpcException refused) when (refused.Status.Detail != _errorText(KvError.AuthNotEnabled))
        {
            var scope = new AuditScope(FromOf(context), () => context.CertificateName() ?? "");
            await _log.AddAsync(AuditLine.OfLogin(_clock.GetUtcNow(), scope, name, refused.Status.Detail)).ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Returns the client's address without gRPC's scheme: <c>10.0.0.7:41234</c>.</summary>
    private static string FromOf(ServerCallContext context) =>
        context.Peer is { } peer && peer.StartsWith("ipv", StringComparison.Ordinal) ? peer[(peer.IndexOf(':', StringComparison.Ordinal) + 1)..] : context.Peer;

    private sealed class Binder(ServiceBinderBase binder, AuditTrail trail) : ServiceBinderBase
    {
        /// <inheritdoc/>
        public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method, UnaryServerMethod<TRequest, TResponse>? handler)
        {
            if (handler is not null && typeof(TRequest) == typeof(AuthenticateRequest))
            {
                binder.AddMethod(method, (TRequest request, ServerCallContext context) =>
                    trail.RecordLoginAsync(() => handler(request, context), ((AuthenticateRequest)(object)request).Name, context));
                return;
            }

            binder.AddMethod(method, handler is null || !AuditLine.IsRecorded(typeof(TRequest))
                ? handler
                : (request, context) => trail.RecordAsync(method.Name, handler, request, context));
        }

        /// <inheritdoc/>
        public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method, ServerStreamingServerMethod<TRequest, TResponse>? handler) =>
            binder.AddMethod(method, handler);

        /// <inheritdoc/>
        public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method, DuplexStreamingServerMethod<TRequest, TResponse>? handler) =>
            binder.AddMethod(method, handler);
    }
}
