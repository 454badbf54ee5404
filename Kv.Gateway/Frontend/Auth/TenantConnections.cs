using Kv.Actors.Model;
using Kv.Actors.Node;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Gateway.Auth;

/// <summary>Counts the connections of users for their tenants.</summary>
internal static class TenantConnections
{
    /// <summary>Notes that a user has made a request on a connection. It does nothing in a cluster without tenants.</summary>
    /// <param name="features">The features of the request or of its connection.</param>
    public static void Note(KvNode node, string user, IFeatureCollection? features)
    {
        var root = node.PublishedState.Current;
        if (root.Tenants.IsEmpty || features is null)
        {
            return;
        }

        if (root.TenantOf(user) is { } tenant)
        {
            features.Get<ClientAccount>()?.CountFor(tenant.Id);
        }

        if (features[typeof(IConnectionLifetimeFeature)] is IConnectionLifetimeFeature connection)
        {
            node.Tenants.Clients.NoteConnection(user, connection.ConnectionClosed);
        }
    }
}
