using Kv.Actors.Raft;
using Xunit;

namespace Kv.Actors.Tests.Raft;

/// <summary>Tests elections whose votes take longer to write than the election timeout.</summary>
public sealed class SlowVoteTests
{
    private static readonly int _timeout = new RaftConfig { Id = 1 }.ElectionTicks;

    private readonly CoreCluster _nodes = new(new ConfState([1, 2, 3]));

    [Fact]
    public void A_candidate_wins_its_first_term_although_each_write_takes_five_election_timeouts()
    {
        Campaign();
        Tick(5 * _timeout);
        _nodes.Sync(2);
        _nodes.Deliver(2, 1);
        Tick(5 * _timeout);
        _nodes.Sync(1);
        _nodes.Deliver(1, 2);

        Assert.Equal((Role.Leader, 3UL), (_nodes[2].Role, _nodes[2].Term));
    }

    [Fact]
    public void A_candidate_with_a_fast_disk_campaigns_again_after_the_usual_timeout()
    {
        Campaign();
        _nodes.Sync(2);

        Assert.InRange(TicksUntilNextTerm(), _timeout, 2 * _timeout);
    }

    [Fact]
    public void A_vote_that_arrives_too_late_makes_the_candidate_wait_longer()
    {
        Campaign();
        _nodes.Sync(2);
        _nodes.Deliver(2, 1);
        TicksUntilNextTerm();
        _nodes.Sync(2);
        _nodes.Sync(1);
        _nodes.Deliver(1, 2);

        Assert.InRange(TicksUntilNextTerm(), 3 * _timeout, 4 * _timeout);
    }

    [Fact]
    public void The_extra_wait_is_limited_and_ends_with_the_election()
    {
        Campaign();
        Tick(1000 * _timeout);
        _nodes.Sync(2);
        Assert.InRange(TicksUntilNextTerm(), 61 * _timeout, 62 * _timeout);

        _nodes.Settle();
        _nodes[2].StepDown();
        Campaign();
        _nodes.Sync(2);
        Assert.InRange(TicksUntilNextTerm(), _timeout, 2 * _timeout);
    }

    /// <summary>Makes node 2 a candidate whose vote is being written, after node 1 has stepped down.</summary>
    private void Campaign()
    {
        _nodes[1].StepDown();
        _nodes[2].Campaign();
        _nodes.Deliver(2, 2);
    }

    private void Tick(int ticks)
    {
        for (var i = 0; i < ticks; i++)
        {
            _nodes[2].Tick();
        }
    }

    private int TicksUntilNextTerm()
    {
        var (term, ticks) = (_nodes[2].Term, 0);
        for (; _nodes[2].Term == term && ticks < 100 * _timeout; ticks++)
        {
            _nodes[2].Tick();
        }

        return ticks;
    }
}
