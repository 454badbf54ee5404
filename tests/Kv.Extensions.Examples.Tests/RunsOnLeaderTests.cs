using Akka.Actor;
using Akka.Streams.Dsl;
using Kv.Actors.Extensions;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Hosting;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Extensions.Examples.Tests;

/// <summary>Tests <see cref="RunsOnLeaderAttribute"/> in two embedded members. <see cref="HostingTests"/> has the case of a single member.</summary>
public sealed class RunsOnLeaderTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("kv-leader-");
    private readonly string[] _peers = [$"http://127.0.0.1:{FreePorts.Next()}", $"http://127.0.0.1:{FreePorts.Next()}"];

    public void Dispose() => _folder.Delete(recursive: true);

    [Theory]
    [InlineData("off")]
    [InlineData("on")]
    public async Task The_actor_runs_as_an_extension_and_is_refused_with_ActorOf(string akkaCluster)
    {
        var hosts = await Task.WhenAll(StartAsync(0, akkaCluster), StartAsync(1, akkaCluster));
        await using var first = hosts[0];
        await using var second = hosts[1];
        var kv = KvNode.Of(first.System).Context;
        await kv.CommitAsync(new KvTxn().Put("config/color", "red"));
        await Eventually.HoldsAsync(() => kv.State.Count(KeyRange.Prefix("audit/")) == 1);
        await first.HealthHasAsync("kv-node", "Healthy");

        var stream = new TaskCompletionSource<Task>(TaskCreationOptions.RunContinuationsAsynchronously);
        var actor = first.System.ActorOf(Props.Create(() => new Streamer(kv, stream)));

        await actor.WatchAsync().WaitAsync(Eventually.Limit);
        Assert.Matches("^Degraded: .*Streamer.*kv.extensions", await first.HealthHasAsync("kv-node", "RunsOnLeader"));
        await stream.Task.Unwrap().WaitAsync(Eventually.Limit);
    }

    private Task<TestHost> StartAsync(int member, string akkaCluster)
    {
        var client = $"http://127.0.0.1:{FreePorts.Next()}";
        return TestHost.StartAsync(akka => akka.WithKvNode($$"""
            kv.akka.cluster = {{akkaCluster}}
            kv.name = m{{member}}
            kv.data-dir = "{{_folder.FullName}}/{{member}}"
            kv.client { listen-urls = ["{{client}}"], advertise-urls = ["{{client}}"] }
            kv.peer { listen-urls = ["{{_peers[member]}}"], advertise-urls = ["{{_peers[member]}}"] }
            kv.cluster.initial-members = ["m0={{_peers[0]}}", "m1={{_peers[1]}}"]
            kv.persistence.journal { first-segment-bytes = 64 KiB, segment-bytes = 1 MiB }
            kv.extensions = ["Kv.Extensions.Examples.AuditTrail, Kv.Extensions.Examples"]
            """));
    }

    /// <summary>Its stream uses the host's materializer, so it would outlive the actor.</summary>
    [RunsOnLeader]
    private sealed class Streamer : ReceiveActor
    {
        public Streamer(KvContext kv, TaskCompletionSource<Task> stream) =>
            stream.SetResult(kv.Changes(KeyRange.Prefix("config/")).RunWith(Sink.Ignore<KvUpdate>(), kv.Materializer));
    }
}
