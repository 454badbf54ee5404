using Kv.Gateway.Http;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Gateway.Kestrel;

/// <summary>Restricts each connection to what its listener serves. Used only when some listener does not serve everything.</summary>
internal static class ListenerRoleMiddleware
{
    /// <summary>The connection middleware: tags a connection with its listener's role.</summary>
    public static ConnectionDelegate SetRole(ConnectionDelegate next, ListenerRole role)
    {
        var feature = new RoleFeature(role);
        return connection =>
        {
            connection.Features.Set(feature);
            return next(connection);
        };
    }

    /// <summary>The request middleware: the listeners for metrics and for Consul's API serve nothing else, and gRPC's no page at all.</summary>
    /// <param name="next">Serves all other listeners.</param>
    /// <param name="metrics">Serves the pages of metrics.</param>
    /// <param name="consul">Serves Consul's API; null when it is off.</param>
    public static RequestDelegate Route(RequestDelegate next, RequestDelegate metrics, RequestDelegate? consul = null) => context => RoleOf(context.Features) switch
    {
        ListenerRole.Metrics => metrics(context),
        ListenerRole.Consul => consul!(context),
        ListenerRole.Grpc => TextResponses.Write(context, StatusCodes.Status400BadRequest, TextResponses.Text, "This address serves gRPC only.\n"),
        _ => next(context),
    };

    /// <summary>Returns the role of a connection's listener.</summary>
    public static ListenerRole RoleOf(IFeatureCollection connection) => connection.Get<RoleFeature>()?.Role ?? ListenerRole.All;

    private sealed record RoleFeature(ListenerRole Role);
}
