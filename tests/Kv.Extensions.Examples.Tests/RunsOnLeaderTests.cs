using Akka.Actor;
using Akka.Streams.Dsl;
using Kv.Actors.Extensions;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Settings;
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
        await using var first = await StartAsync(0, akkaCluster);
        var (members, _) = await KvNode.Of(first.System).Membership.AddAsync([_peers[1]], isLearner: true);
        Assert.Equal(KvError.None, members.Error);
        await using var second = await StartAsync(1, akkaCluster);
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

    /// <summary>The first member is the only voter, so it leads at once and stays the leader on a busy machine.</summary>
    private Task<TestHost> StartAsync(int member, string akkaCluster)
    {
        var client = $"http://127.0.0.1:{FreePorts.Next()}";
        var members = _peers.Take(member + 1).Select(static (url, index) => $"\"m{index}={url}\"");
        var state = member == 0 ? "new" : "existing";
        return TestHost.StartAsync(akka => akka.WithKvNode($$"""
            kv.akka.cluster = {{akkaCluster}}
            kv.name = m{{member}}
            kv.data-dir = {{HoconText.Quote($"{_folder.FullName}/{member}")}}
            kv.client { listen-urls = ["{{client}}"], advertise-urls = ["{{client}}"] }
            kv.peer { listen-urls = ["{{_peers[member]}}"], advertise-urls = ["{{_peers[member]}}"] }
            kv.cluster { initial-members = [{{string.Join(", ", members)}}], initial-state = {{state}} }
            kv.peer.unreachable-after = 30s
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
