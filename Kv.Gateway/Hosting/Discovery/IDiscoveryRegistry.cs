namespace Kv.Gateway.Discovery;

/// <summary>A member as it is registered with a discovery service.</summary>
/// <param name="Id">Its id in hex.</param>
/// <param name="Urls">Its name and peer URLs, <c>NAME=URL,NAME=URL</c>.</param>
/// <param name="Order">Grows with each registration: when more register than the cluster has members, the first ones are in.</param>
internal sealed record RegisteredMember(string Id, string Urls, long Order);

/// <summary>The registry that a discovery service keeps for one new cluster.</summary>
/// <remarks>Each call fails with <see cref="DiscoveryUnavailableException"/> when the service does not answer, and with <see cref="IOException"/> for good.</remarks>
internal interface IDiscoveryRegistry : IDisposable
{
    /// <summary>Reads how many members the cluster is to have, as text; null when nobody has said so.</summary>
    Task<string?> ReadSizeAsync();

    /// <summary>Reads the members, and the revision for <see cref="WaitAsync"/>.</summary>
    Task<(IReadOnlyList<RegisteredMember> Members, long Revision)> ReadMembersAsync();

    /// <summary>Registers a member.</summary>
    Task RegisterAsync(string id, string urls);

    /// <summary>Waits until something has changed after a revision.</summary>
    Task WaitAsync(long revision);
}

/// <summary>A discovery service that does not answer, and may do so later.</summary>
internal sealed class DiscoveryUnavailableException(string message, Exception cause) : IOException(message, cause);
