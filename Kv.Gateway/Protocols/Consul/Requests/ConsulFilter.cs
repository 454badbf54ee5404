using System.Buffers;
using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace Kv.Gateway.Consul.Requests;

/// <summary>The parameter <c>filter</c>: an expression that selects the items of a JSON response by their fields.</summary>
/// <remarks><code>
///  Service == "web" and not ("v1" in Tags or Meta.env != prod)
///  operators: ==  !=  in  not in  contains  not contains  is empty  is not empty  matches  not matches
/// </code>
/// A missing field counts as empty. A path through an array, such as <c>Checks.Status</c>, matches if any element matches.
/// </remarks>
internal sealed class ConsulFilter
{
    private static readonly TimeSpan _longestMatch = TimeSpan.FromMilliseconds(100);

    private readonly Func<JsonElement, bool> _test;

    private ConsulFilter(Func<JsonElement, bool> test) => _test = test;

    /// <summary>Parses an expression.</summary>
    /// <exception cref="ConsulRefusal">The expression is invalid.</exception>
    public static ConsulFilter Parse(string text)
    {
        try
        {
            return new ConsulFilter(new FilterParser(text).Parse());
        }
        catch (FormatException wrong)
        {
            throw ConsulRefusal.Error($"Failed to create boolean expression evaluator: {wrong.Message}");
        }
    }

    /// <summary>Whether an item is selected.</summary>
    public bool Matches(JsonElement item) => _test(item);

    /// <summary>Copies the selected items of an array or an object.</summary>
    public void Copy(ArrayBufferWriter<byte> all, Utf8JsonWriter json)
    {
        var reader = new Utf8JsonReader(all.WrittenSpan);
        var items = JsonElement.ParseValue(ref reader);
        if (items.ValueKind == JsonValueKind.Array)
        {
            json.WriteStartArray();
            foreach (var item in items.EnumerateArray().Where(Matches))
            {
                item.WriteTo(json);
            }

            json.WriteEndArray();
            return;
        }

        json.WriteStartObject();
        foreach (var item in items.EnumerateObject().Where(item => Matches(item.Value)))
        {
            item.WriteTo(json);
        }

        json.WriteEndObject();
    }

    /// <summary>Creates the predicate of one comparison.</summary>
    /// <param name="path">The segments of the field selector.</param>
    /// <param name="operation">The operator without <c>not</c>: <c>==</c>, <c>contains</c>, <c>is empty</c> or <c>matches</c>.</param>
    /// <param name="value">The operand; empty for <c>is empty</c>.</param>
    internal static Func<JsonElement, bool> Compare(string[] path, string operation, string value)
    {
        Func<JsonElement, bool> test = operation switch
        {
            "==" => field => TextOf(field) == value,
            "contains" => field => Contains(field, value),
            "is empty" => IsEmpty,
            _ => PatternOf(value) is var pattern ? field => TextOf(field) is { } text && IsMatch(pattern, text) : throw new FormatException(operation),
        };
        return item => Any(item, path, test) ?? operation == "is empty";
    }

    /// <summary>Tests a field, looking into each element of the arrays on its path. Returns null if the field is missing.</summary>
    private static bool? Any(JsonElement item, ReadOnlySpan<string> path, Func<JsonElement, bool> test)
    {
        if (path.IsEmpty)
        {
            return test(item);
        }

        if (item.ValueKind == JsonValueKind.Array)
        {
            bool? found = null;
            foreach (var element in item.EnumerateArray())
            {
                found = (found ?? false) | (Any(element, path, test) ?? false);
            }

            return found;
        }

        return item.ValueKind == JsonValueKind.Object && item.TryGetProperty(path[0], out var field) ? Any(field, path[1..], test) : null;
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

    private static Regex PatternOf(string value)
    {
        try
        {
            return new Regex(value, RegexOptions.CultureInvariant, _longestMatch);
        }
        catch (ArgumentException wrong)
        {
            throw new FormatException(string.Create(CultureInfo.InvariantCulture, $"Failed to compile regular expression \"{value}\": {wrong.Message}"), wrong);
        }
    }

    private static bool IsMatch(Regex pattern, string text)
    {
        try
        {
            return pattern.IsMatch(text);
        }
        catch (RegexMatchTimeoutException)
        {
            throw ConsulRefusal.BadRequest($"the regular expression \"{pattern}\" takes too long");
        }
    }
}
