using System.Buffers;
using System.Text.Json;
using Kv.Actors.Model;
using Kv.Gateway.Config;

namespace Kv.Gateway.Consul.Requests;

/// <summary>Reads the JSON of requests as Go does.</summary>
/// <remarks>
/// Field names are case-insensitive. Any text after the first value is ignored. Null stands for a field's default value, or for an empty object.
/// Errors are <see cref="FormatException"/>s with Go's messages. <see cref="BodyFields"/> deals with unknown fields.
/// </remarks>
internal static class ConsulJson
{
    /// <summary>The parser indexes each token in 12 bytes of .NET's shared pool, which keeps the arrays of each size for each thread.</summary>
    private static readonly long _maxTokens = MemoryBudget.OfProcess.HeapBytes / 8192;

    private static readonly JsonElement _noFields = Parse("{}"u8);

    /// <summary>Parses the first JSON value in a text.</summary>
    /// <param name="maxTokens">By default, the limit follows from the member's memory.</param>
    /// <exception cref="ConsulRefusal">The value has too many tokens.</exception>
    public static JsonElement Parse(ReadOnlySpan<byte> text, long? maxTokens = null)
    {
        if (text.TrimStart(" \t\r\n"u8).IsEmpty)
        {
            throw new FormatException("EOF");
        }

        try
        {
            CheckTokens(text, maxTokens ?? _maxTokens);
            var reader = new Utf8JsonReader(text);
            return JsonElement.ParseValue(ref reader);
        }
        catch (JsonException broken)
        {
            throw new FormatException(IsCutShort(text) ? "unexpected EOF" : $"invalid JSON: {broken.Message}", broken);
        }
    }

    /// <summary>Finds a field; null if it is missing or null.</summary>
    public static JsonElement? Find(this JsonElement json, string name)
    {
        JsonElement? found = null;
        foreach (var field in Fields(json))
        {
            if (string.Equals(field.Name, name, StringComparison.OrdinalIgnoreCase))
            {
                found = field.Value;                           // the last duplicate wins
            }
        }

        return found is { ValueKind: JsonValueKind.Null } ? null : found;
    }

    /// <summary>Whether a field is present, even if it is null.</summary>
    public static bool Has(this JsonElement json, string name) =>
        Fields(json).Any(field => string.Equals(field.Name, name, StringComparison.OrdinalIgnoreCase));

    /// <summary>Reads a string; empty if it is missing.</summary>
    public static string Text(this JsonElement json, string name) => json.Find(name) is not { } value ? "" : AsText(value, name);

    /// <summary>Reads a string; null if it is missing or empty.</summary>
    public static string? TextOrNull(this JsonElement json, string name) => json.Text(name) is { Length: > 0 } text ? text : null;

    /// <summary>Whether a value is the zero value of its Go type, or an object that has only such values.</summary>
    public static bool IsEmpty(this JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Object => value.EnumerateObject().All(static field => field.Value.IsEmpty()),
        JsonValueKind.Array => value.GetArrayLength() == 0,
        JsonValueKind.String => value.ValueEquals("") || value.ValueEquals("0s"),
        JsonValueKind.Number => value.TryGetInt64(out var number) && number == 0,
        var kind => kind != JsonValueKind.True,
    };

    /// <summary>Removes the underscores from the field names of an object, because some clients send them in snake case.</summary>
    public static JsonElement WithoutUnderscores(this JsonElement json)
    {
        if (json.ValueKind != JsonValueKind.Object || !json.EnumerateObject().Any(static field => field.Name.Contains('_')))
        {
            return json;
        }

        var text = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(text))
        {
            writer.WriteStartObject();
            foreach (var field in json.EnumerateObject())
            {
                writer.WritePropertyName(field.Name.Replace("_", "", StringComparison.Ordinal));
                field.Value.WriteTo(writer);
            }

            writer.WriteEndObject();
        }

        return Parse(text.WrittenSpan);
    }

    /// <summary>Reads a boolean; false if it is missing.</summary>
    public static bool Flag(this JsonElement json, string name) =>
        json.Find(name) is { } value && value.ValueKind switch
        {
            JsonValueKind.True => true,
            JsonValueKind.False => false,
            _ => throw Mismatch(value, name, "bool"),
        };

    /// <summary>Reads an integer; 0 if it is missing.</summary>
    public static long Number(this JsonElement json, string name) =>
        json.Find(name) is not { } value
            ? 0
            : value.ValueKind == JsonValueKind.Number && value.TryGetInt64(out var number) ? number : throw Mismatch(value, name, "int");

    /// <summary>Reads an unsigned integer; 0 if it is missing.</summary>
    public static ulong Unsigned(this JsonElement json, string name) =>
        json.Find(name) is not { } value
            ? 0
            : value.ValueKind == JsonValueKind.Number && value.TryGetUInt64(out var number) ? number : throw Mismatch(value, name, "uint64");

    /// <summary>Reads a duration from a string such as <c>10s</c> or from nanoseconds; null if it is missing or empty.</summary>
    public static TimeSpan? Duration(this JsonElement json, string name) => json.Find(name) switch
    {
        null => null,
        { ValueKind: JsonValueKind.String } value when value.GetString() is { Length: > 0 } text =>
            GoDuration.TryParse(text, out var time) ? time : throw new FormatException($"time: invalid duration {text}"),
        { ValueKind: JsonValueKind.String } => null,
        { ValueKind: JsonValueKind.Number } value when value.TryGetDouble(out var nanoseconds) && Math.Abs(nanoseconds) < long.MaxValue =>
            TimeSpan.FromTicks((long)(nanoseconds / 100)),
        { } value => throw Mismatch(value, name, "time.Duration"),
    };

    /// <summary>Reads an array; empty if it is missing.</summary>
    public static IEnumerable<JsonElement> List(this JsonElement json, string name) =>
        json.Find(name) is not { } value ? [] : value.ValueKind == JsonValueKind.Array ? value.EnumerateArray() : throw Mismatch(value, name, "[]string");

    /// <summary>Reads an array of strings; empty if it is missing.</summary>
    public static string[] Texts(this JsonElement json, string name) => [.. json.List(name).Select(value => AsText(value, name))];

    /// <summary>Converts the value of a field to an array of strings.</summary>
    public static string[] AsTexts(this JsonElement value, string name) => value.ValueKind switch
    {
        JsonValueKind.Array => [.. value.EnumerateArray().Select(item => AsText(item, name))],
        JsonValueKind.Null => [],
        _ => throw Mismatch(value, name, "[]string"),
    };

    /// <summary>Reads the entries of a map, whose keys are case-sensitive; empty if it is missing. The Go type is for the error text.</summary>
    public static IEnumerable<JsonProperty> Map(this JsonElement json, string name, string type) =>
        json.Find(name) is not { } value ? [] : value.ValueKind == JsonValueKind.Object ? value.EnumerateObject() : throw Mismatch(value, name, type);

    /// <summary>Like <see cref="Map"/>, but accepts an empty value of any type. PHP and Lua write an empty map as <c>[]</c>.</summary>
    public static IEnumerable<JsonProperty> MapOrEmpty(this JsonElement json, string name, string type) =>
        json.Find(name) is { ValueKind: not JsonValueKind.Object } value && value.IsEmpty() ? [] : json.Map(name, type);

    /// <summary>Reads an object with string values; empty if it is missing.</summary>
    public static SortedDictionary<string, string> TextMap(this JsonElement json, string name)
    {
        var map = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach (var field in json.Map(name, "map[string]string"))
        {
            map[field.Name] = AsText(field.Value, name);
        }

        return map;
    }

    private static string AsText(JsonElement value, string name) => value.ValueKind switch
    {
        JsonValueKind.String => value.GetString()!,
        JsonValueKind.Null => "",
        _ => throw Mismatch(value, name, "string"),
    };

    private static JsonElement.ObjectEnumerator Fields(JsonElement json) => json.ValueKind switch
    {
        JsonValueKind.Object => json.EnumerateObject(),
        JsonValueKind.Null => _noFields.EnumerateObject(),
        _ => throw new FormatException($"json: cannot unmarshal {GoKind(json)} into Go value of type struct"),
    };

    private static FormatException Mismatch(JsonElement value, string name, string type) =>
        new($"json: cannot unmarshal {GoKind(value)} into Go struct field .{name} of type {type}");

    private static string GoKind(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.True or JsonValueKind.False => "bool",
        JsonValueKind.Number => "number",
        var kind => kind.ToString().ToLowerInvariant(),
    };

    private static void CheckTokens(ReadOnlySpan<byte> text, long maxTokens)
    {
        if (text.Length <= maxTokens)
        {
            return;
        }

        var reader = new Utf8JsonReader(text);
        for (var tokens = 1; reader.Read(); tokens++)
        {
            if (tokens > maxTokens)
            {
                throw ConsulRefusal.TooLarge($"Request contains more than {maxTokens} JSON tokens, which is the limit for this member's memory");
            }

            if (reader.CurrentDepth == 0 && reader.TokenType is not (JsonTokenType.StartObject or JsonTokenType.StartArray))
            {
                return;
            }
        }
    }

    /// <summary>Whether the text is the beginning of a valid JSON value.</summary>
    private static bool IsCutShort(ReadOnlySpan<byte> text)
    {
        var reader = new Utf8JsonReader(text, isFinalBlock: false, default);
        try
        {
            while (reader.Read())
            {
                // Only an exception matters.
            }

            return true;
        }
        catch (JsonException)
        {
            return false;
        }
    }
}
