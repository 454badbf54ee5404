using Kv.Actors.Snapshots;
using Kv.Persistence.Checkpoint;
using Xunit;

namespace Kv.Actors.Tests.Snapshots;

/// <summary>
/// Tests the checkpoint schedule: one at a time, by policy or on request. A request completes with a checkpoint that contains the caller's writes.
/// </summary>
public sealed class CheckpointSchedulerTests
{
    private readonly CheckpointScheduler _schedule = new(new CheckpointPolicy(MinLogBytes: 100, LogToState: 0.5, MaxEvents: 10));

    [Theory]
    [InlineData(9, 99, CheckpointPhase.Idle)]
    [InlineData(10, 0, CheckpointPhase.Due)]
    [InlineData(1, 100, CheckpointPhase.Due)]
    public void A_checkpoint_is_due_when_the_log_has_grown_enough(int entries, int bytes, CheckpointPhase phase)
    {
        _schedule.Applied(entries / 2, bytes / 2, stateBytes: 50);
        _schedule.Applied(entries - (entries / 2), bytes - (bytes / 2), stateBytes: 50);
        Assert.Equal(phase, _schedule.Phase);
    }

    [Theory]
    [InlineData(1000, 0, CheckpointPhase.Due)]
    [InlineData(1000, 50, CheckpointPhase.Idle)]               // the load goes on
    [InlineData(150, 0, CheckpointPhase.Idle)]                 // little to gain
    public void A_store_that_is_idle_after_a_load_writes_one_more_checkpoint_to_release_its_log(int loadedBytes, int laterBytes, CheckpointPhase phase)
    {
        _schedule.Applied(1, loadedBytes, stateBytes: 0);
        _schedule.Begin();
        _schedule.End(isStored: true);
        _schedule.Passed(TimeSpan.FromMinutes(1));             // the time of the load
        Assert.Equal(CheckpointPhase.Idle, _schedule.Phase);
        _schedule.Applied(1, laterBytes, stateBytes: 0);
        _schedule.Passed(TimeSpan.FromMinutes(1));
        Assert.Equal(phase, _schedule.Phase);
        if (phase == CheckpointPhase.Due)
        {
            _schedule.Begin();
            _schedule.End(isStored: true);
            _schedule.Passed(TimeSpan.FromMinutes(1));
            Assert.Equal(CheckpointPhase.Idle, _schedule.Phase);
        }
    }

    [Fact]
    public void Entries_applied_during_a_checkpoint_count_for_the_next()
    {
        _schedule.Applied(10, 0, 0);
        _schedule.Begin();
        _schedule.Applied(10, 0, 0);
        Assert.Equal(CheckpointPhase.Writing, _schedule.Phase);
        _schedule.End(isStored: true);
        Assert.Equal(CheckpointPhase.Idle, _schedule.Phase);
        _schedule.Applied(1, 0, 0);
        Assert.Equal(CheckpointPhase.Due, _schedule.Phase);
    }

    /// <summary>A checkpoint that was under way already may lack what the caller has just written.</summary>
    [Fact]
    public async Task A_running_checkpoint_does_not_answer_a_request_for_a_later_state()
    {
        var (first, second) = (new TaskCompletionSource(), new TaskCompletionSource());
        _schedule.Ask(first);
        _schedule.Begin();
        _schedule.Ask(second);
        Assert.Equal(CheckpointPhase.WritingAndDue, _schedule.Phase);
        _schedule.End(isStored: true);
        Assert.Equal((true, false, CheckpointPhase.Due), (first.Task.IsCompletedSuccessfully, second.Task.IsCompleted, _schedule.Phase));
        _schedule.Begin();
        _schedule.End(isStored: false);
        await Assert.ThrowsAsync<IOException>(() => second.Task);
        Assert.Equal(CheckpointPhase.Idle, _schedule.Phase);
    }

    /// <summary>
    /// Regression: after the disk was briefly full, the log grew again by the size of the state, and the request that followed a damaged checkpoint
    /// was forgotten.
    /// </summary>
    [Fact]
    public void A_failed_checkpoint_is_retried_soon_and_then_with_growing_delays()
    {
        const long large = 1_000_000;
        _schedule.Ask();
        foreach (var grown in (long[])[100, 200, 400])
        {
            _schedule.Begin();
            _schedule.End(isStored: false);
            _schedule.Applied(1, grown - 1, large);
            Assert.Equal(CheckpointPhase.Idle, _schedule.Phase);
            _schedule.Applied(1, 1, large);
            Assert.Equal(CheckpointPhase.Due, _schedule.Phase);
        }

        _schedule.Begin();
        _schedule.End(isStored: true);
        _schedule.Applied(1, 1000, large);
        Assert.Equal(CheckpointPhase.Idle, _schedule.Phase);
    }

    [Fact]
    public void A_checkpoint_that_the_files_need_is_due_at_their_time_after_the_end_of_the_last_one()
    {
        var wanted = TimeSpan.FromSeconds(5);
        _schedule.Passed(TimeSpan.FromHours(1));
        Assert.Equal(CheckpointPhase.Idle, _schedule.Phase);
        _schedule.Passed(TimeSpan.Zero, wanted);
        _schedule.Begin();
        _schedule.Passed(TimeSpan.FromHours(1), TimeSpan.Zero);
        Assert.Equal(CheckpointPhase.Writing, _schedule.Phase);
        _schedule.End(isStored: true);
        _schedule.Passed(TimeSpan.FromSeconds(4), wanted);
        Assert.Equal(CheckpointPhase.Idle, _schedule.Phase);
        _schedule.Passed(TimeSpan.FromSeconds(1), wanted);
        Assert.Equal(CheckpointPhase.Due, _schedule.Phase);
    }

    [Fact]
    public void Each_failure_delays_a_checkpoint_that_the_files_need_up_to_eight_minutes()
    {
        _schedule.Ask();
        for (var failures = 1; failures <= 40; failures++)
        {
            _schedule.Begin();
            _schedule.End(isStored: false);
            _schedule.Passed(TimeSpan.FromSeconds(Math.Min(15 * failures, 480) - 1), TimeSpan.Zero);
            Assert.Equal(CheckpointPhase.Idle, _schedule.Phase);
            _schedule.Passed(TimeSpan.FromSeconds(1), TimeSpan.Zero);
        }

        _schedule.Begin();
        _schedule.End(isStored: true);
        _schedule.Passed(TimeSpan.Zero, TimeSpan.Zero);
        Assert.Equal(CheckpointPhase.Due, _schedule.Phase);
    }

    [Fact]
    public void A_compaction_ends_the_wait_after_a_failure()
    {
        _schedule.Ask();
        _schedule.Begin();
        _schedule.End(isStored: false);
        _schedule.Passed(TimeSpan.FromSeconds(1), TimeSpan.Zero);
        Assert.Equal(CheckpointPhase.Idle, _schedule.Phase);
        _schedule.Compacted();
        _schedule.Passed(TimeSpan.Zero, TimeSpan.Zero);
        Assert.Equal(CheckpointPhase.Due, _schedule.Phase);
    }

    [Fact]
    public void A_stopping_node_cancels_waiting_callers()
    {
        var (first, second) = (new TaskCompletionSource(), new TaskCompletionSource());
        _schedule.Ask(first);
        _schedule.Begin();
        _schedule.Ask(second);
        _schedule.Stop();
        Assert.True(first.Task.IsCanceled && second.Task.IsCanceled);
    }

    [Fact]
    public void No_checkpoint_starts_before_it_is_due() => Assert.Throws<InvalidOperationException>(_schedule.Begin);

    [Fact]
    public void A_postponed_checkpoint_is_due_again_after_a_second_and_its_callers_wait_for_that()
    {
        var done = new TaskCompletionSource();
        _schedule.Ask(done);
        _schedule.Begin();
        _schedule.Postpone();
        _schedule.Passed(TimeSpan.FromMilliseconds(900));
        Assert.Equal((CheckpointPhase.Idle, false), (_schedule.Phase, done.Task.IsCompleted));

        _schedule.Passed(TimeSpan.FromMilliseconds(100));
        _schedule.Begin();
        _schedule.End(isStored: true);
        Assert.True(done.Task.IsCompletedSuccessfully);

        _schedule.Passed(TimeSpan.FromMinutes(1));
        Assert.Equal(CheckpointPhase.Idle, _schedule.Phase);
    }
}
