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

    /// <summary>Whether the Akka cluster is enabled.</summary>
    public required bool IsCluster { get; init; }

    /// <summary>Name of its actor systems.</summary>
    public required string System { get; init; }

    /// <summary>Addresses from which processes may join without presenting a certificate.</summary>
    public required IReadOnlyList<IPNetwork> Nodes { get; init; }

    /// <summary>The time from a node's last heartbeat until the others consider it gone. The node has stopped itself by then.</summary>
    public required TimeSpan Lease { get; init; }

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
        Lease = TimeSpan.FromSeconds(Math.Ceiling(3 * electionTimeout.TotalSeconds)) is var lease && lease > _shortestLease ? lease : _shortestLease,
    };

    private static IPNetwork Parse(string text) =>
        IPAddress.TryParse(text, out var address) ? new IPNetwork(address, address.GetAddressBytes().Length * 8)
        : IPNetwork.TryParse(text, out var network) ? network
        : throw new ConfigurationException($"kv.akka.nodes has \"{text}\": it must be an IP address, or a network such as 10.0.0.0/8");
}
