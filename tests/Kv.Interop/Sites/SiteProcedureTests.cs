using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Kv.Interop.ClusterStatus;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop.Sites;

/// <summary>Follows the three procedures of docs/operating/sites.md.</summary>
[SystemTier(Suite.Operations)]
public sealed partial class SiteProcedureTests
{
    [GeneratedRegex(@"has every write until (\S+Z) \(")]
    private static partial Regex CompleteUntil { get; }

    [InteropFact("etcdctl", "curl")]
    public async Task With_voters_in_three_sites_the_leader_stays_near_the_clients()
    {
        await using var cluster = new SiteCluster("123");
        await cluster.StartVotersAsync(static name => [$"--leader-priority={'c' - name}"]);
        await cluster.UntilLeadsAsync('a');

        await cluster['a'].KillAsync();
        await cluster.UntilLeadsAsync('b');
        await cluster.RepeatAsync('c', "etcdctl put without a");
        await cluster['a'].LaunchAsync();
        await cluster.UntilLeadsAsync('a');

        await cluster.RepeatAsync('a', $"etcdctl move-leader {await cluster.IdOfAsync('c')}");
        await cluster['a'].LogHasAsync("does not take over yet: an operator has moved leadership");
        Assert.Equal("a\n", await cluster.DoAsync('a', "etcdctl get without --print-value-only"));
    }

    [InteropFact("etcdctl", "curl")]
    public async Task A_planned_move_loses_no_write()
    {
        await using var cluster = new SiteCluster("111222");
        await cluster.StartVotersAsync(static _ => []);
        foreach (var name in "def")
        {
            await cluster.AddAsync('a', name, "--replica", "--leader-priority=1");
        }

        using var moved = new CancellationTokenSource();
        var writing = WriteUntilAsync(cluster, moved.Token);
        foreach (var (replica, voter) in "def".Zip("abc"))
        {
            var (added, removed) = (await cluster.IdOfAsync(replica), await cluster.IdOfAsync(voter));
            await cluster.RepeatAsync('d', $"etcdctl member promote {added}");
            await Eventually.HoldsAsync(async () => (await cluster.StatusAsync('d')).Any(IsLeaderInNewSite));
            cluster[voter].ExpectExit();
            await cluster.RepeatAsync('d', $"etcdctl member remove {removed}");
            await cluster[voter].EndAsync();
        }

        await cluster.ShellFor("d").FindingAsync("replica-flag", "is a voter, but runs with --replica");
        foreach (var name in "def")
        {
            await cluster.StartAsync(name, "--leader-priority=1");
        }

        await moved.CancelAsync();
        var written = await writing;
        var stored = await cluster.RepeatAsync('f', "etcdctl get --prefix write/ --print-value-only");
        Assert.NotEmpty(written);
        Assert.Empty(written.Except(stored.Split('\n')));
        Assert.Equal(["d", "e", "f"], (await cluster.StatusAsync('d')).Keys);
        await cluster.ShellFor("d").GoneAsync("replica-flag");

        static bool IsLeaderInNewSite(KeyValuePair<string, JsonNode> row) => row.Key[0] >= 'd' && $"{row.Value["state"]}" == "leader";
    }

    [InteropFact("etcdctl", "curl")]
    public async Task After_the_loss_of_the_main_site_a_replica_continues_and_the_histories_never_mix()
    {
        await using var cluster = new SiteCluster("11122");
        var bucket = Directory.CreateDirectory(Path.Combine(cluster['d'].Scratch, "bucket")).FullName;
        var backup = $"--backup-to={bucket}";
        await cluster.StartVotersAsync(_ => [backup]);
        await cluster.AddAsync('a', 'd', "--replica", backup);
        var lease = (await cluster.DoAsync('a', "etcdctl lease grant 3600")).Split(' ')[1];
        await cluster.DoAsync('a', $"etcdctl put lock held --lease={lease} && etcdctl put key before");
        var written = DateTimeOffset.UtcNow;
        await Eventually.HoldsAsync(async () => await CompleteAtAsync(cluster) > written.AddSeconds(1));

        // The old site goes on for a while, and its backup gets a write that the replica lacks.
        var outage = cluster.CutSites();
        await cluster.DoAsync('a', "etcdctl put key lost");
        var lost = DateTimeOffset.UtcNow;
        await cluster.RepeatAsync('a', $"kvactors backups {bucket} | grep -q 'revision 4'");
        await Eventually.HoldsAsync(async () => await cluster.MetricAsync('d', "etcd_server_has_leader") == 0);
        await cluster.RepeatAsync('d', $"find {cluster['d'].DataDir}/member/kvactors-replica -newermt @{written.ToUnixTimeSeconds() + 1} | grep -q .");
        await Task.WhenAll("abc".Select(name => cluster[name].KillAsync()));

        await cluster['d'].TerminateAsync();
        var recover = $"kvactors recover --name=d --data-dir={cluster['d'].DataDir} --replica --initial-advertise-peer-urls={cluster['d'].AdvertisedPeerUrl}";
        var preview = (await cluster.ShellFor("d").RunAsync($"echo no | {recover}")).Output;
        var until = DateTimeOffset.Parse(CompleteUntil.Match(preview).Groups[1].Value, CultureInfo.InvariantCulture);
        Assert.InRange(until, written.AddSeconds(-11), lost);
        Assert.Contains("Start this member without --replica", await cluster.DoAsync('d', $"{recover} --yes"), StringComparison.Ordinal);
        await cluster.StartAsync('d', backup);
        await cluster.AddAsync('d', 'e', backup);

        Assert.Equal("before\nheld\n", await cluster.RepeatAsync('e', "etcdctl get key lock0 --print-value-only"));
        Assert.Contains("compacted", (await cluster.ShellFor("e").RunAsync("etcdctl watch key --rev=5")).Error, StringComparison.Ordinal);
        Assert.Contains("lease not found", (await cluster.ShellFor("e").RunAsync($"etcdctl lease keep-alive --once {lease}")).Error, StringComparison.Ordinal);
        Assert.Equal("held\n", await cluster.DoAsync('d', "etcdctl get lock --print-value-only"));
        await cluster.DoAsync('e', "etcdctl put key after");

        outage.Dispose();
        foreach (var name in "abc")
        {
            cluster[name].EnsureStarted();
            cluster[name].ExpectExit();
        }

        await Task.WhenAll("abc".Select(name => cluster[name].LogHasAsync("the cluster is split")));
        await cluster['a'].LogHasAsync("with the endpoints of the other side: etcdctl member add a");
        Assert.Equal("after\n", await cluster.DoAsync('d', "etcdctl get key --print-value-only"));
        await cluster.RepeatAsync('d', $"kvactors backups {bucket} 2>&1 | grep -q refused");
        var timelines = Directory.GetDirectories(bucket);
        await Eventually.HoldsAsync(async () =>
        {
            var values = await Task.WhenAll(timelines.Select(timeline => ValueInAsync(cluster, timeline)));
            return values.Order().SequenceEqual(["after", "lost"]);
        });
    }

    [InteropFact("etcdctl", "curl")]
    public async Task A_replica_that_continues_with_a_later_backup_also_ends_the_old_leases()
    {
        await using var cluster = new SiteCluster("1112");
        var bucket = Directory.CreateDirectory(Path.Combine(cluster['d'].Scratch, "bucket")).FullName;
        await cluster.StartVotersAsync(_ => [$"--backup-to={bucket}"]);
        await cluster.AddAsync('a', 'd', "--replica");
        await cluster['d'].TerminateAsync();
        var lease = (await cluster.DoAsync('a', "etcdctl lease grant 3600")).Split(' ')[1];
        await cluster.DoAsync('a', $"etcdctl put lock held --lease={lease}");
        await cluster.RepeatAsync('a', $"kvactors backups {bucket} | grep -q 'revision 2'");
        using var outage = cluster.CutSites();

        var url = cluster['d'].AdvertisedPeerUrl;
        var member = $"--name=d --data-dir={cluster['d'].DataDir} --replica --initial-advertise-peer-urls={url}";
        await Task.WhenAll("abc".Select(name => cluster[name].KillAsync()));
        var output = await cluster.DoAsync('d', $"kvactors recover --yes {member} --restore-from={bucket} --restore-members=d={url}");
        Assert.Contains("Leases and sessions end", output, StringComparison.Ordinal);
        await cluster.StartAsync('d');

        Assert.Equal("held\n", await cluster.RepeatAsync('d', "etcdctl get lock --print-value-only"));
        Assert.Contains("lease not found", (await cluster.ShellFor("d").RunAsync($"etcdctl lease keep-alive --once {lease}")).Error, StringComparison.Ordinal);

        // The old site returns, and cannot reach the new one.
        await Task.WhenAll("abc".Select(name => cluster[name].LaunchAsync()));
        await cluster.ShellFor("ad").FindingAsync("cluster-split", "two clusters that both take writes");
    }

    private static async Task<DateTimeOffset> CompleteAtAsync(SiteCluster cluster)
    {
        var asked = DateTimeOffset.UtcNow;
        var lag = await cluster.MetricAsync('d', "kvactors_replica_lag_seconds");
        return double.IsFinite(lag) ? asked.AddSeconds(-lag) : DateTimeOffset.MinValue;
    }

    /// <summary>Restores a timeline, and reads the key.</summary>
    private static async Task<string> ValueInAsync(SiteCluster cluster, string timeline)
    {
        await using var restored = KvServer.PrepareAlone();
        var exported = Path.Combine(restored.Scratch, "exported.db");
        await cluster.RepeatAsync('d', $"kvactors backups {timeline} --export={exported}");
        restored.UseFlags($"--restore-from={exported}");
        await restored.LaunchAsync();
        return (await new OperatorShell(restored).DoAsync("etcdctl get key --print-value-only")).Trim();
    }

    /// <summary>Writes through the new site, and returns the acknowledged values.</summary>
    private static async Task<List<string>> WriteUntilAsync(SiteCluster cluster, CancellationToken done)
    {
        var written = new List<string>();
        for (var number = 0; !done.IsCancellationRequested; number++)
        {
            var put = await cluster.ShellFor("def").RunAsync($"command etcdctl put write/{number} value-{number}");
            if (put.ExitCode == 0)
            {
                written.Add($"value-{number}");
            }
        }

        return written;
    }
}
