using Akka.Hosting;
using Microsoft.Extensions.Hosting;

namespace Kv.Client.Testing;

/// <summary>Options of a <see cref="KvTestCluster"/>.</summary>
/// <example><code>
/// await using var cluster = await KvTestCluster.StartAsync(new KvTestClusterOptions
/// {
///     Nodes = 5,
///     SystemName = "shop",
///     ConfigureHost = (host, node) => host.Configuration["Store"] = node.StoreUrl,
///     ConfigureAkka = (akka, node) => akka.AddHocon($"shop.node = {node.Index}", HoconAddMode.Prepend),
///     DownAfter = TimeSpan.FromSeconds(2),
///     StoreHocon = "kv.events.quota-bytes = 1MiB",
///     Timeout = TimeSpan.FromSeconds(30),
/// });
/// </code></example>
public sealed record KvTestClusterOptions
{
    /// <summary>The number of nodes at the start; at least 1.</summary>
    public int Nodes { get; init; } = 3;

    /// <summary>The name of the nodes' actor systems.</summary>
    public string SystemName { get; init; } = "test";

    /// <summary>Adds the application's services, configuration and loggers to a node's host. It runs before <see cref="ConfigureAkka"/>.</summary>
    public Action<HostApplicationBuilder, KvTestNode>? ConfigureHost { get; init; }

    /// <summary>The application's Akka.Hosting configuration. <see cref="KvTestNode.Services"/> is available here.</summary>
    public Action<AkkaConfigurationBuilder, KvTestNode>? ConfigureAkka { get; init; }

    /// <summary>The time from the end of a silent node's lease to its eviction. Null keeps the application's <c>kv.akka.down-after</c>.</summary>
    public TimeSpan? DownAfter { get; init; }

    /// <summary>Settings of the store, as for <see cref="KvTestServer.StartAsync(string)"/>.</summary>
    public string StoreHocon { get; init; } = "";

    /// <summary>The longest wait for the cluster to settle, or for an answer. Only failing tests wait this long.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromMinutes(1);
}
