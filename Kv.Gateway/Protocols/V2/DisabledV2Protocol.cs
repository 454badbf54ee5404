using System.Net;

namespace Kv.Gateway.V2;

/// <summary>Notes the calls of the v2 API while it is off, for the findings. They get the answer for an unknown path, as in etcd.</summary>
internal sealed class DisabledV2Protocol(ProtocolContext context) : IProtocol
{
    /// <inheritdoc/>
    public RequestDelegate Use(RequestDelegate next) => http =>
    {
        if (http.Request.Path.StartsWithSegments("/v2", StringComparison.Ordinal))
        {
            var client = http.Connection.RemoteIpAddress is { } address ? new IPEndPoint(address, http.Connection.RemotePort) : null;
            context.ClientErrors.Calls.Add("404 page not found: the v2 API is off", ("/v2", client));
        }

        return next(http);
    };

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
