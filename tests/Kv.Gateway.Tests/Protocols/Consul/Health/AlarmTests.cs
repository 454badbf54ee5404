using System.Net;
using System.Net.Sockets;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Consul.Dns;
using Kv.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Consul.Health;

/// <summary>Tests that no service is reported healthier than it is while an alarm refuses writes.</summary>
public sealed class AlarmTests(TeamsHost host) : IClassFixture<TeamsHost>
{
    [Theory]
    [InlineData("plain", "")]
    [InlineData("initial", "passing")]
    public async Task A_service_that_dies_in_a_full_store_leaves_all_answers_and_loses_its_sessions(string name, string initialStatus)
    {
        using var target = new TcpListener(IPAddress.Loopback, 0);
        target.Start();
        var check = $"{{'TCP':'{target.LocalEndpoint}','Interval':'1s','Status':'{initialStatus}'}}";
        await host.DoAsync("root", $"PUT agent/service/register {{'Name':'{name}','Port':80,'Check':{check}}}");
        await Eventually.HoldsAsync(async () => (await host.DoAsync("root", $"GET health/checks/{name}")).Contains("Success", StringComparison.Ordinal));
        await Eventually.HoldsAsync(() => host.Has($"services/{name}/consul:default:{name}"));
        var session = await host.CreateSessionAsync("root", $"{{'ServiceChecks':[{{'ID':'service:{name}'}}]}}");

        await UnderAlarmAsync(AlarmType.Nospace, async () =>
        {
            target.Stop();
            await Eventually.HoldsAsync(async () => await StatusAsync(name) == "critical");
            Assert.Equal("[]", await host.DoAsync("root", $"GET health/service/{name}?passing"));
            Assert.Empty(new CatalogNames(() => host.State, "consul", "dc1", "root").Service(name));
            await Eventually.HoldsAsync(() => !host.Has($"services/{name}/consul:default:{name}") && !host.Has($"consul/session/{session}"));
        });
    }

    [Theory]
    [InlineData("fail")]
    [InlineData("warn")]
    public async Task A_worse_report_in_a_full_store_fails_its_check_and_a_better_one_is_refused(string name)
    {
        await host.DoAsync("root", $"PUT agent/service/register {{'Name':'{name}','Check':{{'CheckID':'{name}','TTL':'1h','Status':'passing'}}}}");
        await ReportAsync(name, $"PUT agent/check/{name}/{name}", $"PUT agent/check/pass/{name}");
    }

    [Fact]
    public async Task An_external_monitor_can_fail_a_check_in_a_full_store()
    {
        await host.DoAsync("root", Report("passing"));
        await ReportAsync("external", Report("critical"), Report("passing"));

        static string Report(string status) => "PUT catalog/register {'Node':'ext','Address':'192.0.2.1','Service':{'Service':'external'},"
            + $"'Check':{{'Name':'a/b','ServiceID':'external','Status':'{status}'}}}}";
    }

    [Fact]
    public Task Health_is_refused_while_the_store_is_corrupt() => UnderAlarmAsync(AlarmType.Corrupt, async () =>
    {
        foreach (var path in (string[])["health/service/consul?passing", "health/state/any", "agent/checks", "agent/health/service/name/consul"])
        {
            var answer = await host.AskAsync("root", $"GET {path}");
            Assert.Equal((500, "etcdserver: corrupt cluster"), (answer.Status, answer.Body));
        }
    });

    private async Task ReportAsync(string name, string worse, string better)
    {
        await UnderAlarmAsync(AlarmType.Nospace, async () =>
        {
            await host.DoAsync("root", worse);
            Assert.Equal("critical", await StatusAsync(name));
            Assert.Equal(500, (await host.AskAsync("root", better)).Status);
            Assert.Equal("critical", await StatusAsync(name));
        });
        await host.DoAsync("root", better);
        Assert.Equal("passing", await StatusAsync(name));
    }

    private async Task<string> StatusAsync(string service) => (string)(await host.GetAsync("root", $"health/checks/{service}"))[0]!["Status"]!;

    private async Task UnderAlarmAsync(AlarmType alarm, Func<Task> test)
    {
        await SetAsync(AlarmRequest.Types.AlarmAction.Activate);
        try
        {
            await test();
        }
        finally
        {
            await SetAsync(AlarmRequest.Types.AlarmAction.Deactivate);
        }

        async Task SetAsync(AlarmRequest.Types.AlarmAction action) => await host.Member.Maintenance.AlarmAsync(
            new AlarmRequest { Action = action, Alarm = alarm, MemberID = host.Member.Node.Status.Self.Value + 1 }, await host.Member.RootAsync());
    }
}
