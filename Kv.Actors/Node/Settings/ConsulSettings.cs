using System.Net;

namespace Kv.Actors.Settings;

/// <summary>Settings of Consul's API.</summary>
public sealed record ConsulSettings
{
    /// <summary>Name of the only datacenter.</summary>
    public required string Datacenter { get; init; }

    /// <summary>The version of Consul that the member reports to clients.</summary>
    internal string Version { get; init; } = "1.22.0";

    /// <summary>Shortest TTL of a session.</summary>
    public required TimeSpan MinSessionTtl { get; init; }

    /// <summary>Size limit of a value, and of a transaction's body, in bytes.</summary>
    public required int MaxValueBytes { get; init; }

    /// <summary>Zone that DNS answers for.</summary>
    public required string DnsDomain { get; init; }

    /// <summary>DNS servers to which queries for other names are forwarded; if empty, those queries are refused.</summary>
    public required IReadOnlyList<IPEndPoint> DnsForwarders { get; init; }

    /// <summary>The user whose permissions DNS queries use while auth is enabled; empty for none.</summary>
    public required string DnsUser { get; init; }

    /// <summary>Maximum number of health checks that this member runs concurrently.</summary>
    public required int MaxCheckCalls { get; init; }

    /// <summary>Addresses and networks that health checks may not call.</summary>
    public required IReadOnlyList<string> RefusedCheckAddresses { get; init; }

    /// <summary>Exceptions to the refused addresses and networks.</summary>
    public required IReadOnlyList<string> AllowedCheckAddresses { get; init; }

    /// <summary>Whether the agent API changes an instance only for the machine that registered it.</summary>
    internal bool SeparatesMachines { get; init; } = true;

    /// <summary>Maximum number of changed keys that wait for each of the adapter's actors.</summary>
    internal int MaxQueuedChanges { get; init; } = 4096;

    /// <summary>Maximum number of concurrent writes of health checking.</summary>
    internal int MaxCheckWrites { get; init; } = 32;
}
