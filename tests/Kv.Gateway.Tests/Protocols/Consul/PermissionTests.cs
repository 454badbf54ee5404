using Grpc.Core;
using Kv.Actors.Protos.Authpb;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Consul.Dns;
using Kv.Gateway.Tests.Services;
using Kv.Testing;
using Xunit;
using static Kv.Gateway.Tests.Services.NodeHost;

namespace Kv.Gateway.Tests.Consul;

/// <summary>Tests what one team can change and see of another.</summary>
public sealed class PermissionTests(TeamsHost host) : IClassFixture<TeamsHost>
{
    private const string OfB = "PUT agent/service/register {'Name':'b','ID':'b1','Port':80,'Check':{'TTL':'1h','Status':'passing'}}";

    [Theory]
    [InlineData("a", "PUT agent/service/register {'Name':'a','ID':'b1'}")]
    [InlineData("a", "PUT agent/service/register {'Name':'a','ID':'b1','Check':{'TTL':'1h'}}")]
    [InlineData("a", "PUT agent/service/register {'Name':'b','ID':'b1','Check':{'TTL':'2h'}}")]
    [InlineData("a", "PUT agent/service/deregister/b1")]
    [InlineData("a", "PUT agent/service/maintenance/b1?enable=true")]
    [InlineData("a", "PUT agent/maintenance?enable=true")]
    [InlineData("a", "PUT agent/check/register {'Name':'service:b1','ServiceID':'a1','TTL':'1h'}")]
    [InlineData("a", "PUT agent/check/register {'Name':'more','ServiceID':'b1','TTL':'1h'}")]
    [InlineData("a", "PUT agent/check/register {'Name':'of the node','TTL':'1h'}")]
    [InlineData("a", "PUT agent/check/deregister/service:b1")]
    [InlineData("a", "PUT agent/check/fail/service:b1")]
    [InlineData("a", "PUT catalog/register {'Node':'default','Address':'127.0.0.66','Service':{'Service':'a'}}")]
    [InlineData("a", "PUT catalog/register {'Node':'new','Address':'127.0.0.66','Service':{'Service':'a'}}")]
    [InlineData("a", "PUT catalog/register {'Node':'default','SkipNodeUpdate':true,'Service':{'Service':'a','ID':'b1'}}")]
    [InlineData("a", "PUT catalog/register {'Node':'default','SkipNodeUpdate':true,'Service':{'Service':'a'},'Check':{'Name':'of the node'}}")]
    [InlineData("a", "PUT catalog/register {'Node':'default','SkipNodeUpdate':true,'Service':{'Service':'a'},'Check':{'Name':'service:b1','ServiceID':'a'}}")]
    [InlineData("a", "PUT catalog/deregister {'Node':'default'}")]
    [InlineData("a", "PUT catalog/deregister {'Node':'default','CheckID':'serfHealth'}")]
    [InlineData("old", "PUT catalog/register {'Node':'default','Address':'127.0.0.66','Service':{'Service':'old'}}")]
    [InlineData("old", "PUT catalog/register {'Node':'shared','Address':'127.0.0.66','Service':{'Service':'old'}}")]
    [InlineData("none", "PUT session/create {}")]
    public async Task A_request_that_would_change_another_teams_records_has_no_effect(string user, string call)
    {
        await host.DoAsync("b", OfB);
        await host.DoAsync("a", "PUT agent/service/register {'Name':'a','ID':'a1'}");
        await host.DoAsync("root", "PUT catalog/register {'Node':'shared','Address':'192.0.2.1','Service':{'Service':'b'}}");
        var (keys, leases) = (host.Dump(), host.State.LeaseKeys.Count);
        Assert.Equal(403, (await host.AskAsync(user, call)).Status);
        Assert.Equal(keys, host.Dump());
        Assert.Equal(leases, host.State.LeaseKeys.Count);
    }

    [Fact]
    public async Task A_check_with_the_id_of_another_teams_or_the_members_ends_none_of_their_sessions()
    {
        await host.DoAsync("b", OfB);
        var session = await host.CreateSessionAsync("b", "{'ServiceChecks':[{'ID':'service:b1'}]}");
        var reserved = await host.AskAsync("a", "PUT agent/service/register {'Name':'a','Check':{'CheckID':'serfHealth','TTL':'1h'}}");
        Assert.Equal((400, "Invalid check: the id \"serfHealth\" is reserved for members"), (reserved.Status, reserved.Body));

        await host.DoAsync("a", "PUT agent/service/register {'Name':'a','ID':'twin','Check':{'CheckID':'service:b1','TTL':'1h'}}");
        await host.DoAsync("a", "PUT agent/check/warn/service:b1");
        await host.DoAsync("b", "PUT agent/check/pass/service:b1");
        Assert.Equal("warning", (string?)(await host.GetAsync("a", "agent/checks"))["service:b1"]!["Status"]);
        var own = await host.CreateSessionAsync("a", "{'ServiceChecks':[{'ID':'service:b1'}]}");
        await host.DoAsync("a", "PUT agent/service/deregister/twin");
        await Eventually.HoldsAsync(() => !host.Has($"consul/session/{own}"));
        await host.SettleAsync();
        Assert.True(host.Has($"consul/session/{session}"));
        await host.DoAsync("b", "PUT agent/check/pass/service:b1");
        Assert.DoesNotContain(host.Dump(), static line => line.Contains("twin", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("none")]
    [InlineData("a")]
    public async Task A_session_belongs_to_its_user(string other)
    {
        var session = await host.CreateSessionAsync("b", "{'TTL':'1h'}");
        Assert.DoesNotContain(session, await host.DoAsync(other, "GET session/list"), StringComparison.Ordinal);
        Assert.Equal("[]", await host.DoAsync(other, $"GET session/info/{session}"));
        foreach (var call in (string[])[$"PUT session/destroy/{session}", $"PUT session/renew/{session}", $"PUT kv/a/k?acquire={session}"])
        {
            Assert.Equal(403, (await host.AskAsync(other, call)).Status);
        }

        Assert.Contains(session, await host.DoAsync("old", "GET session/node/default"), StringComparison.Ordinal);
        Assert.DoesNotContain("Owner", await host.DoAsync("b", $"PUT session/renew/{session}"), StringComparison.Ordinal);
        var waiting = new List<Task<string>>();
        foreach (var path in (string[])["session/list", $"session/info/{session}"])
        {
            waiting.Add(host.DoAsync("b", $"GET {path}?wait=5m&index={(await host.AskAsync("b", $"GET {path}")).Index}"));
        }

        await host.DoAsync("b", $"PUT session/destroy/{session}");
        Assert.All(await Task.WhenAll(waiting), body => Assert.DoesNotContain(session, body, StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_session_of_the_first_release_stays_with_the_team_whose_keys_it_locks()
    {
        var (id, root) = (Guid.NewGuid().ToString(), await host.Member.RootAsync());
        var lease = await host.Member.Lease.LeaseGrantAsync(new LeaseGrantRequest { TTL = 3600 }, root);
        await host.PutAsync(
            "root", $"consul/session/{id}",
            $"{{'ID':'{id}','Name':'','Node':'default','LockDelay':0,'Behavior':'release','TTL':'30m','NodeChecks':['serfHealth'],'ServiceChecks':null}}",
            lease.ID);
        Assert.Equal(403, (await host.AskAsync("none", $"PUT session/destroy/{id}")).Status);
        Assert.Equal("true", await host.DoAsync("b", $"PUT kv/b/old?acquire={id}"));
        Assert.Equal(403, (await host.AskAsync("a", $"PUT session/destroy/{id}")).Status);
        Assert.Equal(403, (await host.AskAsync("a", $"PUT kv/a/old?acquire={id}")).Status);
        Assert.Equal(403, (await host.AskAsync("none", $"PUT session/renew/{id}")).Status);
        await host.DoAsync("a", $"PUT session/renew/{id}");                    // a may have created it, and b may have taken it
        await host.SettleAsync();
        Assert.Contains(id, await host.DoAsync("b", $"GET session/info/{id}"), StringComparison.Ordinal);
        await host.DoAsync("b", $"PUT session/renew/{id}");
        await host.DoAsync("b", $"PUT session/destroy/{id}");
        Assert.False(host.Has($"consul/session/{id}"));
    }

    [Theory]
    [InlineData("kv/b/s?keys", "kv/b/x?keys")]
    [InlineData("kv/b/s?recurse", "kv/b/x?recurse")]
    [InlineData("health/service/b", "health/service/x")]
    [InlineData("catalog/node/default", "catalog/node/x")]
    public async Task An_index_does_not_tell_a_hidden_name_from_an_unused_one(string hidden, string unused)
    {
        await host.DoAsync("b", OfB);
        await host.DoAsync("b", "PUT kv/b/secret 1");
        Assert.Equal(await host.AskAsync("none", $"GET {unused}"), await host.AskAsync("none", $"GET {hidden}"));
    }

    [Fact]
    public async Task A_transaction_does_not_reveal_the_lock_delay_of_a_hidden_key()
    {
        var session = await host.CreateSessionAsync("b", "{'LockDelay':'60s'}");
        await host.DoAsync("b", $"PUT kv/b/delayed?acquire={session}");
        await host.DoAsync("b", $"PUT session/destroy/{session}");
        Assert.Equal(await LockAsync("b/free"), await LockAsync("b/delayed"));

        Task<(int, string, string?)> LockAsync(string key) => host.AskAsync("a", $"PUT txn [{{'KV':{{'Verb':'lock','Key':'{key}','Session':'{session}'}}}}]");
    }

    [Fact]
    public async Task The_catalog_permission_shows_the_catalog_and_no_stored_key()
    {
        await host.DoAsync("b", "PUT kv/b/secret 1");
        await host.DoAsync("b", OfB);
        await host.PutAsync("root", "services/orders/1", "10.0.0.1:80");
        var services = (await host.GetAsync("reader", "catalog/services")).AsObject();
        Assert.True(services.ContainsKey("b") && services.ContainsKey("orders"));
        Assert.Equal(403, (await host.AskAsync("reader", "GET kv/b/secret")).Status);
        var login = await host.Member.LoginAsync("reader");
        await FailsAsync(
            StatusCode.PermissionDenied, AuthHost.Denied, host.Member.Kv.RangeAsync(new RangeRequest { Key = B("consul/service/b/default/b1/") }, login));

        var waiting = host.DoAsync("reader", $"GET health/checks/b?wait=5m&index={(await host.AskAsync("reader", "GET health/checks/b")).Index}");
        await host.DoAsync("b", "PUT agent/check/warn/service:b1");
        Assert.Contains("warning", await waiting, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_permissions_of_the_first_releases_manual_keep_working()
    {
        await host.DoAsync("b", OfB);
        await host.DoAsync("old", "PUT agent/service/register {'Name':'old','Check':{'TTL':'1h'}}");
        await host.DoAsync("old", "PUT agent/check/pass/service:old");
        foreach (var address in (string[])["192.0.2.7", "192.0.2.8"])
        {
            await host.DoAsync(
                "old", $"PUT catalog/register {{'Node':'own','Address':'{address}','Service':{{'Service':'old'}},'Check':{{'Name':'c','ServiceID':'old'}}}}");
            Assert.Equal(address, (string?)(await host.GetAsync("old", "catalog/node/own"))["Node"]!["Address"]);
        }

        Assert.NotEmpty((await host.GetAsync("old", "health/service/b")).AsArray());
        await host.DoAsync("old", "PUT catalog/deregister {'Node':'own','ServiceID':'old'}");
        await host.DoAsync("old", "PUT catalog/register {'Node':'own','Address':'192.0.2.9','Service':{'Service':'old'}}");
        await host.DoAsync("old", "PUT catalog/deregister {'Node':'own','ServiceID':'old'}");
        await host.DoAsync("root", "PUT catalog/register {'Node':'checked','Address':'192.0.2.1','Check':{'Name':'disk'}}");
        Assert.Equal(403, (await host.AskAsync("old", "PUT catalog/register {'Node':'checked','Address':'192.0.2.9','Service':{'Service':'old'}}")).Status);
        await host.DoAsync("old", "PUT agent/service/deregister/old");
        Assert.Empty((await host.GetAsync("old", "catalog/service/old")).AsArray());
    }

    [Theory]
    [InlineData("health/node/monitored")]
    [InlineData("health/service/monitored")]
    [InlineData("health/state/passing")]
    public async Task The_credentials_in_a_checks_definition_need_permission_for_its_record(string path)
    {
        await host.DoAsync(
            "root",
            "PUT catalog/register {'Node':'monitored','Address':'192.0.2.1','Service':{'Service':'monitored'},'Check':{'Name':'c','Status':'passing',"
                + "'Definition':{'HTTP':'http://u:secret1@db.invalid/','Header':{'Authorization':['secret2']},'Body':'secret3'}}}");
        var (narrow, wide) = (await host.DoAsync("reader", $"GET {path}"), await host.DoAsync("old", $"GET {path}"));
        Assert.Contains("http://u:***@db.invalid/", narrow, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", narrow, StringComparison.Ordinal);
        Assert.All((string[])["secret1", "secret2", "secret3"], secret => Assert.Contains(secret, wide, StringComparison.Ordinal));
        Assert.Equal("[]", await host.DoAsync("reader", "GET health/node/monitored?filter=Definition.Body==secret3"));
    }

    /// <summary>The manual of 0.1.0 prescribes read permission for <c>consul/</c> to clients of the catalog.</summary>
    [Theory]
    [InlineData("consul/", "wide")]
    [InlineData("consul/catalog/", "narrow")]
    public async Task A_session_can_depend_on_the_checks_and_nodes_that_its_user_may_see(string grant, string user)
    {
        string[] sessions = ["{'Checks':['serfHealth','service:b1']}", "{'Node':'ext1','Checks':[]}"];
        await host.DoAsync("b", OfB);
        await host.DoAsync("b", "PUT agent/check/pass/service:b1");
        await host.DoAsync("root", "PUT catalog/register {'Node':'ext1','Address':'192.0.2.1'}");
        await host.Member.AddUserAsync(user, "consul/kv/app/");
        foreach (var session in sessions)
        {
            Assert.StartsWith("Missing", (await host.AskAsync(user, $"PUT session/create {session}")).Body, StringComparison.Ordinal);
        }

        await host.Member.PermitAsync(user, grant, Permission.Types.Type.Read);
        foreach (var session in sessions)
        {
            await host.DoAsync(user, $"PUT session/destroy/{await host.CreateSessionAsync(user, session)}");
        }
    }

    /// <summary>Allocated bytes stand for work, because each entry that is read allocates.</summary>
    [Fact]
    public async Task Listing_keys_does_no_work_for_hidden_keys()
    {
        var few = await Allocations.OfFirstRunAsync(PrepareListAsync);
        await host.DoAsync("b", $"PUT txn [{string.Join(',', Enumerable.Range(0, 128).Select(static i => $"{{'KV':{{'Verb':'set','Key':'b/many/{i}'}}}}"))}]");
        Assert.InRange(await Allocations.OfFirstRunAsync(PrepareListAsync), 1, few + 2000);

        async Task<Action> PrepareListAsync(int run)
        {
            await host.DoAsync("a", $"PUT kv/a/listed?flags=7 {run}");
            host.State.Auth.FindAccess("a", out var access);
            return () =>
            {
                var txn = new Actors.Adapters.Consul.Keys.ConsulTxn(new Actors.Adapters.Shared.StoreView(host.State, access));
                Assert.Contains(txn.List([]), static entry => entry.Meta.Flags == 7);
            };
        }
    }

    [Theory]
    [InlineData("", "'ServiceID':'legacy',")]
    [InlineData("node", "")]
    [InlineData("both", "'ServiceID':'legacy',")]
    public async Task A_check_with_the_id_of_another_machines_check_leaves_that_check_alone(string kind, string target)
    {
        var id = $"taken-{kind}";
        await host.DoAsync("root", "PUT catalog/register {'Node':'default','SkipNodeUpdate':true,'Service':{'Service':'legacy'}}");
        await host.DoAsync(
            "root",
            kind == "both"
                ? $"PUT agent/check/register {{'Name':'{id}','TTL':'1h'}}"
                : $"PUT agent/service/register {{'Name':'{id}','Check':{{'CheckID':'{id}','TTL':'1h'}}}}",
            "10.0.0.1");
        await host.DoAsync("root", $"PUT agent/check/register {{'Name':'{id}',{target}'TTL':'1h'}}", "10.0.0.2");
        await host.DoAsync("root", $"PUT agent/check/pass/{id}", "10.0.0.1");
        await host.DoAsync("root", $"PUT agent/check/warn/{id}", "10.0.0.2");
        var checks = (await host.GetAsync("root", "health/node/default")).AsArray().Where(check => (string?)check!["CheckID"] == id);
        Assert.Equal(["passing", "warning"], checks.Select(static check => (string)check!["Status"]!).Order(StringComparer.Ordinal));
        await host.DoAsync("root", $"PUT agent/check/deregister/{id}", "10.0.0.2");
        await host.DoAsync("root", $"PUT agent/check/deregister/{id}", "10.0.0.1");
    }

    [Fact]
    public async Task Two_teams_can_use_the_same_id_on_different_machines()
    {
        await host.DoAsync("a", "PUT agent/service/register {'Name':'a','ID':'app-8080','Check':{'TTL':'1h'}}", "10.0.0.1");
        var before = host.Dump("consul/service/a/");
        await host.DoAsync("b", "PUT agent/service/register {'Name':'b','ID':'app-8080','Check':{'TTL':'1h'}}", "10.0.0.2");
        Assert.True(host.Has("consul/service/b/default/app-8080@10.0.0.2/"));
        await host.DoAsync("b", "PUT agent/check/pass/service:app-8080", "10.0.0.2");
        await host.DoAsync("b", "PUT agent/service/deregister/app-8080", "10.0.0.2");
        Assert.Equal(before, host.Dump("consul/service/a/"));
        await host.DoAsync("a", "PUT agent/check/pass/service:app-8080", "10.0.0.1");
    }

    [Fact]
    public async Task A_user_who_has_lost_its_permissions_loses_its_sessions()
    {
        await host.Member.AddUserAsync("former", "consul/kv/former/");
        var session = await host.CreateSessionAsync("former");
        await host.Member.ForbidAsync("former", "consul/kv/former/");
        Assert.Equal("[]", await host.DoAsync("former", "GET session/list"));
        Assert.Equal(403, (await host.AskAsync("former", $"PUT session/renew/{session}")).Status);
    }

    [Fact]
    public async Task Dns_answers_only_for_the_services_that_its_user_may_see()
    {
        await host.DoAsync("b", OfB);
        await host.Member.AddUserAsync("dns", "consul/catalog/node/", Permission.Types.Type.Read);
        var names = Names("dns");
        Assert.True(names.IsReadable);
        Assert.Empty(names.Service("b"));
        await host.Member.PermitAsync("dns", "consul/catalog/service/b/", Permission.Types.Type.Read);
        Assert.NotEmpty(names.Service("b"));
        Assert.Empty(names.Service("consul"));
        Assert.NotEmpty(Names("old").Service("b"));
        Assert.False(Names("none").IsReadable || Names("").IsReadable);

        CatalogNames Names(string user) => new(() => host.State, "consul", "dc1", user);
    }

    /// <summary>Both machines reach the member through a load balancer.</summary>
    [Fact]
    public async Task Two_machines_with_the_same_id_keep_their_own_instances()
    {
        foreach (var machine in (string[])["10.0.0.1", "10.0.0.2"])
        {
            await host.DoAsync("root", "PUT agent/service/register {'Name':'shop','ID':'shop-8080','Check':{'TTL':'1h'}}", machine);
        }

        await host.DoAsync("root", "PUT agent/check/pass/service:shop-8080", "10.0.0.2");
        var passing = Assert.Single((await host.GetAsync("root", "health/service/shop?passing")).AsArray())!["Service"]!;
        Assert.Equal(("shop-8080@10.0.0.2", "10.0.0.2"), ((string?)passing["ID"], (string?)passing["Address"]));
        Assert.Contains("10.0.0.2", await host.DoAsync("root", "GET agent/service/shop-8080", "10.0.0.2"), StringComparison.Ordinal);
        await host.DoAsync("root", "PUT agent/service/deregister/shop-8080", "10.0.0.2");

        var again = await host.AskAsync("root", "PUT agent/service/deregister/shop-8080", "10.0.0.2");
        Assert.Equal(404, again.Status);
        Assert.Contains("another machine (10.0.0.1)", again.Body, StringComparison.Ordinal);
        Assert.Equal("10.0.0.1", (string?)Assert.Single((await host.GetAsync("root", "catalog/service/shop")).AsArray())!["ServiceAddress"]);
    }
}
