using System.IO.Pipelines;
using System.Text;
using System.Text.Json;
using Kv.Chaos.Pressure.Store;

namespace Kv.Chaos.Pressure.Shapes;

/// <summary>Checks the keys and values in etcd's and Consul's JSON while it arrives. In both, a key precedes its value.</summary>
internal sealed class JsonScanner(Evidence evidence)
{
    private static readonly byte[] _prefix = Encoding.UTF8.GetBytes(Keys.Prefix);

    private JsonReaderState _state = new(new JsonReaderOptions { AllowMultipleValues = true });
    private string? _property;
    private byte[] _key = [];

    public async Task ScanAsync(PipeReader body, CancellationToken cancellation)
    {
        ReadResult read;
        do
        {
            read = await body.ReadAsync(cancellation);
            var reader = new Utf8JsonReader(read.Buffer, isFinalBlock: false, _state);
            Scan(ref reader);
            _state = reader.CurrentState;
            body.AdvanceTo(reader.Position, read.Buffer.End);
        }
        while (!read.IsCompleted);
    }

    private void Scan(ref Utf8JsonReader reader)
    {
        try
        {
            while (reader.Read())
            {
                if (reader.TokenType == JsonTokenType.String)
                {
                    ReadString(ref reader);
                }

                _property = reader.TokenType == JsonTokenType.PropertyName ? reader.GetString() : null;
            }
        }
        catch (Exception failure) when (failure is JsonException or FormatException)
        {
            evidence.Add($"a response is not valid JSON: {failure.Message}");
            throw new IOException("the response is malformed", failure);
        }
    }

    private void ReadString(ref Utf8JsonReader reader)
    {
        switch (_property)
        {
            case "key":
                _key = reader.GetBytesFromBase64();
                break;
            case "Key":
                _key = Encoding.UTF8.GetBytes(Keys.ConsulPrefix + reader.GetString());
                break;
            case "value" or "Value" when _key.AsSpan().StartsWith(_prefix):
                evidence.Received(_key, reader.GetBytesFromBase64());
                break;
        }
    }
}
