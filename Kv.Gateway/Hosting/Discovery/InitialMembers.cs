using Kv.Actors.Membership;
using Kv.Actors.Node;
using Kv.Gateway.Config;
using Kv.Gateway.Logging;

namespace Kv.Gateway.Hosting.Discovery;

/// <summary>Discovers the initial members of a new cluster through DNS or a discovery service.</summary>
internal static class InitialMembers
{
    /// <summary>Returns the members as HOCON. The result is empty when discovery is off, or when this member has started before.</summary>
    public static async Task<string> DiscoverAsync(KvServerOptions options, ILogger log)
    {
        if (KvNode.HasIdentity(options.DataDir))
        {
            return "";
        }

        if (options.Discovery is { } service)
        {
            if (options.JoinsExisting)
            {
                throw new InvalidDataException(
                    "discovery URL should not be set when joining existing initial cluster: name its members with --initial-cluster");
            }

            return await DiscoverByServiceAsync(options, service, log).ConfigureAwait(false);
        }

        return options.DiscoverySrv.Length == 0 ? "" : await DiscoverByDnsAsync(options, log).ConfigureAwait(false);
    }

    /// <summary>Finds the members by SRV records.</summary>
    private static async Task<string> DiscoverByDnsAsync(KvServerOptions options, ILogger log)
    {
        var names = new DnsSrvResolver(SrvDiscovery.ReadServer(HoconFile.ReadText(options.HoconText, SrvDiscovery.ServerKey)));
        var found = await SrvDiscovery.FindAsync(
            names, options.DiscoverySrv, options.DiscoverySrvName, options.Name, options.AdvertisePeerUrls).ConfigureAwait(false);
        var cluster = InitialCluster.Text(found.Cluster);
        log.Discovered(options.DiscoverySrv, cluster);
        return HoconOverlay.Lists(
            ("kv.cluster.initial-members", cluster.Split(',')), ("kv.peer.advertise-urls", found.Own));
    }

    /// <summary>Finds the members through a discovery service. This waits until all of them have registered.</summary>
    private static async Task<string> DiscoverByServiceAsync(KvServerOptions options, DiscoveryOptions service, ILogger log)
    {
        var clock = TimeProvider.System;
        var own = options.AdvertisePeerUrls.Select(static url => url.ToString()).ToList();
        using IDiscoveryRegistry registry = service.Url is { } url ? new HttpRegistry(url, service.Proxy, clock) : new EtcdRegistry(service, clock);
        var cluster = await new ClusterDiscovery(registry, log, clock).JoinAsync(
            MemberIds.Founding(own, service.ClusterToken).ToString(),
            string.Join(',', own.Select(address => $"{options.Name}={address}"))).ConfigureAwait(false);
        log.JoinedByDiscovery(cluster);
        return HoconOverlay.Lists(("kv.cluster.initial-members", InitialCluster.Text(InitialCluster.Parse(cluster.Split(','))).Split(',')))
            + HoconOverlay.Text("kv.cluster.initial-token", service.ClusterToken);
    }
}
