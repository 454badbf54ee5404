using Google.Protobuf;
using Grpc.Core;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Grpc;
using Kv.Gateway.Tests.Commands;
using Kv.Gateway.Tests.Consul;
using Kv.Gateway.Tests.Services;
using Kv.Gateway.Tests.Ui;
using Kv.Testing;
using Xunit;
using static Kv.Gateway.Tests.Services.NodeHost;

namespace Kv.Gateway.Tests.Tenants;

public sealed class TenantLimitsTests : IAsyncLifetime
{
    private const string NoSpace = "etcdserver: mvcc: database space exceeded";

    private readonly TenantsHost _host = new();
    private Metadata _a = [], _b = [];

    private TeamsHost Teams => _host.Teams;

    private AuthHost Member => Teams.Member;

    public async ValueTask InitializeAsync()
    {
        await _host.InitializeAsync();
        (_a, _b) = (await Member.LoginAsync("a"), await Member.LoginAsync("b"));
    }

    public ValueTask DisposeAsync() => _host.DisposeAsync();

    [Fact]
    public async Task Only_the_full_tenant_is_refused_and_it_recovers_when_all_claims_are_given_up()
    {
        await FillAsync();
        await FailsAsync(StatusCode.ResourceExhausted, NoSpace, Member.Kv.PutAsync(Put("a/k"), _a));
        var revision = (await Member.Kv.PutAsync(Put("b/k"), _b)).Header.Revision;
        Assert.Empty(Teams.State.Alarms.All);

        await Member.Kv.CompactAsync(new CompactionRequest { Revision = revision }, _a);
        await Member.Kv.RangeAsync(new RangeRequest { Key = B("b/k"), Revision = 1 }, _b);
        await FailsAsync(StatusCode.ResourceExhausted, ErrorMap.Text(KvError.TenantHistoryClaimed), Member.Kv.PutAsync(Put("a/k"), _a));
        var report = await _host.ShowAsync("a");
        Assert.Equal(("another tenant", 2), ((string?)report["heldBy"], (int)report["refusals"]!));

        await Member.Kv.CompactAsync(new CompactionRequest { Revision = revision }, _b);
        await Eventually.HoldsAsync(() => Teams.State.Kv.FinishedCompactRevision == revision);     // the leader's own check may have been first
        await Member.Kv.PutAsync(Put("a/k"), _a);
        await FailsAsync(StatusCode.PermissionDenied, AuthHost.Denied, Member.Kv.CompactAsync(new CompactionRequest(), await Member.LoginAsync("none")));
    }

    [Fact]
    public async Task Only_root_sees_whose_claim_keeps_a_tenant_full()
    {
        Assert.Equal(0, (await _host.RunAsync("set b --history 1h")).ExitCode);
        await FillAsync();
        await Member.Kv.CompactAsync(new CompactionRequest { Revision = Teams.State.Kv.CurrentRevision }, _a);
        using var page = new UiClient(Member.Endpoint, _a);

        Assert.Contains("claimed by --history of tenant b", (await _host.RunAsync("list")).Output, StringComparison.Ordinal);
        Assert.Contains("claimed by another tenant", (await _host.RunAsync("list", "a")).Output, StringComparison.Ordinal);
        Assert.Equal("another tenant", (string?)(await page.GetAsync("api/tenants"))["tenants"]![0]!["heldBy"]);
        Assert.DoesNotContain("tenant b", (await page.GetAsync("api/overview")).ToJsonString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_metrics_on_the_client_port_name_tenants_only_for_root()
    {
        Assert.Contains("tenant=\"b\"", await _host.MetricsAsync(await Member.RootAsync()), StringComparison.Ordinal);
        foreach (var login in (Metadata[])[_a, []])
        {
            var page = await _host.MetricsAsync(login);
            Assert.Contains("etcd_server_has_leader 1", page, StringComparison.Ordinal);
            Assert.DoesNotContain("tenant=\"b\"", page, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task An_undo_that_does_not_fit_names_another_tenant_only_for_root()
    {
        await Member.PermitAsync("b", "a/");
        var before = (await Member.Kv.PutAsync(Put("a/k", 60_000), _a)).Header.Revision;
        await Member.Kv.PutAsync(Put("a/k"), _a);

        Assert.Contains("quota of tenant a", await UndoAsync("root"), StringComparison.Ordinal);
        Assert.Contains("quota of another tenant", await UndoAsync("b"), StringComparison.Ordinal);

        async Task<string> UndoAsync(string user)
        {
            var run = await CommandRun.OfAsync(["undo", "--prefix=a/", $"--to={before}", $"--endpoints={Member.Endpoint}", $"--user={user}:{user}"]);
            return run.Output + run.Error;
        }
    }

    [Fact]
    public async Task Concurrent_writes_do_not_multiply_the_quota()
    {
        Task writes = Task.WhenAll(Enumerable.Range(0, 100).Select(_ => Member.Kv.PutAsync(Put("a/k", 30_000), _a).ResponseAsync));

        await Assert.ThrowsAsync<RpcException>(() => writes);
        Assert.InRange((long)(await _host.ShowAsync("a"))["bytes"]!, 60_000, 131_000);
    }

    [Fact]
    public async Task Leases_fill_a_quota_and_a_revocation_makes_room()
    {
        for (var id = 1; id <= 98; id++)
        {
            await Member.Lease.LeaseGrantAsync(new LeaseGrantRequest { ID = id, TTL = 600 }, _a);
        }

        await FailsAsync(StatusCode.ResourceExhausted, NoSpace, Member.Lease.LeaseGrantAsync(new LeaseGrantRequest { TTL = 600 }, _a));
        await Member.Lease.LeaseGrantAsync(new LeaseGrantRequest { TTL = 600 }, _b);
        await Member.Lease.LeaseRevokeAsync(new LeaseRevokeRequest { ID = 1 }, _a);
        await Teams.CreateSessionAsync("a");
        Assert.Contains("kvactors_tenant_leases{tenant=\"a\"} 98\n", await _host.MetricsAsync(await Member.RootAsync()), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_leases_of_a_user_who_only_has_the_role_count_for_the_tenant()
    {
        await Member.Auth.UserGrantRoleAsync(new AuthUserGrantRoleRequest { User = "none", Role = "tenant:a" }, await Member.RootAsync());
        var holder = await Member.LoginAsync("none");

        await Member.Lease.LeaseGrantAsync(new LeaseGrantRequest { TTL = 600 }, holder);
        Assert.Equal(1, (int)(await _host.ShowAsync("a"))["leases"]!);
        await FillAsync();
        await FailsAsync(StatusCode.ResourceExhausted, NoSpace, Member.Lease.LeaseGrantAsync(new LeaseGrantRequest { TTL = 600 }, holder));
    }

    [Fact]
    public async Task A_tenant_can_neither_use_nor_revoke_the_empty_lease_of_another()
    {
        await Member.Lease.LeaseGrantAsync(new LeaseGrantRequest { ID = 1, TTL = 600 }, _a);
        var put = new PutRequest { Key = B("b/k"), Lease = 1 };
        var nested = new TxnRequest { Failure = { new RequestOp { RequestTxn = new TxnRequest { Success = { new RequestOp { RequestPut = put } } } } } };

        await FailsAsync(StatusCode.PermissionDenied, AuthHost.Denied, Member.Kv.PutAsync(put, _b));
        await FailsAsync(StatusCode.PermissionDenied, AuthHost.Denied, Member.Kv.TxnAsync(nested, _b));
        await FailsAsync(StatusCode.PermissionDenied, AuthHost.Denied, Member.Lease.LeaseRevokeAsync(new LeaseRevokeRequest { ID = 1 }, _b));
        await Teams.PutAsync("a", "a/k", "own", lease: 1);
        await Member.Lease.LeaseRevokeAsync(new LeaseRevokeRequest { ID = 1 }, _a);
        await FailsAsync(StatusCode.NotFound, ErrorMap.Text(KvError.LeaseNotFound), Member.Kv.PutAsync(put, _b));

        await Member.Lease.LeaseGrantAsync(new LeaseGrantRequest { ID = 1, TTL = 600 }, await Member.RootAsync());
        await Member.Kv.PutAsync(put, _b);
    }

    [Fact]
    public async Task Deletes_renewals_and_health_results_pass_at_the_quota()
    {
        var session = await Teams.CreateSessionAsync("a", "{'TTL':'600s'}");
        await Teams.DoAsync("a", $"PUT kv/a/lock?acquire={session} x");
        await Teams.DoAsync("a", "PUT agent/service/register {'Name':'a','Check':{'TTL':'600s','Status':'passing'}}");
        await FillAsync();

        foreach (var call in (string[])["PUT kv/a/more x", "PUT session/create", "PUT agent/service/register {'Name':'a','ID':'second'}"])
        {
            Assert.Equal((500, NoSpace, null), await Teams.AskAsync("a", call));
        }

        await Teams.DoAsync("a", $"PUT session/renew/{session}");
        await Teams.DoAsync("a", "PUT agent/check/fail/service:a");
        Assert.Equal("critical", (string?)(await Teams.GetAsync("a", "health/checks/a"))[0]!["Status"]);
        var result = Teams.Dump("consul/state/service/a/");
        await Teams.DoAsync("a", "PUT agent/check/fail/service:a?note=other");
        Assert.Equal(result, Teams.Dump("consul/state/service/a/"));
        await Teams.DoAsync("a", "PUT agent/check/deregister/service:a");
        await Teams.DoAsync("a", "PUT agent/service/deregister/a");
        await Teams.DoAsync("a", $"PUT session/destroy/{session}");
        await Teams.DoAsync("a", "DELETE kv/a/?recurse");
        Assert.Equal(1, (await Member.Kv.DeleteRangeAsync(new DeleteRangeRequest { Key = B("a/k") }, _a)).Deleted);
    }

    [Fact]
    public async Task The_health_result_of_an_external_service_passes_at_the_quota()
    {
        const string Register = "PUT catalog/register {'Node':'n','Address':'192.0.2.1',";
        await Teams.DoAsync("root", Register + "'Service':{'Service':'a'},'Check':{'CheckID':'c','ServiceID':'a','Status':'passing'}}");
        await FillAsync();

        await Teams.DoAsync("a", Register + "'Check':{'CheckID':'c','ServiceID':'a','Status':'critical'}}");
        var checks = await Teams.GetAsync("a", "health/checks/a");
        Assert.Equal("critical", (string?)checks[0]!["Status"]);
    }

    [Fact]
    public async Task A_write_may_not_scan_too_many_keys_but_a_read_and_root_may()
    {
        await Task.WhenAll(Enumerable.Range(0, 501).Select(number => Member.Kv.PutAsync(Put($"b/{number}"), _b).ResponseAsync));
        var txn = new TxnRequest { Compare = { Enumerable.Repeat(new Compare { Key = B("b/"), RangeEnd = B("b0"), Version = 1 }, 100) } };
        Assert.True((await Member.Kv.TxnAsync(txn, _b)).Succeeded);

        txn.Success.Add(new RequestOp { RequestPut = Put("b/k") });
        await FailsAsync(StatusCode.InvalidArgument, ErrorMap.Text(KvError.TenantScanTooLarge), Member.Kv.TxnAsync(txn, _b));
        Assert.True((await Member.Kv.TxnAsync(txn, await Member.RootAsync())).Succeeded);
    }

    [Fact]
    public async Task While_a_tenant_waits_for_its_turn_its_renewals_and_revocations_and_other_tenants_pass()
    {
        await Member.Lease.LeaseGrantAsync(new LeaseGrantRequest { ID = 1, TTL = 600 }, _a);
        using var running = await Member.Node.Tenants.Scheduler.EnterAsync(Teams.State.Tenants.Find("a"), TimeSpan.FromSeconds(1));
        Task[] waiting =
        [
            Member.Kv.PutAsync(Put("a/k"), _a).ResponseAsync, Member.Kv.RangeAsync(new RangeRequest { Key = B("a/k") }, _a).ResponseAsync,
            Teams.DoAsync("a", "PUT kv/a/k x"), Teams.AskAsync("a", "GET kv/a/?recurse"),
        ];
        await Eventually.HoldsAsync(() => running.Queue.Waiting == waiting.Length);

        await Member.Kv.PutAsync(Put("b/k"), _b);
        using var renewals = Member.Lease.LeaseKeepAlive(_a);
        await renewals.RequestStream.WriteAsync(new LeaseKeepAliveRequest { ID = 1 });
        Assert.True(await renewals.ResponseStream.MoveNext());
        await Member.Lease.LeaseRevokeAsync(new LeaseRevokeRequest { ID = 1 }, _a);
        Assert.DoesNotContain(waiting, static call => call.IsCompleted);

        running.Dispose();
        await Task.WhenAll(waiting);
    }

    [Fact]
    public async Task Watchers_and_connections_count_until_they_end()
    {
        using (var channel = Member.Connect())
        {
            using var watch = new Gateway.Protos.Etcdserverpb.Watch.WatchClient(channel).Watch(_a);
            await watch.RequestStream.WriteAsync(new WatchRequest { CreateRequest = new WatchCreateRequest { Key = B("a/1") } });
            await watch.RequestStream.WriteAsync(new WatchRequest { CreateRequest = new WatchCreateRequest { Key = B("a/2") } });
            await Eventually.ReturnsAsync(ClientsAsync, static clients => clients == (1, 2));
        }

        await Eventually.ReturnsAsync(ClientsAsync, static clients => clients == (0, 0));
        var query = Teams.DoAsync("a", $"GET kv/a/k?index={Teams.State.Kv.CurrentRevision}");
        await Eventually.ReturnsAsync(ClientsAsync, static clients => clients == (1, 1));
        await Teams.PutAsync("a", "consul/kv/a/k", "x");
        await query;

        async Task<(int Connections, int Watchers)> ClientsAsync()
        {
            var report = await _host.ShowAsync("a");
            return ((int)report["connections"]!, (int)report["watchers"]!);
        }
    }

    [Fact]
    public async Task A_large_session_is_refused_and_writes_without_a_change_count()
    {
        await Teams.DoAsync("a", "PUT kv/a/k same");
        await Teams.DoAsync("a", "PUT kv/a/k same");

        Assert.Equal(2, (int)(await _host.ShowAsync("a"))["requests"]!);
        Assert.Equal(400, (await Teams.AskAsync("a", $"PUT session/create {{'Name':'{new string('n', 5000)}'}}")).Status);
    }

    private static PutRequest Put(string key, int bytes = 1) => new() { Key = B(key), Value = ByteString.CopyFrom(new byte[bytes]) };

    private async Task FillAsync()
    {
        await Member.Kv.PutAsync(Put("a/k", 60_000), _a);
        await Member.Kv.PutAsync(Put("a/k", 60_000), _a);
    }
}
