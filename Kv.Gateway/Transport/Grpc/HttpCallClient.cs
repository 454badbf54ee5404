using System.Net;
using Kv.Gateway.Http2.Calls;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Gateway.Grpc;

/// <summary>The client of a gRPC call that arrived as an ASP.NET Core request.</summary>
internal class HttpCallClient(HttpContext http, IHeaderDictionary headers) : ICallClient
{
    /// <inheritdoc/>
    public EndPoint? Remote => http.Connection.RemoteIpAddress is { } address ? new IPEndPoint(address, http.Connection.RemotePort) : null;

    /// <inheritdoc/>
    public TimeSpan InputDelay { get; init; }

    /// <summary>The features of the client's connection.</summary>
    public IFeatureCollection Features => http.Features;

    /// <inheritdoc/>
    public string? Header(string name) => headers.TryGetValue(name, out var value) ? value.ToString() : null;
}
