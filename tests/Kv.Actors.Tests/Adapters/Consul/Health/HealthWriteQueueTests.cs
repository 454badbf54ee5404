using Kv.Actors.Adapters.Consul.Health;
using Xunit;

namespace Kv.Actors.Tests.Adapters.Consul.Health;

/// <summary>Tests that pending writes are bounded, ordered and not lost.</summary>
public sealed class HealthWriteQueueTests
{
    private readonly HealthWriteQueue _queue = new(maxRunning: 2);

    [Fact]
    public void Only_the_newest_write_of_a_key_waits_and_it_starts_after_the_running_one()
    {
        _queue.Add(Write("a", "0"));
        var running = Next()!;
        for (var i = 1; i <= 100; i++)
        {
            _queue.Add(Write("a", $"{i}"));
        }

        Assert.Null(Next());
        _queue.Finish(running, retries: true);
        Assert.Equal(Write("a", "100"), Next());
        _queue.Finish(Write("a", "100"), retries: false);
        Assert.Null(Next());
    }

    [Fact]
    public void A_failed_write_is_retried_after_the_writes_that_waited_for_a_slot()
    {
        HealthWrite[] writes = [Write("a"), Write("b"), Write("c")];
        Array.ForEach(writes, _queue.Add);
        Assert.Equal((writes[0], writes[1], null), (Next(), Next(), Next()));
        _queue.Finish(writes[0], retries: true);
        _queue.Finish(writes[1], retries: false);
        Assert.Equal((writes[2], writes[0], null), (Next(), Next(), Next()));
    }

    private static HealthWrite.StoreResult Write(string check, string output = "") => new("consul/node/n/", check, new CallResult("passing", output));

    private HealthWrite? Next() => _queue.TryStart(out var write) ? write : null;
}
