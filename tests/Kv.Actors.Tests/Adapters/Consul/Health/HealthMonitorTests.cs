using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Actors.Adapters.Consul.Health;
using Kv.Actors.Adapters.Consul.Keys;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Admission;
using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Testing;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Actors.Tests.Adapters.Consul.Health;

/// <summary>Tests the work that a change causes, and the sessions that it ends. No actor runs.</summary>
public sealed class HealthMonitorTests : ConsulActorTest, IHealthLog
{
    private static DateTimeOffset Written => DateTimeOffset.UnixEpoch;

    private StoreView View => new(Store.LocalState, KeyAccess.All);

    private CatalogChanges Changes => new(new ServiceCatalog(State), Written);

    /// <summary>Allocated bytes stand for work, because reading any record or session allocates.</summary>
    [Fact]
    public async Task The_work_for_a_change_does_not_depend_on_the_number_of_services_nodes_and_sessions()
    {
        await new MemberNode(Store, "a.invalid", 8500).HeartbeatAsync();
        await FillAsync(0, 50);
        await MeasureAsync("warm-up");
        var few = await LeastAsync("few");
        await FillAsync(50, 500);
        Assert.InRange(await LeastAsync("all"), 1, few * 1.1);
    }

    /// <summary>The larger record stands for one of 0.1.0, which had no limit.</summary>
    [Fact]
    public async Task The_work_for_a_result_does_not_depend_on_the_other_checks_of_its_record()
    {
        var few = await Allocations.OfFirstRunAsync(run => PrepareResultAsync($"few{run}", 2));
        var all = await Allocations.OfFirstRunAsync(run => PrepareResultAsync($"all{run}", CheckLimits.MaxChecks + 1));
        Assert.InRange(all, 1, few * 1.1);

        async Task<Action> PrepareResultAsync(string id, int count)
        {
            var service = Instance(id) with { Checks = [.. Enumerable.Range(0, count).Select(static i => new CheckDefinition($"{i}", "", ""))] };
            var key = CatalogKeys.Instance(service.Name, service.Node, id);
            var record = System.Text.Json.JsonSerializer.SerializeToUtf8Bytes(service, CatalogJson.Default.ServiceRecord);
            await CommitAsync(new TxnRequest { Success = { TxnParts.Put(CatalogKeys.Bytes(key), record) } });
            Assert.NotNull(Changes.Update(key, "0", CheckDefinition.Passing, ""));
            return () => Assert.NotNull(Changes.Update(key, "1", CheckDefinition.Passing, ""));
        }
    }

    [Theory]
    [InlineData("check")]
    [InlineData("service")]
    [InlineData("node")]
    public async Task A_member_that_starts_ends_the_sessions_whose_dependency_was_removed_before(string removed)
    {
        var passing = new ReportedCheck(new CheckDefinition("c", "c", ""), new CheckState(CheckDefinition.Passing, "", Written), "web");
        await Consul.ExternalServices.RegisterAsync(
            Store.Member, new CatalogRegistration(new NodeRecord("ext", "192.0.2.1"), false, new ServiceRecord("web", "web", "ext"), [passing]));
        var session = new Session(Guid.NewGuid().ToString(), "", "ext", default, Session.Releases, "", [], removed == "node" ? [] : ["c"]);
        Assert.Null(await Consul.Sessions.CreateAsync(Store.Member, session, default));
        await CreateSessionAsync();
        Assert.Empty(new SessionMonitor().Refresh(Store.LocalState, null));

        Assert.Null(await Consul.ExternalServices.DeregisterAsync(Store.Member, "ext", removed == "service" ? "web" : "", removed == "check" ? "c" : ""));
        Assert.Equal(session.Id, Assert.Single(new SessionMonitor().Refresh(Store.LocalState, null)).Id);
    }

    [Fact]
    public async Task After_a_recovery_from_a_replica_only_the_sessions_without_a_ttl_end_at_once()
    {
        await Consul.ExternalServices.RegisterAsync(Store.Member, new CatalogRegistration(new NodeRecord("ext", "192.0.2.1"), false, null, []));
        var endless = new Session(Guid.NewGuid().ToString(), "", "ext", default, Session.Releases, "", [], []);
        Assert.Null(await Consul.Sessions.CreateAsync(Store.Member, endless, default));
        Assert.Null(await Consul.Sessions.CreateAsync(Store.Member, endless with { Id = Guid.NewGuid().ToString(), Ttl = "24h" }, Sessions.MaxTtl));

        Store.LocalState.LeaseKeys.MarkAllInherited();

        Assert.Equal(endless.Id, Assert.Single(new SessionMonitor().Refresh(Store.LocalState, null)).Id);
    }

    /// <summary>The member's lease ends twice, as after a pause of the whole cluster. Only the first time does the member return.</summary>
    [Fact]
    public async Task A_session_ends_only_if_its_member_stays_away_for_the_grace()
    {
        var (clock, member) = (new FakeTimeProvider(), new MemberNode(Store, "a.invalid", 8500));
        var monitor = new HealthMonitor("other", new CheckSchedule(1, new Prng(1)), clock, this, maxWrites: 1);
        var session = new Session(Guid.NewGuid().ToString(), "", "a", default, Session.Releases, "", [CheckDefinition.Member], []);
        byte[][] changed = [CatalogKeys.Bytes(CatalogKeys.State(CatalogKeys.Node("a"), CheckDefinition.Member))];
        Assert.Null(await member.HeartbeatAsync());
        Assert.Null(await Consul.Sessions.CreateAsync(Store.Member, session, default));
        monitor.Refresh(Store.LocalState, null);
        foreach (var returns in (bool[])[true, false])
        {
            Assert.Null(await Store.RevokeLeaseAsync(State.Get(changed[0])!.Lease));
            monitor.Refresh(Store.LocalState, changed);
            Assert.Equal(MonotonicTime.Now(clock).Plus(SessionMonitor.Grace), monitor.NextDue);
            Assert.Null(EndAfter(SessionMonitor.Grace - TimeSpan.FromSeconds(1)));
            Assert.Null(returns ? await member.HeartbeatAsync() : null);
            Assert.Equal(returns ? null : session.Id, EndAfter(TimeSpan.FromSeconds(1)));
            Assert.Equal(MonotonicTime.Never, monitor.NextDue);
        }

        string? EndAfter(TimeSpan time)
        {
            clock.Advance(time);
            monitor.EndOverdueSessions(Store.LocalState);
            return monitor.TryStartWrite(out var write) ? Assert.IsType<HealthWrite.DestroySession>(write).Session.Id : null;
        }
    }

    /// <summary>The test never stores a result, as a full store would not.</summary>
    [Fact]
    public async Task An_instance_that_has_recovered_is_not_deregistered_while_its_result_is_not_stored()
    {
        var clock = new FakeTimeProvider();
        var monitor = await MonitorOfCalledCheckAsync(clock);
        monitor.Refresh(Store.LocalState, null);
        clock.Advance(TimeSpan.FromSeconds(1));
        Assert.True(monitor.TryStartCall(out var call));
        monitor.FinishCall(State, call, new CallResult(CheckDefinition.Passing, ""));

        clock.Advance(TimeSpan.FromHours(1));
        monitor.DeregisterOverdue();
        Assert.True(monitor.TryStartCall(out call));
        Assert.Equal(MonotonicTime.Never, monitor.NextDue);

        monitor.FinishCall(State, call, new CallResult(CheckDefinition.Critical, ""));
        Assert.Equal(MonotonicTime.Now(clock).Plus(TimeSpan.FromMinutes(1)), monitor.NextDue);
    }

    [Fact]
    public async Task Checks_run_in_a_full_store_in_which_no_member_can_register_again()
    {
        var clock = new FakeTimeProvider();
        var monitor = await MonitorOfCalledCheckAsync(clock);
        Assert.Null(await Store.RevokeLeaseAsync(new ServiceCatalog(State).Check("a", CheckDefinition.Member)!.Value.Check.Lease));
        monitor.Refresh(Store.LocalState, null);
        Assert.Equal(MonotonicTime.Never, monitor.NextDue);

        monitor.FollowMembers(Store.LocalState with { Alarms = Store.LocalState.Alarms.Raise(Store.Node.Status.Self, AlarmType.Nospace) });
        clock.Advance(TimeSpan.FromSeconds(1));
        Assert.True(monitor.TryStartCall(out _));
    }

    [Fact]
    public async Task The_initial_status_of_a_check_holds_until_its_first_result()
    {
        var check = new CheckDefinition("c", "c", CheckDefinition.TcpType, Status: CheckDefinition.Passing, Interval: TimeSpan.FromHours(1), Target: "a:1");
        var service = Instance("web") with { Checks = [check] };
        await CommitAsync(Changes.Register(service, CatalogChanges.NoLeases)!);

        Assert.True(new ServiceCatalog(State).Check("a", "c")?.Check is { Status: CheckDefinition.Passing, At: null });
        Assert.Null(Changes.Register(service, CatalogChanges.NoLeases));
    }

    [Fact]
    public async Task A_state_that_a_takeover_has_only_partly_copied_is_not_used()
    {
        var copy = new MvccStore();
        copy.BeginCopy();
        var partial = Store.LocalState with { Kv = copy.Publish() };
        Assert.Equal(new StoreError(KvError.TakeoverCopying), (await StoreClient.AuthorizeAsync(Store.Member, partial)).Error);
        var monitor = NewMonitor();
        monitor.Refresh(partial, null);
        Assert.False(monitor.TryStartWrite(out _));
    }

    void IHealthLog.ServiceRemoved(string service, string id) => Assert.Fail($"{id} was removed");

    void IHealthLog.WriteFailed(string key, AdapterError error) => Assert.Fail($"{key}: {error}");

    void IHealthLog.Failed(Exception failure) => Assert.Fail(failure.ToString());

    private static ServiceRecord Instance(string id) => new(id, "web", "a", "10.0.0.1", 80, Checks: [new CheckDefinition(id, id, "")]);

    private HealthMonitor NewMonitor() => new("a", new CheckSchedule(1, new Prng(1)), TimeProvider.System, this, maxWrites: 1);

    /// <summary>Registers the member, and an instance that is deregistered a minute after its check has failed. The check runs once an hour.</summary>
    private async Task<HealthMonitor> MonitorOfCalledCheckAsync(TimeProvider clock)
    {
        var check = new CheckDefinition(
            "c", "c", CheckDefinition.TcpType, Interval: TimeSpan.FromHours(1), DeregisterAfter: TimeSpan.FromMinutes(1), Target: "web.invalid:80");
        Assert.Null(await new MemberNode(Store, "a.invalid", 8500).HeartbeatAsync());
        await CommitAsync(Changes.Register(Instance("web") with { Checks = [check] }, CatalogChanges.NoLeases)!);
        return new HealthMonitor("a", new CheckSchedule(1, new Prng(1)), clock, this, maxWrites: 1);
    }

    private async Task FillAsync(int from, int to)
    {
        var txn = new TxnRequest();
        for (var i = from; i < to; i++)
        {
            var session = new Session($"{i}", "", "a", default, Session.Releases, "", [CheckDefinition.Member], []);
            txn.Success.Add(Changes.Register(Instance($"web-{i}"), CatalogChanges.NoLeases, node: new NodeRecord($"node-{i}", "10.0.0.2"))!.Success);
            txn.Success.Add(TxnParts.Put(CatalogKeys.Bytes($"consul/session/{i}"), session.ToJson()));
        }

        await CommitAsync(txn);
    }

    private async Task CommitAsync(TxnRequest txn) =>
        Assert.True((await Store.ProposeAsync<TxnResponse>(new InternalRaftRequest { Txn = txn }, Requester.Member)).Ok);

    /// <summary>Returns the bytes that planning some changes allocates, together with the monitor's reaction to them.</summary>
    /// <summary>Takes the least of several runs, because a thread's first use of a pooled buffer allocates it.</summary>
    private async Task<double> LeastAsync(string id)
    {
        var least = double.MaxValue;
        for (var run = 0; run < 8; run++)
        {
            least = Math.Min(least, await MeasureAsync($"{id}{run}"));
        }

        return least;
    }

    private async Task<double> MeasureAsync(string id)
    {
        var (monitor, bytes) = (NewMonitor(), 0L);
        monitor.Refresh(Store.LocalState, null);
        var reported = new ReportedCheck(new CheckDefinition("disk", "", ""), new CheckState(CheckDefinition.Passing, id, Written), "");
        Func<TxnRequest?>[] changes =
        [
            () => Consul.Agent.PlanRegistration(View, Instance(id), replacesChecks: false, CatalogChanges.NoLeases).Plan.Txn,
            () => Changes.Update(Consul.Agent.CatalogIn(View).FindWritableOwner(id)!.Key, id, CheckDefinition.Passing, ""),
            () => Changes.Update(Consul.Agent.CatalogIn(View).FindWritableOwner(id)!.Key, id, CheckDefinition.Critical, ""),
            () => Consul.ExternalServices.PlanRegistration(View, new(new NodeRecord(id, "10.0.0.3"), false, Instance(id) with { Node = id }, [])).Txn,
            () => Consul.ExternalServices.PlanRegistration(View, new(new NodeRecord("a", ""), true, null, [reported])).Txn,
            () => Changes.Remove(Consul.Agent.CatalogIn(View).FindWritableService(id)!),
        ];
        foreach (var change in changes)
        {
            TxnRequest txn = null!;
            Count(() => txn = change()!);
            Assert.NotNull(txn);
            await CommitAsync(txn);
            Count(() => monitor.Refresh(Store.LocalState, txn.Success.Select(static op => (op.RequestPut?.Key ?? op.RequestDeleteRange.Key).ToByteArray())));
        }

        Count(() => Assert.Null(Consul.Agent.CatalogIn(View).FindWritableOwner("unknown")));
        return bytes;

        void Count(Action work)
        {
            var before = GC.GetAllocatedBytesForCurrentThread();
            work();
            bytes += GC.GetAllocatedBytesForCurrentThread() - before;
        }
    }
}
