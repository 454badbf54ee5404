using Xunit;

namespace Kv.Simulation.Checkers;

/// <summary>Tests that an acknowledged write may only be gone when a majority of voters has lost it.</summary>
public class DataLossCheckerTests
{
    private static readonly ulong[] _three = [1, 2, 3];

    private readonly DataLossChecker _checker = new();

    [Fact]
    public void No_entry_may_be_lost_while_disks_keep_their_data() => Assert.False(_checker.MayBeGone(1, _three));

    [Fact]
    public void An_entry_that_one_of_three_lost_must_survive()
    {
        _checker.Forgot(2, kept: 0);
        Assert.False(_checker.MayBeGone(1, _three));
    }

    /// <summary>Two copies from different times: the extra entries of the newer copy are lost on one disk only.</summary>
    [Theory]
    [InlineData(10, false)]
    [InlineData(11, false)]
    [InlineData(20, false)]
    [InlineData(21, true)]
    public void An_entry_that_two_of_three_lost_may_be_gone(ulong index, bool gone)
    {
        _checker.Forgot(1, kept: 10);
        _checker.Forgot(3, kept: 20);
        Assert.Equal(gone, _checker.MayBeGone(index, _three));
    }

    [Fact]
    public void A_member_that_has_everything_again_has_lost_nothing()
    {
        _checker.Forgot(1, kept: 10);
        _checker.IsWhole(1);
        _checker.Forgot(2, kept: 10);
        Assert.False(_checker.HasForgotten(1));
        Assert.False(_checker.MayBeGone(11, _three));
    }

    /// <summary>Two disks lost a vote but no committed entry. A term may have two leaders, but nothing else may be lost, then or later.</summary>
    [Fact]
    public void Members_that_have_all_entries_again_may_still_have_forgotten_their_votes()
    {
        foreach (var member in (ulong[])[1, 2])
        {
            _checker.Forgot(member, kept: 10);
            _checker.HasAllEntries(member);
            _checker.IsBack(member, kept: 12);
        }

        Assert.True(_checker.MayHaveVotedTwice(_three));
        Assert.False(_checker.MayBeGone(13, _three));
        _checker.IsWhole(1);
        Assert.False(_checker.MayHaveVotedTwice(_three));
    }

    [Fact]
    public void A_second_accident_brings_nothing_back()
    {
        _checker.Forgot(1, kept: 10);
        _checker.Forgot(1, kept: 30);
        _checker.Forgot(2, kept: 10);
        Assert.True(_checker.MayBeGone(11, _three));
    }

    [Fact]
    public void Half_is_not_a_majority_and_learners_do_not_count()
    {
        _checker.Forgot(1, kept: 0);
        _checker.Forgot(2, kept: 0);
        Assert.False(_checker.MayBeGone(1, [1, 2, 3, 4]));
        Assert.False(_checker.MayBeGone(1, [1, 3, 4]));
    }
}
