namespace Kv.Actors.Raft;

/// <summary>Reads protobuf's wire format field by field; byte fields are views of the input.</summary>
internal ref struct ProtoReader(ReadOnlyMemory<byte> source)
{
    private readonly ReadOnlyMemory<byte> _source = source;
    private readonly ReadOnlySpan<byte> _span = source.Span;
    private int _position;
    private int _wireType;

    /// <summary>Wire type of the current field: 0 to 5, or 6 and 7, which protobuf does not have.</summary>
    public readonly int WireType => _wireType;

    /// <summary>Whether the current field has a length and bytes.</summary>
    public readonly bool HasBytes => _wireType == 2;

    /// <summary>The bytes that have not been read.</summary>
    public readonly ReadOnlyMemory<byte> Rest => _source[_position..];

    /// <summary>Moves to the next field.</summary>
    /// <returns>The field's number, or 0 at the end.</returns>
    public int NextField()
    {
        if (_position == _span.Length)
        {
            return 0;
        }

        var tag = Varint();
        _wireType = (int)(tag & 7);
        var field = tag >> 3;
        if (field is 0 or > int.MaxValue >> 3)
        {
            throw Bad($"field number {field}");
        }

        return (int)field;
    }

    /// <summary>The current field as a number.</summary>
    public ulong Number()
    {
        if (_wireType != 0)
        {
            throw Bad($"expected a number, found wire type {_wireType}");
        }

        return Varint();
    }

    public bool Flag() => Number() != 0;

    /// <summary>The current field's bytes, not copied.</summary>
    public ReadOnlyMemory<byte> Bytes()
    {
        if (_wireType != 2)
        {
            throw Bad($"expected bytes, found wire type {_wireType}");
        }

        var length = Varint();
        if (length > (ulong)(_span.Length - _position))
        {
            throw Bad($"length {length}, but {_span.Length - _position} bytes are left");
        }

        var bytes = _source.Slice(_position, (int)length);
        _position += (int)length;
        return bytes;
    }

    /// <summary>Adds the current field to a list of numbers, packed or single.</summary>
    public void Numbers(List<ulong> into)
    {
        if (_wireType == 0)
        {
            into.Add(Varint());
            return;
        }

        var packed = new ProtoReader(Bytes());
        while (packed._position < packed._span.Length)
        {
            into.Add(packed.Varint());
        }
    }

    /// <summary>Skips a field that this version does not know.</summary>
    public void Skip()
    {
        switch (_wireType)
        {
            case 0: Varint(); break;
            case 1: Advance(8); break;
            case 2: Bytes(); break;
            case 5: Advance(4); break;
            default: throw Bad($"wire type {_wireType}");
        }
    }

    public readonly RaftWireException Bad(string what) => new($"bad raft bytes at offset {_position} of {_span.Length}: {what}");

    private void Advance(int bytes)
    {
        if (bytes > _span.Length - _position)
        {
            throw Bad($"{bytes} bytes expected");
        }

        _position += bytes;
    }

    private ulong Varint()
    {
        var value = 0UL;
        for (var shift = 0; shift < 64; shift += 7)
        {
            if (_position == _span.Length)
            {
                throw Bad("a number is cut off");
            }

            var next = _span[_position++];
            if (shift == 63 && next > 1)
            {
                throw Bad("a number exceeds 64 bits");
            }

            value |= (ulong)(next & 0x7F) << shift;
            if (next < 0x80)
            {
                return value;
            }
        }

        throw Bad("a number exceeds 64 bits");
    }
}
