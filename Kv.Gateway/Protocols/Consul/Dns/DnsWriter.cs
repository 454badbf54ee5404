using System.Buffers.Binary;
using System.Text;

namespace Kv.Gateway.Consul.Dns;

/// <summary>Writes a response record by record. A record that does not fit is left out completely.</summary>
internal ref struct DnsWriter
{
    /// <summary>The offset of the question's name, which is the owner of most records.</summary>
    public const int Question = DnsQuery.HeaderBytes;

    private const int OptBytes = 11, MaxPointer = 0x3fff;

    private readonly Span<byte> _answer;
    private readonly DnsQuery _query;
    private readonly int _limit;
    private int _position;
    private int _reserved;

    /// <summary>Starts a response of at most <paramref name="limit"/> bytes. The question is copied exactly, because clients check its letter case.</summary>
    public DnsWriter(Span<byte> answer, ReadOnlySpan<byte> packet, in DnsQuery query, int limit)
    {
        _answer = answer;
        _query = query;
        _position = Math.Max(query.End, DnsQuery.HeaderBytes);
        _limit = Math.Min(limit, answer.Length) - (query.UdpBytes is null ? 0 : OptBytes);
        packet[..query.End].CopyTo(answer);
    }

    /// <summary>Whether a record was left out.</summary>
    public bool IsTruncated { get; private set; }

    public int Answers { get; private set; }

    /// <summary>Number of records in the authority section.</summary>
    public int Authorities { get; private set; }

    /// <summary>Number of additional records.</summary>
    public int Additional { get; private set; }

    /// <summary>Counts the record that was just written, or removes it if it does not fit.</summary>
    /// <param name="start">The record's offset.</param>
    /// <param name="later">The bytes to reserve for its additional record.</param>
    private bool End(DnsSection section, int start, int later = 0)
    {
        if (_position + _reserved + later > _limit)
        {
            (_position, IsTruncated) = (start, true);
            return false;
        }

        _reserved += later;
        switch (section)
        {
            case DnsSection.Answer:
                Answers++;
                break;
            case DnsSection.Authority:
                Authorities++;
                break;
            default:
                Additional++;
                break;
        }

        return true;
    }

    /// <summary>Writes an A or AAAA record, using the space that <see cref="Srv"/> reserved for it.</summary>
    /// <param name="owner">The offset of the record's name in the response.</param>
    /// <param name="address">4 or 16 bytes.</param>
    public bool Address(DnsSection section, int owner, ReadOnlySpan<byte> address)
    {
        var start = _position;
        if (section == DnsSection.Additional)
        {
            _reserved = Math.Max(0, _reserved - OwnerBytes(owner) - 10 - address.Length);
        }

        if (!Begin(owner, address.Length == 4 ? DnsType.A : DnsType.Aaaa, address.Length))
        {
            return false;
        }

        address.CopyTo(_answer[_position..]);
        _position += address.Length;
        return End(section, start);
    }

    /// <summary>Writes an SRV record, and reserves space for its address record.</summary>
    /// <param name="target">The host name, which must not be compressed (RFC 2782).</param>
    /// <param name="address">The address for the additional section; empty for none.</param>
    /// <returns>The offset of the target in the response; 0 if the record did not fit.</returns>
    public int Srv(int port, int weight, ReadOnlySpan<byte> target, ReadOnlySpan<byte> address)
    {
        var start = _position;
        if (!Begin(Question, DnsType.Srv, 6 + target.Length))
        {
            return 0;
        }

        Number(1);                                             // the priority
        Number((ushort)Math.Clamp(weight, 0, ushort.MaxValue));
        Number((ushort)port);
        var at = _position;
        Bytes(target);
        return End(DnsSection.Answer, start, address.IsEmpty ? 0 : OwnerBytes(at) + 10 + address.Length) ? at : 0;
    }

    /// <summary>Writes a record whose data is a name.</summary>
    /// <returns>The offset of that name in the response; 0 if the record did not fit.</returns>
    public int Name(DnsSection section, DnsType type, int owner, ReadOnlySpan<byte> name)
    {
        var start = _position;
        if (!Begin(owner, type, name.Length))
        {
            return 0;
        }

        var at = _position;
        Bytes(name);
        return End(section, start) ? at : 0;
    }

    /// <summary>Writes a TXT record, in strings of at most 255 bytes.</summary>
    public bool Text(DnsSection section, int owner, string text)
    {
        var start = _position;
        var bytes = Encoding.UTF8.GetBytes(text).AsSpan();
        var pieces = Math.Max(1, (bytes.Length + 254) / 255);
        if (bytes.Length > 60_000 || !Begin(owner, DnsType.Txt, bytes.Length + pieces))
        {
            IsTruncated = true;
            return false;
        }

        for (; pieces > 0; pieces--)
        {
            var piece = bytes[..Math.Min(bytes.Length, 255)];
            _answer[_position++] = (byte)piece.Length;
            Bytes(piece);
            bytes = bytes[piece.Length..];
        }

        return End(section, start);
    }

    /// <summary>Writes the zone's SOA record. Its minimum TTL is 0, so negative responses are not cached.</summary>
    public void Soa(DnsSection section, ReadOnlySpan<byte> zone, uint serial)
    {
        var start = _position;
        var bytes = zone.Length + 10 + 3 + 2 + 11 + 2 + 20;
        if (start + bytes > _answer.Length)
        {
            return;
        }

        Bytes(zone);
        Rest(DnsType.Soa, 3 + 2 + 11 + 2 + 20);
        Bytes("\u0002ns"u8);
        Pointer(start);
        Bytes("\u000ahostmaster"u8);
        Pointer(start);
        foreach (var number in (ReadOnlySpan<uint>)[serial, 3600, 600, 86_400, 0])
        {
            BinaryPrimitives.WriteUInt32BigEndian(_answer[_position..], number);
            _position += 4;
        }

        End(section, start);
    }

    /// <summary>Writes the header, and an OPT record if the client sent one.</summary>
    /// <param name="result">The response code.</param>
    /// <param name="isAuthoritative">Whether the name is in this server's zone.</param>
    /// <param name="canRecurse">Whether other names are forwarded.</param>
    /// <returns>The length of the response in bytes.</returns>
    public int Finish(DnsResult result, bool isAuthoritative, bool canRecurse)
    {
        if (_query.UdpBytes is { } size)
        {
            _answer[_position++] = 0;
            BinaryPrimitives.WriteUInt16BigEndian(_answer[_position..], (ushort)DnsType.Opt);
            BinaryPrimitives.WriteUInt16BigEndian(_answer[(_position + 2)..], (ushort)Math.Max(size, 512));
            BinaryPrimitives.WriteUInt32BigEndian(_answer[(_position + 4)..], (uint)((int)result >> 4) << 24);
            BinaryPrimitives.WriteUInt16BigEndian(_answer[(_position + 8)..], 0);
            _position += 10;
            Additional++;
        }

        BinaryPrimitives.WriteUInt16BigEndian(_answer, _query.Id);
        _answer[2] = (byte)(0x80 | (isAuthoritative ? 4 : 0) | (IsTruncated ? 2 : 0) | (_query.IsRecursive ? 1 : 0));
        _answer[3] = (byte)((canRecurse ? 0x80 : 0) | ((int)result & 15));
        var counts = (ReadOnlySpan<int>)[_query.End > 0 ? 1 : 0, Answers, Authorities, Additional];
        for (var i = 0; i < counts.Length; i++)
        {
            BinaryPrimitives.WriteUInt16BigEndian(_answer[(4 + (2 * i))..], (ushort)counts[i]);
        }

        return _position;
    }

    /// <summary>Encodes a dotted name as length-prefixed labels. A trailing dot is optional.</summary>
    /// <returns>Null if the name or one of its labels is empty or too long.</returns>
    public static byte[]? Encode(string name)
    {
        var text = Encoding.UTF8.GetBytes(name.EndsWith('.') ? name[..^1] : name);
        if (text.Length is 0 or > 253)
        {
            return null;
        }

        var bytes = new byte[text.Length + 2];
        text.CopyTo(bytes, 1);
        var label = 0;
        for (var i = 1; i < bytes.Length; i++)
        {
            if (i < bytes.Length - 1 && bytes[i] != (byte)'.')
            {
                continue;
            }

            if (i - label - 1 is 0 or > 63)
            {
                return null;
            }

            bytes[label] = (byte)(i - label - 1);
            label = i;
        }

        bytes[^1] = 0;
        return bytes;
    }

    /// <summary>Returns the size of a record's owner name. A compression pointer reaches only the first 16 KiB.</summary>
    private readonly int OwnerBytes(int owner)
    {
        if (owner <= MaxPointer)
        {
            return 2;
        }

        var end = owner;
        while (_answer[end] != 0)
        {
            end += 1 + _answer[end];
        }

        return end + 1 - owner;
    }

    private bool Begin(int owner, DnsType type, int length)
    {
        var ownerBytes = OwnerBytes(owner);
        if (_position + ownerBytes + 10 + length > _answer.Length)
        {
            IsTruncated = true;
            return false;
        }

        if (owner > MaxPointer)
        {
            Bytes(_answer.Slice(owner, ownerBytes));
        }
        else
        {
            Pointer(owner);
        }

        Rest(type, length);
        return true;
    }

    /// <summary>Writes the fields after a record's name. The TTL is 0, so responses are not cached.</summary>
    private void Rest(DnsType type, int length)
    {
        Number((ushort)type);
        Number(1);
        Number(0);
        Number(0);
        Number((ushort)length);
    }

    private void Pointer(int to) => Number((ushort)(0xc000 | to));

    private void Number(ushort value)
    {
        BinaryPrimitives.WriteUInt16BigEndian(_answer[_position..], value);
        _position += 2;
    }

    private void Bytes(ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(_answer[_position..]);
        _position += bytes.Length;
    }
}

/// <summary>Sections of an answer, in their order.</summary>
internal enum DnsSection
{
    Answer,
    Authority,
    Additional,
}
