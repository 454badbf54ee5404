using System.Net;
using System.Text.RegularExpressions;
using Akka.Configuration;
using static Kv.Actors.Settings.SettingReader;

namespace Kv.Actors.Settings;

/// <summary>Settings of the Akka cluster that the members' actor systems form: <c>kv.akka</c>.</summary>
public sealed partial record AkkaSettings
{
    /// <summary>Shortest lease of a node: elections take up to two election timeouts, and renewals must be able to continue afterwards.</summary>
    private static readonly TimeSpan _shortestLease = TimeSpan.FromSeconds(3);

    /// <summary>Upper limits. Together they stay well below the hour after which the store forgets a silent node.</summary>
    private static readonly TimeSpan _longestLease = TimeSpan.FromMinutes(5), _longestDownAfter = TimeSpan.FromMinutes(30);

    /// <summary>Whether the Akka cluster is enabled.</summary>
    public required bool IsCluster { get; init; }

    /// <summary>Name of its actor systems.</summary>
    public required string System { get; init; }

    /// <summary>Addresses from which processes may join without presenting a certificate.</summary>
    public required IReadOnlyList<IPNetwork> Nodes { get; init; }

    /// <summary>TTL of a node's lease. A node that cannot renew it has suspended its actors before it ends.</summary>
    public required TimeSpan Lease { get; init; }

    /// <summary>The time after the end of a node's lease at which the others evict it, unless its process is evidently gone.</summary>
    public TimeSpan DownAfter { get; init; } = TimeSpan.FromSeconds(20);

    /// <summary>Both times together.</summary>
    internal NodeTimeouts Timeouts => new(Lease, DownAfter);

    /// <summary>The time after the last request for which busy actors leave a processor to the store; zero disables throttling.</summary>
    public required TimeSpan BusyActorRest { get; init; }

    [GeneratedRegex("^[a-zA-Z0-9][a-zA-Z0-9_-]*$")]
    private static partial Regex SystemName { get; }

    internal static AkkaSettings Read(Config config, TimeSpan electionTimeout) => new()
    {
        IsCluster = Switch(config, "kv.akka.cluster"),
        System = config.GetString("kv.akka.system") is var name && SystemName.IsMatch(name)
            ? name
            : throw new ConfigurationException($"kv.akka.system is \"{name}\": it must consist of letters, digits, - and _"),
        Nodes = [.. Strings(config, "kv.akka.nodes").Select(Parse)],
        BusyActorRest = AtMost(config, "kv.akka.busy-actor-rest", TimeSpan.FromSeconds(1)),
        Lease = ReadLease(config, electionTimeout),
        DownAfter = AtMost(config, "kv.akka.down-after", _longestDownAfter),
    };

    private static TimeSpan ReadLease(Config config, TimeSpan electionTimeout)
    {
        var lease = AtMost(config, "kv.akka.lease", _longestLease);
        if (lease == TimeSpan.Zero)
        {
            return TimeSpan.FromSeconds(Math.Max(Math.Ceiling(3 * electionTimeout.TotalSeconds), _shortestLease.TotalSeconds));
        }

        return lease >= _shortestLease && lease.Ticks % TimeSpan.TicksPerSecond == 0
            ? lease
            : throw new ConfigurationException($"kv.akka.lease is {config.GetString("kv.akka.lease")}: it must be 0s, or whole seconds from 3s to 300s");
    }

    private static IPNetwork Parse(string text)
    {
        if (IPAddress.TryParse(text, out var address))
        {
            return new IPNetwork(address, address.GetAddressBytes().Length * 8);
        }

        if (IPNetwork.TryParse(text, out var network))
        {
            return network;
        }

        throw new ConfigurationException($"kv.akka.nodes has \"{text}\": it must be an IP address, or a network such as 10.0.0.0/8");
    }
}
