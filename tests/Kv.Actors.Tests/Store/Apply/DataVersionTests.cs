using Kv.Actors.Apply;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.State;
using Kv.Actors.Tests.State;
using Xunit;

namespace Kv.Actors.Tests.Apply;

public class DataVersionTests
{
    private static MemberSet Members(params int[] versions) => versions.Index().Aggregate(
        MemberSet.Empty,
        static (set, at) => set.With(new ClusterMember(new NodeId((ulong)at.Index + 1), "", [], [], IsLearner: false) { DataVersion = at.Item }));

    [Theory]
    [InlineData(1, new[] { 1, 1, 1 }, 1)]
    [InlineData(1, new[] { 9, 9, 1 }, 1)]                     // the last one runs the old release still
    [InlineData(1, new int[0], 1)]
    [InlineData(DataVersion.Latest, new[] { 1, 9 }, DataVersion.Latest)]
    public void The_version_is_the_highest_that_all_members_know_and_never_decreases(int inForce, int[] known, int next) =>
        Assert.Equal(next, DataVersion.Next(inForce, Members(known)));

    [Fact]
    public void A_program_that_does_not_know_the_version_gets_an_error()
    {
        var newer = DataVersion.Latest + 1;
        Assert.Throws<NewerDataException>(() => DataVersion.Next(1, Members(newer, newer)));
        Assert.Equal($"the cluster's data has version {newer}, but this program supports only versions up to {DataVersion.Latest}",
            Assert.Throws<NewerDataException>(() => DataVersion.Check(newer)).Message);
    }

    [Fact]
    public void The_first_release_of_each_version_is_known() =>
        Assert.All(Enumerable.Range(1, DataVersion.Latest), static version => Assert.Matches(@"^\d+\.\d+\.\d+$", DataVersion.FirstReleaseOf(version)));

    [Fact]
    public void A_checkpoint_keeps_the_version_and_that_of_each_member()
    {
        var root = new StateMachine(new NodeId(1), 0).Root with { DataVersion = 7, Members = Members(7, 8) };
        var buckets = new MemoryBuckets();
        EtcdSchema.Write(root.Kv, EtcdMetadataMapper.From(root), buckets);
        var read = EtcdSchema.ReadMetadata(buckets);
        Assert.Equal(7, read.DataVersion);
        Assert.Equal([7, 8], EtcdMetadataMapper.MembersOf(read).All.Select(static member => member.DataVersion));
    }
}
