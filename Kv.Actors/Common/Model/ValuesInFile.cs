using Kv.Persistence.Io;

namespace Kv.Actors.Model;

/// <summary>Leaves the values of a state that is being loaded in its file.</summary>
/// <param name="values">The file.</param>
internal sealed class ValuesInFile(ValueFile values) : IValueKeeper
{
    /// <summary>Offset in the file of the message that is read next.</summary>
    public long MessageOffset { get; set; }

    /// <inheritdoc/>
    public ValuePlace Keep(ReadOnlySpan<byte> message, int at, int length) => length == 0
        ? new ValuePlace(Array.Empty<byte>(), 0, 0)
        : values.PlaceOf(MessageOffset + at, length, Crc32C.Compute(message.Slice(at, length)));
}
