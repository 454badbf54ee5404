using Kv.Actors.Membership;
using Kv.Actors.Model;
using Xunit;

namespace Kv.Actors.Tests.Membership;

public class ReconfigHealthCheckTests
{
    private static readonly TimeSpan _long = ReconfigHealthCheck.Settled;
    private static readonly TimeSpan _short = _long - TimeSpan.FromMilliseconds(1);

    // Notation: an upper-case letter is a started member, a lower-case letter an unstarted member, and a star marks a learner. Member 1 answers. The
    // others have been connected for long (+), only briefly (.) or not at all (-).
    [Theory]
    [InlineData("A", "+", KvError.None)]                       // a single member may always grow
    [InlineData("AB", "++", KvError.None)]
    [InlineData("ABC", "+++", KvError.None)]
    [InlineData("ABC", "++-", KvError.Unhealthy)]              // 3 of 4 are needed
    [InlineData("ABC", "++.", KvError.Unhealthy)]              // a link of less than 5 s proves nothing
    [InlineData("ABCD", "+++-", KvError.None)]                 // 3 of 5 are enough (etcd before 3.6.11 wanted all)
    [InlineData("ABCD", "++--", KvError.Unhealthy)]
    [InlineData("Ab", "+-", KvError.MemberNotEnoughStarted)]   // the second has not started: a third would break the quorum
    [InlineData("ABc", "+++", KvError.MemberNotEnoughStarted)] // 2 started of 4
    [InlineData("ABCd", "++++", KvError.None)]                 // 3 started of 5
    [InlineData("ABD*", "++-", KvError.None)]                  // learners do not count
    public void A_voter_is_added_only_while_the_others_stay_a_quorum(string members, string links, KvError expected) =>
        Assert.Equal(expected, Rules(members, links).MayAdd(isLearner: false));

    [Theory]
    [InlineData("Ab", "+-", KvError.Unhealthy)]
    [InlineData("Ab", "++", KvError.None)]
    [InlineData("ABc", "+++", KvError.None)]                   // a learner does not affect the quorum, so started members do not matter
    [InlineData("ABC", "+--", KvError.Unhealthy)]
    public void A_learner_is_added_regardless_of_which_members_have_started(string members, string links, KvError expected) =>
        Assert.Equal(expected, Rules(members, links).MayAdd(isLearner: true));

    [Theory]
    [InlineData("A", "+", 1, KvError.MemberNotEnoughStarted)]  // the last one
    [InlineData("AB", "++", 2, KvError.None)]
    [InlineData("AB", "++", 1, KvError.None)]                  // itself
    [InlineData("AB", "+.", 2, KvError.Unhealthy)]
    [InlineData("AB", "+-", 2, KvError.None)]                  // already down: removing it costs nothing
    [InlineData("AB", "+-", 1, KvError.Unhealthy)]
    [InlineData("ABC", "+++", 3, KvError.None)]
    [InlineData("ABC", "++-", 2, KvError.Unhealthy)]           // two are left, one of them down
    [InlineData("ABC", "++-", 3, KvError.None)]
    [InlineData("Ab", "++", 1, KvError.MemberNotEnoughStarted)]
    [InlineData("ABC*", "+-+", 3, KvError.None)]               // a learner may always go
    [InlineData("ABC", "+++", 9, KvError.None)]                // unknown member: refused when the change is applied
    public void A_voter_leaves_only_while_the_rest_stays_a_quorum(string members, string links, int id, KvError expected) =>
        Assert.Equal(expected, Rules(members, links).MayRemove(new NodeId((ulong)id)));

    [Theory]
    [InlineData("A", "+", 1, KvError.Unhealthy)]
    [InlineData("AB", "++", 2, KvError.None)]
    [InlineData("ABC", "++-", 3, KvError.None)]
    [InlineData("ABC", "+--", 3, KvError.Unhealthy)]           // two would be left, one of them down
    [InlineData("ABCD", "+++-", 4, KvError.None)]
    [InlineData("ABCD", "++--", 4, KvError.None)]
    [InlineData("ABC*", "+-+", 3, KvError.Unhealthy)]          // removing a learner costs nothing, but the rest would have no quorum
    public void A_surplus_member_leaves_only_a_healthy_majority_behind(string members, string links, int id, KvError expected) =>
        Assert.Equal(expected, Rules(members, links).MayLeave(new NodeId((ulong)id)));

    [Theory]
    [InlineData("AB*", "++", KvError.None)]
    [InlineData("ABC*", "++-", KvError.None)]                  // 2 and the promoted one of 3
    [InlineData("AbC*", "+++", KvError.None)]
    [InlineData("AbcC*", "++++", KvError.MemberNotEnoughStarted)]
    public void A_learner_is_promoted_only_if_enough_members_have_started(string members, string links, KvError expected) =>
        Assert.Equal(expected, Rules(members, links).MayPromote());

    [Theory]
    [InlineData(null, 100, KvError.MemberNotFound)]
    [InlineData(0, 100, KvError.LearnerNotReady)]              // never started
    [InlineData(89, 100, KvError.LearnerNotReady)]
    [InlineData(90, 100, KvError.None)]
    [InlineData(100, 100, KvError.None)]
    public void A_learner_is_ready_with_nine_tenths_of_the_leader_s_log(int? match, int leader, KvError expected) =>
        Assert.Equal(expected, LearnerReadiness.Check((ulong?)match, (ulong)leader));

    private static ReconfigHealthCheck Rules(string members, string links)
    {
        var set = MemberSet.Empty;
        foreach (var letter in members)
        {
            var id = new NodeId((ulong)set.Count + 1);
            set = letter == '*'
                ? set.With(set.Find(new NodeId((ulong)set.Count))! with { IsLearner = true })
                : set.With(new ClusterMember(id, char.IsUpper(letter) ? $"m{id}" : "", [$"http://m{id}"], [], IsLearner: false));
        }

        return new ReconfigHealthCheck(set, new NodeId(1), id => id.Value > (ulong)links.Length ? null : links[(int)id.Value - 1] switch
        {
            '+' => _long,
            '.' => _short,
            _ => null,
        });
    }
}
