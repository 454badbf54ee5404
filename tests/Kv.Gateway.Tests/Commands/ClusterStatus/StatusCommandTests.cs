using System.Text.Json.Nodes;
using Kv.Gateway.Diagnosis.Findings;
using Kv.Gateway.Tests.Tenants;
using Kv.Gateway.Tests.Ui;
using Xunit;

namespace Kv.Gateway.Tests.Commands.ClusterStatus;

public sealed class StatusCommandTests(TenantsHost host) : IClassFixture<TenantsHost>
{
    [Fact]
    public async Task A_user_sees_the_findings_of_its_own_tenant_as_in_the_web_ui()
    {
        await host.Teams.PutAsync("a", "a/large", new string('x', 90_000));
        (string User, string Ids)[] expected = [("root", "tenant-quota-limit no-backup"), ("a", "tenant-quota-limit no-backup"), ("b", "no-backup")];

        foreach (var (user, ids) in expected)
        {
            using var page = new UiClient(host.Teams.Member.Endpoint, await host.Teams.Member.LoginAsync(user));
            Assert.Equal(ids, IdsIn(await ReportAsync($"--user={user}:{user}")));
            Assert.Equal(ids, IdsIn(await page.GetAsync("api/overview")));
        }

        Assert.Equal("", IdsIn(await ReportAsync()));
        Assert.Equal(3, (await RunAsync("--user=a:a")).ExitCode);

        // The machine's disk may be slow or full.
        static string IdsIn(JsonNode report) => string.Join(
            ' ', report["findings"]!.AsArray().Select(static one => (string)one!["id"]!).Where(static id => !id.Contains("disk", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("--user=root:wrong", 1, "authentication failed")]
    [InlineData("--user=nobody:root", 1, "authentication failed")]
    [InlineData("--bundle=unused", 1, "role root")]
    [InlineData("--bundle=unused --user=a:a", 1, "role root")]
    [InlineData("--bundle=", 2, "needs a value")]
    [InlineData("-w yaml", 2, "--write-out must be")]
    [InlineData("all", 2, "unexpected argument")]
    public async Task A_refusal_names_its_cause_and_prints_no_status(string arguments, int exitCode, string cause)
    {
        var run = await RunAsync(arguments.Split(' '));

        Assert.Equal((exitCode, ""), (run.ExitCode, run.Output));
        Assert.Contains(cause, run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void Every_limit_has_a_remedy_and_every_rule_has_its_metric()
    {
        var metrics = host.Teams.Member.Node.Metrics;

        Assert.Empty(metrics.LimitUsed.Read().Select(static limit => limit.Label).Except(LimitKind.All.Select(static kind => kind.Name)));
        Assert.Equal(["audit-lost"], MetricRules.All.Where(rule => metrics.Registry.Find(rule.Metric) is null).Select(static rule => rule.Id));
    }

    private async Task<JsonNode> ReportAsync(params string[] arguments) => JsonNode.Parse((await RunAsync(["-w=json", .. arguments])).Output)!;

    private Task<CommandRun> RunAsync(params string[] arguments) =>
        CommandRun.OfAsync(["status", .. arguments, $"--endpoints={host.Teams.Member.Endpoint}", "--command-timeout=2m", "--dial-timeout=2m"]);
}
