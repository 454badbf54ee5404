namespace Kv.Testing.Network;

/// <summary>The links that the two directions of a connection through a <see cref="TcpProxy"/> are subject to.</summary>
internal sealed record ProxyRoute(LinkState Requests, LinkState Responses)
{
    /// <summary>Whether either link breaks connections.</summary>
    public bool IsRefused => Requests.IsRefused || Responses.IsRefused;
}
