namespace Kv.Gateway.Hosting.Discovery;

/// <summary>A member as it is registered with a discovery service.</summary>
/// <param name="Id">Its id in hex.</param>
/// <param name="Urls">Its name and peer URLs, <c>NAME=URL,NAME=URL</c>.</param>
/// <param name="Order">Increases with each registration. If too many members register, the earliest form the cluster.</param>
internal sealed record RegisteredMember(string Id, string Urls, long Order);

/// <summary>The registry that a discovery service keeps for one new cluster.</summary>
/// <remarks>
/// Calls throw <see cref="DiscoveryUnavailableException"/> when the service does not respond, and <see cref="IOException"/> for permanent failures.
/// </remarks>
internal interface IDiscoveryRegistry : IDisposable
{
    /// <summary>Reads the configured cluster size as text; null when it is not set.</summary>
    Task<string?> ReadSizeAsync();

    /// <summary>Reads the members, and the revision for <see cref="WaitAsync"/>.</summary>
    Task<(IReadOnlyList<RegisteredMember> Members, long Revision)> ReadMembersAsync();

    Task RegisterAsync(string id, string urls);

    /// <summary>Waits until something has changed after a revision.</summary>
    Task WaitAsync(long revision);
}

/// <summary>The discovery service does not respond; a retry may succeed.</summary>
internal sealed class DiscoveryUnavailableException(string message, Exception cause) : IOException(message, cause);
