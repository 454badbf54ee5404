using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote;
using Kv.Actors.Remoting;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Clustering;

/// <summary>One of two actor systems is paused, and the other fails to reconnect to it meanwhile.</summary>
public sealed class ReconnectTests : IAsyncDisposable
{
    // No timeout ends a connection. The default mailbox registers the plugins, as it does in a cluster.
    private static readonly Config s_config = ConfigurationFactory.ParseString("""
        akka {
          loglevel = off
          stdout-loglevel = off
          actor.provider = remote
          actor.default-mailbox.mailbox-type = "Kv.Actors.Clustering.FencedMailbox, Kv.Actors"
          coordinated-shutdown.run-by-clr-shutdown-hook = off
          remote {
            enabled-transports = ["akka.remote.peer-urls"]
            peer-urls.transport-class = "Kv.Actors.Remoting.AkkaTransport, Kv.Actors"
            peer-urls.applied-adapters = []
            handshake-timeout = 1h
            startup-timeout = 2m
            retry-gate-closed-for = 20ms
            flush-wait-on-shutdown = 100ms
            transport-failure-detector.acceptable-heartbeat-pause = 1h
          }
        }
        """);

    private readonly ConcurrentDictionary<string, Func<Stream, CancellationToken, Task>> _listeners = new();
    private readonly List<ActorSystem> _systems = [];

    public async ValueTask DisposeAsync() => await Task.WhenAll(_systems.Select(static system => system.Terminate()));

    [Theory]
    [InlineData("awake")]
    [InlineData("paused")]
    public async Task A_system_message_arrives_after_a_failed_reconnect(string sender)
    {
        var awake = Start("awake");
        var paused = Start("paused");
        var (from, to) = sender == "awake" ? (awake, paused) : (paused, awake);
        await StopRemoteActorAsync(from, to);
        await StopRemoteActorAsync(to, from);                  // acknowledges the first, which the sender then forgets

        await FailToReconnectAsync(awake, paused);
        paused.Streams.Heal();
        awake.Streams.Heal();

        await StopRemoteActorAsync(from, to);
    }

    [Fact]
    public async Task A_system_that_was_restarted_meanwhile_begins_with_new_sequence_numbers()
    {
        var awake = Start("awake");
        var paused = Start("paused");
        await StopRemoteActorAsync(awake, paused);

        await FailToReconnectAsync(awake, paused);
        await paused.System.Terminate();
        var restarted = Start("paused");
        awake.Streams.Heal();

        await StopRemoteActorAsync(awake, restarted);
        await StopRemoteActorAsync(restarted, awake);
    }

    [Fact]
    public async Task A_system_that_was_quarantined_meanwhile_is_told()
    {
        var awake = Start("awake");
        var paused = Start("paused");
        await StopRemoteActorAsync(awake, paused);
        var told = new TaskCompletionSource<ThisActorSystemQuarantinedEvent>(TaskCreationOptions.RunContinuationsAsynchronously);
        var subscriber = awake.System.ActorOf(Props.Create(() => new Receiver<ThisActorSystemQuarantinedEvent>(told)));
        awake.System.EventStream.Subscribe<ThisActorSystemQuarantinedEvent>(subscriber);

        await FailToReconnectAsync(awake, paused);
        ((IRemoteActorRefProvider)paused.System.Provider).Quarantine(awake.Address, AddressUidExtension.Uid(awake.System));
        awake.Streams.Heal();

        await SendUntilAsync(awake, paused, () => told.Task.IsCompleted);
        Assert.Equal(paused.Address, (await told.Task).RemoteAddress);
    }

    private static async Task FailToReconnectAsync(Node awake, Node paused)
    {
        paused.Streams.Pause();
        awake.Streams.Refuse();
        paused.Streams.Break();
        awake.Streams.Break();

        // The second attempt shows that Akka.Remote has handled the first failure.
        await SendUntilAsync(awake, paused, () => awake.Streams.Refused >= 2);
    }

    private static Task SendUntilAsync(Node from, Node to, Func<bool> condition) => Eventually.HoldsAsync(() =>
    {
        from.System.ActorSelection($"{to.Address}/user/nobody").Tell("hello");
        return condition();
    });

    /// <summary>Waits for a connection, and then sends one system message, which stops an actor.</summary>
    private static async Task StopRemoteActorAsync(Node from, Node to)
    {
        var greeted = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        var actor = to.System.ActorOf(Props.Create(() => new Receiver<string>(greeted)));
        var stopped = actor.WatchAsync(TestContext.Current.CancellationToken);
        var remote = (IInternalActorRef)from.System.Provider.ResolveActorRef(actor.Path.ToSerializationFormatWithAddress(to.Address));
        await Eventually.HoldsAsync(() =>
        {
            remote.Tell("hello");
            return greeted.Task.IsCompleted;
        });

        remote.Stop();
        await Eventually.HoldsAsync(() => stopped.IsCompleted);
    }

    private Node Start(string host)
    {
        var streams = new SwitchedStreams(host, _listeners);
        var setup = ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig(s_config), new AkkaTransportSetup(streams, 128_000));
        var system = (ExtendedActorSystem)ActorSystem.Create("kv", setup);
        _systems.Add(system);
        return new Node(system, streams);
    }

    private sealed record Node(ExtendedActorSystem System, SwitchedStreams Streams)
    {
        public Address Address => System.Provider.DefaultAddress;
    }

    private sealed class Receiver<T> : ReceiveActor
    {
        public Receiver(TaskCompletionSource<T> received) => Receive<T>(message => { received.TrySetResult(message); });
    }
}
