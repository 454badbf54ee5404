using Kv.Actors.Model;
using Kv.Actors.Peers;
using Xunit;

namespace Kv.Actors.Tests.Peers;

/// <summary>Tests which of two processes of one member ends.</summary>
public sealed class RefusedProcessTests
{
    private static readonly RunningMember _first = new(new NodeId(2), 7, "first"), _second = new(new NodeId(2), 9, "second");

    [Fact]
    public void The_later_process_ends_when_one_member_has_refused_it_for_long()
    {
        var process = new RefusedProcess(9);
        Assert.Equal((10, _first), Refuse(process, _first, 1));
    }

    [Fact]
    public void The_earlier_process_ends_only_if_most_others_hear_the_later_one()
    {
        Assert.Null(Refuse(new RefusedProcess(7), _second, 1).Instead);
        Assert.Equal((10, _second), Refuse(new RefusedProcess(7), _second, 1, 3));
    }

    /// <summary>In an update the new process may start some seconds before the old one ends.</summary>
    [Fact]
    public void A_process_that_is_finally_accepted_continues()
    {
        var process = new RefusedProcess(9);
        Assert.True(process.Refused(new NodeId(1), _first, At(0)));
        Assert.False(process.Refused(new NodeId(1), _first, At(3)));
        Assert.Null(process.Instead(2, At(20)));
        Assert.True(process.Refused(new NodeId(1), _first, At(20)));
        process.Heard(new NodeId(1));
        Assert.True(process.Refused(new NodeId(1), _first, At(21)));
    }

    /// <summary>
    /// Found by seed 10 of the simulation's accidents. After a power failure the others refuse the new process until the old one has been silent for
    /// 5 s. The network delayed the last refusal, and then held back all answers.
    /// </summary>
    [Fact]
    public void A_restarted_process_continues_when_the_refusals_end_before_its_patience()
    {
        var process = new RefusedProcess(9);
        foreach (var second in (int[])[0, 1, 2, 3, 4, 7])
        {
            process.Refused(new NodeId(1), _first, At(second));
        }

        Assert.Null(process.Instead(others: 2, At(10)));
    }

    /// <summary>Makes members refuse a process every second.</summary>
    /// <returns>The seconds after which it ends, and the process that replaces it.</returns>
    private static (int Second, RunningMember? Instead) Refuse(RefusedProcess process, RunningMember instead, params ulong[] by)
    {
        for (var second = 0; second < 60; second++)
        {
            foreach (var member in by)
            {
                process.Refused(new NodeId(member), instead, At(second));
            }

            if (process.Instead(others: 2, At(second)) is { } other)
            {
                return (second, other);
            }
        }

        return (60, null);
    }

    private static MonotonicTime At(int seconds) => new(1_000_000_000L * seconds);
}
