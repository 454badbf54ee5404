using Kv.Actors.ContinuousBackups;
using Kv.Actors.Model;
using Xunit;

namespace Kv.Actors.Tests.ContinuousBackups;

/// <summary>Tests the choice of the objects to read, and of the verified point. A read counts for 600 ms.</summary>
public class ReadScheduleTests
{
    private static readonly BaseObject _base = new(At(10), new SegmentFolder(new NodeId(1), 0));
    private static readonly LogObject _first = new(11, At(11), new NodeId(1), 1), _second = new(12, At(12), new NodeId(1), 1);

    private static readonly NewestPoint _point = new(new TimelineTip(default, _base), [_base])
    {
        BaseObjects = [new NeededObject(_base.Name, 1), new NeededObject("part", 1)],
        Log = [_first, _second],
    };

    private readonly ReadSchedule _schedule = new(TimeSpan.FromMilliseconds(600));

    [Fact]
    public void The_verified_point_ends_before_the_first_object_that_was_not_read()
    {
        _schedule.Read(_base.Name, 1);
        _schedule.Read(_second.Name, 2);
        Assert.Null(_schedule.Reached(_point, 3));

        _schedule.Read("part", 3);
        Assert.Equal((At(10), 1), _schedule.Reached(_point, 4));

        _schedule.Read(_first.Name, 4);
        Assert.Equal((At(12), 1), _schedule.Reached(_point, 5));
    }

    [Theory]
    [InlineData(1499, 0, true)]
    [InlineData(1500, 4, true)]
    [InlineData(1600, 4, false)]
    [InlineData(400, 4, false)]                                // the clock was set back
    public void Objects_are_read_again_before_their_reads_stop_counting(long time, int due, bool isVerified)
    {
        _schedule.Due(_point, 1000).ForEach(needed => _schedule.Read(needed.Name, 1000));

        Assert.Equal(due, _schedule.Due(_point, time).Count);
        Assert.Equal(isVerified, _schedule.Reached(_point, time) is not null);
    }

    [Fact]
    public void The_reads_of_a_check_count_only_for_its_base_and_up_to_its_position()
    {
        _schedule.Begin(_point, new VerifiedPoint(At(11), "another base", CompleteAt: 5, ReadAt: 5));
        Assert.Equal(4, _schedule.Due(_point, 6).Count);

        _schedule.Begin(_point, new VerifiedPoint(At(11), _base.Name, CompleteAt: 5, ReadAt: 5));
        Assert.Equal(_second.Name, Assert.Single(_schedule.Due(_point, 6)).Name);
    }

    private static BackupPosition At(ulong index) => new(index, Election: 1, Revision: (long)index, Time: 0);
}
