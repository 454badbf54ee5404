using System.Buffers;

namespace Kv.Persistence.GarbageCollection;

/// <summary>Allocates the arrays for large records and values, whose allocation must not fail while the heap has room.</summary>
/// <remarks>
/// Free regions count against the heap limit until they are returned to the operating system. The workstation collector of .NET 10 returns them only
/// gradually, even before it throws <see cref="OutOfMemoryException"/>. Many short-lived large arrays can so exhaust a small heap that is two thirds empty.
/// </remarks>
internal static class LargeArrays
{
    /// <summary>Returns an array with undefined contents.</summary>
    /// <exception cref="OutOfMemoryException">The heap has no room even without its free regions.</exception>
    public static byte[] Allocate(int length) => Allocate(length, static bytes => GC.AllocateUninitializedArray<byte>(bytes), ReleaseFreeRegions);

    /// <summary>Returns an array with a copy of the bytes.</summary>
    public static byte[] CopyOf(ReadOnlySpan<byte> bytes)
    {
        var copy = Allocate(bytes.Length);
        bytes.CopyTo(copy);
        return copy;
    }

    /// <summary>Returns an array with a copy of the bytes.</summary>
    public static byte[] CopyOf(in ReadOnlySequence<byte> bytes)
    {
        var copy = Allocate(checked((int)bytes.Length));
        bytes.CopyTo(copy);
        return copy;
    }

    /// <summary>Returns a cleared array, such as one with an element for each key of a range.</summary>
    public static T[] Of<T>(long length) => Allocate(length, static count => new T[count]);

    /// <summary>Like <see cref="Array.Resize"/>.</summary>
    public static void Resize(ref byte[] array, int length)
    {
        var resized = Allocate(length, static bytes => new byte[bytes]);
        array.AsSpan(0, Math.Min(array.Length, length)).CopyTo(resized);
        array = resized;
    }

    /// <summary>Runs a function that allocates large arrays. It must have no other effect, because it may run twice.</summary>
    public static TResult Allocate<TState, TResult>(TState state, Func<TState, TResult> allocate) => Allocate(state, allocate, ReleaseFreeRegions);

    /// <summary>Allocates from a given heap, and tries once more after that has released its free memory.</summary>
    internal static TResult Allocate<TState, TResult>(TState state, Func<TState, TResult> allocate, Action release)
    {
        try
        {
            return allocate(state);
        }
        catch (OutOfMemoryException)
        {
            release();
            return allocate(state);
        }
    }

    /// <summary>Compacts the heap and returns its free memory to the operating system. It pauses the process.</summary>
    public static void ReleaseFreeRegions() => GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
}
