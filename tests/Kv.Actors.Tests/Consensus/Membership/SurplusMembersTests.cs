using Kv.Actors.Membership;
using Kv.Actors.Model;
using Xunit;

namespace Kv.Actors.Tests.Membership;

public class SurplusMembersTests
{
    // Notation: a member is a name, and a star marks a learner. An optional number gives the seconds for which it has been silent.
    [Theory]
    [InlineData("kv-1 kv-2 kv-3", 3, "")]
    [InlineData("kv-1 kv-2 kv-3", 0, "")]                      // 0 is not a valid size
    [InlineData("kv-1 kv-2 kv-3", 1, "kv-3 kv-2")]
    [InlineData("kv-9 kv-10 kv-8", 2, "kv-10")]
    [InlineData("kv-1 kv-2 kv-3 kv-0*", 3, "kv-0*")]
    [InlineData("kv-1:60 kv-2 kv-3 kv-4", 3, "kv-1")]
    [InlineData("kv-1:60 kv-2 kv-3 kv-4", 2, "kv-1 kv-4")]
    [InlineData("kv-1:59 kv-2 kv-3 kv-4", 3, "")]              // only slow, perhaps
    [InlineData("kv-1:4 kv-2 kv-3 kv-4", 3, "kv-4")]
    [InlineData("a b c", 2, "c")]
    [InlineData("a b c replica*:600", 3, "")]
    [InlineData("a b c replica*:20", 2, "c")]
    public void Absent_members_leave_first_and_then_the_highest_names(string members, int wanted, string surplus) =>
        Check(members, new WantedMembers(wanted), surplus);

    [Theory]
    [InlineData("kv-0 kv-1 kv-2", 3, 0, "")]
    [InlineData("kv-0 kv-1 kv-2", 0, 0, "")]                   // scaled to zero: the members stop and return later
    [InlineData("kv-0 kv-1 kv-2", 1, 0, "kv-2 kv-1")]
    [InlineData("kv-0 kv-1:7 kv-2", 1, 0, "kv-1 kv-2")]
    [InlineData("kv-0:60 kv-1 kv-2", 2, 0, "kv-2")]
    [InlineData("kv-0 kv-10 kv-9 other", 9, 0, "kv-10 kv-9")]
    [InlineData("kv-4 kv-5 kv-6", 2, 5, "kv-4")]
    public void Members_that_a_StatefulSet_no_longer_has_are_removed(string members, int replicas, int first, string surplus) =>
        Check(members, new WantedMembers(replicas) { Prefix = "kv-", First = first }, surplus);

    [Fact]
    public void A_member_that_has_not_started_is_named_after_its_host()
    {
        var learner = new ClusterMember(new NodeId(1), "", ["http://kv-3.kv.default.svc:2380"], [], IsLearner: true);
        Assert.Equal("kv-3", WantedMembers.NameOf(learner));
        Assert.True(new WantedMembers(3) { Prefix = "kv-" }.IsSurplus("kv-3"));
        Assert.False(new WantedMembers(3) { Prefix = "kv-" }.IsSurplus("kv-x"));
        Assert.False(new WantedMembers(3) { Prefix = "kv-" }.Includes("kv-x"));
    }

    private static void Check(string members, WantedMembers wanted, string surplus)
    {
        var (set, silence) = (MemberSet.Empty, new Dictionary<NodeId, TimeSpan>());
        foreach (var (at, text) in members.Split(' ').Index())
        {
            var (name, id) = (text.Split(':')[0], new NodeId((ulong)at + 1));
            silence[id] = TimeSpan.FromSeconds(text.Split(':') is [_, var seconds] ? int.Parse(seconds, System.Globalization.CultureInfo.InvariantCulture) : 0);
            set = set.With(new ClusterMember(id, name.TrimEnd('*'), [$"http://m{at}:1"], [], name.EndsWith('*')) { IsReplica = name == "replica*" });
        }

        Assert.Equal(
            surplus,
            string.Join(' ', SurplusMembers.Find(set, wanted, id => silence[id]).Select(static member => member.IsLearner ? $"{member.Name}*" : member.Name)));
    }
}
