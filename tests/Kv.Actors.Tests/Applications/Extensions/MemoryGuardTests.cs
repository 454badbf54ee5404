using Kv.Actors.Extensions;
using Xunit;

namespace Kv.Actors.Tests.Extensions;

public class MemoryGuardTests
{
    private readonly MemoryGuard _guard;
    private long _used, _live, _asked, _done;

    public MemoryGuardTests() => _guard = new MemoryGuard(800, () => _used, () => (_done, _live), () => _asked++);

    [Fact]
    public void The_extension_that_allocated_most_is_stopped_when_a_collection_shows_that_memory_is_short()
    {
        (string, long)[] running = [("small", 10), ("greedy", 500), ("busy", 400)];
        _used = 799;
        Assert.Null(_guard.Check(running));
        Assert.Equal(0, _asked);
        _used = 800;
        Assert.Null(_guard.Check(running));
        Assert.Equal(1, _asked);
        Assert.Null(_guard.Check(running));                    // the collection is under way
        (_done, _live) = (1, 800);
        Assert.Equal("greedy", _guard.Check(running));
        Assert.Null(_guard.Check(running));                    // the next collection shows how much that freed
        Assert.Equal(2, _asked);
    }

    [Fact]
    public void Garbage_is_blamed_on_no_extension_and_a_healthy_heap_is_left_alone_until_it_grows()
    {
        (string, long)[] running = [("busy", 10_000)];
        _used = 900;
        Assert.Null(_guard.Check(running));
        (_done, _live) = (1, 790);
        Assert.Null(_guard.Check(running));
        _used = 889;
        Assert.Null(_guard.Check(running));
        Assert.Equal(1, _asked);
        _used = 890;
        Assert.Null(_guard.Check(running));
        Assert.Equal(2, _asked);
    }

    [Fact]
    public void Extensions_that_have_allocated_little_are_not_held_responsible()
    {
        (_used, _live) = (900, 900);
        Assert.Null(_guard.Check<string>([("small", 99)]));
        Assert.Null(_guard.Check<string>([]));
        Assert.Equal(0, _asked);
    }
}
