using Kv.Persistence.GarbageCollection;
using Kv.Testing;

namespace Kv.Persistence.Tests.GarbageCollection;

/// <summary>Runs without other tests, because no collection begins while one of theirs is running.</summary>
[Collection(NoGcScopeTests.Name)]
public class FullCollectionTests
{
    [Fact]
    [OnlyOn(Systems.Linux)]
    public void Unreachable_objects_are_collected_and_every_thread_runs_on_all_processors_afterwards()
    {
        GC.Collect();                                          // waits for a background collection of earlier tests
        var before = ReadProcessors("/proc/self");
        var collections = GC.CollectionCount(GC.MaxGeneration);

        FullCollection.Begin();

        Assert.True(GC.CollectionCount(GC.MaxGeneration) > collections);
        Assert.All(Directory.EnumerateDirectories("/proc/self/task"), thread => Assert.Equal(before, ReadProcessors(thread) ?? before));
    }

    /// <summary>Reads on which processors a thread may run; null when it has ended.</summary>
    private static string? ReadProcessors(string thread)
    {
        try
        {
            return File.ReadLines($"{thread}/status").Single(static line => line.StartsWith("Cpus_allowed:", StringComparison.Ordinal));
        }
        catch (IOException)
        {
            return null;
        }
    }
}
