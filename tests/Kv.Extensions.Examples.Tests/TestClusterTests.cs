using System.Collections.Concurrent;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Hosting;
using Akka.Persistence;
using Kv.Client;
using Kv.Client.Akka;
using Kv.Client.Testing;
using Kv.Hosting;
using Kv.Testing;
using Kv.Testing.Processes;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace Kv.Extensions.Examples.Tests;

/// <summary>Tests <see cref="KvTestCluster"/> with a persistent singleton. The template's test covers sharded actors.</summary>
public sealed class TestClusterTests
{
    /// <summary>The nodes on which the singleton has handled a message, in order.</summary>
    private readonly ConcurrentQueue<int> _handledOn = new();

    [Theory]
    [InlineData("partition")]
    [InlineData("pause")]
    [InlineData("kill")]
    [InlineData("stop")]
    [InlineData("down")]
    public async Task The_singleton_moves_with_its_events_and_the_old_node_never_runs_it_again(string fault)
    {
        await using var cluster = await StartAsync(nodes: 3, downAfter: null);
        var (old, next, last) = (cluster.Nodes[0], cluster.Nodes[1], cluster.Nodes[2]);
        Assert.Equal("a on 0", await last.AskUntilAnsweredAsync<Notes, string>("a"));

        await (fault switch
        {
            "partition" => Task.Run(() => cluster.Partition(old)),
            "pause" => old.PauseAsync(),
            "kill" => old.KillAsync(),
            "stop" => old.StopAsync(),
            _ => DownAsync(old),
        });
        Assert.Equal(fault is "partition" or "pause", await ListensAsync(old));
        Assert.Equal("a, b on 1", await last.AskUntilAnsweredAsync<Notes, string>("b"));
        await cluster.WaitUntilSettledAsync(next, last);

        old.ActorFor<Notes>().Tell("stale");
        cluster.Heal();
        if (fault == "pause")
        {
            old.Resume();
        }

        if (fault != "kill")
        {
            await old.WaitForExitAsync();
        }

        Assert.Equal(fault == "kill" ? KvTestNodeState.Killed : KvTestNodeState.Exited, old.State);
        Assert.Equal(0, Environment.ExitCode);
        await Assert.ThrowsAsync<InvalidOperationException>(old.KillAsync);

        var added = await cluster.AddNodeAsync();
        Assert.Equal("a, b, c on 1", await added.AskUntilAnsweredAsync<Notes, string>("c"));
        Assert.Equal(_handledOn.Order(), _handledOn);
    }

    /// <summary>An evicted node may learn that from Akka's gossip before it learns it from the store.</summary>
    [Fact]
    public async Task A_node_that_akka_downs_ends_like_an_evicted_node()
    {
        await using var cluster = await StartAsync(nodes: 1, downAfter: TimeSpan.FromMinutes(5));
        var node = cluster.Nodes[0];
        var shutdown = CoordinatedShutdown.Get(node.System);

        await DownAsync(node);
        await node.WaitForExitAsync();

        Assert.Equal(1, shutdown.ShutdownReason.ExitCode);
    }

    [Fact]
    public async Task A_paused_node_handles_nothing_loses_its_lease_and_resumes()
    {
        await using var cluster = await StartAsync(nodes: 2, downAfter: TimeSpan.FromMinutes(5));
        await using var kv = new KvClient(new KvClientOptions { Endpoints = [cluster.StoreUrl], Timeout = PatientTestKit.Patience });
        var (paused, other) = (cluster.Nodes[0], cluster.Nodes[1]);
        Assert.Equal("a on 0", await other.AskUntilAnsweredAsync<Notes, string>("a"));
        await other.Services.GetRequiredService<KvClient>().PutAsync("color", "red");
        Assert.Equal("red", (await kv.GetAsync("color"))?.Value.ToString());
        var leases = await LeasedKeysAsync();

        await paused.PauseAsync();
        var local = paused.ActorFor<Notes>().Ask<string>("b", PatientTestKit.Patience);
        using var patience = new CancellationTokenSource(PatientTestKit.Patience);
        await foreach (var batch in kv.WatchBatchesAsync(KvRange.Prefix("akka/"), new KvWatchOptions { IncludeExisting = true }, patience.Token))
        {
            if (await LeasedKeysAsync() < leases)
            {
                break;
            }
        }

        Assert.False(local.IsCompleted);
        paused.Resume();
        Assert.Equal("a, b on 0", await local);
        await cluster.WaitUntilSettledAsync(paused, other);
        Assert.Throws<InvalidOperationException>(paused.Resume);
        Assert.Throws<ArgumentException>(() => cluster.Disconnect(other, other));

        async Task<int> LeasedKeysAsync() => (await kv.ListAsync(KvRange.Prefix("akka/"))).Count(static entry => entry.LeaseId != 0);
    }

    /// <summary>The broken link is reported only after many seconds, so the default run heals it at once.</summary>
    [Fact]
    public async Task A_disconnection_holds_back_only_the_messages_between_its_two_nodes()
    {
        await using var cluster = await StartAsync(nodes: 3, downAfter: TimeSpan.FromMinutes(5));
        var (first, second, third) = (cluster.Nodes[0], cluster.Nodes[1], cluster.Nodes[2]);
        Assert.Equal("a on 0", await third.AskUntilAnsweredAsync<Notes, string>("a"));

        cluster.Disconnect(first, third);
        var held = third.ActorFor<Notes>().Ask<string>("c", PatientTestKit.Patience);
        Assert.Equal("a, b on 0", await second.AskUntilAnsweredAsync<Notes, string>("b"));
        Assert.False(held.IsCompleted);
        cluster.Heal();
        Assert.Equal("a, b, c on 0", await held);

        cluster.Disconnect(first, third);
        await third.WaitForExitAsync();
        await cluster.WaitUntilSettledAsync(first, second);
    }

    [Fact]
    public async Task An_error_in_the_application_s_configuration_is_thrown_by_the_start()
    {
        var failure = await Assert.ThrowsAnyAsync<Exception>(static () => KvTestCluster.StartAsync(static akka => akka
            .WithKvNode("akka.loglevel = OFF")
            .WithClustering(new ClusterOptions { SeedNodes = ["akka.tcp://test@127.0.0.1:1"] })));
        Assert.Contains("seed nodes", failure.Message, StringComparison.Ordinal);
    }

    /// <summary>Akka.Hosting sets the exit code of the process when Akka.Cluster ends a node.</summary>
    private static Task DownAsync(KvTestNode node)
    {
        Cluster.Get(node.System).Down(node.Address);
        return node.WaitForExitAsync();
    }

    private static async Task<bool> ListensAsync(KvTestNode node)
    {
        using var socket = new TcpClient();
        var connecting = socket.ConnectAsync(node.Address.Host!, node.Address.Port!.Value);
        await connecting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        return connecting.IsCompletedSuccessfully;
    }

    /// <summary>Starts an application whose own configuration names other stores. It lets only its first node be evicted quickly.</summary>
    private Task<KvTestCluster> StartAsync(int nodes, TimeSpan? downAfter) => KvTestCluster.StartAsync(new KvTestClusterOptions
    {
        Nodes = nodes,
        DownAfter = downAfter,
        ConfigureHost = (host, _) => host.Services.AddSingleton(_handledOn).AddKvClient(static options => options.Timeout = PatientTestKit.Patience),
        ConfigureAkka = (akka, node) =>
        {
            var (index, handledOn) = (node.Index, node.Services.GetRequiredService<ConcurrentQueue<int>>());
            var missing = $"http://127.0.0.1:{FreePorts.Next()}";
            var joined = index == 0
                ? akka.WithKvCluster(new KvClusterOptions { Endpoints = [missing], DownAfter = TimeSpan.FromSeconds(1) })
                : new TestMember().AddTo(akka, "kv.akka.cluster = on");
            joined.WithClustering()
                .WithKvPersistence(missing)
                .WithSingleton<Notes>("notes", Props.Create(() => new Notes(index, handledOn)));
        },
    });

    /// <summary>Stores each distinct note, and answers with all notes and its node.</summary>
    private sealed class Notes : ReceivePersistentActor
    {
        private readonly List<string> _notes = [];

        public Notes(int node, ConcurrentQueue<int> handledOn)
        {
            Recover<string>(_notes.Add);
            Command<string>(note =>
            {
                handledOn.Enqueue(node);
                if (!_notes.Contains(note))
                {
                    Persist(note, _notes.Add);
                }

                DeferAsync(note, _ => Sender.Tell($"{string.Join(", ", _notes)} on {node}"));
            });
        }

        public override string PersistenceId => "notes";
    }
}
