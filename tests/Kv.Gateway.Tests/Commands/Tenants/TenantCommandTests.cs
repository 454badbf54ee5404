using Kv.Gateway.Tests.Tenants;
using Xunit;

namespace Kv.Gateway.Tests.Commands.Tenants;

public sealed class TenantCommandTests(TenantsHost host) : IClassFixture<TenantsHost>
{
    [Theory]
    [InlineData("add c --prefix a/x/", 1, "overlaps \"a/\" of tenant a")]
    [InlineData("add c --prefix a", 1, "overlaps \"a/\" of tenant a")]
    [InlineData("add c --prefix x/ --prefix x/y/", 1, "of tenant c")]
    [InlineData("add c --subtree /b/c", 1, "overlaps /b of tenant b")]
    [InlineData("add c --subtree /c/", 1, "must be a path")]
    [InlineData("add c --prefix zookeeper/node/c", 1, "--subtree")]
    [InlineData("add c --prefix consul/", 1, "choose one under consul/kv/")]
    [InlineData("add c --prefix x/ --users eve", 1, "there is no user \"eve\"")]
    [InlineData("add c --prefix x/ --users a", 1, "belongs to tenant a")]
    [InlineData("add c --prefix x/ --users root", 1, "root cannot")]
    [InlineData("add c --prefix consul/service/Web/", 1, "lower case")]
    [InlineData("add c", 1, "needs 1 to 64 prefixes")]
    [InlineData("add <c> --prefix x/", 1, "a tenant's name has")]
    [InlineData("add b --prefix x/", 1, "exists with another definition")]
    [InlineData("remove c", 1, "there is no tenant c")]
    [InlineData("add c --prefix=", 2, "empty value")]
    [InlineData("set a --quota lots", 2, "--quota must be")]
    [InlineData("set a --history 1", 2, "--history must be")]
    [InlineData("set a", 2, "set needs")]
    [InlineData("remove a --users a", 2, "only for add and set")]
    public async Task Bad_input_is_refused_with_its_cause_and_changes_nothing(string arguments, int exitCode, string cause)
    {
        var before = host.Teams.State;
        var run = await host.RunAsync(arguments);

        Assert.Equal(exitCode, run.ExitCode);
        Assert.Contains(cause, run.Error, StringComparison.Ordinal);
        Assert.Same(before.Tenants, host.Teams.State.Tenants);
        Assert.Same(before.Auth, host.Teams.State.Auth);
    }

    [Theory]
    [InlineData("10", "its writes are refused")]
    [InlineData("1TiB", "the quotas add up")]
    [InlineData("none", "can fill the store")]
    public async Task A_risky_quota_is_set_with_a_warning(string quota, string warning)
    {
        await host.RunAsync("set b --quota none");
        await host.Teams.PutAsync("b", "b/key", "value");
        var run = await host.RunAsync($"set b --quota {quota}");

        Assert.Equal(0, run.ExitCode);
        Assert.Contains(warning, run.Error, StringComparison.Ordinal);
        Assert.True(host.Teams.Has("b/key"));
    }

    [Fact]
    public async Task A_user_sees_only_its_own_tenant_and_cannot_change_it()
    {
        Assert.Matches(@"^NAME .*\na +0B +97.7KiB .* ok\n$", (await host.RunAsync("list", "a")).Output);
        Assert.Matches("^NAME .*\n$", (await host.RunAsync("list", "none")).Output);
        Assert.Equal(1, (await host.RunAsync("show b", "a")).ExitCode);
        Assert.Contains("permission denied", (await host.RunAsync("set a --quota none", "a")).Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Of_concurrent_tenants_with_one_prefix_only_one_is_added_and_its_metrics_end_with_it()
    {
        var runs = await Task.WhenAll(Enumerable.Range(0, 8).Select(number => host.RunAsync($"add rival{number} --prefix rival/")));
        var (winner, _) = Assert.Single(runs.Index(), static run => run.Item.ExitCode == 0);
        Assert.Equal(0, (await host.RunAsync($"add rival{winner} --prefix rival/")).ExitCode);
        Assert.Contains("rival", await host.MetricsAsync(await host.Teams.Member.RootAsync()), StringComparison.Ordinal);

        await host.RunAsync($"remove rival{winner}");
        Assert.DoesNotContain("\"rival", await host.MetricsAsync(await host.Teams.Member.RootAsync()), StringComparison.Ordinal);
    }
}
