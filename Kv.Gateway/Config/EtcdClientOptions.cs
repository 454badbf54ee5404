namespace Kv.Gateway.Config;

/// <summary>Credentials and timeouts of a connection to another etcd cluster.</summary>
public sealed record EtcdClientOptions
{
    /// <summary>PEM file with the CAs of the server's certificate; empty for the system's CAs.</summary>
    public string CaFile { get; init; } = "";

    /// <summary>PEM file with the client certificate; empty for none.</summary>
    public string CertFile { get; init; } = "";

    /// <summary>PEM file with the key of <see cref="CertFile"/>.</summary>
    public string KeyFile { get; init; } = "";

    /// <summary>Whether any server certificate is accepted.</summary>
    public bool SkipsVerification { get; init; }

    /// <summary>User to log in as; empty for none.</summary>
    public string User { get; init; } = "";

    /// <summary>The user's password.</summary>
    public string Password { get; init; } = "";

    /// <summary>Timeout for connecting.</summary>
    public TimeSpan DialTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Timeout for a call.</summary>
    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Idle time after which the server is pinged. Values below 10 s count as 10 s, as in etcd's client, because a server disconnects clients that ping more
    /// often than every 5 s.
    /// </summary>
    public TimeSpan KeepAliveTime { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Time to wait for the ping's reply before closing the connection.</summary>
    public TimeSpan KeepAliveTimeout { get; init; } = TimeSpan.FromSeconds(10);
}
