using System.Buffers;
using System.Globalization;
using System.Text;

namespace Kv.Gateway.Http2;

/// <summary>Writes the header blocks of responses without indexing (RFC 7541, section 6.2.2), so a block is valid on every connection.</summary>
internal sealed class HpackWriter
{
    private const byte Status200 = 0x88;
    private const int StatusName = 8, ContentTypeName = 31;
    private readonly ArrayBufferWriter<byte> _block = new();

    /// <summary>Returns the block written so far.</summary>
    public byte[] ToArray() => _block.WrittenSpan.ToArray();

    /// <summary><c>:status</c>, which has to come first.</summary>
    public HpackWriter Status(int status)
    {
        if (status == 200)
        {
            _block.Write([Status200]);
            return this;
        }

        WriteInteger(4, StatusName);
        WriteText(status.ToString(CultureInfo.InvariantCulture));
        return this;
    }

    public HpackWriter ContentType(string type)
    {
        WriteInteger(4, ContentTypeName);
        WriteText(type);
        return this;
    }

    /// <summary>Any other field.</summary>
    /// <param name="name">In lower case.</param>
    /// <param name="value">Characters outside Latin-1 become question marks.</param>
    public HpackWriter Field(string name, string value)
    {
        WriteInteger(4, 0);
        WriteText(name);
        WriteText(value);
        return this;
    }

    private void WriteText(string text)
    {
        WriteInteger(7, text.Length);
        Encoding.Latin1.GetBytes(text, _block);
    }

    private void WriteInteger(int bits, int number)
    {
        var all = (1 << bits) - 1;
        if (number < all)
        {
            _block.Write([(byte)number]);
            return;
        }

        _block.Write([(byte)all]);
        for (number -= all; number >= 0x80; number >>= 7)
        {
            _block.Write([(byte)(number | 0x80)]);
        }

        _block.Write([(byte)number]);
    }
}
