using Kv.Actors.Protos.Mvccpb;
using Kv.Client.Locks;
using Xunit;

namespace Kv.Client.Tests.Locks;

public sealed class LockQueueRuleTests
{
    [Fact]
    public void A_lock_waits_for_its_predecessor() => Assert.Equal(["in", "l/a", "l/b"], Blockers(LockQueueRule.Exclusive, "l/a", "l/b", "l/c"));

    [Fact]
    public void A_semaphore_admits_up_to_its_limit_and_then_waits_for_any_predecessor() =>
        Assert.Equal(["in", "in", "[l/, l0)"], Blockers(LockQueueRule.Exclusive with { Places = 2 }, "l/a", "l/b", "l/c"));

    [Fact]
    public void Readers_wait_for_the_last_preceding_writer_and_writers_for_all_predecessors()
    {
        string[] queue = ["l/read/a", "l/read/b", "l/write/c", "l/read/d", "l/read/e"];
        Assert.Equal(["in", "in", "in", "l/write/c", "l/write/c"], Blockers(LockQueueRule.Reader, queue));
        Assert.Equal(["in", "l/read/a", "l/read/b", "l/write/c", "l/read/d"], Blockers(LockQueueRule.Writer, queue));
    }

    /// <summary>For each key of a queue, returns the keys that it would wait for under the rule, or "in" if it holds the lock.</summary>
    private static string[] Blockers(LockQueueRule rule, params string[] keys)
    {
        var queue = keys.Select(static (key, i) => new KvEntry(new KeyValue { Key = ((KvBytes)key).ToProto(), CreateRevision = i + 1 })).ToList();
        return [.. queue.Select(entry => rule.Blocker("l/", queue, entry.CreateRevision)?.ToString() ?? "in")];
    }
}
