using Kv.Actors.Raft;
using Xunit;

namespace Kv.Actors.Tests.Raft;

/// <summary>Tests the election that an entry stems from, and the comparison of two logs up to an index.</summary>
public sealed class TermHistoryTests
{
    private static readonly TermHistory _history = new([new(1, 1, 0), new(2, 4, 0xA7), new(5, 8, 0x3C)]);

    [Theory]
    [InlineData(1, 0)]
    [InlineData(3, 0)]
    [InlineData(4, 0xA7)]
    [InlineData(7, 0xA7)]
    [InlineData(8, 0x3C)]
    [InlineData(1000, 0x3C)]
    public void Each_entry_stems_from_the_last_election_before_it(ulong index, ulong election) => Assert.Equal(election, _history.ElectionAt(index));

    [Fact]
    public void Logs_agree_until_the_same_term_was_won_in_different_elections()
    {
        var other = new TermHistory([new(1, 1, 0), new(2, 4, 0xA7), new(5, 8, 0x99)]);
        Assert.True(_history.AgreesWith(other, 7));
        Assert.False(_history.AgreesWith(other, 8));
        Assert.False(_history.AgreesWith(TermHistory.Empty, 4));
        Assert.True(TermHistory.Empty.AgreesWith(TermHistory.Empty, 4));
        Assert.Equal(
            (8UL, 1UL, 5UL), (_history.FirstDifference(other, 20), _history.FirstDifference(TermHistory.Empty, 20), _history.FirstDifference(_history, 5)));
    }

    [Fact]
    public void A_new_term_replaces_the_terms_that_it_overwrites()
    {
        var longer = _history.With(new(6, 6, 0x11));
        Assert.Equal(new TermHistory([new(1, 1, 0), new(2, 4, 0xA7), new(6, 6, 0x11)]), longer);
        Assert.Equal(new TermHistory([new(1, 1, 0)]), _history.Before(4));
    }

    [Fact]
    public void Forgotten_history_is_assumed_to_match_the_other_log()
    {
        var many = Enumerable.Range(1, TermHistory.MaxTerms + 10)
            .Aggregate(TermHistory.Empty, static (sum, term) => sum.With(new((ulong)term, (ulong)term * 10, (ulong)term)));
        Assert.Equal(TermHistory.MaxTerms, many.Starts.Length);
        Assert.Null(many.At(50));
        Assert.True(many.AgreesWith(_history, 50));
        Assert.False(many.AgreesWith(_history, 5000));
    }

    /// <summary>The uncommitted end of a log may hold several terms, which a single term replaces.</summary>
    [Fact]
    public void Forgotten_history_stays_forgotten_when_later_terms_are_truncated()
    {
        var many = Enumerable.Range(1, TermHistory.MaxTerms + 10)
            .Aggregate(TermHistory.Empty, static (sum, term) => sum.With(new((ulong)term, (ulong)term * 10, (ulong)term)));
        Assert.True(many.Before(many.Starts[^3].FirstIndex).AgreesWith(_history, 5));
    }

    [Fact]
    public void A_history_out_of_order_is_refused() => Assert.Throws<ArgumentException>(() => new TermHistory([new(2, 4, 1), new(2, 5, 1)]));

    [Fact]
    public void Elections_of_other_members_runs_and_terms_have_other_numbers()
    {
        var numbers =
            from member in (ulong[])[1, 2, 3] from run in (ulong[])[1, 2, 3] from term in (ulong[])[1, 2, 3] select TermHistory.NumberOf(member, run, term);
        Assert.Equal(27, numbers.Distinct().Count());
    }
}
