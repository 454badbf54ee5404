using System.Globalization;
using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using Kv.Actors.Dispatch;
using Kv.Actors.Node;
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
    public async Task The_threads_have_a_low_priority_with_the_server_s_setting()
    {
        var config = ConfigurationFactory.ParseString($"akka.actor.default-dispatcher.executor = \"{typeof(WorkerThreadsConfigurator).FullName}, Kv.Actors\"");
        using var system = ActorSystem.Create("low", config.WithFallback(WorkerThreadsConfigurator.LowPriority));
        var nice = new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously);
        system.Dispatchers.DefaultGlobalDispatcher.Schedule(() => nice.SetResult(OperatingSystem.IsLinux()
            ? int.Parse(File.ReadAllText("/proc/thread-self/stat").Split(") ")[^1].Split(' ')[16], CultureInfo.InvariantCulture)
            : 10));
        Assert.InRange(await nice.Task.WaitAsync(PatientTestKit.Patience), 10, 19);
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
