using System.Diagnostics;
using Kv.Actors.Mvcc;
using Kv.Gateway.Hosting;
using Kv.Gateway.Http2;
using Kv.Gateway.Tests.Services;
using Kv.Persistence.GarbageCollection;
using Kv.Persistence.Objects;
using Kv.Persistence.Threading;
using Kv.Testing.Pools;
using Xunit;

namespace Kv.Gateway.Tests.Hosting;

/// <summary>Tests which failures stop an embedded member. It runs alone, because the watch sees the exceptions of all threads.</summary>
[Collection(Alone.Name)]
public sealed class OutOfMemoryWatchTests
{
    [Fact]
    public void A_failed_allocation_in_the_member_stops_it_although_it_is_caught()
    {
        var stack = Assert.Single(StopsAfter(FailRentOfMember));
        Assert.Contains(nameof(PooledBuffer), stack?.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void A_failed_allocation_of_the_member_that_an_extension_calls_stops_it()
    {
        var extension = typeof(OutOfMemoryWatchTests).Assembly.GetName().Name;
        var stack = Assert.Single(StopsAfter(static () => GC.KeepAlive(new PackedPlaces(int.MaxValue)), extension));
        Assert.DoesNotContain($"{nameof(OutOfMemoryWatch)}.", stack!.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void A_refused_large_array_does_not_stop_it() => Assert.Empty(StopsAfter(static () => LargeArrays.Allocate(int.MaxValue)));

    [Fact]
    public void A_failed_allocation_in_the_application_does_not_stop_it() => Assert.Empty(StopsAfter(static () => throw new InsufficientMemoryException()));

    [Fact]
    public void A_failed_allocation_in_an_extension_that_the_member_calls_does_not_stop_it() =>
        Assert.Empty(StopsAfter(FailRentOfMember, extension: typeof(PoolCheck).Assembly.GetName().Name));

    [Fact]
    public void An_extension_s_failure_that_the_member_awaits_does_not_stop_it() =>
        Assert.Empty(StopsAfter(AwaitFailureInMember, extension: typeof(OutOfMemoryWatchTests).Assembly.GetName().Name));

    private static void AwaitFailureInMember()
    {
        var calls = new ObjectCalls(BackgroundExecutor.Threads, TimeProvider.System, ServiceHost.Patience);
        var running = calls.RunAsync<int>(
            "test", static _ => throw new InsufficientMemoryException(), static failure => ObjectFailure.Permanent(failure.Message), CancellationToken.None);
        running.GetAwaiter().GetResult();
    }

    private static void FailRentOfMember()
    {
        new PoolCheck(failingRent: 1).Enter();
        using var buffer = new PooledBuffer();
        buffer.Write([1]);
    }

    private static List<StackTrace?> StopsAfter(Action fail, string? extension = null)
    {
        List<StackTrace?> stops = [];
        using (var watch = OutOfMemoryWatch.OfEmbeddedMember("a test", stops.Add))
        {
            watch.ExtensionAssemblies = extension is null ? [] : [extension];
            Exception? failure = null;
            var thread = new Thread(() => failure = Record.Exception(fail));       // this thread's stack may still have frames of an earlier test's server
            thread.Start();
            thread.Join();
            Assert.IsAssignableFrom<OutOfMemoryException>(failure);
        }

        return stops;
    }
}
