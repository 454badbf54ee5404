using System.Runtime.CompilerServices;

namespace Kv.Actors.Model;

/// <summary>The location of a value's bytes.</summary>
/// <param name="Holder">An array of bytes, or a window of a file (<see cref="ValueFile.PlaceOf"/>).</param>
/// <param name="Offset">Where the value begins in the array or the file.</param>
/// <param name="Length">Bytes of the value.</param>
/// <param name="Checksum">CRC-32C of the value, for one in a file.</param>
internal readonly record struct ValuePlace(object Holder, long Offset, int Length, uint Checksum = 0)
{
    /// <summary>The offset of the value in the array or the window.</summary>
    public int OffsetInHolder => checked((int)(Offset - StartOf(Holder)));

    /// <summary>Returns the offset at which an array or a window begins.</summary>
    public static long StartOf(object holder) => holder.GetType() == typeof(byte[]) ? 0 : ValueFile.StartOf(Unsafe.As<ValueFile[]>(holder));
}

/// <summary>A file that holds values, which are read on demand. Safe for any number of readers.</summary>
internal abstract class ValueFile
{
    private const int WindowBits = 30;

    private readonly Lock _lock = new();
    private volatile ValueFile[][] _windows = [];

    /// <summary>The path by which the file was opened; it may be gone by now.</summary>
    internal abstract string Path { get; }

    /// <summary>The blocks that lists have recently read from.</summary>
    internal ListedBlocks Listed { get; } = new();

    /// <summary>Offset in the file at which a window begins.</summary>
    internal static long StartOf(ValueFile[] window) => (long)(window.Length - 1) << WindowBits;

    /// <summary>Returns the place of a value in this file. Thread-safe.</summary>
    /// <remarks>
    /// Its holder stands for the window of 1 GiB in which the value begins, so that a version needs only 32 bits for the offset. Window n is an array of n + 1
    /// elements, the first of which is the file. It is an array because a pinned array is in the old generation from the start. With a young object, the next
    /// collection would have to scan a million old versions that have begun to refer to it, which pauses the process for a quarter of a second.
    /// </remarks>
    /// <param name="offset">Where the value begins in the file.</param>
    /// <param name="length">Bytes of the value.</param>
    /// <param name="checksum">Its CRC-32C.</param>
    internal ValuePlace PlaceOf(long offset, int length, uint checksum)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        var (windows, number) = (_windows, checked((int)(offset >> WindowBits)));
        return new ValuePlace(number < windows.Length ? windows[number] : AddWindows(number), offset, length, checksum);
    }

    /// <summary>Reads a value that fills <paramref name="target"/>.</summary>
    /// <param name="target">Receives the value.</param>
    /// <param name="offset">Where it begins in the file.</param>
    /// <param name="checksum">Its CRC-32C.</param>
    /// <exception cref="IOException">The disk fails, or the checksum does not match.</exception>
    internal abstract void Read(Span<byte> target, long offset, uint checksum);

    /// <summary>Reads the value of a version, which fills <paramref name="target"/>. Errors are those of <see cref="Read"/>.</summary>
    /// <param name="supersededAt">See <see cref="KeyVersion.TryReadValue"/>.</param>
    internal virtual void ReadValueOf(KeyVersion version, Span<byte> target, long offset, long? supersededAt) => Read(target, offset, version.Checksum);

    /// <summary>Whether the value of a version in this file is known to be lost. It reads nothing.</summary>
    internal virtual bool HasLost(KeyVersion version) => false;

    /// <summary>Asks whether a value with the length and checksum of a version's lost value may count as equal to it. Only a salvage agrees.</summary>
    internal virtual bool TryAssumeEqual(KeyVersion version) => false;

    /// <summary>Reads a part of the file into the page cache.</summary>
    internal virtual void Prefetch(long offset, int bytes)
    {
        // Only a file on a disk has a cache.
    }

    private ValueFile[] AddWindows(int last)
    {
        lock (_lock)
        {
            while (_windows.Length <= last)
            {
                var window = GC.AllocateArray<ValueFile>(_windows.Length + 1, pinned: true);
                window[0] = this;
                _windows = [.. _windows, window];
            }

            return _windows[last];
        }
    }
}

/// <summary>Keeps the values of records that are being loaded.</summary>
internal interface IValueKeeper
{
    /// <summary>Keeps a value.</summary>
    /// <param name="message">The record's message, valid during the call.</param>
    /// <param name="at">Where the value begins in it.</param>
    /// <param name="length">Bytes of the value.</param>
    ValuePlace Keep(ReadOnlySpan<byte> message, int at, int length);
}

/// <summary>Keeps values outside memory.</summary>
internal interface IValueOverflow
{
    /// <summary>Writes a value to a file.</summary>
    /// <param name="checksum">Its CRC-32C.</param>
    /// <returns>Null if the disk is full or failing; the value then stays in memory.</returns>
    ValuePlace? TryAdd(ReadOnlySpan<byte> value, uint checksum);
}
