using Akka.Actor;
using Akka.Hosting;
using Akka.Hosting.TestKit;
using Akka.Persistence;
using Kv.Actors.Extensions;
using Kv.Actors.Node;
using Kv.Actors.Settings;
using Kv.Client.Akka;
using Kv.Hosting;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Extensions.Examples.Tests;

/// <summary>Tests <c>WithKvNode</c> under Akka.Hosting.TestKit.</summary>
/// <remarks>
/// The store completes a proposal inside its own turn. The host's start once continued there, and with it the test. The test kit then replaced the
/// thread's current actor, so the store created its child under the test actor.
/// </remarks>
public sealed class HostingTestKitTests() : TestKit(startupTimeout: PatientTestKit.Patience)
{
    private readonly TestMember _member = new();
    private string? _startedOn;

    public static TheoryData<int> Runs => [.. Enumerable.Range(1, TestLength.Of(brief: 2, full: 100))];

    [Theory]
    [MemberData(nameof(Runs))]
    public async Task The_test_actor_receives_only_the_messages_of_the_test(int run)
    {
        var actor = Sys.ActorOf(Props.Empty, $"actor{run}");
        await WatchAsync(actor);
        Sys.Stop(actor);
        await ExpectTerminatedAsync(actor, PatientTestKit.Patience);
        await KvNode.Of(Sys).Context.CommitAsync(new KvTxn().Put("a", "1"));
        TestActor.Tell("last");
        await ExpectMsgAsync("last", PatientTestKit.Patience);
        Assert.NotEqual(TestMember.StoreThread, _startedOn);
    }

    [Fact]
    public async Task Code_that_awaits_the_store_does_not_continue_on_the_store_s_thread()
    {
        var kv = KvNode.Of(Sys).Context;
        for (var i = 0; i < 20; i++)
        {
            await AssertLeavesStoreAsync(kv.CommitAsync(new KvTxn().Put("a", "1")));
            await AssertLeavesStoreAsync(kv.ReadAsync());
            var holding = kv.HoldLeaseAsync(TimeSpan.FromSeconds(60));
            await AssertLeavesStoreAsync(holding);
            await AssertLeavesStoreAsync((await holding).DisposeAsync().AsTask());
        }

        static Task AssertLeavesStoreAsync(Task call) => call.ContinueWith(
            static _ => Assert.NotEqual(TestMember.StoreThread, Thread.CurrentThread.Name),
            CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
    }

    [Fact]
    public async Task A_projection_of_all_events_runs_in_the_member()
    {
        await Orders.PersistAsync(Sys, "anna", "tea", "milk", "tea");
        Assert.Equal("milk=1 tea=2", await ProjectionTests.SalesAsync(Sys));
    }

    protected override void ConfigureAkka(AkkaConfigurationBuilder builder, IServiceProvider provider) =>
        _member.AddTo(builder).WithActors((_, _) => _startedOn = Thread.CurrentThread.Name).WithKvProjection("sales", tag: null, ProjectionTests.CountAsync);
}

/// <summary>Tests <c>WithKvNode</c> beside the test journal of Akka.Persistence.TestKit.</summary>
public sealed class PersistenceTestKitTests() : PersistenceTestKit(startupTimeout: PatientTestKit.Patience)
{
    private readonly TestMember _member = new();

    [Theory]
    [MemberData(nameof(HostingTestKitTests.Runs), MemberType = typeof(HostingTestKitTests))]
    public async Task A_failing_test_journal_stops_the_actor_and_not_the_member(int run)
    {
        var actor = Sys.ActorOf(Props.Create(() => new Writer($"writer-{run}")));
        await WatchAsync(actor);
        actor.Tell("kept", TestActor);
        await ExpectMsgAsync("kept", PatientTestKit.Patience);
        await WithJournalWrite(static write => write.Fail(), async () =>
        {
            actor.Tell("lost", TestActor);
            await ExpectTerminatedAsync(actor, PatientTestKit.Patience);
        });
        Assert.True((await KvNode.Of(Sys).Context.CommitAsync(new KvTxn().Put("a", "1"))).Succeeded);
    }

    [Fact]
    public async Task A_projection_gets_the_events_of_an_actor_that_names_the_store_s_journal()
    {
        await Orders.PersistAsync(Sys, "anna", "tea");
        Assert.Equal("tea=1", await ProjectionTests.SalesAsync(Sys));
    }

    protected override void ConfigureAkka(AkkaConfigurationBuilder builder, IServiceProvider provider)
    {
        base.ConfigureAkka(builder, provider);
        _member.AddTo(builder).WithKvProjection("sales", Orders.Tag, ProjectionTests.CountAsync);
    }

    private sealed class Writer : ReceivePersistentActor
    {
        public Writer(string id)
        {
            PersistenceId = id;
            Command<string>(text => Persist(text, stored => Sender.Tell(stored)));
        }

        public override string PersistenceId { get; }
    }
}

/// <summary>A member on free ports, whose data is deleted when its actor system ends.</summary>
internal sealed class TestMember
{
    public const string StoreThread = "kv.node-dispatcher";

    private readonly string _dir = Directory.CreateTempSubdirectory("kv-testkit-").FullName;

    public AkkaConfigurationBuilder AddTo(AkkaConfigurationBuilder akka, string hocon = "")
    {
        var (client, peer) = ($"http://127.0.0.1:{FreePorts.Next()}", $"http://127.0.0.1:{FreePorts.Next()}");

        return akka.WithKvNode($$"""
            kv.data-dir = {{HoconText.Quote(_dir)}}
            kv.client { listen-urls = ["{{client}}"], advertise-urls = ["{{client}}"] }
            kv.peer { listen-urls = ["{{peer}}"], advertise-urls = ["{{peer}}"] }
            kv.persistence.journal { first-segment-bytes = 64 KiB, segment-bytes = 1 MiB }
            {{hocon}}
            """).WithActors((system, _) => system.RegisterOnTermination(() => Directory.Delete(_dir, recursive: true)));
    }
}
