using Kv.Actors.Model;
using Kv.Actors.Raft;
using Kv.Actors.Replication;
using Kv.Actors.Tests.Raft;
using Xunit;

namespace Kv.Actors.Tests.Replication;

public sealed class SlowLeaderDetectorTests
{
    private readonly CoreCluster _nodes = new(new ConfState([1, 2, 3]));
    private SlowLeaderDetector _detector = new(TimeSpan.FromSeconds(15));
    private MonotonicTime _now;

    [Theory]
    [InlineData(20, 3, 2, 3UL)]
    [InlineData(20, 2, 20, 0UL)]                               // no majority is faster, so commits would not be either
    [InlineData(8, 0.1, 0.1, 0UL)]                             // many times as slow, but by less than 10 ms
    [InlineData(100, 40, 40, 0UL)]
    [InlineData(20, 0, 0, 0UL)]                                // release 0.1.0 reports no time
    public void A_leader_hands_over_to_the_fastest_follower_if_a_majority_stays_much_faster(double own, double two, double three, ulong successor)
    {
        Report(two, three);
        Assert.Equal(0UL, Write(own, seconds: 14));
        Assert.Equal(successor, Write(own, seconds: 1));
    }

    [Fact]
    public void One_fast_write_restarts_the_count_and_idle_time_does_not_count()
    {
        Report(2, 2);
        Write(20, seconds: 14);
        _detector.Written(TimeSpan.FromMilliseconds(2));
        Assert.Equal(0UL, Write(20, seconds: 15));
        _now = _now.Plus(TimeSpan.FromHours(1));
        Assert.Null(_detector.Tick(_now, _nodes[1]));
        Assert.Equal(2UL, Write(20, seconds: 1));
    }

    [Fact]
    public void A_member_hands_over_at_most_once_in_ten_minutes()
    {
        Report(2, 2);
        Assert.Equal(2UL, Write(20, seconds: 15));
        Assert.Equal(0UL, Write(20, seconds: 599));
        Assert.Equal(2UL, Write(20, seconds: 1));
    }

    [Fact]
    public void A_follower_that_has_stopped_acknowledging_does_not_count()
    {
        Report(2, 2);
        _nodes[1].Propose(new byte[1]);
        _nodes.Sync(1);
        Assert.Equal(0UL, Write(20, seconds: 60));
    }

    [Fact]
    public void A_late_acknowledgement_does_not_restart_the_count()
    {
        Report(2, 2);
        Write(20, seconds: 14);
        _nodes[1].Propose(new byte[1]);
        _nodes.Sync(1);
        Assert.Equal(0UL, Write(20, seconds: 1));

        Report(2, 2);

        Assert.Equal(2UL, Write(20, seconds: 1));
    }

    [Fact]
    public void A_timeout_of_zero_turns_transfers_off_and_the_time_is_still_reported()
    {
        _detector = new SlowLeaderDetector(TimeSpan.Zero);
        Report(2, 2);
        Assert.Equal((0UL, 20_000UL), (Write(20, seconds: 60), _nodes[1].WriteMicroseconds));
    }

    [Theory]
    [InlineData(1, 2, 2, true)]
    [InlineData(1, 0, 0, true)]                                // release 0.1.0 reports no time
    [InlineData(1, 900, 900, false)]
    [InlineData(1, 2, 900, false)]                             // the next leader would need a slow disk too
    [InlineData(4, 900, 900, true)]
    public void A_stalled_leader_steps_down_if_a_majority_is_much_faster(double stalledSeconds, double two, double three, bool stepsDown)
    {
        Report(two, three);
        Assert.Equal(stepsDown, SlowLeaderDetector.ShouldStepDown(_nodes[1], TimeSpan.FromSeconds(stalledSeconds)));
    }

    private void Report(double two, double three)
    {
        (_nodes[2].WriteMicroseconds, _nodes[3].WriteMicroseconds) = ((ulong)(two * 1000), (ulong)(three * 1000));
        _nodes[1].Tick();
        _nodes.Settle();
    }

    /// <summary>Makes one write a second, and returns the first successor; 0 for none.</summary>
    private ulong Write(double milliseconds, int seconds)
    {
        for (var i = 0; i < seconds; i++)
        {
            _now = _now.Plus(TimeSpan.FromSeconds(1));
            _detector.Written(TimeSpan.FromMilliseconds(milliseconds));
            if (_detector.Tick(_now, _nodes[1]) is { } successor)
            {
                return successor.Id;
            }
        }

        return 0;
    }
}
