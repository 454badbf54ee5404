using Kv.Actors.Apply;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Testing.Scheduling;
using Microsoft.VisualBasic.FileIO;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;

namespace Kv.Actors.Tests.Node;

/// <summary>Tests that two histories with the same ids are never confused, and that a split ends.</summary>
[Heavy]
public sealed class SplitTests
{
    private const string Managed = "kv.cluster.manage = on\nkv.peer.ping-interval = 200ms";
    private static readonly string[] _names = ["a", "b", "c"];

    /// <summary>The restore has two members, as it has from a backup that was taken during a repair.</summary>
    [Fact]
    public async Task An_abandoned_restore_gets_no_vote_from_an_empty_member_and_stops_when_it_cannot_have_a_majority()
    {
        await using var cluster = await TestCluster.BootstrapAsync(names: _names);
        var backup = await cluster.BackUpAsync("a");
        await cluster.PutAsync("a", "k", "newer");
        await cluster.ConvergedAsync();
        await cluster.StopAllAsync();
        cluster.Restore("b", _names, backup, more: $"kv.cluster.restore-members = [\"b={cluster.Url("b")}\", \"c={cluster.Url("c")}\"]");
        cluster.MoveData("c", "c.kept");
        await cluster.StartAsync("b", _names, publish: false);
        await cluster.StartAsync("a", _names, publish: false);

        Assert.Contains("has already been bootstrapped", await cluster.RefusalAsync("c", _names, TestCluster.PatientMember), StringComparison.Ordinal);

        cluster.LoseData("c");
        cluster.MoveData("c.kept", "c");
        await cluster.StartAsync("c", _names);
        Assert.Contains("different history", (await cluster.EndOfAsync("b")).Reason, StringComparison.Ordinal);
        Assert.Equal("newer", await cluster.GetAsync("c", "k"));
    }

    /// <summary>The stale member lists the restored ids as removed. The test uses TCP, because streams name members too.</summary>
    [Fact]
    public async Task A_stale_member_is_refused_by_a_restored_cluster_and_cannot_end_it()
    {
        await using var cluster = await TestCluster.BootstrapAsync(remote: true, names: _names);
        await cluster.PutAsync("a", "k", "saved");
        foreach (var name in (string[])["a", "b"])
        {
            await cluster.ChangeAsync("c", ConfChangeMapper.Encode(new MemberChange.Remove(cluster[name].Status.Self)));
            await cluster.EndOfAsync(name);
            cluster.LoseData(name);
            await cluster.GrowAsync(name);
        }

        var backup = await cluster.BackUpAsync("c");
        await cluster.StopAllAsync();
        cluster.Restore("a", _names, backup);
        cluster.Restore("b", _names, backup);
        await cluster.StartAsync("c", _names, publish: false);
        await Task.WhenAll(cluster.StartAsync("a", _names), cluster.StartAsync("b", _names));

        var end = (await cluster.EndOfAsync("c")).Reason;
        Assert.StartsWith("the cluster is split: c has data of lineage", end, StringComparison.Ordinal);
        Assert.Matches(@"member [ab] \(http://127\.0\.0\.1:\d+, id [0-9a-f]+\) has data of lineage [0-9a-f]{16} \(restored by an operator\)", end);
        Assert.Contains("has no majority of its voters, run kvactors recover", end, StringComparison.Ordinal);
        Assert.Equal(end, await cluster.RefusalAsync("c", _names));
        await cluster.PutAsync("a", "k", "new");

        cluster.MoveData("c", "c.replaced");
        await cluster.StartAsync("c", _names, more: TestCluster.PatientMember);
        Assert.Equal("new", await cluster.GetAsync("c", "k"));
    }

    [Fact]
    public async Task A_second_restore_of_one_backup_is_another_lineage_with_higher_revisions()
    {
        await using var cluster = await TestCluster.BootstrapAsync(names: _names);
        await cluster.PutAsync("a", "k", "saved");
        var backup = await cluster.BackUpAsync("a");
        await cluster.StopAllAsync();
        Array.ForEach(_names, name => cluster.Restore(name, _names, backup));
        await Task.WhenAll(_names.Select(name => cluster.StartAsync(name, _names)));
        var seen = await cluster.PutAsync("a", "k", "first restore");
        var seenTerm = cluster["a"].Status.Raft.Term;
        await cluster.ConvergedAsync();
        await cluster["c"].CheckpointAsync(CancellationToken.None);        // the commit index in its log may be from before a and b served
        await cluster.StopAllAsync();

        foreach (var name in (string[])["a", "b"])
        {
            cluster.LoseData(name);                            // nothing here remembers the first restore
            cluster.Restore(name, _names, backup);
        }

        await cluster.StartAsync("c", _names, publish: false);
        await Task.WhenAll(cluster.StartAsync("a", _names), cluster.StartAsync("b", _names));
        Assert.Contains("the cluster is split", (await cluster.EndOfAsync("c")).Reason, StringComparison.Ordinal);
        Assert.Equal("saved", await cluster.GetAsync("a", "k"));
        Assert.True(cluster["a"].PublishedState.Current.Kv.IsCompacted(seen));
        Assert.InRange(cluster["a"].Status.Raft.Term, seenTerm + 1, ulong.MaxValue);
    }

    [Fact]
    public async Task The_first_member_of_a_grown_cluster_hears_it_call_and_is_repaired()
    {
        await using var cluster = await GrownAsync();
        await cluster.StartAsync("a", ["a"]);
        Assert.Equal("kept", await cluster.GetAsync("a", "k"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_member_that_bootstrapped_while_cut_off_stops_when_it_is_called(bool hasWrites)
    {
        await using var cluster = await GrownAsync();
        cluster.Isolate("a");
        var empty = await cluster.StartAsync("a", ["a"]);
        if (hasWrites)
        {
            await cluster.PutAsync("a", "k", "split");
        }

        cluster.Isolate("a", cut: false);
        var end = await empty.Ended.WaitAsync(TestCluster.Patience);
        Assert.Equal(KvError.Stopped, (await empty.ProposeAsync<PutResponse>(Put("k", "late"))).Error);
        Assert.Equal(!hasWrites, end.IsRepairedByRestart);
        await cluster.StopAsync("a");
        if (hasWrites)
        {
            Assert.Contains("keeps its files", await cluster.RefusalAsync("a", ["a"]), StringComparison.Ordinal);
            cluster.MoveData("a", "a.replaced");
        }

        await cluster.StartAsync("a", ["a"]);
        Assert.Equal("kept", await cluster.GetAsync("a", "k"));
    }

    [Fact]
    public async Task A_backup_in_an_old_flag_does_not_replace_a_cluster_that_can_continue()
    {
        await using var cluster = await TestCluster.BootstrapAsync(names: ["a"]);
        var flag = ClusterPast.RestoreFrom(await cluster.BackUpAsync("a"));
        await cluster.GrowAsync("b");
        await cluster.GrowAsync("c");
        await cluster.PutAsync("b", "k", "kept");
        await cluster.ConvergedAsync();
        await cluster.StopAllAsync();
        cluster.LoseData("a");
        await cluster.StartAsync("a", ["a"], more: flag);

        await cluster.StartAsync("b", publish: false);
        Assert.Contains("(restored by --restore-from), and member b", (await cluster.EndOfAsync("a")).Reason, StringComparison.Ordinal);
        await cluster.StartAsync("c");
        Assert.Equal("kept", await cluster.GetAsync("b", "k"));
    }

    /// <summary>The lineage is the same. Over TCP, where streams for the member's new id are refused.</summary>
    [Fact]
    public async Task A_volume_from_before_the_cluster_grew_stops_also_after_its_member_was_replaced()
    {
        await using var cluster = await TestCluster.BootstrapAsync(remote: true, names: ["a"]);
        await cluster.StopAsync("a");
        FileSystem.CopyDirectory(cluster.PathOf("a"), cluster.PathOf("old"));
        await cluster.StartAsync("a");
        await cluster.GrowAsync("b");
        await cluster.GrowAsync("c");
        await cluster.ChangeAsync("b", ConfChangeMapper.Encode(new MemberChange.Remove(cluster["a"].Status.Self)));
        await cluster.EndOfAsync("a");
        cluster.LoseData("a");
        await cluster.AddAsync("a");

        cluster.MoveData("old", "a");
        await cluster.StartAsync("a", publish: false);
        Assert.Contains("runs on an old volume from when it was the only voter", (await cluster.EndOfAsync("a")).Reason, StringComparison.Ordinal);
        await cluster.PutAsync("b", "k", "v");
    }

    [Fact]
    public async Task A_majority_that_returns_after_a_recovery_stops()
    {
        await using var cluster = await TestCluster.BootstrapAsync(names: _names);
        var seen = await cluster.PutAsync("a", "k", "kept");
        await cluster.StopAllAsync();
        cluster.Recovery("a").ForceNewCluster();
        await cluster.StartAsync("a");
        Assert.True(cluster["a"].PublishedState.Current.Kv.IsCompacted(seen + 1_000_000_000));

        await Task.WhenAll(cluster.StartAsync("b", publish: false), cluster.StartAsync("c", publish: false));
        foreach (var name in (string[])["b", "c"])
        {
            Assert.Contains("(forced from one member)", (await cluster.EndOfAsync(name)).Reason, StringComparison.Ordinal);
        }

        Assert.Equal("kept", await cluster.GetAsync("a", "k"));
    }

    /// <summary>The only member that answers does not know that this id has acknowledged writes.</summary>
    [Fact]
    public async Task A_member_that_joins_again_without_its_data_waits_for_the_one_that_knows_it()
    {
        await using var cluster = await TestCluster.BootstrapAsync(names: ["a", "b"]);
        await cluster.AddAsync("c");
        await cluster.ConvergedAsync();
        await cluster.StopAsync("b");
        cluster["a"].Actors.Peers.Tell(
            new PeerCommand.Disconnected(cluster["a"].PublishedState.Current.Members.All.Single(static member => member.Name == "b").Id), null);
        await cluster.StartAsync("c", _names, state: "existing");
        await cluster.PutAsync("a", "k", "acknowledged");
        await cluster.StopAllAsync();
        cluster.LoseData("c");

        await cluster.StartAsync("b", publish: false);
        var empty = await cluster.StartAsync("c", _names, state: "existing", publish: false);
        Assert.NotEqual(KvError.None, (await cluster["b"].Reads.LinearizableAsync(CancellationToken.None)).Error);   // waits much longer than an election takes
        Assert.False(empty.HasCurrentData);
        await cluster.StartAsync("a");
        Assert.Equal("acknowledged", await cluster.GetAsync("b", "k"));
    }

    /// <summary>A cluster of three that began with a, which has lost its volume.</summary>
    private static async Task<TestCluster> GrownAsync()
    {
        var cluster = await TestCluster.BootstrapAsync(hocon: Managed, names: ["a"]);
        await cluster.PutAsync("a", "k", "kept");
        await cluster.GrowAsync("b");
        await cluster.GrowAsync("c");
        await cluster.StopAsync("a");
        cluster.LoseData("a");
        return cluster;
    }
}
