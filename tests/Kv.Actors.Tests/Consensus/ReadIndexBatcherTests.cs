using Kv.Actors.Model;
using Kv.Actors.Replication;
using Xunit;

namespace Kv.Actors.Tests.Replication;

public sealed class ReadIndexBatcherTests
{
    private readonly ReadIndexBatcher _reads = new(new Incarnation(8), maxRounds: 1, Complete);

    private static void Complete(List<TaskCompletionSource<ReadIndexAnswer>> waiters, ReadIndexAnswer answer) =>
        waiters.ForEach(waiter => waiter.TrySetResult(answer));

    private static MonotonicTime At(double seconds) => default(MonotonicTime).Plus(TimeSpan.FromSeconds(seconds));

    private Task<ReadIndexAnswer> Read()
    {
        var waiter = new TaskCompletionSource<ReadIndexAnswer>();
        _reads.Add(waiter);
        return waiter.Task;
    }

    [Fact]
    public async Task A_read_that_arrives_while_all_rounds_are_in_flight_joins_the_next()
    {
        var first = Read();
        Assert.True(_reads.TryBegin(At(0), out var one));
        var (second, third) = (Read(), Read());
        Assert.False(_reads.TryBegin(At(0), out _));
        _reads.Answer(one, new ReadIndexAnswer(7, KvError.None));
        Assert.Equal(7UL, (await first).Index);
        Assert.True(_reads.TryBegin(At(0), out var two));
        _reads.Answer(one, new ReadIndexAnswer(8, KvError.None));      // a repeated answer of the round before
        Assert.False(second.IsCompleted);
        _reads.Answer(two, new ReadIndexAnswer(9, KvError.None));
        Assert.Equal((9UL, 9UL), ((await second).Index, (await third).Index));
        Assert.Equal(0, _reads.Count);
    }

    [Fact]
    public async Task Rounds_overlap_up_to_the_limit_and_an_answer_covers_earlier_rounds_but_no_later_one()
    {
        var reads = new ReadIndexBatcher(new Incarnation(8), maxRounds: 3, Complete);
        var (waiters, rounds) = (new List<Task<ReadIndexAnswer>>(), new List<ulong>());
        for (var i = 0; i < 5; i++)
        {
            var waiter = new TaskCompletionSource<ReadIndexAnswer>();
            reads.Add(waiter);
            waiters.Add(waiter.Task);
            if (reads.TryBegin(At(0), out var round))
            {
                rounds.Add(round);
            }
        }

        Assert.Equal(3, rounds.Count);
        reads.Answer(rounds[2] + 1, new ReadIndexAnswer(5, KvError.None));     // no such round has begun
        reads.Answer(rounds[1], new ReadIndexAnswer(7, KvError.None));         // the first round's answer was lost
        Assert.Equal([true, true, false, false, false], waiters.Select(static waiter => waiter.IsCompleted));
        Assert.Equal((7UL, 7UL), ((await waiters[0]).Index, (await waiters[1]).Index));
        Assert.True(reads.TryBegin(At(0), out var last));
        reads.Answer(last, new ReadIndexAnswer(9, KvError.None));
        Assert.Equal([9UL, 9UL, 9UL], (await Task.WhenAll(waiters.Skip(2))).Select(static answer => answer.Index));
    }

    /// <summary>A late answer has an index from before the restart. A read that used it would miss writes acknowledged since.</summary>
    [Fact]
    public async Task An_answer_to_the_previous_run_completes_no_read()
    {
        var before = new ReadIndexBatcher(new Incarnation(7), maxRounds: 1, Complete);
        before.Add(new TaskCompletionSource<ReadIndexAnswer>());
        Assert.True(before.TryBegin(At(0), out var old));
        var read = Read();
        Assert.True(_reads.TryBegin(At(1), out var round));
        _reads.Answer(old, new ReadIndexAnswer(7, KvError.None));
        Assert.False(read.IsCompleted);
        _reads.Answer(round, new ReadIndexAnswer(9, KvError.None));
        Assert.Equal(9UL, (await read).Index);
    }

    [Fact]
    public void A_round_is_retried_after_a_delay_and_not_before()
    {
        Read();
        Assert.True(_reads.TryBegin(At(1), out _));
        Assert.False(_reads.IsOverdue(At(1.4), TimeSpan.FromSeconds(0.5)));
        Assert.True(_reads.IsOverdue(At(1.5), TimeSpan.FromSeconds(0.5)));
        Assert.False(_reads.IsOverdue(At(1.9), TimeSpan.FromSeconds(0.5)));
    }

    [Fact]
    public async Task When_the_leader_is_lost_only_the_reads_sent_to_it_fail()
    {
        var asked = Read();
        _reads.TryBegin(At(0), out _);
        var waiting = Read();
        _reads.LeaderLost();
        Assert.Equal(KvError.LeaderChanged, (await asked).Error);
        Assert.False(waiting.IsCompleted);
        _reads.FailAll(KvError.Stopped);
        Assert.Equal(KvError.Stopped, (await waiting).Error);
    }
}
