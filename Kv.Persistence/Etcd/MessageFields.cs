namespace Kv.Persistence.Etcd;

/// <summary>Reads the fields of a protobuf message, as numbers or raw bytes.</summary>
internal ref struct MessageFields(ReadOnlySpan<byte> message)
{
    private ReadOnlySpan<byte> _rest = message;

    public int Number { get; private set; }

    public ulong Value { get; private set; }

    public ReadOnlySpan<byte> Bytes { get; private set; }

    public bool IsBad { get; private set; }

    public bool Next()
    {
        if (_rest.IsEmpty || IsBad)
        {
            return false;
        }

        var tag = Varint();
        Number = (int)(tag >> 3);
        Value = 0;
        Bytes = default;
        switch (tag & 7)
        {
            case 0:
                Value = Varint();
                break;
            case 2 when Varint() is var length && length <= (ulong)_rest.Length:
                Bytes = _rest[..(int)length];
                _rest = _rest[(int)length..];
                break;
            default:
                IsBad = true;
                break;
        }

        return !IsBad;
    }

    private ulong Varint()
    {
        var value = 0UL;
        for (var i = 0; i < 10 && i < _rest.Length; i++)
        {
            value |= (ulong)(_rest[i] & 0x7f) << (7 * i);
            if (_rest[i] < 0x80)
            {
                _rest = _rest[(i + 1)..];
                return value;
            }
        }

        IsBad = true;
        return 0;
    }
}
