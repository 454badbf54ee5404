using Kv.Actors.Adapters.Shared;
using Kv.Actors.Node;
using Kv.Actors.Undo;
using Kv.Gateway.CommandEndpoints;
using Kv.Gateway.Http;

namespace Kv.Gateway.Undo;

/// <summary>Serves <c>kvactors undo</c> on the client port, and records the revision and the time, which an undo and the web UI look up.</summary>
/// <remarks>Browsers are refused. The web UI makes the same calls under <c>/ui/v3/</c>.</remarks>
internal sealed class UndoProtocol : IProtocol
{
    private static readonly TimeSpan _firstNote = TimeSpan.FromSeconds(1), _lastNote = TimeSpan.FromSeconds(1);

    private readonly ProtocolContext _context;
    private readonly RequestDelegate _json;
    private ITimer? _noting;

    /// <param name="context">The member's shared services.</param>
    /// <param name="json">etcd's JSON API, for logins. It is needed even if <c>--enable-grpc-gateway</c> is off.</param>
    public UndoProtocol(ProtocolContext context, RequestDelegate json)
    {
        var store = new StoreClient(context.Node, context.Clock, context.Stopping);
        var endpoints = new UndoEndpoints(context, new UndoService(store, () => context.Insight.Times, () => context.Node().PastStates));
        (_context, _json) = (context, json);
        Calls = [new(UndoWire.Preview, endpoints.PreviewAsync), new(UndoWire.Apply, context.Audited(endpoints.ApplyAsync))];
    }

    /// <summary>The calls of an undo, without the checks that refuse browsers.</summary>
    public IReadOnlyList<HttpRoute> Calls { get; }

    /// <inheritdoc/>
    public IEnumerable<HttpRoute> Routes =>
        Calls.Append(new(CommandWire.Login, LogInAsync)).Select(static call => CommandHttp.Route(call.Path, call.Serve));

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

    private Task LogInAsync(HttpContext http)
    {
        http.Request.Path = "/v3/auth/authenticate";
        return _json(http);
    }
}
