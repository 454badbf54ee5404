using Google.Protobuf;
using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Tests.Node;
using Kv.Testing;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;

namespace Kv.Actors.Tests.Integrity;

/// <summary>Tests three members, one of which answers as if its data had diverged.</summary>
public sealed class CorruptionCheckTests
{
    [Fact]
    public async Task A_diverged_member_reports_it_before_it_serves()
    {
        await using var cluster = await TestCluster.BootstrapAsync(hocon: "kv.corruption.initial-check = true", names: ["a", "b", "c"]);
        await cluster.PutAsync("a", "k", "v");
        await cluster.ConvergedAsync();
        Assert.Null(await cluster["a"].FindInconsistencyAsync().WaitAsync(TestCluster.Patience));
        PretendCorruption(cluster, "c");
        Assert.Equal(
            $"{cluster["a"].Status.Self} found data inconsistency with peers", await cluster["a"].FindInconsistencyAsync().WaitAsync(TestCluster.Patience));
    }

    [Theory]
    [InlineData("check-interval = 200ms", false)]
    [InlineData("compaction-check = true, compaction-check-interval = 200ms", true)]
    public async Task The_leader_raises_the_alarm_for_a_diverged_member_and_writes_stop(string hocon, bool compacts)
    {
        await using var cluster = await TestCluster.BootstrapAsync(hocon: $"kv.corruption {{ {hocon} }}", names: ["a", "b", "c"]);
        var leader = await cluster.LeaderAsync();
        var revision = await cluster.PutAsync(leader, "k", "v");
        var corrupt = cluster.Follower(leader);
        PretendCorruption(cluster, corrupt);
        if (compacts)
        {
            Assert.Equal(KvError.None, (await cluster[leader].ProposeAsync<CompactionResponse>(Compact(revision)).WaitAsync(TestCluster.Patience)).Error);
        }

        await Eventually.HoldsAsync(() => cluster[leader].PublishedState.Current.Alarms.Contains(cluster[corrupt].Status.Self, AlarmType.Corrupt));
        Assert.Single(cluster[leader].PublishedState.Current.Alarms.All);
        Assert.Equal(KvError.Corrupt, (await cluster[leader].ProposeAsync<PutResponse>(Put("k", "w")).WaitAsync(TestCluster.Patience)).Error);
    }

    [Fact]
    public async Task In_a_managed_cluster_a_diverged_member_fetches_the_data_of_the_others()
    {
        string[] names = ["a", "b", "c"];
        await using var cluster = await TestCluster.BootstrapAsync(hocon: "kv { cluster.manage = on, corruption.check-interval = 200ms }", names: names);
        var leader = await cluster.LeaderAsync();
        await cluster.PutAsync(leader, "k", "v");
        var (corrupt, id) = (cluster.Follower(leader), cluster[cluster.Follower(leader)].Status.Self);
        PretendCorruption(cluster, corrupt);
        Assert.Contains("its next start sets the data aside", (await cluster[corrupt].Ended.WaitAsync(TestCluster.Patience)).Reason, StringComparison.Ordinal);
        await cluster.StopAsync(corrupt);
        await cluster.StartAsync(corrupt, names);
        await Eventually.HoldsAsync(() =>
            cluster[leader].PublishedState.Current is { Alarms.Count: 0 } root && root.Members.WasRemoved(id)
                && root.Members.All.All(static member => !member.IsLearner));
        await cluster.PutAsync(leader, "k", "w");
        await cluster.ConvergedAsync();
    }

    /// <summary>The members compare their keys continuously, regardless of the settings.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_value_that_has_changed_in_one_member_s_memory_is_found(bool isManaged)
    {
        string[] names = ["a", "b", "c"];
        await using var cluster = await TestCluster.BootstrapAsync(hocon: $"kv.cluster.manage = {(isManaged ? "on" : "off")}", names: names);
        var leader = await cluster.LeaderAsync();
        for (var i = 0; i < 20; i++)
        {
            await cluster.PutAsync(leader, $"k{i}", "v");
        }

        await cluster.ConvergedAsync();
        await Eventually.HoldsAsync(() => cluster.Nodes.Values.Any(static node => node.Metrics.KeysCompared.Value > 0));
        var corrupt = cluster[cluster.Follower(leader)];
        corrupt.PublishedState.Current.Kv.Get("k7"u8)!.MoveValue(new ValuePlace("w"u8.ToArray(), 0, 1));
        if (!isManaged)
        {
            await Eventually.HoldsAsync(() => cluster[leader].PublishedState.Current.Alarms.Contains(corrupt.Status.Self, AlarmType.Corrupt));
            Assert.Single(cluster[leader].PublishedState.Current.Alarms.All);
            Assert.False(corrupt.Ended.IsCompleted);
            return;
        }

        await corrupt.Ended.WaitAsync(TestCluster.Patience);
        await Eventually.HoldsAsync(() => cluster[leader].PublishedState.Current.Alarms.Count == 0);
        var compared = cluster[leader].Metrics.KeysCompared.Value;
        // Its process takes a while to end, and the others go on comparing.
        await Eventually.HoldsAsync(() => cluster[leader].Metrics.KeysCompared.Value > compared);
        await cluster.PutAsync(leader, "meanwhile", "writes go on");
        var name = cluster.Nodes.Single(node => node.Value == corrupt).Key;
        await cluster.StopAsync(name);
        await cluster.StartAsync(name, names);
        await Eventually.HoldsAsync(() => cluster[leader].PublishedState.Current.Members.All.All(static member => !member.IsLearner));
        Assert.Equal("v", await cluster.GetAsync(name, "k7"));
    }

    /// <summary>From now on it reports hashes that do not match its data.</summary>
    private static void PretendCorruption(TestCluster cluster, string name)
    {
        var node = cluster[name];
        node.Handlers.Serve(PeerRpc.HashKv, body =>
        {
            var error = node.PublishedState.FindHash(HashKVRequest.Parser.ParseFrom(body.Span).Revision, out var hash, out var current);
            var response = new HashKVResponse
            {
                Header = node.Status.Header(current),
                Hash = ~hash.Hash,
                CompactRevision = hash.CompactRevision,
                HashRevision = hash.HashRevision,
            };
            return Task.FromResult(new PeerReply(error, error == KvError.None ? response.ToByteArray() : default(ReadOnlyMemory<byte>)));
        });
    }
}
