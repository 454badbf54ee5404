using Kv.Actors.Model;

namespace Kv.Actors.Raft;

/// <summary>Writes protobuf's wire format into an array of exactly the right size, which the same calls compute first.</summary>
/// <remarks>
/// A field is a tag (number × 8 + wire type) and a value; fields at their default are left out. Wire types used here: 0 varint,
/// 2 length and bytes. All field numbers are below 16, or below 32 for a message's body, so a tag takes one or two bytes.
/// </remarks>
internal ref struct ProtoWriter(Span<byte> destination)
{
    private readonly Span<byte> _destination = destination;

    /// <summary>Number of bytes written.</summary>
    public int Position { get; private set; }

    /// <summary>Size of a number field.</summary>
    public static int Size(int field, ulong value) => value == 0 ? 0 : KvWire.VarintSize((ulong)field << 3) + KvWire.VarintSize(value);

    /// <summary>Size of a bytes field, which is left out when empty.</summary>
    public static int Size(int field, ReadOnlySpan<byte> value) => value.IsEmpty ? 0 : NestedSize(field, value.Length);

    /// <summary>Size of a nested message, which is always written.</summary>
    public static int NestedSize(int field, int length) => KvWire.VarintSize((ulong)field << 3) + KvWire.VarintSize((ulong)length) + length;

    public void Number(int field, ulong value)
    {
        if (value == 0)
        {
            return;
        }

        Varint((ulong)field << 3);
        Varint(value);
    }

    public void Flag(int field, bool value) => Number(field, value ? 1UL : 0);

    public void Bytes(int field, ReadOnlySpan<byte> value)
    {
        if (value.IsEmpty)
        {
            return;
        }

        Nested(field, value.Length);
        value.CopyTo(_destination[Position..]);
        Position += value.Length;
    }

    /// <summary>Begins a nested message of a known length; its fields follow.</summary>
    public void Nested(int field, int length)
    {
        Varint(((ulong)field << 3) | 2);
        Varint((ulong)length);
    }

    public void Varint(ulong value) => Position = KvWire.WriteVarint(_destination, Position, value);
}
