using System.Text;

namespace Kv.Gateway.Http2;

/// <summary>Results of reading from a header block.</summary>
internal enum HpackRead
{
    /// <summary>A field was read.</summary>
    Field,

    /// <summary>The block ends here or in mid-field; none of that field was consumed.</summary>
    Incomplete,

    /// <summary>The data is not HPACK. The connection cannot continue, as the tables of both sides differ from here on.</summary>
    Broken,
}

/// <summary>Decodes the header blocks of one connection, field by field (HPACK, RFC 7541).</summary>
/// <remarks><code>
///  1xxxxxxx                         an indexed field                                     6.1
///  01xxxxxx  name, value            a literal field, added to the table                  6.2.1
///  0000xxxx  0001xxxx  name, value  a literal field, not added                           6.2.2, 6.2.3
///  001xxxxx                         a table size update                                  6.3
/// </code>
/// Indexes 1 to 61 are the static table, and 62 is the newest entry of the dynamic table. Not thread-safe.
/// </remarks>
/// <param name="known">Names of the fields that the application reads.</param>
internal sealed class HpackDecoder(params byte[][] known)
{
    /// <summary>Size limit of the client's table in bytes: HTTP/2's default, which the settings do not change.</summary>
    public const int TableBytes = 4096;

    /// <summary>Size limit of a name or value, beyond which the connection is ended, as in grpc-go.</summary>
    public const int MaxTextBytes = RequestHead.MaxListBytes;

    private const string StaticTable =
        ":authority;:method=GET;:method=POST;:path=/;:path=/index.html;:scheme=http;:scheme=https;:status=200;:status=204;:status=206;:status=304;"
        + ":status=400;:status=404;:status=500;accept-charset;accept-encoding=gzip, deflate;accept-language;accept-ranges;accept;"
        + "access-control-allow-origin;age;allow;authorization;cache-control;content-disposition;content-encoding;content-language;content-length;"
        + "content-location;content-range;content-type;cookie;date;etag;expect;expires;from;host;if-match;if-modified-since;if-none-match;if-range;"
        + "if-unmodified-since;last-modified;link;location;max-forwards;proxy-authenticate;proxy-authorization;range;referer;refresh;retry-after;"
        + "server;set-cookie;strict-transport-security;transfer-encoding;user-agent;vary;via;www-authenticate";

    private static readonly HeaderField[] _static = [.. StaticTable.Split(';').Select(static (text, i) =>
        text.Split('=') is var parts && parts.Length == 2 ? Field(parts[0], parts[1], i + 1) : Field(text, "", i + 1))];

    private HeaderField?[] _table = new HeaderField?[8];       // a ring: the newest entry is at _newest, followed by older entries
    private int _newest, _count, _bytes;
    private int _mostBytes = TableBytes;
    private bool _hasField;                                    // in the block that is being read

    /// <summary>Reads the next field and removes it from <paramref name="block"/>.</summary>
    public HpackRead Read(ref ReadOnlySpan<byte> block, out HeaderField field)
    {
        field = _static[0];
        while (!block.IsEmpty)
        {
            var rest = block;
            var first = rest[0];
            var bits = first >= 0x80 ? 7 : first >= 0x40 ? 6 : first >= 0x20 ? 5 : 4;
            if (ReadInteger(ref rest, bits, out var number) is var read and not HpackRead.Field)
            {
                return read;
            }

            if (bits == 5)
            {
                if (number > TableBytes || _hasField)          // a size update must come before all fields (section 4.2)
                {
                    return HpackRead.Broken;
                }

                _mostBytes = number;
                Evict(0);
                block = rest;
                continue;
            }

            if (bits == 7)
            {
                block = rest;
                _hasField = true;
                return TryFind(number, out field) ? HpackRead.Field : HpackRead.Broken;
            }

            read = ReadLiteral(ref rest, number, out field);
            if (read == HpackRead.Field)
            {
                block = rest;
                _hasField = true;
                if (bits == 6)
                {
                    Insert(field);
                }
            }

            return read;
        }

        return HpackRead.Incomplete;
    }

    /// <summary>Call this at the end of each block.</summary>
    public void EndBlock() => _hasField = false;

    private static HeaderField Field(string name, string value, int index) => new(Encoding.ASCII.GetBytes(name), Encoding.ASCII.GetBytes(value), index, []);

    private HpackRead ReadLiteral(ref ReadOnlySpan<byte> rest, int nameIndex, out HeaderField field)
    {
        field = _static[0];
        byte[] name;
        if (nameIndex == 0)
        {
            if (ReadText(ref rest, out name) is var read and not HpackRead.Field)
            {
                return read;
            }
        }
        else if (TryFind(nameIndex, out var named))
        {
            (name, nameIndex) = (named.Name, named.StaticIndex);
        }
        else
        {
            return HpackRead.Broken;
        }

        var readValue = ReadText(ref rest, out var value);
        if (readValue == HpackRead.Field)
        {
            field = new HeaderField(name, value, nameIndex, known);
        }

        return readValue;
    }

    private static HpackRead ReadText(ref ReadOnlySpan<byte> rest, out byte[] text)
    {
        text = [];
        if (rest.IsEmpty)
        {
            return HpackRead.Incomplete;
        }

        var isHuffman = (rest[0] & 0x80) != 0;
        if (ReadInteger(ref rest, 7, out var length) is var read and not HpackRead.Field)
        {
            return read;
        }

        if (length > MaxTextBytes)
        {
            return HpackRead.Broken;
        }

        if (length > rest.Length)
        {
            return HpackRead.Incomplete;
        }

        var sent = rest[..length];
        rest = rest[length..];
        if (!isHuffman)
        {
            text = sent.ToArray();
            return HpackRead.Field;
        }

        const int ShortText = 256;
        var most = HpackHuffman.MaxBytes(length);
        var decoded = most <= ShortText ? stackalloc byte[ShortText] : new byte[most];
        var written = HpackHuffman.Decode(sent, decoded);
        if (written < 0)
        {
            return HpackRead.Broken;
        }

        text = decoded[..written].ToArray();
        return HpackRead.Field;
    }

    /// <summary>Reads an integer with a prefix of <paramref name="bits"/> bits (section 5.1).</summary>
    private static HpackRead ReadInteger(ref ReadOnlySpan<byte> rest, int bits, out int number)
    {
        var all = (1 << bits) - 1;
        number = rest[0] & all;
        var at = 1;
        if (number == all)
        {
            long sum = number;
            byte next;
            do
            {
                if (at == rest.Length)
                {
                    return HpackRead.Incomplete;
                }

                next = rest[at];
                sum += (long)(next & 0x7f) << (7 * (at - 1));
                if (sum > int.MaxValue || ++at > 6)
                {
                    return HpackRead.Broken;
                }
            }
            while (next >= 0x80);
            number = (int)sum;
        }

        rest = rest[at..];
        return HpackRead.Field;
    }

    private bool TryFind(int index, out HeaderField field)
    {
        var own = index - _static.Length - 1;
        field = index > 0 && own < _count ? own < 0 ? _static[index - 1] : _table[(_newest + own) & (_table.Length - 1)]! : _static[0];
        return index > 0 && own < _count;
    }

    private void Insert(HeaderField field)
    {
        Evict(field.Size);
        if (field.Size > _mostBytes)
        {
            return;                                            // a field larger than the table only empties it (section 4.4)
        }

        if (_count == _table.Length)
        {
            var larger = new HeaderField?[2 * _count];
            for (var i = 0; i < _count; i++)
            {
                larger[i] = _table[(_newest + i) & (_count - 1)];
            }

            (_table, _newest) = (larger, 0);
        }

        _newest = (_newest - 1) & (_table.Length - 1);
        _table[_newest] = field;
        _count++;
        _bytes += field.Size;
    }

    /// <summary>Removes the oldest entries until there is enough space.</summary>
    private void Evict(int room)
    {
        while (_count > 0 && _bytes + room > _mostBytes)
        {
            ref var oldest = ref _table[(_newest + --_count) & (_table.Length - 1)];
            _bytes -= oldest!.Size;
            oldest = null;
        }
    }
}
