using System.Buffers;
using System.Text.Json;

namespace Kv.Gateway.Consul.Requests;

/// <summary>The parameter <c>filter</c>: an expression that selects the items of a JSON response by their fields.</summary>
/// <remarks><code>
///  Service == "web" and not ("v1" in Tags or Meta.env != prod)
///  operators: ==  !=  in  not in  contains  not contains  is empty  is not empty  matches  not matches
/// </code>
/// A missing key of a map counts as empty. A path through an array, such as <c>Checks.Status</c>, matches if any element matches, also with <c>!=</c>.
/// </remarks>
internal sealed class ConsulFilter
{
    private readonly Func<JsonElement, bool> _test;

    private ConsulFilter(Func<JsonElement, bool> test) => _test = test;

    /// <summary>Parses an expression for one request, whose <see cref="FilterBudget"/> uses the clock.</summary>
    /// <param name="fields">The fields that it may name, from <see cref="FilterFields"/>.</param>
    /// <exception cref="ConsulRefusal">The expression is invalid.</exception>
    public static ConsulFilter Parse(string text, JsonElement fields, TimeProvider? clock = null)
    {
        try
        {
            return new ConsulFilter(new FilterParser(text, fields, new FilterBudget(clock ?? TimeProvider.System)).Parse());
        }
        catch (FormatException wrong)
        {
            throw ConsulRefusal.Error($"Failed to create boolean expression evaluator: {wrong.Message}");
        }
    }

    /// <summary>Whether an item is selected.</summary>
    public bool Matches(JsonElement item) => _test(item);

    /// <summary>Whether the item that a function writes is selected.</summary>
    public bool Matches(Action<Utf8JsonWriter> write)
    {
        var item = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(item))
        {
            write(json);
        }

        using var parsed = JsonDocument.Parse(item.WrittenMemory);
        return Matches(parsed.RootElement);
    }

    /// <summary>Copies a response with only the selected items.</summary>
    /// <param name="all">The whole response.</param>
    /// <param name="json">Receives the copy.</param>
    /// <param name="field">The field of the response that has the items; empty for the response itself.</param>
    public void Copy(ReadOnlySequence<byte> all, Utf8JsonWriter json, string field)
    {
        var reader = new Utf8JsonReader(all);
        reader.Read();
        if (field.Length == 0 || reader.TokenType != JsonTokenType.StartObject)
        {
            CopyItems(ref reader, json);
            return;
        }

        json.WriteStartObject();
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var name = reader.GetString()!;
            json.WritePropertyName(name);
            reader.Read();
            if (name == field)
            {
                CopyItems(ref reader, json);
            }
            else
            {
                JsonElement.ParseValue(ref reader).WriteTo(json);
            }
        }

        json.WriteEndObject();
    }

    /// <summary>Creates the predicate of one comparison.</summary>
    /// <param name="path">The segments of the field selector.</param>
    /// <param name="operation">The operator without <c>not</c>: <c>==</c>, <c>contains</c>, <c>is empty</c> or <c>matches</c>.</param>
    /// <param name="value">The operand; empty for <c>is empty</c>.</param>
    /// <exception cref="FormatException">The field does not exist, or its type does not allow the comparison.</exception>
    internal static Func<JsonElement, bool> Compare(JsonElement fields, string[] path, string operation, string value, bool isNegated)
    {
        var named = FilterField.Find(fields, path);
        named.CheckOperation(operation);
        var operand = operation == "==" ? named.Coerce(value) : value;
        Func<JsonElement, bool> test = operation switch
        {
            "==" => field => TextOf(field) == operand,
            "contains" => field => Contains(field, value),
            "is empty" => IsEmpty,
            _ => Matching(new GoPattern(value)),
        };
        var ifMissing = (named.DefaultsToZero ? test(named.Zero) : operation == "is empty") != isNegated;
        Func<JsonElement, bool> holds = isNegated ? field => !test(field) : test;
        return item => Any(item, path, holds, ifMissing);
    }

    /// <summary>Copies the selected items of an array or an object. It parses one item at a time.</summary>
    private void CopyItems(ref Utf8JsonReader reader, Utf8JsonWriter json)
    {
        var isArray = reader.TokenType == JsonTokenType.StartArray;
        if (reader.TokenType == JsonTokenType.Null)
        {
            json.WriteNullValue();
            return;
        }

        (isArray ? json.WriteStartArray : (Action)json.WriteStartObject)();
        while (reader.Read() && reader.TokenType is not (JsonTokenType.EndArray or JsonTokenType.EndObject))
        {
            var name = isArray ? null : reader.GetString();
            using var item = JsonDocument.ParseValue(ref reader);      // at a property's name, it parses the value
            if (Matches(item.RootElement))
            {
                if (name is not null)
                {
                    json.WritePropertyName(name);
                }

                item.WriteTo(json);
            }
        }

        (isArray ? json.WriteEndArray : (Action)json.WriteEndObject)();
    }

    /// <summary>Tests a field, looking into each element of the arrays on its path.</summary>
    private static bool Any(JsonElement item, ReadOnlySpan<string> path, Func<JsonElement, bool> test, bool ifMissing)
    {
        if (path.IsEmpty)
        {
            return test(item);
        }

        if (item.ValueKind == JsonValueKind.Array)
        {
            foreach (var element in item.EnumerateArray())
            {
                if (Any(element, path, test, ifMissing))
                {
                    return true;
                }
            }

            return false;
        }

        return item.ValueKind == JsonValueKind.Object && item.TryGetProperty(path[0], out var field) ? Any(field, path[1..], test, ifMissing) : ifMissing;
    }

    private static string? TextOf(JsonElement field) => field.ValueKind switch
    {
        JsonValueKind.String => field.GetString(),
        JsonValueKind.Number => field.GetRawText(),
        JsonValueKind.True => "true",
        JsonValueKind.False => "false",
        _ => null,
    };

    private static bool Contains(JsonElement field, string value) => field.ValueKind switch
    {
        JsonValueKind.Array => field.EnumerateArray().Any(element => TextOf(element) == value),
        JsonValueKind.Object => field.TryGetProperty(value, out _),
        JsonValueKind.String => field.GetString()!.Contains(value, StringComparison.Ordinal),
        _ => false,
    };

    private static bool IsEmpty(JsonElement field) => field.ValueKind switch
    {
        JsonValueKind.Array => field.GetArrayLength() == 0,
        JsonValueKind.Object => !field.EnumerateObject().MoveNext(),
        JsonValueKind.String => field.GetString()!.Length == 0,
        JsonValueKind.Null => true,
        _ => false,
    };

    private static Func<JsonElement, bool> Matching(GoPattern pattern) => field => TextOf(field) is { } text && pattern.IsMatch(text);
}
