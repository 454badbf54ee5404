namespace Kv.Actors.Model;

/// <summary>The location of a value's bytes.</summary>
/// <param name="Holder">An array of bytes, or the <see cref="ValueFile.Holder"/> of a file.</param>
/// <param name="Offset">Where the value begins in it.</param>
/// <param name="Length">Bytes of the value.</param>
/// <param name="Checksum">CRC-32C of the value, for one in a file.</param>
internal readonly record struct ValuePlace(object Holder, long Offset, int Length, uint Checksum = 0);

/// <summary>A file that holds values, which are read on demand. Safe for any number of readers.</summary>
internal abstract class ValueFile
{
    /// <summary>Creates it.</summary>
    protected ValueFile() => Holder[0] = this;

    /// <summary>The file, in an array of one.</summary>
    /// <remarks>
    /// A pinned array is in the old generation from the start. With a young object, the next collection would have to scan a million old versions that have
    /// begun to refer to it, which pauses the process for a quarter of a second.
    /// </remarks>
    internal ValueFile[] Holder { get; } = GC.AllocateArray<ValueFile>(1, pinned: true);

    /// <summary>The path by which the file was opened; it may be gone by now.</summary>
    internal abstract string Path { get; }

    /// <summary>Reads a value that fills <paramref name="target"/>.</summary>
    /// <param name="target">Receives the value.</param>
    /// <param name="offset">Where it begins in the file.</param>
    /// <param name="checksum">Its CRC-32C.</param>
    /// <exception cref="IOException">The disk fails, or the checksum does not match.</exception>
    internal abstract void Read(Span<byte> target, long offset, uint checksum);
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
