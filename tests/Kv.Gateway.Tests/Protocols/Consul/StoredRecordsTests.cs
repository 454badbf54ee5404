using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Consul.Dns;
using Kv.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Consul;

/// <summary>Tests the API over a store in a bad state: with malformed records, and without space.</summary>
public sealed class StoredRecordsTests(TeamsHost host) : IClassFixture<TeamsHost>
{
    private const string Own = "consul/service/a/default/x/", Start = "{'Id':'x','Name':'a','Node':'default','Port':1,";

    private static readonly string[] _reads =
    [
        "catalog/services", "catalog/nodes", "catalog/service/a", "catalog/node/default", "health/service/a", "health/service/b", "health/state/any",
        "agent/services", "agent/checks", "session/list", "kv/?keys",
    ];

    [Theory]
    [InlineData(Own, "{'Id':'x','Name':'b','Node':'default','Address':'127.0.0.66','Port':1}")]
    [InlineData(Own, "{'Id':'b1','Name':'a','Node':'default','Port':1}")]
    [InlineData("consul/service/a/", Start + "'Tags':[]}")]
    [InlineData(Own, Start + "'Checks':[null]}")]
    [InlineData(Own, Start + "'Tags':[null]}")]
    [InlineData(Own, Start + "'Meta':{'k':null}}")]
    [InlineData(Own, Start + "'TaggedAddresses':{'k':null}}")]
    [InlineData(Own, Start + "'Weights':{'Passing':-1}}")]
    [InlineData(Own, Start + "'Checks':[{'Id':'c','Name':'','Type':'tcp','Target':'127.0.0.1:0','Interval':'-00:00:01'}]}")]
    [InlineData(Own, Start + "'Checks':[{'Id':'c','Name':'','Type':'','Header':{'k':null}}]}")]
    [InlineData(Own, Start + "'Checks':[{'Id':'c','Name':'','Type':'','Status':'odd'}]}")]
    [InlineData(Own, Start + "'Checks':[{'Id':'c','Name':'','Type':'tcp','Interval':'00:00:00.01'}]}")]
    [InlineData(Own, "null")]
    [InlineData("consul/node/x/", "{'Name':'default','Address':'127.0.0.66'}")]
    [InlineData("consul/node/y/", "{'Name':'y','Address':'127.0.0.66','Checks':[null]}")]
    [InlineData("consul/node/", "{}")]
    [InlineData("consul/state/", "{}")]
    [InlineData("consul/state/node//", "[")]
    [InlineData("consul/id/default/service/x", "consul/service/b/default/b1/")]
    [InlineData("consul/id/default/service/y", "consul/service/")]
    [InlineData("consul/service/consul/x", "")]
    [InlineData("consul/session/x", "{'ID':'other','Node':'default'}")]
    [InlineData("consul/session/", "{}")]
    [InlineData("services/b/x", "http://[")]
    public async Task A_malformed_record_counts_as_missing(string key, string value)
    {
        await host.DoAsync("b", "PUT agent/service/register {'Name':'b','ID':'b1','Port':80}");
        await Eventually.HoldsAsync(() => host.Has("services/b/consul:default:b1"));
        var before = await ObserveAsync();
        await host.PutAsync(key.StartsWith("consul/service/a/", StringComparison.Ordinal) ? "a" : "root", key, value);
        await host.SettleAsync();
        Assert.Equal(before, await ObserveAsync());
    }

    /// <summary>The record is valid for its key, but the API would have refused its ids.</summary>
    [Fact]
    public async Task A_record_with_another_teams_ids_takes_nothing_from_that_team()
    {
        await host.DoAsync("b", "PUT agent/service/register {'Name':'b','ID':'b2','Check':{'TTL':'1h','Status':'passing'}}");
        var session = await host.CreateSessionAsync("b", "{'ServiceChecks':[{'ID':'service:b2'}]}");
        var before = host.Dump();
        await host.PutAsync(
            "a", "consul/service/a/default/b2/",
            "{'Id':'b2','Name':'a','Node':'default','Checks':[{'Id':'serfHealth','Name':'','Type':''},"
                + "{'Id':'service:b2','Name':'','Type':'','DeregisterAfter':'00:00:00.01'}]}");
        await Eventually.HoldsAsync(() => !host.Has("consul/service/a/default/b2/"));
        await host.SettleAsync();
        Assert.Equal(before, host.Dump());
        await host.DoAsync("b", $"PUT session/destroy/{session}");
    }

    [Fact]
    public async Task An_overwritten_instance_leaves_discovery_and_can_register_again()
    {
        const string register = "PUT agent/service/register {'Name':'lost','Port':80}", published = "services/lost/consul:default:lost";
        await host.DoAsync("root", register);
        await Eventually.HoldsAsync(() => host.Has(published));
        await host.PutAsync("root", "consul/service/lost/default/lost/", "{");
        await Eventually.HoldsAsync(() => !host.Has(published));
        await host.DoAsync("root", register);
        await Eventually.HoldsAsync(() => host.Has(published));
    }

    [Fact]
    public async Task Deletions_work_without_space_and_the_lock_delay_is_kept()
    {
        var (first, second) = (await host.CreateSessionAsync("b", "{'LockDelay':'60s'}"), await host.CreateSessionAsync("b"));
        foreach (var call in (string[])[$"big/lock?acquire={first}", $"big/m?acquire={first}", $"one?acquire={first}", "big/a?flags=1", "big/z?flags=1"])
        {
            await host.DoAsync("b", $"PUT kv/b/{call} v");
        }

        await host.DoAsync("root", "PUT catalog/register {'Node':'ext','Address':'192.0.2.1','Service':{'Service':'db'},'Check':{'Name':'c'}}");
        await host.DoAsync("b", "PUT agent/service/register {'Name':'b','ID':'b3','Check':{'TTL':'1h'}}");
        await SetAlarmAsync(AlarmRequest.Types.AlarmAction.Activate);
        try
        {
            await host.DoAsync("b", $"PUT session/destroy/{first}");
            Assert.Equal(500, (await host.AskAsync("b", "PUT kv/b/one v")).Status);
            Assert.Equal("true", await host.DoAsync("b", "DELETE kv/b/big/?recurse"));
            Assert.Equal("true", await host.DoAsync("b", "DELETE kv/b/one"));
            await host.DoAsync("b", "PUT agent/service/deregister/b3");
            await host.DoAsync("root", "PUT catalog/deregister {'Node':'ext'}");
            Assert.Empty(host.Dump("consul/kv/b/"));
            Assert.Equal(3, host.Dump("consul/meta/b/").Count);
            Assert.False(host.Has("consul/node/ext/") || host.Has("consul/service/b/default/b3/"));
        }
        finally
        {
            await SetAlarmAsync(AlarmRequest.Types.AlarmAction.Deactivate);
        }

        Assert.Equal("false", await host.DoAsync("b", $"PUT kv/b/big/lock?acquire={second}"));
        Assert.Equal("false", await host.DoAsync("b", $"PUT kv/b/one?acquire={second}"));
        await Eventually.HoldsAsync(() => host.Dump("consul/meta/b/").Count == 0);
    }

    private async Task SetAlarmAsync(AlarmRequest.Types.AlarmAction action) => await host.Member.Maintenance.AlarmAsync(
        new AlarmRequest { Action = action, Alarm = AlarmType.Nospace, MemberID = host.Member.Node.Status.Self.Value }, await host.Member.RootAsync());

    private async Task<List<string>> ObserveAsync()
    {
        var names = new CatalogNames(() => host.State, "consul", "dc1", "root");
        List<string> seen = [.. host.Dump("services/b/consul:"), .. host.Dump("services/a/"), $"{names.Service("a").Count} {names.Service("b").Count}"];
        foreach (var read in _reads)
        {
            seen.Add(await host.DoAsync("root", $"GET {read}"));
        }

        return seen;
    }
}
