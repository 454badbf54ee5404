using System.Buffers;
using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.Json;
using Kv.Gateway.Config;

namespace Kv.Gateway.Logging;

/// <summary>A log line as one JSON object, with the keys and the order of etcd's.</summary>
/// <remarks><code>
/// {"level":"info","ts":"2026-01-02T03:04:05.678901Z","caller":"GatewayHost:12","msg":"ready to serve client requests"}
/// </code></remarks>
internal static class JsonLogLine
{
    private static readonly JsonWriterOptions _writerOptions = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, SkipValidation = true };
    private static readonly string[] _levelNames = ["debug", "info", "warn", "error", "dpanic", "panic", "fatal"];

    /// <summary>The level as etcd writes it.</summary>
    public static string NameOf(KvLogLevel level) => _levelNames[(int)level];

    /// <summary>Creates a JSON writer for log lines. It does not escape non-ASCII characters.</summary>
    public static Utf8JsonWriter WriterTo(IBufferWriter<byte> line) => new(line, _writerOptions);

    /// <summary>Writes a line and its line break.</summary>
    public static void Write(
        ArrayBufferWriter<byte> line, KvLogLevel level, string time, string caller, string message, ReadOnlySpan<LogField> fields, Exception? exception)
    {
        using (var json = WriterTo(line))
        {
            json.WriteStartObject();
            json.WriteString("level", NameOf(level));
            json.WriteString("ts", time);
            json.WriteString("caller", caller);
            json.WriteString("msg", message);
            WriteFields(json, fields, exception);
            json.WriteEndObject();
        }

        line.Write("\n"u8);
    }

    /// <summary>Writes the fields into an open object, then the exception as <c>error</c> and <c>stacktrace</c>.</summary>
    public static void WriteFields(Utf8JsonWriter json, ReadOnlySpan<LogField> fields, Exception? exception)
    {
        foreach (var field in fields)
        {
            json.WritePropertyName(field.Name);
            WriteValue(json, field.Value);
        }

        if (exception is not null)
        {
            json.WriteString("error", exception.Message);
            json.WriteString("stacktrace", exception.ToString());
        }
    }

    private static void WriteValue(Utf8JsonWriter json, object? value)
    {
        switch (value)
        {
            case null:
                json.WriteNullValue();
                break;
            case string text:
                json.WriteStringValue(text);
                break;
            case bool flag:
                json.WriteBooleanValue(flag);
                break;
            case int or long or short or byte or uint:
                json.WriteNumberValue(Convert.ToInt64(value, CultureInfo.InvariantCulture));
                break;
            case ulong number:
                json.WriteNumberValue(number);
                break;
            case double number when double.IsFinite(number):
                json.WriteNumberValue(number);
                break;
            case TimeSpan span:
                json.WriteStringValue(GoDuration.Format(span));
                break;
            case System.Collections.IEnumerable items:
                json.WriteStartArray();
                foreach (var item in items)
                {
                    WriteValue(json, item);
                }

                json.WriteEndArray();
                break;
            default:
                json.WriteStringValue(Convert.ToString(value, CultureInfo.InvariantCulture));
                break;
        }
    }
}
