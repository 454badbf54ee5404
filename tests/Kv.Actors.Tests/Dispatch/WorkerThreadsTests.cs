using Akka.Dispatch;
using Kv.Actors.Dispatch;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Dispatch;

/// <summary>Tests the threads of actors in an Akka cluster.</summary>
public sealed class WorkerThreadsTests
{
    [Fact]
    public async Task Work_continues_when_every_thread_is_blocked()
    {
        var threads = new WorkerThreads("test");
        var unblock = new ManualResetEventSlim();
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        for (var i = 0; i < 2 * Environment.ProcessorCount; i++)
        {
            threads.Execute(new ActionRunnable(unblock.Wait));
        }

        threads.Execute(new ActionRunnable(done.SetResult));
        await done.Task.WaitAsync(PatientTestKit.Patience);
        unblock.Set();
        threads.Shutdown();
    }

    [Fact]
    public async Task Work_that_was_queued_is_done_before_the_threads_end()
    {
        var threads = new WorkerThreads("test");
        var (count, last) = (0, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        for (var i = 0; i < 10_000; i++)
        {
            threads.Execute(new ActionRunnable(() =>
            {
                if (Interlocked.Increment(ref count) == 10_000)
                {
                    last.SetResult();
                }
            }));
        }

        threads.Shutdown();
        await last.Task.WaitAsync(PatientTestKit.Patience);
    }
}
