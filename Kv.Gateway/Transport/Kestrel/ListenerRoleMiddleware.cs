using Kv.Gateway.Http;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Gateway.Kestrel;

/// <summary>Restricts each connection to the requests that its listener serves.</summary>
internal static class ListenerRoleMiddleware
{
    /// <summary>Returns connection middleware that tags each connection with its listener.</summary>
    public static ConnectionDelegate Tag(ConnectionDelegate next, Listener listener) => connection =>
    {
        connection.Features.Set(listener);
        return next(connection);
    };

    /// <summary>Returns request middleware that passes each request to its listener's handler. A gRPC-only listener refuses it.</summary>
    /// <param name="clientPort">Serves the listeners that have no handler of their own.</param>
    public static RequestDelegate Route(RequestDelegate clientPort) => context => context.Features.Get<Listener>() switch
    {
        { Requests: { } serve } => serve(context),
        { Role: ListenerRole.Grpc } => TextResponses.Write(context, StatusCodes.Status400BadRequest, TextResponses.Text, "This address serves gRPC only.\n"),
        _ => clientPort(context),
    };

    /// <summary>Returns the role of a connection's listener.</summary>
    public static ListenerRole RoleOf(IFeatureCollection connection) => connection.Get<Listener>()?.Role ?? ListenerRole.All;
}
