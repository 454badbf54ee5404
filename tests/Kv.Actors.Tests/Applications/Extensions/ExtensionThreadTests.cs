using Kv.Actors.Extensions;
using Kv.Actors.Model;
using Xunit;

namespace Kv.Actors.Tests.Extensions;

public class ExtensionThreadTests
{
    private static MonotonicTime At(int seconds) => default(MonotonicTime).Plus(TimeSpan.FromSeconds(seconds));

    [Fact]
    public void An_unresponsive_thread_causes_warnings_at_growing_intervals()
    {
        var thread = new ExtensionThread();
        var warned = new List<int>();
        Action? answer = null;
        for (var now = 0; now <= 100; now += 5)
        {
            if (thread.Check(At(now)) is { } blocked)
            {
                Assert.Equal(now, blocked.TotalSeconds);
                warned.Add(now);
            }

            answer ??= thread.TryAsk(At(now));
        }

        Assert.Equal([10, 20, 40, 80], warned);
        Assert.Equal(TimeSpan.FromSeconds(100), thread.Blocked);
        answer!();
        Assert.True(thread.AllocatedBytes > 0);
        Assert.Null(thread.Check(At(105)));
        Assert.Equal(TimeSpan.Zero, thread.Blocked);
        Assert.NotNull(thread.TryAsk(At(105)));
        Assert.NotNull(thread.Check(At(115)));
    }
}
