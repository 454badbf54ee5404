using System.Text;
using System.Text.Json;
using Kv.Testing;

namespace Kv.Interop.SmallMachines;

/// <summary>Checks the <see cref="TestValues"/> in a response of the JSON API or of Consul's API, without keeping the response.</summary>
internal sealed class JsonValues
{
    private JsonReaderState _state = new(new JsonReaderOptions { AllowMultipleValues = true });
    private string? _property;
    private byte[] _key = [];
    private int _values;

    /// <summary>Reads a number of lines, or to the end. Returns the number of values and of bytes.</summary>
    public static async Task<(int Values, long Bytes)> CheckAsync(Stream body, int lines)
    {
        var json = new JsonValues();
        var buffer = new byte[2 << 20];                        // the longest value, in base64
        var (kept, bytes) = (0, 0L);
        while (lines > 0 && await body.ReadAsync(buffer.AsMemory(kept)) is > 0 and var read)
        {
            bytes += read;
            lines -= buffer.AsSpan(kept, read).Count((byte)'\n');
            var rest = json.Check(buffer.AsSpan(0, kept + read));
            rest.CopyTo(buffer);
            kept = rest.Length;
        }

        return (json._values, bytes);
    }

    /// <returns>The incomplete token at the end.</returns>
    private ReadOnlySpan<byte> Check(ReadOnlySpan<byte> text)
    {
        var reader = new Utf8JsonReader(text, isFinalBlock: false, _state);
        while (reader.Read())
        {
            switch (reader.TokenType, _property)
            {
                case (JsonTokenType.PropertyName, _):
                    _property = reader.GetString();
                    break;
                case (JsonTokenType.String, "key"):
                    _key = reader.GetBytesFromBase64();
                    break;
                case (JsonTokenType.String, "Key"):
                    _key = Encoding.UTF8.GetBytes($"{StoreClient.Prefix}{reader.GetString()}");
                    break;
                case (JsonTokenType.String, "value" or "Value"):
                    TestValues.Check(_key, reader.GetBytesFromBase64());
                    _values++;
                    break;
            }
        }

        _state = reader.CurrentState;
        return text[(int)reader.BytesConsumed..];
    }
}
