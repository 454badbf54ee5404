using System.Text;
using System.Text.Json;
using Kv.Actors.Model;

namespace Kv.Gateway.Ui;

/// <summary>The web UI's search endpoint. A search is limited to a second, and only a few run at once; the others wait.</summary>
internal sealed class SearchEndpoint(UiSetup setup)
{
    private readonly UiScans _scans = new(setup.Clock, "too many searches are running: try again");

    public async Task SearchAsync(HttpContext http)
    {
        var query = new UiQuery(http.Request.Query);
        var (prefix, after, limit, places) =
            (query.Bytes("prefix") ?? [], query.Bytes("after"), (int)query.Number("limit", 100, 1, 1000), query.Text("in") ?? "both");
        if (places is not ("keys" or "values" or "both"))
        {
            throw UiQuery.Invalid("in", "must be keys, values or both");
        }

        var text = query.SearchText("text") ?? throw UiQuery.Invalid("text", "is missing");
        var user = await UiUser.FindAsync(http, setup).ConfigureAwait(false);
        var (keys, range) = (user.Keys(), KeyRange.Prefix(prefix));
        range = after is not null && after.AsSpan().SequenceCompareTo(range.Key) >= 0 ? new KeyRange([.. after, 0], range.End) : range;
        var search = new KeySearch(text, places != "values", places != "keys", limit);
        var found = await _scans.RunAsync(isTimeUp => search.Run(keys, user.Access, range, isTimeUp), http).ConfigureAwait(false);
        await UiResponse.WriteAsync(http, json => Write(json, found, text.Length)).ConfigureAwait(false);
    }

    private static void Write(Utf8JsonWriter json, KeySearchResult found, int length)
    {
        json.WriteStartArray("items");
        foreach (var match in found.Matches)
        {
            var (excerpt, offset) = Excerpt(match, length);
            json.WriteStartObject();
            json.WriteBase64String("key", match.Key.Key);
            json.WriteNumber("size", match.Key.ValueLength);
            json.WriteNumber("modRevision", match.Key.ModRevision);
            json.WriteString("in", match.InValue ? "value" : "key");
            json.WriteNumber("offset", offset);
            json.WriteString("excerpt", excerpt);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteNumber("scanned", found.Scanned);
        json.WriteBoolean("complete", found.Next is null);
        json.WriteNullableBytes("next", found.Next);
    }

    /// <summary>Returns the text around a match, and the match's offset in it in characters. A partial character at the start is dropped.</summary>
    internal static (string Text, int Offset) Excerpt(KeyMatch match, int length)
    {
        ReadOnlySpan<byte> bytes = match.Excerpt;
        var (at, from) = (match.Offset - match.ExcerptFrom, 0);
        while (match.ExcerptFrom > 0 && from < Math.Min(at, 3) && (bytes[from] & 0xC0) == 0x80)
        {
            from++;
        }

        var before = Encoding.UTF8.GetString(bytes[from..at]);
        return (before + Encoding.UTF8.GetString(bytes.Slice(at, length)) + Encoding.UTF8.GetString(bytes[(at + length)..]), before.Length);
    }
}
