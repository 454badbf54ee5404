using System.Net;
using Grpc.Core;
using Kv.Actors.Auth;
using Kv.Actors.Node;
using Kv.Gateway.Auth;
using Kv.Gateway.Grpc;

namespace Kv.Gateway.Audit;

/// <summary>Records calls that change state. It wraps their handlers, so it costs nothing when the audit log is off.</summary>
/// <param name="log">Takes the lines.</param>
/// <param name="node">Provides the auth state.</param>
/// <param name="authorizer">Finds the user of a call.</param>
/// <param name="clock">Timestamps the lines.</param>
internal sealed class AuditTrail(AuditLog log, KvNode node, RequestAuthorizer authorizer, TimeProvider clock)
{
    /// <summary>Binds services so that their changes are recorded.</summary>
    public ServiceBinderBase Over(ServiceBinderBase binder) => new Binder(binder, this);

    /// <summary>Records the requests of an HTTP API that change something.</summary>
    public static RequestDelegate Around(RequestDelegate next, AuditLog log, TimeProvider clock) => async http =>
    {
        await next(http).ConfigureAwait(false);
        if (!HttpMethods.IsGet(http.Request.Method) && !HttpMethods.IsHead(http.Request.Method))
        {
            var from = http.Connection.RemoteIpAddress is { } address ? new IPEndPoint(address, http.Connection.RemotePort).ToString() : "unix";
            await log.AddAsync(
                AuditLine.OfHttp(clock.GetUtcNow(), from, http.Request.Method, http.Request.Path.Value ?? "", http.Response.StatusCode)).ConfigureAwait(false);
        }
    };

    private async Task<TResponse> RecordAsync<TRequest, TResponse>(
        string method, UnaryServerMethod<TRequest, TResponse> handler, TRequest request, ServerCallContext context)
        where TRequest : class
        where TResponse : class
    {
        var before = node.PublishedState.Current.Auth;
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
            var line = AuditLine.Of(clock.GetUtcNow(), UserOf(context, before), FromOf(context), method, request, response, error);
            if (!line.IsEmpty)
            {
                await log.AddAsync(line).ConfigureAwait(false);
            }
        }
    }

    /// <summary>
    /// Finds the user in the auth state after the call, or else before it, because the call may have enabled or disabled auth. While auth is off, returns the
    /// certificate's common name.
    /// </summary>
    private string UserOf(ServerCallContext context, AuthState before)
    {
        foreach (var state in (AuthState[])[node.PublishedState.Current.Auth, before])
        {
            if (state.IsEnabled && authorizer.FindCaller(context, state) is { Ok: true, Value.User: { Length: > 0 } user })
            {
                return user;
            }
        }

        return context.CertificateName() ?? "";
    }

    /// <summary>Returns the client's address without gRPC's scheme: <c>10.0.0.7:41234</c>.</summary>
    private static string FromOf(ServerCallContext context) =>
        context.Peer is { } peer && peer.StartsWith("ipv", StringComparison.Ordinal) ? peer[(peer.IndexOf(':', StringComparison.Ordinal) + 1)..] : context.Peer;

    private sealed class Binder(ServiceBinderBase binder, AuditTrail trail) : ServiceBinderBase
    {
        /// <inheritdoc/>
        public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method, UnaryServerMethod<TRequest, TResponse>? handler) =>
            binder.AddMethod(method, handler is null || !AuditLine.IsRecorded(typeof(TRequest))
                ? handler
                : (request, context) => trail.RecordAsync(method.Name, handler, request, context));

        /// <inheritdoc/>
        public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method, ServerStreamingServerMethod<TRequest, TResponse>? handler) =>
            binder.AddMethod(method, handler);

        /// <inheritdoc/>
        public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method, DuplexStreamingServerMethod<TRequest, TResponse>? handler) =>
            binder.AddMethod(method, handler);
    }
}
