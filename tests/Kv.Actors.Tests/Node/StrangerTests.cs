using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Configuration;
using Akka.Serialization;
using Kv.Actors.Node;
using Kv.Actors.Tests.Raft;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Actors.Tests.Node;

/// <summary>Tests an attacker whose actor system of the same kind connects to a member's system. Here the member listens on Akka's own transport.</summary>
public sealed class StrangerTests
{
    /// <summary>The actors without which a node cannot run.</summary>
    private static readonly string[] s_vital =
    [
        "/user", "/user/node", "/user/node/raft", "/user/node/store", "/user/node/lessor", "/user/node/watch", "/user/node/cluster",
        "/system", "/system/cluster", "/system/cluster/core/daemon", "/system/cluster/heartbeatReceiver",
        "/system/kv.persistence.journal", "/system/kv.persistence.snapshot-store", "/user/node/peers",
    ];

    [Fact]
    public async Task Nothing_that_a_stranger_sends_stops_a_node_or_a_part_of_it()
    {
        var port = FreePorts.Next();
        await using var cluster = await TestCluster.BootstrapAsync(remote: true, hocon: DotNetty(port), names: ["a"]);
        var node = cluster["a"];
        Assert.ThrowsAny<SerializationException>(() => ((ExtendedActorSystem)node.System).Serialization.Serialize(new Nonsense()));
        var listed = new Recorder(node.System, "listed");
        await cluster.PutAsync("a", "k", "before");
        var parts = await PartsAsync(node);
        using var stranger = ActorSystem.Create("stranger", Hocon);
        var root = $"akka.tcp://{KvNode.SystemName}@127.0.0.1:{port}";
        var harm = (object[])[PoisonPill.Instance, Kill.Instance, new Status.Failure(new InvalidOperationException("so says a stranger"))];
        foreach (var path in s_vital)
        {
            foreach (var message in harm)
            {
                stranger.ActorSelection(root + path).Tell(message);
            }

            var reference = ((ExtendedActorSystem)stranger).Provider.ResolveActorRef(root + path);
            foreach (var message in harm)
            {
                reference.Tell(message);
            }

            ((IInternalActorRef)reference).Stop();             // a system message
        }

        stranger.ActorSelection(root + "/user/node/peers").Tell(new Nonsense());
        stranger.ActorSelection(root + "/user/listed").Tell("last");          // behind all of that on the same connection
        Assert.Equal("last", await listed.NextAsync<string>());
        Assert.False(node.Ended.IsCompleted);
        Assert.Equal(parts, await PartsAsync(node));
        await cluster.PutAsync("a", "k", "after");
        Assert.Equal("after", await cluster.GetAsync("a", "k"));
        await stranger.Terminate().WaitAsync(TestCluster.Patience);
    }

    [Fact]
    public async Task An_extension_actor_is_reachable_remotely_if_its_path_is_listed()
    {
        var port = FreePorts.Next();
        await using var cluster = await TestCluster.BootstrapAsync(remote: true, hocon: DotNetty(port), names: ["a"]);
        var system = cluster["a"].System;
        var (listed, unlisted) = (new Recorder(system, "listed"), new Recorder(system, "unlisted"));
        using var elsewhere = ActorSystem.Create("elsewhere", Hocon);
        var root = $"akka.tcp://{KvNode.SystemName}@127.0.0.1:{port}/user/";
        elsewhere.ActorSelection(root + "unlisted").Tell("hello");
        elsewhere.ActorSelection(root + "listed").Tell("hello");       // behind it on the same connection
        Assert.Equal("hello", await listed.NextAsync<string>());
        Assert.Empty(await unlisted.TakeAsync());
        await elsewhere.Terminate().WaitAsync(TestCluster.Patience);
    }

    /// <summary>Each component with its incarnation number, which changes when it is restarted under the same name.</summary>
    private static async Task<IActorRef[]> PartsAsync(KvNode node) =>
        await Task.WhenAll(s_vital.Select(path => node.System.ActorSelection(path).ResolveOne(TestCluster.Patience)));

    /// <summary>Starts a node whose system is reached over Akka's DotNetty transport on its own port, as an operator may configure it.</summary>
    private static string DotNetty(int port) => $$"""
        kv.peer.extension-paths = ["/user/listed"]
        akka.remote {
          enabled-transports = ["akka.remote.dot-netty.tcp"]
          dot-netty.tcp { hostname = "127.0.0.1", port = {{port}} }
        }
        """;

    /// <summary>An actor system that uses Akka.Remote and can send a type of its own.</summary>
    private const string Hocon = """
        akka {
          loglevel = OFF
          stdout-loglevel = OFF
          coordinated-shutdown.run-by-clr-shutdown-hook = off
          remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
          actor {
            provider = remote
            serializers { json = "Kv.Actors.Tests.Node.StrangerTests+JsonOfAnything, Kv.Actors.Tests" }
            serialization-bindings { "Kv.Actors.Tests.Node.StrangerTests+Nonsense, Kv.Actors.Tests" = json }
          }
        }
        """;

    /// <summary>A type that no node knows or binds to a serializer.</summary>
    public sealed record Nonsense;

    /// <summary>Writes messages as the package's JSON serializer does: under its number, with the type's name.</summary>
    public sealed class JsonOfAnything(ExtendedActorSystem system) : SerializerWithStringManifest(system)
    {
        public JsonOfAnything(ExtendedActorSystem system, Config _)
            : this(system)
        {
        }

        public override int Identifier => 1;

        public override string Manifest(object o) => $"{o.GetType().FullName}, {o.GetType().Assembly.GetName().Name}";

        public override byte[] ToBinary(object obj) => "{}"u8.ToArray();

        public override object FromBinary(byte[] bytes, string manifest) => throw new SerializationException("Nothing is read with this serializer");
    }
}
