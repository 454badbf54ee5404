using Kv.Actors.Replication;
using Xunit;

namespace Kv.Actors.Tests.Replication;

/// <summary>Tests that a starting member waits an election timeout for a leader, or less once it hears from others and none of them leads.</summary>
public sealed class FirstElectionTests
{
    private static readonly TimeSpan _tick = TimeSpan.FromMilliseconds(100);

    [Fact]
    public void The_wait_is_cut_short_once_when_two_others_are_heard()
    {
        var election = new FirstElection(isShortened: true, electionTicks: 10, _tick);
        Assert.Equal([0, 0, 5, 0], ((int[])[0, 1, 2, 2]).Select(connected => election.Tick(isDecided: false, connected)));
    }

    [Fact]
    public void Nothing_is_skipped_once_there_is_a_leader()
    {
        var election = new FirstElection(isShortened: true, electionTicks: 10, _tick);
        Assert.Equal((0, 0), (election.Tick(isDecided: true, 0), election.Tick(isDecided: false, 2)));
    }

    [Fact]
    public void Only_the_first_seconds_count()
    {
        var election = new FirstElection(isShortened: true, electionTicks: 100, _tick);
        Assert.All(Enumerable.Range(0, 50), _ => Assert.Equal(0, election.Tick(isDecided: false, 0)));
        Assert.Equal(0, election.Tick(isDecided: false, 2));
    }

    [Fact]
    public void It_can_be_switched_off() => Assert.Equal(0, new FirstElection(isShortened: false, electionTicks: 10, _tick).Tick(isDecided: false, 2));
}
