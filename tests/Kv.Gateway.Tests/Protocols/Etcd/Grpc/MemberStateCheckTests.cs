using Kv.Actors.Model;
using Kv.Actors.Raft;
using Kv.Actors.Replication;
using Kv.Gateway.Grpc;
using Kv.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Grpc;

public class MemberStateCheckTests
{
    private static readonly RaftView _voter = new(3, 1, Role.Follower, IsSoleVoter: false, IsLearner: false);

    [Theory]
    [InlineData("/etcdserverpb.Maintenance/Status", KvError.None)]
    [InlineData("/etcdserverpb.Maintenance/Snapshot", KvError.None)]
    [InlineData("/etcdserverpb.KV/Range", KvError.None)]         // a serializable one: KvService looks into the request
    [InlineData("/etcdserverpb.KV/Put", KvError.NotSupportedForLearner)]
    [InlineData("/etcdserverpb.KV/RangeStream", KvError.NotSupportedForLearner)]
    [InlineData("/etcdserverpb.Watch/Watch", KvError.NotSupportedForLearner)]
    [InlineData("/etcdserverpb.Lease/LeaseKeepAlive", KvError.NotSupportedForLearner)]
    [InlineData("/etcdserverpb.Cluster/MemberList", KvError.NotSupportedForLearner)]
    [InlineData("/etcdserverpb.Maintenance/HashKV", KvError.NotSupportedForLearner)]
    [InlineData("/v3lockpb.Lock/Lock", KvError.NotSupportedForLearner)]
    [InlineData("/grpc.health.v1.Health/Check", KvError.None)]
    [InlineData("/health", KvError.None)]
    public void A_learner_serves_only_a_few_methods(string path, KvError expected) =>
        Assert.Equal(expected, MemberStateCheck.Refusal(_voter with { IsLearner = true }, path, null));

    [Theory]
    [InlineData("true", 0, KvError.NoLeader)]
    [InlineData("true", 1, KvError.None)]
    [InlineData("false", 0, KvError.None)]
    [InlineData("TRUE", 0, KvError.None)]
    [InlineData(null, 0, KvError.None)]
    public void A_call_that_requires_a_leader_is_refused_without_one(string? hasLeader, int leader, KvError expected) =>
        Assert.Equal(expected, MemberStateCheck.Refusal(_voter with { Leader = (ulong)leader }, "/etcdserverpb.Watch/Watch", hasLeader));

    [Fact]
    public void Streams_end_at_the_third_poll_without_a_leader()
    {
        var hasLeader = true;
        using var watch = new LeaderLossMonitor(() => hasLeader, TimeSpan.FromDays(1), TimeProvider.System);
        var first = watch.Lost;
        Check(without: 2);
        Check(without: 0);                                          // an election came in between
        Check(without: 2);
        Assert.False(first.IsCancellationRequested);
        watch.Check();
        Assert.True(SpinWait.SpinUntil(() => first.IsCancellationRequested, PatientTestKit.Patience));
        Assert.False(watch.Lost.IsCancellationRequested);          // the count restarts for later streams

        void Check(int without)
        {
            hasLeader = without == 0;
            for (var i = 0; i < Math.Max(1, without); i++)
            {
                watch.Check();
            }
        }
    }
}
