using Akka.Actor;
using Akka.Cluster;
using Akka.Configuration;
using Akka.Remote;
using Akka.Remote.Transport;
using Kv.Client.Akka;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;
using AkkaCluster = Akka.Cluster.Cluster;

namespace Kv.Client.Tests.Akka;

/// <summary>Partitions a real Akka cluster whose split brain resolver uses our lease to decide which side survives.</summary>
[SystemTier(Suite.Core)]
public sealed class SplitBrainTests(SharedServers servers)
{
    private static readonly TimeSpan _patience = TimeSpan.FromMinutes(1);

    [Theory, EachServer]
    public async Task One_half_of_a_partitioned_cluster_survives_and_the_other_stops(ServerKind kind)
    {
        var (name, url, ports) = ($"shop{(int)kind}", await servers.UrlAsync(kind), Enumerable.Range(0, 4).Select(static _ => FreePorts.Next()).ToList());
        var nodes = ports.Select(port => ActorSystem.Create(name, Configure(name, url, port, ports[0]))).ToList();
        try
        {
            await Eventually.HoldsAsync(() => nodes.All(static node => UpIn(node) == 4));
            List<ActorSystem>[] halves = [nodes[..2], nodes[2..]];
            await Task.WhenAll(halves[0].SelectMany(one => halves[1].SelectMany(other => new[] { CutAsync(one, other), CutAsync(other, one) })));

            // A downed node terminates its actor system.
            await Eventually.HoldsAsync(() => nodes.Count(static node => node.WhenTerminated.IsCompleted) == 2);
            var left = Assert.Single(halves, static half => half.TrueForAll(static node => !node.WhenTerminated.IsCompleted));
            await Eventually.HoldsAsync(() => left.TrueForAll(static node => UpIn(node) == 2));
        }
        finally
        {
            await Task.WhenAll(nodes.Select(static node => node.Terminate()));
        }
    }

    private static Config Configure(string name, string url, int port, int first) => ConfigurationFactory.ParseString($$"""
        akka {
          loglevel = WARNING
          actor.provider = cluster
          remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{port}}, applied-adapters = ["trttl"] }
          cluster {
            seed-nodes = ["akka.trttl.tcp://{{name}}@127.0.0.1:{{first}}"]
            failure-detector.acceptable-heartbeat-pause = 2s
            downing-provider-class = "Akka.Cluster.SBR.SplitBrainResolverProvider, Akka.Cluster"
            split-brain-resolver {
              active-strategy = lease-majority
              stable-after = 2s
              lease-majority.lease-implementation = "{{KvHostingExtensions.LeasePath}}"
            }
          }
          coordination.lease.kv { lease-class = "{{typeof(KvCoordinationLease).AssemblyQualifiedName}}", endpoints = ["{{url}}"] }
        }
        """);

    private static int UpIn(ActorSystem node) => AkkaCluster.Get(node).State.Members.Count(static member => member.Status == MemberStatus.Up);

    /// <summary>Drops all messages between two nodes, in both directions.</summary>
    private static async Task CutAsync(ActorSystem node, ActorSystem other) =>
        Assert.True(await ((IRemoteActorRefProvider)((ExtendedActorSystem)node).Provider).Transport.ManagementCommand(
            new SetThrottle(AkkaCluster.Get(other).SelfAddress, ThrottleTransportAdapter.Direction.Both, Blackhole.Instance)));
}
