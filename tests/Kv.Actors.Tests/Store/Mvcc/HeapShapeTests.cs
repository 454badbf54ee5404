using System.Buffers.Binary;
using System.Runtime;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Actors.Tests.Mvcc;

/// <summary>Tests how the garbage collector lays out the tree.</summary>
/// <remarks>
/// The collector reports only on the whole heap, and adapts its budgets to all earlier allocations. The test therefore runs itself again in a new process.
/// Its collection takes no slot, so that process never waits for one.
/// </remarks>
[CollectionDefinition(nameof(HeapShapeTests), DisableParallelization = true)]
[Collection(nameof(HeapShapeTests))]
[SystemTier(Suite.Operations)]
public sealed class HeapShapeTests
{
    private const int Keys = 300_000, RequestBytes = 4000;
    private const int MaxHoleBytesPerKey = 120;                // with the tree's arrays on the pinned object heap, there would be 150
    private const string ChildVariable = "KV_HEAP_SHAPE_CHILD";

    /// <summary>The default follows the processor's cache. With a large cache there are so few collections that the result depends on their timing.</summary>
    private const string YoungBytesInHex = "400000";

    /// <summary>Each put into a large tree replaces a leaf in the old generation. The collector never moves the objects around such holes.</summary>
    [Fact]
    public async Task Scattered_puts_leave_few_holes_in_memory()
    {
        if (Environment.GetEnvironmentVariable(ChildVariable) is null)
        {
            var test = $"{typeof(HeapShapeTests).FullName}.{nameof(Scattered_puts_leave_few_holes_in_memory)}";
            var child = await Command.RunAsync(
                "dotnet", [typeof(HeapShapeTests).Assembly.Location, "-noColor", "-method", test],
                variables: new Dictionary<string, string>
                {
                    [ChildVariable] = "1",
                    ["DOTNET_GCgen0size"] = YoungBytesInHex,
                    ["DOTNET_gcConcurrent"] = "1",             // as in the server; this project turns it off
                },
                limit: TimeSpan.FromMinutes(10));
            Assert.Contains("Total: 1, Errors: 0, Failed: 0, Skipped: 0, Not Run: 0", child.Succeeded(), StringComparison.Ordinal);
            return;
        }

        // The collector would otherwise compact a heap with many holes at a moment of its own choice, and leave nothing to measure.
        GCSettings.LatencyMode = GCLatencyMode.SustainedLowLatency;
        Assert.InRange(HolesAfterPuts() / Keys, 0, MaxHoleBytesPerKey);
    }

    private static long HolesAfterPuts()
    {
        GC.Collect(2, GCCollectionMode.Forced, blocking: true, compacting: true);      // removes the holes of the process's start
        var tree = new KeyTree();
        for (var i = 1; i <= Keys; i++)
        {
            var key = new byte[16];
            BinaryPrimitives.WriteUInt64BigEndian(key, (ulong)i * 0x9E3779B97F4A7C15);
            tree.Open(key);
            tree.Insert(KeyVersion.Tombstone(key, new Revision(i, 0)), live: true);
            tree.Seal();
            GC.KeepAlive(new byte[RequestBytes]);              // the garbage of a request sets the pace of the collector
        }

        var before = GC.GetGCMemoryInfo(GCKind.Background).Index;
        GC.Collect(2, GCCollectionMode.Forced, blocking: false);
        Assert.True(SpinWait.SpinUntil(() => GC.GetGCMemoryInfo(GCKind.Background).Index > before, PatientTestKit.Patience));
        GC.KeepAlive(tree);

        const int Old = 2, Pinned = 4;
        var generations = GC.GetGCMemoryInfo(GCKind.Background).GenerationInfo;
        return generations[Old].FragmentationAfterBytes + generations[Pinned].FragmentationAfterBytes;
    }
}
