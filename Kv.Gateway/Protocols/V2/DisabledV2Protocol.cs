using System.Net;
using Kv.Gateway.Http;

namespace Kv.Gateway.V2;

/// <summary>Notes the calls of the v2 API while it is off, for the findings. They get the answer for an unknown path, as in etcd.</summary>
internal sealed class DisabledV2Protocol(ProtocolContext context) : IProtocol
{
    /// <inheritdoc/>
    /// <remarks>An application that serves the member may have its own paths under <c>/v2</c>.</remarks>
    public IEnumerable<HttpRoute> Routes => context.HasOwnListeners ? [new("/v2/**", NoteAsync)] : [];

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private Task NoteAsync(HttpContext http)
    {
        var client = http.Connection.RemoteIpAddress is { } address ? new IPEndPoint(address, http.Connection.RemotePort) : null;
        context.ClientErrors.Calls.Add("404 page not found: the v2 API is off", ("/v2", client));
        return TextResponses.UnknownPath(http);
    }
}
