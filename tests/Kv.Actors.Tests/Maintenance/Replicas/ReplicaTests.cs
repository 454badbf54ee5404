using Kv.Actors.Apply;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Peers;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Tests.Node;
using Kv.Testing;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;

namespace Kv.Actors.Tests.Replicas;

/// <summary>Tests replicas beside the only voter, a.</summary>
public sealed class ReplicaTests : IAsyncLifetime
{
    private const string AsReplica = "kv.cluster.replica = on";

    private readonly TestCluster _cluster = new();

    private KvNode Voter => _cluster["a"];

    private MemberSet Members => Voter.PublishedState.Current.Members;

    public async ValueTask InitializeAsync() => await _cluster.StartAsync("a", ["a"]);

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task Replicas_do_not_count_towards_the_limit_of_learners()
    {
        Assert.Equal(DataVersion.HasLineage, Voter.PublishedState.Current.DataVersion);
        await AddAsync("r1");
        await AddAsync("r2");

        Assert.Equal(DataVersion.HasReplicas, Voter.PublishedState.Current.DataVersion);
        Assert.Equal(["r1", "r2"], Members.Replicas.Select(static replica => replica.Name).Order());
        Assert.Equal(KvError.None, await AddLearnerAsync("l1"));
        Assert.Equal(KvError.TooManyLearners, await AddLearnerAsync("l2"));
    }

    [Fact]
    public async Task A_replica_needs_its_setting_until_a_promotion()
    {
        var id = (await AddAsync("r")).Status.Self;
        await _cluster.StopAsync("r");
        var withoutSetting = await _cluster.StartAsync("r", publish: false);
        Assert.Equal(KvError.Stopped, await withoutSetting.PublishAsync().WaitAsync(TestCluster.Patience));
        Assert.StartsWith("this member is a replica: start it with --replica", (await withoutSetting.Ended).Reason, StringComparison.Ordinal);
        Assert.True(Members.IsReplica(id));

        await RestartAsync("r", AsReplica);
        await Eventually.HoldsAsync(async () => (await Voter.Membership.PromoteAsync(id)).Ok);
        await RestartAsync("r", AsReplica);

        Assert.True(Members.Find(id) is { IsLearner: false, IsReplica: false });
        Assert.Equal((false, 0), (_cluster["r"].Status.Raft.IsReplica, _cluster["r"].Replica.LagSeconds));
    }

    [Fact]
    public async Task A_member_that_does_not_know_replicas_stops_the_first_one()
    {
        Voter.Handlers.Serve(PeerRpc.SupportsReplicas, static _ => Task.FromResult(new PeerReply(KvError.NotCapable, default)));
        await AddLearnerAsync("r");
        var replica = await _cluster.StartAsync("r", ["a", "r"], "existing", publish: false, more: AsReplica);

        Assert.Equal(KvError.Stopped, await replica.PublishAsync().WaitAsync(TestCluster.Patience));
        Assert.StartsWith("--replica needs release 0.5.0 or later on all members: update member a", (await replica.Ended).Reason, StringComparison.Ordinal);
        Assert.Equal(DataVersion.HasLineage, Voter.PublishedState.Current.DataVersion);
    }

    [Fact]
    public async Task A_small_quota_refuses_only_the_replicas_own_clients()
    {
        var replica = await AddAsync("r", "kv.store.quota-bytes = 4096");
        await _cluster.PutAsync("a", "large", new string('v', 10_000));
        await _cluster.ConvergedAsync();

        var put = await replica.ProposeAsync<PutResponse>(Put("k", "v")).WaitAsync(TestCluster.Patience);
        var afterAnyAlarm = await replica.ProposeAsync<object>(Delete("none")).WaitAsync(TestCluster.Patience);

        Assert.Equal((KvError.NoSpace, KvError.None), (put.Error, afterAnyAlarm.Error));
        Assert.Empty(Voter.PublishedState.Current.Alarms.All);
    }

    [Fact]
    public async Task A_replica_with_other_data_stops_without_an_alarm()
    {
        var replica = await AddAsync("r");
        await _cluster.PutAsync("a", "k", "v");
        await _cluster.ConvergedAsync();

        replica.PublishedState.Current.Kv.Get("k"u8)!.MoveValue(new ValuePlace("w"u8.ToArray(), 0, 1));

        var reason = (await replica.Ended.WaitAsync(TestCluster.Patience)).Reason;
        Assert.Contains("differs from that of the voters", reason, StringComparison.Ordinal);
        Assert.Contains("etcdctl member add r --learner", reason, StringComparison.Ordinal);
        await _cluster.PutAsync("a", "k", "writes go on");
        Assert.Equal(0, Voter.Metrics.DifferingMembers.Value);
    }

    [Fact]
    public async Task After_a_recovery_from_a_replica_an_old_lease_keeps_its_keys_and_cannot_be_renewed()
    {
        await AddAsync("r");
        foreach (var lease in (long[])[1, 2])
        {
            Assert.True((await Voter.ProposeAsync<LeaseGrantResponse>(Grant(lease, 3600))).Ok);
            Assert.True((await Voter.ProposeAsync<PutResponse>(Put($"k{lease}", "v", lease))).Ok);
        }

        await _cluster.ConvergedAsync();
        var recovery = new MemberRecovery(_cluster.HoconOf("r"), Persistence.Io.PhysicalDisk.Instance, TimeProvider.System);
        recovery.UseCurrent(_cluster["r"].PublishedState.Current);
        await _cluster.StopAsync("r");
        await _cluster.StopAsync("a");
        recovery.ForceNewCluster();
        var recovered = await _cluster.StartAsync("r");
        Assert.True((await recovered.ProposeAsync<LeaseGrantResponse>(Grant(4, 3600))).Ok);
        await recovered.CheckpointAsync(TestContext.Current.CancellationToken);
        recovered = await RestartAsync("r", "");

        Assert.Equal(0, (await recovered.Leases.KeepAliveAsync(new LeaseId(1))).TtlSeconds);
        Assert.Equal([new LeaseId(2)], (await recovered.RenewLeasesAsync([new LeaseId(2), new LeaseId(4)])).Value!.Ended);
        Assert.Equal(("v", "v"), (await _cluster.GetAsync("r", "k1"), await _cluster.GetAsync("r", "k2")));

        Assert.True((await recovered.ProposeAsync<LeaseRevokeResponse>(Revoke(1))).Ok);
        Assert.True((await recovered.ProposeAsync<LeaseGrantResponse>(Grant(1, 3600))).Ok);
        Assert.Equal(3600, (await recovered.Leases.KeepAliveAsync(new LeaseId(1))).TtlSeconds);
    }

    private async Task<KvError> AddLearnerAsync(string name) => (await Voter.Membership.AddAsync([_cluster.Url(name)], isLearner: true)).Members.Error;

    private async Task<KvNode> AddAsync(string name, string hocon = "")
    {
        Assert.Equal(KvError.None, await AddLearnerAsync(name));
        var replica = await _cluster.StartAsync(name, ["a", name], "existing", more: $"{AsReplica}\n{hocon}");
        await _cluster.CaughtUpAsync();
        return replica;
    }

    private async Task<KvNode> RestartAsync(string name, string hocon)
    {
        await _cluster.StopAsync(name);
        var node = await _cluster.StartAsync(name, more: hocon);
        await _cluster.CaughtUpAsync();
        return node;
    }
}
