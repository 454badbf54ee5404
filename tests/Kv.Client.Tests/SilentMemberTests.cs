using System.Diagnostics;
using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence;
using Kv.Client.Akka;
using Kv.Client.Locks;
using Kv.Testing;
using Kv.Testing.Network;
using Kv.Testing.Processes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Xunit;

namespace Kv.Client.Tests;

/// <summary>The client leaves a member that stops answering without closing its connections.</summary>
[SystemTier(Suite.Timing)]
public sealed class SilentMemberTests
{
    private static readonly TimeSpan _patience = TimeSpan.FromMinutes(1);

    [Theory, EachServer]
    public async Task Leases_watches_reads_and_session_writes_leave_a_silent_endpoint_and_other_writes_are_not_repeated(ServerKind kind)
    {
        await using var server = await Server.StartAsync(kind);  // other tests compact the shared servers, which would reset the watch
        await using TcpProxy one = new(server.Url), other = new(server.Url);
        await using var kv = new KvClient(new KvClientOptions { Endpoints = [one.Url, other.Url], Timeout = Timeout.InfiniteTimeSpan });
        await using var lease = await kv.GrantLeaseAsync(TimeSpan.FromSeconds(3));
        var from = await kv.Transaction().Then(KvOperation.Put("silent/once", "1", lease)).CommitOnceAsync();
        await using var watch = kv.WatchAsync("silent/once", new KvWatchOptions { FromRevision = from.Revision }).GetAsyncEnumerator();
        Assert.True(await watch.MoveNextAsync());

        var silence = (kv.Connection.Current == 0 ? one : other).Hold();
        var plain = kv.PutAsync("silent/plain", "v");
        var read = kv.Transaction().Then(KvOperation.Get("silent/plain")).CommitAsync();
        var once = kv.Transaction().Then(KvOperation.Put("silent/once", "2", lease)).CommitOnceAsync();

        // HTTP/2's own pings would close the connection after 15 s, and fail the plain write.
        await Task.WhenAll(read, once, watch.MoveNextAsync().AsTask()).WaitAsync(_patience);
        Assert.Equal("2", watch.Current.Value.ToString());
        Assert.False(plain.IsCompleted);
        Assert.Null(await kv.GetAsync("silent/plain"));

        silence.Dispose();
        await plain.WaitAsync(_patience);
        Assert.Equal(1, (await kv.GetAsync("silent/plain"))!.Version);
        Assert.Equal(2, (await kv.GetAsync("silent/once"))!.Version);
        Assert.True(lease.IsHeld);
    }

    /// <summary>The long cases mostly wait, so each has a class, which can run beside the others.</summary>
    [SystemTier(Suite.Timing)]
    public sealed class PausedLeader
    {
        [Fact]
        public Task Locks_leases_watches_and_persistent_actors_survive_20_pauses_of_the_leader() =>
            SurviveAsync(ServerKind.KvActors, rounds: 20, static (_, leader) => Server.Pause(leader));
    }

    /// <inheritdoc cref="PausedLeader"/>
    [SystemTier(Suite.Timing)]
    public sealed class PausedLeaderOfEtcd
    {
        [Fact]
        public Task Locks_leases_watches_and_persistent_actors_survive_20_pauses_of_the_leader() =>
            SurviveAsync(ServerKind.Etcd, rounds: 20, static (_, leader) => Server.Pause(leader));
    }

    /// <inheritdoc cref="PausedLeader"/>
    [SystemTier(Suite.Timing)]
    public sealed class IsolatedLeader
    {
        [Fact]
        public Task They_also_survive_a_leader_that_is_cut_off() => SurviveAsync(ServerKind.KvActors, rounds: 20, CutOff);
    }

    /// <inheritdoc cref="PausedLeader"/>
    [SystemTier(Suite.Timing)]
    public sealed class IsolatedLeaderOfEtcd
    {
        [Fact]
        public Task They_also_survive_a_leader_that_is_cut_off() => SurviveAsync(ServerKind.Etcd, rounds: 20, CutOff);
    }

    /// <inheritdoc cref="PausedLeader"/>
    [SystemTier(Suite.Timing)]
    public sealed class Outage
    {
        [Fact]
        public Task Watches_and_persistent_actors_work_within_5_s_of_the_return_of_a_store_that_was_down_for_a_minute() =>
            Failover.Stall.CheckAsync("stalls after the return", static () => TimeReturnAsync(ServerKind.KvActors));
    }

    /// <inheritdoc cref="PausedLeader"/>
    [SystemTier(Suite.Timing)]
    public sealed class OutageOfEtcd
    {
        [Fact]
        public Task Watches_and_persistent_actors_work_within_5_s_of_the_return_of_a_store_that_was_down_for_a_minute() =>
            Failover.Stall.CheckAsync("stalls after the return", static () => TimeReturnAsync(ServerKind.Etcd));
    }

    private static async Task<TimeSpan> TimeReturnAsync(ServerKind kind)
    {
        await using var cluster = await Server.StartClusterAsync(kind);
        await using var user = await User.StartAsync(cluster.Urls, 0);
        await using var watcher = new KvClient(cluster.Urls);
        await using var watch = watcher.WatchAsync("back", new KvWatchOptions { IncludeExisting = true }).GetAsyncEnumerator();
        Assert.True(await watch.MoveNextAsync());
        var next = watch.MoveNextAsync().AsTask();
        await cluster.KillAsync();
        await using var waiting = new KvClient(new KvClientOptions { Endpoints = cluster.Urls, Timeout = TimeSpan.FromMinutes(1) });
        await Assert.ThrowsAsync<KvUnavailableException>(() => waiting.GetAsync("back"));

        cluster.Revive();
        await waiting.GetAsync("back");
        var back = Stopwatch.StartNew();
        await Task.WhenAll(user.WorkAsync(), waiting.PutAsync("back", "v"), next).WaitAsync(_patience);
        return back.Elapsed;
    }

    /// <summary>Each round has one client that starts at each member, and the fault lasts until an abandoned lease has expired under the new leader.</summary>
    private static async Task SurviveAsync(ServerKind kind, int rounds, Func<ProcessCluster, KvServer, Func<Task>> fault)
    {
        await using var cluster = await Server.StartClusterAsync(kind);
        await using var kv = new KvClient(cluster.Urls);
        await using var held = await new KvLockProvider(kv, ttl: TimeSpan.FromSeconds(7)).CreateLock("lock").AcquireAsync();
        var stalls = new List<TimeSpan>();
        var repeatedElections = 0;
        for (var round = 0; round < rounds; round++)
        {
            var leader = await cluster.LeaderAsync();
            await using var a = await User.StartAsync(cluster.Urls, 0);
            await using var b = await User.StartAsync(cluster.Urls, 1);
            await using var c = await User.StartAsync(cluster.Urls, 2);
            long abandoned;
            await using (var gone = new KvClient(cluster.Urls))
            {
                abandoned = await gone.PutAsync("abandoned", "", await gone.GrantLeaseAsync(TimeSpan.FromSeconds(3)));
            }

            var heal = fault(cluster, leader);
            var stall = Stopwatch.StartNew();
            var election = Failover.TimeElectionAsync(cluster, leader);
            await Task.WhenAll(a.WorkAsync(), b.WorkAsync(), c.WorkAsync()).WaitAsync(_patience);
            var stalled = stall.Elapsed;
            await kv.WatchAsync("abandoned", new KvWatchOptions { FromRevision = abandoned + 1 }).FirstAsync().AsTask().WaitAsync(_patience);
            var elected = await election;
            await heal();
            await Task.WhenAll(a.WorkAsync(), b.WorkAsync(), c.WorkAsync()).WaitAsync(_patience);
            var report = $"round {round}: leader {leader.Name}, elected after {elected}, stalled for {stalled}";
            TestContext.Current.TestOutputHelper?.WriteLine(report);
            stalls.Add(stalled);

            // After a split vote there is no leader for longer than a 3-second lease lasts. Only the lock has to survive that.
            var isRepeated = elected > Failover.OneElection;
            repeatedElections += isRepeated ? 1 : 0;
            Assert.True(isRepeated || (a.Lease.IsHeld && b.Lease.IsHeld && c.Lease.IsHeld), $"{report}\n{string.Join('\n', a.Log, b.Log, c.Log)}");
        }

        Assert.False(held.HandleLostToken.IsCancellationRequested);
        Assert.True((await kv.Transaction().If(held.StillHeld).CommitAsync()).Succeeded);
        Failover.Stall.Check("stalls", stalls);

        Assert.InRange(repeatedElections, 0, rounds / 3);
    }

    private static Func<Task> CutOff(ProcessCluster cluster, KvServer member)
    {
        var cut = cluster.CutOff(member);
        return () =>
        {
            cut.Dispose();
            return Task.CompletedTask;
        };
    }

    /// <summary>An application with a short lease, a watch and a persistent actor.</summary>
    private sealed class User(KvClient kv, IHost host, KvLease lease, LogOfATest log, string id) : IAsyncDisposable
    {
        private readonly IActorRef _counter = host.Services.GetRequiredService<ActorSystem>().ActorOf(Props.Create(() => new Counter(id)));
        private readonly IAsyncEnumerator<KvEvent> _watch = kv.WatchAsync(id, new KvWatchOptions { FromRevision = 1 }).GetAsyncEnumerator();
        private long _count;

        public KvLease Lease => lease;

        public string Log => string.Join('\n', log.Lines);

        public static async Task<User> StartAsync(string[] urls, int first)
        {
            var options = new KvClientOptions { Endpoints = urls };
            var log = new LogOfATest();
            var kv = new KvClient(options, log);
            while (kv.Connection.Current != first)               // the first endpoint is drawn at random
            {
                await kv.DisposeAsync();
                kv = new KvClient(options, log);
            }

            var builder = Host.CreateEmptyApplicationBuilder(null);
            builder.Services.AddSingleton(kv).AddAkka("user", static akka => akka.WithKvPersistence().AddHocon("akka.loglevel = OFF", HoconAddMode.Prepend));
            var host = builder.Build();
            await host.StartAsync();
            var user = new User(kv, host, await kv.GrantLeaseAsync(TimeSpan.FromSeconds(3)), log, $"user-{Guid.NewGuid():N}");
            await user.WorkAsync();
            return user;
        }

        /// <summary>Reads, persists an event, and writes a key that the watch must report exactly once.</summary>
        public async Task WorkAsync()
        {
            var persisted = _counter.Ask<long>("count", _patience);
            await Task.WhenAll(kv.GetAsync(id), kv.Transaction().Then(KvOperation.Put(id, "")).CommitOnceAsync(), _watch.MoveNextAsync().AsTask());
            Assert.Equal(++_count, _watch.Current.Entry.Version);
            Assert.Equal(_count, await persisted);
        }

        public async ValueTask DisposeAsync()
        {
            await host.StopAsync();
            host.Dispose();
            await lease.DisposeAsync();
            await kv.DisposeAsync();
        }
    }

    private sealed class Counter : ReceivePersistentActor
    {
        public Counter(string id)
        {
            PersistenceId = id;
            Command<string>(command => Persist(command, _ => Sender.Tell(LastSequenceNr)));
        }

        public override string PersistenceId { get; }
    }
}
