using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop.Tenants;

/// <summary>Tenants during an update from a release that has none.</summary>
[SystemTier(Suite.Releases)]
public sealed class TenantUpdateTests
{
    [InteropFact("etcdctl")]
    public async Task A_tenant_is_refused_while_a_member_runs_the_previous_release_which_can_return_until_the_first_tenant()
    {
        var previous = await ReleasedBuild.AssemblyAsync(ReleasedBuild.LastWithoutTenants);
        await using var members = await ProcessCluster.StartAsync(3);
        await RestartAsync(previous);
        Assert.Contains("update or start c", await members[0].RunAsync("refused kvactors tenant add shop --prefix shop/"), StringComparison.Ordinal);

        await RestartAsync(build: null);
        await members[2].RunAsync("kvactors tenant add shop --prefix shop/");
        var refused = await Assert.ThrowsAsync<InvalidOperationException>(() => RestartAsync(previous));
        Assert.Contains("need kvactors 0.3.0 or later", refused.Message, StringComparison.Ordinal);

        async Task RestartAsync(string? build)
        {
            await members[2].TerminateAsync();
            members[2].Build = build;
            await members[2].LaunchAsync();
        }
    }
}
