using Kv.Actors.Adapters.Consul;
using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Actors.Adapters.Consul.Common;
using Kv.Actors.Adapters.Consul.Health;
using Kv.Actors.Adapters.Consul.Keys;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.State;
using Kv.Actors.Tests.Node;
using Xunit;

namespace Kv.Actors.Tests.Adapters.Consul.Health;

/// <summary>Tests which instance an id means when several machines call several members. A null machine is the member's own.</summary>
public sealed class AgentServicesTests : IAsyncLifetime
{
    private const string Id = "shop-8080", CheckId = "service:shop-8080";

    private TestCluster _cluster = null!;

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Theory]
    [InlineData(null, null)]
    [InlineData("10.0.0.1", "10.0.0.2")]
    [InlineData("10.0.0.1", null)]
    public async Task A_call_at_another_member_leaves_the_instance_of_another_machine_alone(string? first, string? second)
    {
        await StartAsync();
        await RegisterAsync("m1", first, "shop-1.invalid");
        var mem = new CheckDefinition("mem", "mem", CheckDefinition.TtlType, Ttl: TimeSpan.FromHours(1));
        Assert.Null(await Agent("m1").RegisterCheckAsync(new Caller(first), await ViewAsync("m1", first), mem, ""));
        Assert.Null(await Agent("m1").SetNodeMaintenanceAsync(new Caller(first), isOn: true, null));
        var (agent, other, revision) = (Agent("m2"), new Caller(second), (await ViewAsync("m2")).Kv.CurrentRevision);
        Assert.IsType<ConsulError>(await ReportAsync("m2", second));
        Assert.IsType<ConsulError>(await agent.SetServiceMaintenanceAsync(other, Id, isOn: true, null));
        Assert.IsType<ConsulError>(await agent.RegisterCheckAsync(other, await ViewAsync("m2", second), mem, Id));
        foreach (var check in (string[])[CheckId, "mem", CheckDefinition.NodeMaintenance])
        {
            Assert.Null(await agent.DeregisterCheckAsync(other, check));
        }

        Assert.Null(await agent.DeregisterAsync(other, Id));
        Assert.Equal(revision, (await ViewAsync("m2")).Kv.CurrentRevision);

        await RegisterAsync("m2", second, "shop-2.invalid");
        Assert.Null(await ReportAsync("m2", second));
        Assert.Equal(["m1 critical", "m2 passing"], await InstancesAsync());
    }

    /// <summary>The last machine is that of m1, which reaches m1 through localhost.</summary>
    [Theory]
    [InlineData("10.0.0.1", "10.0.0.1")]
    [InlineData(null, "192.0.2.1")]
    public async Task A_machine_finds_its_instance_at_every_member(string? atFirst, string? atSecond)
    {
        await StartAsync();
        await RegisterAsync("m1", atFirst, "shop-1.invalid");
        Assert.Null(await ReportAsync("m2", atSecond));
        await RegisterAsync("m2", atSecond, "shop-1.invalid");
        Assert.Null(await ReportAsync("m1", atFirst));
        Assert.Equal(["m1 passing"], await InstancesAsync());
        Assert.Null(await Agent("m2").DeregisterAsync(new Caller(atSecond), Id));
        Assert.Empty(await InstancesAsync());
    }

    [Theory]
    [InlineData("0.0.0.0", "")]
    [InlineData("172.17.0.2", "")]
    [InlineData("::", "kv.consul.separate-machines = false")]
    public async Task Two_machines_that_give_the_same_address_keep_their_own_instances(string address, string hocon)
    {
        await StartAsync(hocon);
        await RegisterAsync("m1", "10.0.0.1", address);
        await RegisterAsync("m2", "10.0.0.2", address);
        Assert.Null(await Agent("m2").DeregisterAsync(new Caller("10.0.0.2"), Id));
        Assert.Equal(["m1 critical"], await InstancesAsync());
    }

    [Fact]
    public async Task A_session_finds_the_checks_of_its_machine_at_every_member()
    {
        await StartAsync();
        await RegisterAsync("m1", "10.0.0.1", "shop-1.invalid");
        Assert.Null(await ReportAsync("m1", "10.0.0.1"));
        var (sessions, session) = (new ConsulAdapter(Store("m2")).Sessions, new Session("s", "", "m2", default, Session.Releases, "", [CheckId], []));
        Assert.IsType<ConsulError>(await sessions.CreateAsync(new Caller("10.0.0.2"), session, default));
        Assert.Null(await sessions.CreateAsync(new Caller("10.0.0.1"), session, default));
        Assert.Empty(new SessionMonitor().Refresh((await ViewAsync("m1")).Root, null));
        Assert.Null(await Agent("m1").DeregisterAsync(new Caller("10.0.0.1"), Id));
        Assert.Single(new SessionMonitor().Refresh((await ViewAsync("m1")).Root, null));
    }

    /// <summary>Without the separation, a member writes the same records as one of 0.1.0.</summary>
    [Fact]
    public async Task An_instance_of_an_unknown_machine_accepts_reports_from_any()
    {
        await StartAsync("kv.consul.separate-machines = false");
        await RegisterAsync("m1", "10.0.0.1", "shop-1.invalid");
        Assert.Null(await ReportAsync("m2", "10.0.0.2"));
        var view = await ViewAsync("m2");
        Assert.Null(Assert.Single(new ServiceCatalog(view.Kv).Service("shop")).Origin);
        Assert.NotNull(new AgentCatalog(view, "m2", "10.0.0.3").FindWritableOwner(CheckId));
    }

    private async Task StartAsync(string hocon = "")
    {
        _cluster = await TestCluster.BootstrapAsync(remote: false, hocon, "m1", "m2");
        await _cluster.LeaderAsync();
        Assert.Null(await new MemberNode(Store("m1"), "192.0.2.1", 8500).HeartbeatAsync());
        Assert.Null(await new MemberNode(Store("m2"), "192.0.2.2", 8500).HeartbeatAsync());
    }

    private StoreClient Store(string member) => new(() => _cluster[member], TimeProvider.System, CancellationToken.None);

    private AgentServices Agent(string member) => new(Store(member));

    private async Task<StoreView> ViewAsync(string member, string? machine = null) => (await Store(member).ReadAsync(new Caller(machine))).Value!;

    private async Task RegisterAsync(string member, string? machine, string address)
    {
        var service = new ServiceRecord(
            Id, "shop", member, address, 8080, Checks: [new CheckDefinition(CheckId, "", CheckDefinition.TtlType, Ttl: TimeSpan.FromHours(1))]);
        Assert.Null(await Agent(member).RegisterAsync(new Caller(machine), await ViewAsync(member, machine), service, replacesChecks: false));
    }

    private async Task<AdapterError?> ReportAsync(string member, string? machine) =>
        await Agent(member).ReportAsync(new Caller(machine), await ViewAsync(member, machine), CheckId, CheckDefinition.Passing, "");

    private async Task<List<string>> InstancesAsync() =>
        new ServiceCatalog((await ViewAsync("m1")).Kv).Service("shop").ConvertAll(static entry => $"{entry.Node} {entry.Checks.Single().Status}");

    private sealed record Caller(string? Address) : IStoreCaller
    {
        public CancellationToken Aborted => CancellationToken.None;

        public ValueTask<Outcome<KeyAccess>> FindAccessAsync(StoreRoot root) => ValueTask.FromResult<Outcome<KeyAccess>>(KeyAccess.All);
    }
}
