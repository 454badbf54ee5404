using Kv.Persistence.Threading;

namespace Kv.Persistence.Tests.Threading;

public sealed class BackgroundExecutorTests
{
    [Fact]
    public async Task Sequential_work_items_reuse_threads()
    {
        var (executor, threads) = (new BackgroundExecutor(), new HashSet<int>());
        for (var i = 0; i < 100; i++)
        {
            threads.Add(await executor.Run("piece", static () => Environment.CurrentManagedThreadId, CancellationToken.None));
        }

        Assert.InRange(threads.Count, 1, 50);
    }

    [Fact]
    public async Task Work_never_waits_for_other_work()
    {
        var executor = new BackgroundExecutor();
        using var all = new Barrier(20);
        await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => executor.Run("meeting", () => all.SignalAndWait()))).WaitAsync(TimeSpan.FromMinutes(1));
        await Assert.ThrowsAsync<IOException>(() => executor.Run("failure", static () => throw new IOException()));
    }
}
