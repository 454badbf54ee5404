using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Actor.Dsl;
using Akka.Cluster;
using Akka.Cluster.Hosting;
using Akka.Event;
using Akka.Hosting;
using Kv.Client;
using Kv.Client.Testing;
using Kv.Testing;
using Xunit;

namespace Kv.Extensions.Examples.Tests;

/// <summary>Akka downs whichever node has an address. A late request would down a node that has restarted at that address.</summary>
public sealed class DowningTests
{
    [Fact]
    public async Task A_node_whose_view_is_behind_does_not_down_the_address_of_a_removed_node_again()
    {
        await using var cluster = await KvTestCluster.StartAsync(new KvTestClusterOptions
        {
            Nodes = 3,
            DownAfter = TimeSpan.FromMinutes(5),
            ConfigureAkka = static (akka, _) => akka.WithClustering().AddHocon("akka.loglevel = INFO, akka.cluster.log-info = on", HoconAddMode.Prepend),
        });
        var behind = cluster.Nodes[0];
        var other = cluster.Nodes[1];
        var lines = new ConcurrentQueue<string>();
        var recorder = behind.System.ActorOf(actor => actor.Receive<Info>((line, _) => lines.Enqueue($"{line.Message}")));
        behind.System.EventStream.Subscribe(recorder, typeof(Info));

        // Without gossip, the killed node is downed but not yet removed.
        cluster.Disconnect(behind, other);
        await cluster.Nodes[2].KillAsync();
        await Eventually.HoldsAsync(() => Task.FromResult(StatusesOn(behind).Contains(MemberStatus.Down)));
        var view = (IInternalActorRef)await behind.System.ActorSelection("/system/clusterEventBusListener").ResolveOne(PatientTestKit.Patience);
        view.Suspend();
        cluster.Heal();
        await Eventually.HoldsAsync(() => Task.FromResult(StatusesOn(other).Count == 2));

        // The node decides ten times a second until the other node's lease has ended.
        await using var kv = new KvClient(new KvClientOptions { Endpoints = [cluster.StoreUrl], Timeout = PatientTestKit.Patience });
        await other.PauseAsync();
        await Eventually.HoldsAsync(async () => await kv.GetAsync($"akka/nodes/{other.Address.Host}:{other.Address.Port}/lease") is null);
        other.Resume();
        view.Resume();

        Assert.Contains(lines, static line => line.Contains("as [Down]", StringComparison.Ordinal));
        Assert.DoesNotContain(lines, static line => line.Contains("Ignoring down of unknown node", StringComparison.Ordinal));
    }

    private static List<MemberStatus> StatusesOn(KvTestNode node) => [.. Cluster.Get(node.System).State.Members.Select(static member => member.Status)];
}
