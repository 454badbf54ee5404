using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Settings;
using Kv.Testing;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;

namespace Kv.Actors.Tests.Node;

/// <summary>Tests a disk that hangs: the member waits for it without a time-out, and another member leads meanwhile.</summary>
public sealed class HungDiskTests
{
    [Fact]
    public async Task A_single_member_reports_the_hang_to_its_clients_and_continues_when_the_disk_does()
    {
        var disk = new SimDisk(1);
        await using var node = await KvNodeTests.StartAsync("/data", "kv.raft { heartbeat-interval = 20ms, election-timeout = 100ms }", disk);
        await KvNodeTests.PutAsync(node, "a", "1");
        disk.Answers = false;
        // Each waits for etcd's time-out of 5 s. Three of them exceed Akka.Persistence's own write limit of 10 s.
        for (var i = 0; i < TestLength.Of(1, 3); i++)
        {
            Assert.Equal(KvError.Timeout, (await node.ProposeAsync<PutResponse>(Put("b", "2")).WaitAsync(PatientTestKit.Patience)).Error);
            Assert.True(node.DiskWait >= node.Settings.ElectionTimeout);
        }

        Assert.False(node.Ended.IsCompleted);
        disk.Answers = true;
        await KvNodeTests.PutAsync(node, "c", "3");
        Assert.Equal(("1", "3"), (Value(node.PublishedState.Current, "a"), Value(node.PublishedState.Current, "c")));
        Assert.Equal(TimeSpan.Zero, node.DiskWait);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task In_a_cluster_the_others_continue_and_the_member_follows_them_afterwards(bool isLeader)
    {
        var disks = new Dictionary<string, SimDisk> { ["a"] = new(1), ["b"] = new(2), ["c"] = new(3) };
        await using var cluster = new TestCluster();
        foreach (var (name, disk) in disks)
        {
            cluster.Disks[name] = disk;
        }

        await Task.WhenAll(disks.Keys.Select(name => cluster.StartAsync(name, [.. disks.Keys])));
        var leader = await cluster.LeaderAsync();
        await cluster.PutAsync(leader, "a", "1");
        var hung = isLeader ? leader : cluster.Follower(leader);
        var others = disks.Keys.Where(name => name != hung).ToArray();
        disks[hung].Answers = false;
        try
        {
            await cluster[hung].ProposeAsync<PutResponse>(Put("b", "2")).WaitAsync(PatientTestKit.Patience);
            leader = await cluster.LeaderAsync(others);
            for (var i = 0; i < 20; i++)
            {
                await cluster.PutAsync(leader, $"k{i}", "v");
            }

            Assert.False(cluster[hung].Status.Raft.IsLeader);
            Assert.False(cluster[hung].Ended.IsCompleted);
        }
        finally
        {
            disks[hung].Answers = true;
        }

        await cluster.PutAsync(hung, "c", "3");
        await cluster.ConvergedAsync();
    }

    /// <summary>Such a limit would go unnoticed until it ends a member.</summary>
    [Theory]
    [InlineData("journal.circuit-breaker.call-timeout")]
    [InlineData("snapshot-store.circuit-breaker.call-timeout")]
    [InlineData("journal.recovery-event-timeout")]
    public void No_time_limit_of_Akka_Persistence_is_left(string key)
    {
        var limit = ReferenceConfig.Load().GetTimeSpan($"kv.persistence.{key}", TimeSpan.Zero);
        Assert.True(limit == Timeout.InfiniteTimeSpan || limit > TimeSpan.FromDays(365), $"{key} is {limit}");
    }
}
