using Kv.Interop.ZooKeeper;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;
using static Kv.Interop.Tenants.TreeSession;

namespace Kv.Interop.Tenants;

/// <summary>Tenants in restores, and on ZooKeeper's port.</summary>
[SystemTier(Suite.Core)]
public sealed class TenantOperationTests
{
    private readonly int _port = FreePorts.Next();

    [InteropFact("etcdctl")]
    public async Task Tenants_are_in_snapshots_and_in_the_continuous_backup()
    {
        const string Show = "kvactors tenant show shop --user ann:x | grep -E '^(Prefixes|Users|Quota|Keys|Leases)'";
        await using var member = KvServer.PrepareAlone();
        var backup = Directory.CreateDirectory(Path.Combine(member.Scratch, "backup")).FullName;
        member.UseFlags("--bcrypt-cost=4", $"--backup-to={backup}");
        await member.LaunchAsync();
        await member.LogHasAsync("uploaded a base");
        await member.RunAsync("""
            etcdctl user add root:x; etcdctl user add ann:x
            kvactors tenant add shop --prefix shop/ --users ann --quota 1MiB
            etcdctl auth enable
            etcdctl --user ann:x lease grant 3600; etcdctl --user ann:x put shop/k v
            etcdctl --user root:x snapshot save saved.db
            """);
        var before = await member.RunAsync(Show);
        Assert.Matches("Leases +1", before);

        await member.TerminateAsync();
        await member.RunAsync("rm -r data");
        member.UseFlags($"--restore-from={backup}");
        await member.LaunchAsync();
        Assert.Equal(before, await member.RunAsync(Show));

        await member.TerminateAsync();
        var peers = $"--initial-cluster {member.InitialCluster} --initial-advertise-peer-urls {member.PeerUrl}";
        await member.RunAsync($"rm -r data; etcdctl snapshot restore saved.db --data-dir data {peers}");
        member.UseFlags();
        await member.LaunchAsync();
        Assert.Equal(before, await member.RunAsync(Show));
    }

    [InteropFact("etcdctl")]
    public async Task Pipelined_writes_to_a_full_subtree_are_refused_in_their_order()
    {
        await using var member = await Shell.StartAsync(_port, "");
        await member.RunAsync("kvactors tenant add jobs --subtree /jobs --quota 10kB --history 1h");
        using var session = await TreeSession.OpenAsync(_port);
        await session.CallAsync(Create("/jobs"));

        var errors = await session.CallAsync(
            Create("/jobs/a", 20_000), Create("/jobs/b"), Create("/other"), Create("/jobs"), SetData("/jobs", 1), new Request(Opcode.Delete, "/jobs/a", -1));
        Assert.Equal([0, -125, 0, -110, -125, 0], errors);
    }

    [InteropFact("etcdctl")]
    public async Task A_ping_overtakes_a_write_that_waits_for_its_turn()
    {
        await using var member = await Shell.StartAsync(_port, "kv.tenants.busy-percent = 1");
        await member.RunAsync("kvactors tenant add jobs --subtree /jobs");
        using var busy = await TreeSession.OpenAsync(_port);
        using var quiet = await TreeSession.OpenAsync(_port);
        await busy.CallAsync(Create("/jobs"));

        await Eventually.HoldsAsync(async () =>
        {
            await quiet.CallAsync(Create("/quiet"));
            await busy.SendAsync(SetData("/jobs", 900_000), new Request(Opcode.Ping));
            var (first, second) = (await busy.ReceiveAsync(), await busy.ReceiveAsync());
            Assert.Equal((0, 0), (first.Error, second.Error));
            return first.Xid == PingXid;
        });
    }
}
