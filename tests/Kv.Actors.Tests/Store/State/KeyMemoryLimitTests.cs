using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.State;
using Xunit;

namespace Kv.Actors.Tests.State;

public sealed class KeyMemoryLimitTests
{
    /// <summary>The first limit is this member's. A positive one is from 0.3.0, and 0 is unpublished.</summary>
    [Theory]
    [InlineData(50, -50)]
    [InlineData(50, -900, -50)]
    [InlineData(50, -50, -900)]
    [InlineData(800, -900, -800, -50)]
    [InlineData(800, -800, -900, -50)]
    [InlineData(800, -50, 900, 800)]
    [InlineData(60, -900, 60, -50)]
    [InlineData(50, -900, 0, -50)]
    [InlineData(900, -900, 0, 0)]
    [InlineData(60, -50, -900, -800, -60)]
    [InlineData(700, -50, -900, -800, -700, -60)]
    public void The_limit_is_the_highest_that_a_majority_of_the_voters_has(int expected, params int[] published)
    {
        var learner = new ClusterMember(new NodeId(99), "", [], [], IsLearner: true) { PublishedKeyMemory = 1 };
        var members = MemberSet.Empty.With(learner);
        foreach (var (index, bytes) in published.Index())
        {
            var voter = learner with { Id = new NodeId((ulong)index + 1), IsLearner = false, PublishedKeyMemory = bytes };
            members = members.With(ClusterMember.FromJson(voter.ToJson()));
        }

        Assert.Equal(expected, KeyMemoryLimit.Of(members, new NodeId(1), -published[0]).Bytes);
        Assert.Equal(expected, KeyMemoryLimit.Of(members, learner.Id, ownBytes: 1).Bytes);
        Assert.Equal(expected, KeyMemoryLimit.PublishedIn(members));
    }
}
