using System.Collections.Concurrent;
using Akka.Dispatch;
using Kv.Actors.Dispatch;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Dispatch;

public sealed class SingleThreadExecutorTests
{
    [Fact]
    public async Task Turns_run_one_at_a_time_in_order_on_one_thread_until_it_is_shut_down()
    {
        const int Senders = 4, Turns = 5000;
        var executor = new SingleThreadExecutor("test");
        var (seen, threads, running, mistakes) = (new int[Senders], new HashSet<int>(), 0, 0);
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await Task.WhenAll(Enumerable.Range(0, Senders).Select(sender => Task.Run(() =>
        {
            for (var turn = 1; turn <= Turns; turn++)
            {
                var number = turn;
                executor.Execute(new Turn(() =>
                {
                    mistakes += Interlocked.Increment(ref running) == 1 ? 0 : 1;
                    threads.Add(Environment.CurrentManagedThreadId);
                    mistakes += ++seen[sender] == number ? 0 : 1;
                    Interlocked.Decrement(ref running);
                    if (seen.All(static count => count == Turns))
                    {
                        done.SetResult();
                    }
                }));
            }
        })));
        await done.Task.WaitAsync(PatientTestKit.Patience);
        Assert.Single(threads);
        Assert.Equal(0, mistakes);
        var last = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        executor.Execute(new Turn(last.SetResult));
        executor.Shutdown();
        await last.Task.WaitAsync(PatientTestKit.Patience);
    }

    [Fact]
    public async Task Long_turns_do_not_hold_up_the_others_and_their_threads_end_with_them()
    {
        var executor = new SingleThreadExecutor("test", maxTurn: TimeSpan.FromMilliseconds(5));
        var release = new TaskCompletionSource();
        var blocked = new ConcurrentQueue<Thread>();
        var last = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        for (var i = 0; i < 2; i++)
        {
            executor.Execute(new Turn(() =>
            {
                blocked.Enqueue(Thread.CurrentThread);
                release.Task.Wait();
            }));
        }

        executor.Execute(new Turn(last.SetResult));
        await last.Task.WaitAsync(PatientTestKit.Patience);

        release.SetResult();
        await Eventually.HoldsAsync(() => blocked.Count(static thread => !thread.IsAlive) == 2);
        var later = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        executor.Execute(new Turn(later.SetResult));
        await later.Task.WaitAsync(PatientTestKit.Patience);
        executor.Shutdown();
    }

    private sealed class Turn(Action action) : IRunnable
    {
        public void Run() => action();

        public void Execute() => action();
    }
}
