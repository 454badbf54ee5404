using Kv.Gateway.Http2;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Gateway.Kestrel;

/// <summary>Gives a connection to an application's listener its <see cref="ClientMemory"/> when its first request reaches the member. Thread-safe.</summary>
internal sealed class ApplicationMemory(ResponseMemory all, TimeProvider clock)
{
    private readonly Lock _gate = new();

    /// <summary>Adds the feature to a request. Only Kestrel exposes its connections, so on other web servers each request counts as one.</summary>
    public void AddTo(IFeatureCollection request)
    {
        if (request.Get<ClientMemory>() is null)
        {
            request.Set(request.Get<IConnectionItemsFeature>() is ConnectionContext connection ? Of(connection) : new ClientMemory(all, clock));
        }
    }

    private ClientMemory Of(ConnectionContext connection)
    {
        using var locked = _gate.EnterScope();
        return connection.Features.Get<ClientMemory>() ?? ClientMemory.Of(connection, all, clock).CloseOnStall();
    }
}
