using Akka.Actor;
using Kv.Actors.Bootstrap;
using Kv.Actors.Extensions;
using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Settings;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Node;

/// <summary>Tests a node hosted in an application's actor system.</summary>
public sealed class GuestNodeTests : IDisposable
{
    private readonly string _dir = Directory.CreateTempSubdirectory("kv-guest-").FullName;

    public void Dispose() => Directory.Delete(_dir, recursive: true);

    private ActorSystem Host() => ActorSystem.Create("shop", KvNode.ConfigFor(
        "kv.extensions = [\"Kv.Actors.Tests.Extensions.Copier, Kv.Actors.Tests\"], akka.loglevel = OFF",
        $"kv.data-dir = {HoconText.Quote(_dir)}, kv.peer.listen-urls = [], kv.persistence.journal.first-segment-bytes = 64 KiB"));

    [Fact]
    public async Task A_node_comes_and_goes_and_the_system_stays()
    {
        for (var run = 1; run <= 2; run++)
        {
            using var system = Host();
            var node = await KvNode.StartAsync(system, new NodeMetrics(new MetricsRegistry()), HostServices.Real);
            Assert.Equal(KvError.None, await node.PublishAsync());
            await node.Context.CommitAsync(new KvTxn().Put("from/a", $"{run}"));
            await Eventually.HoldsAsync(() => node.Context.State.Get("to/a")?.Value.ToString().EndsWith($">{run}", StringComparison.Ordinal) == true);
            await node.DisposeAsync();
            Assert.False(system.WhenTerminated.IsCompleted);
            var echo = system.ActorOf(Props.Create(static () => new Echo()));
            Assert.Equal("still here", await echo.Ask<string>("still here", PatientTestKit.Patience));
        }
    }

    [Fact]
    public async Task A_system_without_the_node_configuration_is_refused_with_a_remedy()
    {
        using var system = ActorSystem.Create("bare");
        var refused = await Assert.ThrowsAsync<InvalidDataException>(() =>
            KvNode.StartAsync(system, new NodeMetrics(new MetricsRegistry()), HostServices.Real));
        Assert.Equal("the actor system bare is not configured for a node: add KvNode.ConfigFor(...) to its configuration", refused.Message);
    }

    private sealed class Echo : ReceiveActor
    {
        public Echo() => ReceiveAny(message => Sender.Tell(message));
    }
}
