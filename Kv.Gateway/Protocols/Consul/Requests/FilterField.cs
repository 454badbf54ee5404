using System.Globalization;
using System.Text.Json;

namespace Kv.Gateway.Consul.Requests;

/// <summary>The field that a comparison of a filter names. Errors have Consul's texts.</summary>
/// <param name="Selector">Its path, for errors.</param>
/// <param name="Zero">Its entry in <see cref="FilterFields"/>.</param>
/// <param name="IsInMap">Whether its path has the key of a map, which may be missing.</param>
internal sealed record FilterField(string Selector, JsonElement Zero, bool IsInMap)
{
    private const string AnyKey = "*";

    /// <summary>Whether an item that lacks the field counts as having <see cref="Zero"/>.</summary>
    public bool DefaultsToZero => !IsInMap && IsScalar(Zero);

    private bool IsMap => Zero.ValueKind == JsonValueKind.Object && Zero.TryGetProperty(AnyKey, out _);

    /// <summary>Finds a field among those of a route.</summary>
    /// <exception cref="FormatException">There is no such field.</exception>
    public static FilterField Find(JsonElement fields, string[] path)
    {
        var found = new FilterField(string.Join('.', path), fields, IsInMap: false);
        foreach (var name in path)
        {
            var parent = found.Zero.ValueKind == JsonValueKind.Array ? found.Zero[0] : found.Zero;
            if (parent.ValueKind != JsonValueKind.Object || !(parent.TryGetProperty(AnyKey, out var child) || parent.TryGetProperty(name, out child)))
            {
                throw new FormatException($"Selector \"{found.Selector}\" is not valid");
            }

            found = found with { Zero = child, IsInMap = found.IsInMap || found.IsMap };
        }

        return found;
    }

    /// <summary>Checks that an operator applies to the field's type.</summary>
    /// <exception cref="FormatException">It does not.</exception>
    public void CheckOperation(string operation)
    {
        var isTextOrMap = Zero.ValueKind == JsonValueKind.String || IsMap;
        var applies = operation switch
        {
            "contains" => isTextOrMap || (Zero.ValueKind == JsonValueKind.Array && IsScalar(Zero[0])),
            "is empty" => isTextOrMap || Zero.ValueKind == JsonValueKind.Array,
            _ => IsScalar(Zero),
        };
        if (!applies)
        {
            throw new FormatException($"Invalid match operator \"{operation}\" for selector \"{Selector}\"");
        }
    }

    /// <summary>Returns the operand of <c>==</c> as a response writes a value of the field's type.</summary>
    /// <exception cref="FormatException">It is not such a value.</exception>
    public string Coerce(string value) => (Zero.ValueKind, value) switch
    {
        (JsonValueKind.String, _) => value,
        (JsonValueKind.False, "1" or "t" or "T" or "true" or "True" or "TRUE") => "true",
        (JsonValueKind.False, "0" or "f" or "F" or "false" or "False" or "FALSE") => "false",
        (JsonValueKind.Number, _) when long.TryParse(value, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number) =>
            number.ToString(CultureInfo.InvariantCulture),
        _ => throw new FormatException($"Failed to coerce value \"{value}\" for selector \"{Selector}\""),
    };

    private static bool IsScalar(JsonElement zero) => zero.ValueKind is not (JsonValueKind.Array or JsonValueKind.Object);
}
