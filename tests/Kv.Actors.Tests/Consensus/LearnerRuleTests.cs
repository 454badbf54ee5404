using Kv.Actors.Model;
using Kv.Actors.Raft;
using Kv.Actors.Replication;
using Xunit;

namespace Kv.Actors.Tests.Replication;

public sealed class LearnerRuleTests
{
    private static readonly RaftView _voter = new(3, 1, Role.Follower, IsSoleVoter: false, IsLearner: false);

    [Fact]
    public void A_voter_serves_every_call() =>
        Assert.All(Enum.GetValues<CallKind>(), static call => Assert.Equal(KvError.None, LearnerRule.Check(_voter, call)));

    [Fact]
    public void A_replica_serves_every_call() =>
        Assert.All(Enum.GetValues<CallKind>(), static call => Assert.True(LearnerRule.Allows(_voter with { IsLearner = true, IsReplica = true }, call)));

    [Fact]
    public void A_learner_serves_local_reads_and_the_APIs_of_Consul_and_etcd_v2()
    {
        var learner = _voter with { IsLearner = true };
        var calls = Enum.GetValues<CallKind>().ToLookup(call => LearnerRule.Check(learner, call));

        Assert.Equal([CallKind.EtcdLocalRead, CallKind.EtcdV2, CallKind.Consul], calls[KvError.None]);
        Assert.Equal([CallKind.Etcd, CallKind.ZooKeeper, CallKind.Undo], calls[KvError.NotSupportedForLearner]);
    }
}
