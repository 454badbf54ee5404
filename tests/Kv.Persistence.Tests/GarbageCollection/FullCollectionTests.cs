using Kv.Persistence.GarbageCollection;
using Kv.Persistence.Platform;
using Kv.Testing;

namespace Kv.Persistence.Tests.GarbageCollection;

/// <summary>Runs without other tests, because no collection begins while one of theirs is running.</summary>
[Collection(NoGcScopeTests.Name)]
public sealed class FullCollectionTests : IDisposable
{
    public void Dispose() => ProcessOwner.IsServer = false;

    [Fact]
    [OnlyOn(Systems.Linux)]
    public void An_embedded_member_leaves_the_scheduling_of_its_application_s_threads_alone()
    {
        const int BatchPolicy = 3;
        var policy = -1;
        var batch = new Thread(() =>
        {
            if (OperatingSystem.IsLinux() && LinuxCalls.SetPolicy(0, BatchPolicy, 0) == 0)
            {
                var member = new Thread(static () =>
                {
                    if (OperatingSystem.IsLinux() && LinuxCalls.SetPolicy(0, 0, 0) == 0)
                    {
                        FullCollection.Begin();
                    }
                });
                member.Start();
                member.Join();
                policy = LinuxCalls.GetPolicy(0);
            }
        });

        batch.Start();
        batch.Join();

        Assert.Equal(BatchPolicy, policy);
    }

    [Fact]
    [OnlyOn(Systems.Linux)]
    public void Unreachable_objects_are_collected_and_every_thread_runs_on_all_processors_afterwards()
    {
        ProcessOwner.IsServer = true;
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
