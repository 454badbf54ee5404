using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Replication;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Actors.Tests.Replication;

public sealed class CompactionRunTests
{
    private readonly FakeTimeProvider _clock = new();
    private readonly NodeMetrics _metrics = new(new MetricsRegistry());

    [Fact]
    public void It_takes_steps_until_all_records_are_gone_and_publishes_after_each()
    {
        var store = new MvccStore();
        for (var i = 0; i < 100; i++)
        {
            var txn = store.BeginTxn();
            txn.Put("k"u8.ToArray(), new byte[1], LeaseId.None);
            txn.End();
        }

        Assert.Equal(KvError.None, store.Compact(store.CurrentRevision));
        var run = new CompactionRun(stepRecords: 10, _clock, _metrics);
        Assert.True(run.TryBegin());
        Assert.False(run.TryBegin());
        var (steps, published) = (1, 0);
        while (run.Step(store, () => published++))
        {
            _clock.Advance(TimeSpan.FromMilliseconds(7));
            steps++;
        }

        Assert.True(steps > 1, $"{steps} steps");
        Assert.Equal((steps, false, 1L, 99L), (published, run.IsRunning, store.Stats.Records, _metrics.CompactedKeys.Value));
        Assert.Equal(_clock.GetUtcNow().ToUnixTimeSeconds(), _metrics.LastCompaction.Value);
        Assert.True(run.TryBegin());
    }

    [Fact]
    public void Its_waiters_are_handed_over_once()
    {
        var run = new CompactionRun(stepRecords: 10, _clock, _metrics);
        var proposal = new Proposal<CompactionResponse>(new InternalRaftRequest(), default);
        run.AnswerAtEnd(proposal);
        Assert.Same(proposal, Assert.Single(run.TakeWaiting()));
        Assert.Empty(run.TakeWaiting());
    }
}
