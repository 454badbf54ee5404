namespace Kv.Persistence.GarbageCollection;

/// <summary>Starts full garbage collections that run in the background instead of pausing the process.</summary>
public static class FullCollection
{
    /// <summary>Returns the index of the last full collection that has ended, and the bytes that it found alive.</summary>
    internal static (long Number, long LiveBytes) FindLast()
    {
        var blocking = GC.GetGCMemoryInfo(GCKind.FullBlocking);
        var background = GC.GetGCMemoryInfo(GCKind.Background);
        var last = blocking.Index > background.Index ? blocking : background;
        return (last.Index, last.PromotedBytes);
    }

    /// <summary>Starts a collection, unless one is running. Returns within milliseconds.</summary>
    public static void Begin() => GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false);
}
