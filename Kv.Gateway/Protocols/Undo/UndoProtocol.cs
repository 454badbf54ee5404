using Grpc.Core;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Adapters.Undo;
using Kv.Actors.Node;

namespace Kv.Gateway.Undo;

/// <summary>Serves <c>kvactors undo</c> on the client port, and records the revision and the time, which an undo and the web UI look up.</summary>
/// <remarks>
/// A browser must not be able to call these paths for a page of another site, not even by DNS rebinding. Browsers add <c>Origin</c> to every POST, so a
/// request with that header is refused. The web UI makes the same calls under <c>/ui/v3/</c>, behind its own checks.
/// </remarks>
internal sealed class UndoProtocol : IProtocol
{
    private static readonly TimeSpan _firstNote = TimeSpan.FromSeconds(1), _lastNote = TimeSpan.FromSeconds(1);

    private readonly ProtocolContext _context;
    private readonly RequestDelegate _json, _preview, _apply;
    private ITimer? _noting;

    /// <param name="context">The member's shared services.</param>
    /// <param name="json">etcd's JSON API, for logins. It is needed even if <c>--enable-grpc-gateway</c> is off.</param>
    public UndoProtocol(ProtocolContext context, RequestDelegate json)
    {
        var store = new StoreClient(context.Node, context.Clock, context.Stopping);
        var endpoints = new UndoEndpoints(context, new UndoService(store, () => context.Insight.Times, () => context.Node().PastStates));
        (_context, _json, _preview, _apply) = (context, json, endpoints.PreviewAsync, context.Audited(endpoints.ApplyAsync));
    }

    /// <inheritdoc/>
    public IEnumerable<ClientRoute> Routes => [new(UndoWire.Login), new(UndoWire.Preview), new(UndoWire.Apply)];

    /// <summary>Returns the middleware for requests whose origin has been checked.</summary>
    public RequestDelegate UseChecked(RequestDelegate next) => http => http.Request.Path.Value switch
    {
        UndoWire.Preview => _preview(http),
        UndoWire.Apply => _apply(http),
        _ => next(http),
    };

    /// <inheritdoc/>
    public RequestDelegate Use(RequestDelegate next)
    {
        var serve = UseChecked(LogInAsync);
        var guarded = _context.Access.Guard(http => Problem(http.Request) is { } problem ? UndoEndpoints.RefuseAsync(http, problem) : serve(http));
        return http => http.Request.Path.Value is UndoWire.Login or UndoWire.Preview or UndoWire.Apply ? guarded(http) : next(http);
    }

    /// <inheritdoc/>
    public void OnNodeStarted() => _noting ??= _context.Clock.CreateTimer(_ => _context.Insight.NoteAsync(), null, _firstNote, MemberInsight.NoteInterval);

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (_noting is not null)
        {
            await _noting.DisposeAsync().ConfigureAwait(false);
            await _context.Insight.Noting.WaitAsync(_lastNote, _context.Clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static Status? Problem(HttpRequest request) =>
        request.Headers.Origin.Count > 0 || request.Headers.ContainsKey("Sec-Fetch-Site")
            ? new Status(StatusCode.PermissionDenied, "web pages may not call this")
        : !HttpMethods.IsPost(request.Method) ? new Status(StatusCode.Unimplemented, "this endpoint needs POST")
        : !request.HasJsonContentType() ? new Status(StatusCode.InvalidArgument, "this endpoint needs Content-Type: application/json")
        : null;

    private Task LogInAsync(HttpContext http)
    {
        http.Request.Path = "/v3/auth/authenticate";
        return _json(http);
    }
}
