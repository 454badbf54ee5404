using System.Buffers;

namespace Kv.Gateway.Json;

/// <summary>Finds the end of a JSON object in data that arrives in pieces, reading each byte once. It does not validate the object.</summary>
internal struct JsonValueScanner
{
    private static readonly SearchValues<byte> _structure = SearchValues.Create("{}[]\""u8);
    private int _depth;
    private bool _isInText;
    private bool _isEscaped;

    /// <summary>Scans the next bytes; the first call starts at the object's opening brace.</summary>
    /// <param name="bytes">The bytes that follow those of the last call.</param>
    /// <param name="end">The index after the closing brace, or the length of <paramref name="bytes"/> if it was not found.</param>
    /// <returns>Whether the closing brace was found.</returns>
    public bool TryFindEnd(ReadOnlySpan<byte> bytes, out int end)
    {
        for (end = 0; end < bytes.Length; end++)
        {
            if (_isEscaped)
            {
                _isEscaped = false;
                continue;
            }

            var found = _isInText ? bytes[end..].IndexOfAny((byte)'"', (byte)'\\') : bytes[end..].IndexOfAny(_structure);
            if (found < 0)
            {
                end = bytes.Length;
                break;
            }

            end += found;
            switch (bytes[end])
            {
                case (byte)'\\':
                    _isEscaped = true;
                    break;
                case (byte)'"':
                    _isInText = !_isInText;
                    break;
                case (byte)'{' or (byte)'[':
                    _depth++;
                    break;
                default:
                    if (--_depth == 0)
                    {
                        end++;
                        return true;
                    }

                    break;
            }
        }

        return false;
    }
}
