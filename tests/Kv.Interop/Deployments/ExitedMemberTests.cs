using System.Net;
using System.Net.Sockets;
using Kv.Interop.ClusterStatus;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop.Deployments;

/// <summary>Asks one member why another does not start.</summary>
[SystemTier(Suite.Operations)]
public sealed class ExitedMemberTests
{
    [InteropFact("etcdctl")]
    public async Task The_reason_of_a_failed_start_is_shown_until_the_member_is_back()
    {
        await using var cluster = await ProcessCluster.StartAsync(3);
        var shell = new OperatorShell(cluster[0]);
        await shell.DoAsync("etcdctl put key value");
        await cluster[2].TerminateAsync();
        using (var other = new TcpListener(IPAddress.Loopback, cluster[2].Port))
        {
            other.Start();
            cluster[2].EnsureStarted();
            Assert.Equal(1, await cluster[2].EndAsync());
        }

        var finding = await shell.FindingAsync("member-down", $"{cluster[2].Name} has exited with an error.");
        Assert.Contains($"{cluster[2].Port}: bind: address already in use", finding, StringComparison.Ordinal);

        await cluster[2].LaunchAsync();
        await shell.GoneAsync("member-down");
        await Eventually.ReturnsAsync(() => shell.DoAsync("kvactors status || true"), static text => !text.Contains("unreachable"));
        await cluster[2].KillAsync();
        await shell.FindingAsync("member-down", "cannot be reached: the connection is refused");
    }

    [InteropFact("etcdctl")]
    public async Task A_member_that_is_killed_again_and_again_is_named()
    {
        await using var cluster = await ProcessCluster.StartAsync(3);
        var shell = new OperatorShell(cluster[0]);
        for (var time = 0; time < 3; time++)
        {
            await shell.GoneAsync("member-down");
            await cluster[2].KillAsync();
            await shell.FindingAsync("member-down");
            await cluster[2].LaunchAsync();
        }

        Assert.Contains("OOM killer", await shell.FindingAsync("member-flaps", $"{cluster[2].Name} has stopped"), StringComparison.Ordinal);
    }

    [InteropFact("etcdctl")]
    public async Task A_removed_member_that_starts_with_its_old_data_is_named_also_after_it_was_added_again()
    {
        await using var cluster = await ProcessCluster.StartAsync(3);
        var shell = new OperatorShell(cluster[0]);
        var removal = $"etcdctl member remove $(etcdctl member list | grep {cluster[2].PeerUrl} | cut -d, -f1)";
        await Eventually.ReturnsAsync(() => shell.RunAsync(removal), static run => run.ExitCode == 0);
        await cluster[2].EndAsync();
        cluster[2].EnsureStarted();
        Assert.Equal(1, await cluster[2].EndAsync());
        await shell.FindingAsync("not-a-member", $"{cluster[2].PeerUrl}: the member has been permanently removed");
        var addition = $"etcdctl member add {cluster[2].Name} --peer-urls={cluster[2].PeerUrl}";
        await Eventually.ReturnsAsync(() => shell.RunAsync(addition), static run => run.ExitCode == 0);

        cluster[2].EnsureStarted();

        Assert.Equal(1, await cluster[2].EndAsync());
        await shell.FindingAsync("member-not-started", "the data-dir used by this member must be removed");
    }
}
