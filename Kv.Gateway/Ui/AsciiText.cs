using System.Numerics;

namespace Kv.Gateway.Ui;

/// <summary>A search string that is matched against bytes, ignoring the case of ASCII letters.</summary>
/// <remarks>Compares the first and last byte at a vector's width of positions at once, and the whole string only where both match.</remarks>
internal sealed class AsciiText
{
    private const byte Case = 0x20;

    private readonly byte[] _text, _cases;                     // the text in lower case, and the case bit for each letter

    /// <summary>Creates a search string of at least one byte.</summary>
    public AsciiText(ReadOnlySpan<byte> text)
    {
        ArgumentOutOfRangeException.ThrowIfZero(text.Length);
        (_text, _cases) = (text.ToArray(), new byte[text.Length]);
        for (var i = 0; i < _text.Length; i++)
        {
            if (char.IsAsciiLetter((char)_text[i]))
            {
                (_text[i], _cases[i]) = ((byte)(_text[i] | Case), Case);
            }
        }
    }

    /// <summary>Number of bytes.</summary>
    public int Length => _text.Length;

    /// <summary>Returns the index of the first match, or -1.</summary>
    public int IndexIn(ReadOnlySpan<byte> bytes)
    {
        var (last, places) = (_text.Length - 1, bytes.Length - _text.Length + 1);
        var at = 0;
        if (places >= Vector<byte>.Count)
        {
            var (first, firstCase) = (new Vector<byte>(_text[0]), new Vector<byte>(_cases[0]));
            var (end, endCase) = (new Vector<byte>(_text[last]), new Vector<byte>(_cases[last]));
            for (; at <= places - Vector<byte>.Count; at += Vector<byte>.Count)
            {
                var fits = Vector.Equals(new Vector<byte>(bytes[at..]) | firstCase, first) & Vector.Equals(
                    new Vector<byte>(bytes[(at + last)..]) | endCase, end);
                if (fits != Vector<byte>.Zero && Find(bytes, at, at + Vector<byte>.Count) is >= 0 and var found)
                {
                    return found;
                }
            }
        }

        return Find(bytes, at, places);
    }

    private int Find(ReadOnlySpan<byte> bytes, int from, int to)
    {
        for (; from < to; from++)
        {
            if (IsAt(bytes[from..]))
            {
                return from;
            }
        }

        return -1;
    }

    private bool IsAt(ReadOnlySpan<byte> bytes)
    {
        for (var i = 0; i < _text.Length; i++)
        {
            if ((bytes[i] | _cases[i]) != _text[i])
            {
                return false;
            }
        }

        return true;
    }
}
