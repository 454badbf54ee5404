using System.Text.Json;

namespace Kv.Gateway.Ui;

/// <summary>Writes the rows of lists. Keys and texts come from clients, so they are truncated: one long key must not make a whole page large.</summary>
internal static class ListJson
{
    private const int MaxKeyBytes = 1024, MaxTextLength = 256;

    /// <summary>Writes an array with one object for each item.</summary>
    public static void WriteObjects<T>(this Utf8JsonWriter json, string name, IEnumerable<T> items, Action<T> write)
    {
        json.WriteStartArray(name);
        foreach (var item in items)
        {
            json.WriteStartObject();
            write(item);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    /// <summary>Writes <c>key</c>, and <c>cut</c>, which tells whether it is truncated.</summary>
    public static void WriteKey(this Utf8JsonWriter json, ReadOnlySpan<byte> key)
    {
        json.WriteBase64String("key", key[..Math.Min(key.Length, MaxKeyBytes)]);
        json.WriteBoolean("cut", key.Length > MaxKeyBytes);
    }

    /// <summary>Writes a text, or null.</summary>
    public static void WriteText(this Utf8JsonWriter json, string name, string? text) => json.WriteString(name, text is null ? null : Shorten(text));

    /// <summary>Truncates a long text, and ends it with an ellipsis.</summary>
    public static string Shorten(string text, int length = MaxTextLength) =>
        text.Length <= length ? text : text[..(char.IsLowSurrogate(text[length]) ? length - 1 : length)] + "…";
}
