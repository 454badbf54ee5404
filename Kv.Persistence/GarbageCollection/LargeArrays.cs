using System.Buffers;
using System.Diagnostics.CodeAnalysis;

namespace Kv.Persistence.GarbageCollection;

/// <summary>Allocates the arrays for large records and values, whose allocation must not fail while the heap has room.</summary>
/// <remarks>
/// Free regions count against the heap limit until they are returned to the operating system. The workstation collector returns them only
/// gradually, even before it throws <see cref="OutOfMemoryException"/>. Many short-lived large arrays can so exhaust a small heap that is two thirds empty.
/// </remarks>
internal static class LargeArrays
{
    [ThreadStatic]
    private static bool t_isTrying;

    /// <summary>Whether an exception that the calling thread is throwing is a lack of memory for which no code is prepared.</summary>
    public static bool IsUnplanned(Exception thrown) => thrown is OutOfMemoryException and not ArrayRefusedException && !t_isTrying;

    /// <summary>Returns an array with undefined contents.</summary>
    /// <exception cref="ArrayRefusedException">The heap has no room even without its free regions.</exception>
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
    public static void Resize<T>(ref T[] array, int length)
    {
        var resized = Of<T>(length);
        array.AsSpan(0, Math.Min(array.Length, length)).CopyTo(resized);
        array = resized;
    }

    /// <summary>Runs a function that allocates large arrays. It must have no other effect, because it may run twice.</summary>
    public static TResult Allocate<TState, TResult>(TState state, Func<TState, TResult> allocate) => Allocate(state, allocate, ReleaseFreeRegions);

    /// <summary>Allocates from a given heap, and tries once more after that has released its free memory.</summary>
    internal static TResult Allocate<TState, TResult>(TState state, Func<TState, TResult> allocate, Action release)
    {
        if (TryAllocate(state, allocate, out var allocated))
        {
            return allocated;
        }

        release();
        return TryAllocate(state, allocate, out allocated) ? allocated : throw new ArrayRefusedException();
    }

    /// <summary>Runs a function that only allocates; false if the heap has no room for it.</summary>
    public static bool TryAllocate<TState, TResult>(TState state, Func<TState, TResult> allocate, [MaybeNullWhen(false)] out TResult allocated)
    {
        var wasTrying = t_isTrying;
        t_isTrying = true;
        try
        {
            allocated = allocate(state);
            return true;
        }
        catch (OutOfMemoryException)
        {
            allocated = default;
            return false;
        }
        finally
        {
            t_isTrying = wasTrying;
        }
    }

    /// <summary>Compacts the heap and returns its free memory to the operating system. It pauses the process.</summary>
    public static void ReleaseFreeRegions() => GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
}
