namespace Kv.Hosting;

/// <summary>Options of a process that joins an Akka cluster without a copy of the store.</summary>
/// <example><code>
/// builder.Services.AddAkka("kv", akka => akka.WithKvCluster(new KvClusterOptions
/// {
///     Endpoints = ["https://10.0.0.1:2379", "https://10.0.0.2:2379"],
///     Address = "https://0.0.0.0:4053",
///     PublicAddress = "https://10.0.0.7:14053",
///     CertificateFile = "node.crt",
///     KeyFile = "node.key",
///     CertificateAuthorityFile = "ca.crt",
///     Nodes = [],
///     Lease = TimeSpan.FromSeconds(5),
///     DownAfter = TimeSpan.FromSeconds(30),
/// }));
/// </code></example>
public sealed record KvClusterOptions
{
    /// <summary>Client URLs of members. Empty uses the client that <c>AddKvClient()</c> has registered, or else <c>http://localhost:2379</c>.</summary>
    public IReadOnlyList<string> Endpoints { get; init; } = [];

    /// <summary>The URL on which this process listens for other nodes: http or https, the same on all nodes. Port 0 takes a free one.</summary>
    /// <remarks>
    /// Empty uses the settings of <c>WithRemoting</c>, or else a free port on the local address through which the store is reached. That address is also
    /// advertised in place of a wildcard, such as <c>0.0.0.0</c>.
    /// </remarks>
    public string Address { get; init; } = "";

    /// <summary>The URL at which the other nodes reach this process, if it differs from <see cref="Address"/>. Port 0 stands for the listening port.</summary>
    public string PublicAddress { get; init; } = "";

    /// <summary>This process's certificate for https, PEM. It must meet the members' rules (<c>kv.peer.tls</c>).</summary>
    public string CertificateFile { get; init; } = "";

    /// <summary>Key of that certificate, PEM.</summary>
    public string KeyFile { get; init; } = "";

    /// <summary>CA that must have issued the other nodes' certificates, PEM. Empty means the system's CAs.</summary>
    public string CertificateAuthorityFile { get; init; } = "";

    /// <summary>Addresses and networks from which further processes may connect over http, as <c>kv.akka.nodes</c>. Registered nodes always may.</summary>
    public IReadOnlyList<string> Nodes { get; init; } = ["127.0.0.1", "::1"];

    /// <summary>
    /// TTL of this node's lease, in whole seconds from 3 to 300. Its actors are suspended while it cannot renew the lease. Null uses <c>kv.akka.lease</c>
    /// of the actor system's configuration, by default 3 s.
    /// </summary>
    public TimeSpan? Lease { get; init; }

    /// <summary>
    /// Time after the end of its lease at which this node is evicted if it stays silent, up to 30 minutes. Null uses <c>kv.akka.down-after</c> of the
    /// actor system's configuration, by default 20 s.
    /// </summary>
    public TimeSpan? DownAfter { get; init; }
}
