using Xunit;

namespace Kv.Architecture.Tests;

/// <summary>Checks that the manual and the systemd unit guard against the behaviour of other programs, which the tests cannot always run.</summary>
public sealed class PlatformHazardsTests
{
    [Theory]
    [InlineData("kubectl rollout restart")]
    [InlineData("kubectl set image")]
    public void The_manual_starts_a_rollout_only_when_all_pods_are_ready(string command)
    {
        var before = SourceTree.Read("docs/operating/kubernetes.md").Split(command)[..^1];
        Assert.NotEmpty(before);
        Assert.All(before, static text => Assert.EndsWith("kubectl rollout status statefulset/kvactors && ", text, StringComparison.Ordinal));
    }

    [Fact]
    public void The_page_on_moving_warns_of_Gardener_s_sidecar_before_its_first_command()
    {
        var introduction = SourceTree.Read("docs/operating/moving.md").Split("```")[0];
        Assert.Contains("etcd-backup-restore", introduction, StringComparison.Ordinal);
        Assert.Contains("member/snap/db", introduction, StringComparison.Ordinal);
    }

    [Fact]
    public void The_unit_lets_the_service_write_to_its_user_s_directories_and_restarts_it_after_SIGPIPE()
    {
        var unit = SourceTree.Read("build/packaging/debian/kvactors.service").Split('\n');
        Assert.Contains("ProtectSystem=full", unit);
        Assert.Contains("RestartForceExitStatus=SIGHUP SIGPIPE", unit);
    }
}
