using Akka.Persistence;
using Kv.Persistence.Plugins;
using Kv.Persistence.Tests.Journal;
using Kv.Persistence.Threading;
using Kv.Testing;

namespace Kv.Persistence.Tests.Threading;

public sealed class ReplayThrottleTests
{
    private readonly ReplayThrottle _throttle = new("p", maxBytes: 100);

    [Fact]
    public async Task Reading_waits_for_events_in_flight_and_entries_being_applied()
    {
        _throttle.Wait(1, 101);
        var second = Next(2);
        Assert.False(second.IsCompleted);
        _throttle.HandedOut(10);
        _throttle.Received(1, 10);
        Assert.False(second.IsCompleted);
        _throttle.Applied(10);
        await second.WaitAsync(PatientTestKit.Patience, TestContext.Current.CancellationToken);
    }

    /// <summary>The commit index may be in an event that is not yet read, so waiting for the entries to be applied would deadlock.</summary>
    [Fact]
    public async Task Reading_continues_when_nothing_can_be_applied_without_another_event()
    {
        _throttle.Wait(1, 1000);
        _throttle.Received(1, 10);
        await Next(2).WaitAsync(PatientTestKit.Patience, TestContext.Current.CancellationToken);
        var third = Next(3);
        Assert.False(third.IsCompleted);
        _throttle.End();
        await third.WaitAsync(PatientTestKit.Patience, TestContext.Current.CancellationToken);
    }

    /// <summary>Otherwise a long log is held in memory entirely if applying is slower than reading.</summary>
    [Fact]
    public async Task A_journal_sends_no_more_events_than_may_be_unapplied()
    {
        await using var plugin = new Plugin(new SimDisk(1));
        StorageExtension.For(plugin.System).ReplayThrottle = _throttle;
        var writes = Enumerable.Range(1, 10)
            .Select(IPersistentEnvelope (i) => new AtomicWrite(new Persistent(new string('x', 60), i, "p", "", false, plugin.Probe, "w"))).ToArray();
        plugin.Journal.Tell(new WriteMessages(writes, plugin.Probe, 1), plugin.Probe);
        await plugin.Expect<WriteMessagesSuccessful>();
        for (var i = 1; i <= 10; i++)
        {
            await plugin.Expect<WriteMessageSuccess>();
        }

        plugin.Journal.Tell(new ReplayMessages(1, 10, 10, "p", plugin.Probe), plugin.Probe);
        await plugin.Expect<ReplayedMessage>();
        await plugin.Expect<ReplayedMessage>();
        for (var i = 3; i <= 10; i++)
        {
            var next = plugin.Expect<ReplayedMessage>();
            Assert.False(next.IsCompleted);
            _throttle.Received(i - 2, (ulong)i - 2);
            _throttle.Applied((ulong)i - 2);
            Assert.Equal(i, (await next).Persistent.SequenceNr);
        }

        await plugin.Expect<RecoverySuccess>();
    }

    private Task Next(long number)
    {
        using var begun = new ManualResetEventSlim();
        var next = Task.Factory.StartNew(
            () =>
            {
                begun.Set();
                _throttle.Wait(number, 101);
            },
            TestContext.Current.CancellationToken, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        begun.Wait(TestContext.Current.CancellationToken);
        return next;
    }
}
