using Aspire.Hosting.ApplicationModel;

namespace Kv.Aspire.Hosting;

/// <summary>A KvActors server of an Aspire application. Its connection string is its URL for clients.</summary>
/// <param name="name">Name of the resource.</param>
/// <example><code>
/// IResourceBuilder&lt;KvActorsResource> kv = builder.AddKvActors("kv", port: 2379, dataDirectory: "/var/lib/kv");
/// var keys = builder.AddExecutable("keys", "etcdctl", ".", "get", "--prefix", "");
/// keys.WithEnvironment("ETCDCTL_ENDPOINTS", kv.Resource.ConnectionStringExpression);
/// if (kv.Resource.PasswordParameter is { } password)
/// {
///     keys.WithEnvironment("ETCDCTL_USER", ReferenceExpression.Create($"root:{password}"));        // etcdctl ignores the login in a URL
/// }
/// </code></example>
public sealed class KvActorsResource(string name) : ExecutableResource(name, "dotnet", AppContext.BaseDirectory), IResourceWithConnectionString
{
    internal const string ClientEndpoint = "client";
    internal const string PeerEndpoint = "peer";

    /// <summary>The generated password of the user <c>root</c>; null while the application runs locally.</summary>
    /// <remarks>When publishing begins, it also becomes null if the application has set its own password, or has asked for none.</remarks>
    public ParameterResource? PasswordParameter { get; internal set; }

    /// <summary>The URL for clients. With a generated password, it is <c>http://root:PASSWORD@HOST:PORT</c>.</summary>
    public ReferenceExpression ConnectionStringExpression => PasswordParameter is { } password
        ? ReferenceExpression.Create($"{Client(EndpointProperty.Scheme)}://root:{password:uri}@{Client(EndpointProperty.Host)}:{Client(EndpointProperty.Port)}")
        : ReferenceExpression.Create($"{this.GetEndpoint(ClientEndpoint)}");

    /// <summary>The server needs a port in this URL, and some platforms leave it out of the endpoint's own.</summary>
    internal ReferenceExpression AdvertisedUrl =>
        ReferenceExpression.Create($"{Client(EndpointProperty.Scheme)}://{Client(EndpointProperty.Host)}:{Client(EndpointProperty.Port)}");

    private EndpointReferenceExpression Client(EndpointProperty property) => this.GetEndpoint(ClientEndpoint).Property(property);
}
