using System.Text;
using System.Text.Json;
using Grpc.Core;

namespace Kv.Gateway.Ui;

/// <summary>One page of a list.</summary>
/// <param name="Rows">The rows of the page.</param>
/// <param name="Total">Number of matching rows on all pages.</param>
/// <param name="IsComplete">False if the time ran out, so that later rows are neither listed nor counted.</param>
internal sealed record ListPage<T>(IReadOnlyList<T> Rows, int Total, bool IsComplete)
{
    /// <summary>Writes <c>total</c>, <c>complete</c> and <c>items</c>, with one object for each row.</summary>
    public void WriteTo(Utf8JsonWriter json, Action<T> write)
    {
        json.WriteNumber("total", Total);
        json.WriteBoolean("complete", IsComplete);
        json.WriteObjects("items", Rows, write);
    }
}

/// <summary>The search text and the page that a request for a list asks for.</summary>
/// <param name="Text">Null selects all rows.</param>
/// <param name="Offset">Number of matching rows to skip.</param>
/// <param name="Limit">Maximum number of rows.</param>
internal sealed record ListQuery(AsciiText? Text, int Offset, int Limit)
{
    private const int DefaultLimit = 50, MaxLimit = 100;

    /// <summary>Reads the parameters <c>text</c>, <c>offset</c> and <c>limit</c>.</summary>
    /// <exception cref="RpcException">A parameter is invalid.</exception>
    public static ListQuery Read(UiQuery query) =>
        new(query.SearchText("text"), (int)query.Number("offset", 0, 0, int.MaxValue), (int)query.Number("limit", DefaultLimit, 1, MaxLimit));

    /// <summary>Whether the bytes contain the search text, ignoring the case of ASCII letters.</summary>
    public bool Matches(ReadOnlySpan<byte> bytes) => Text is null || Text.IndexIn(bytes) >= 0;

    /// <summary>Whether a text contains the search text, ignoring the case of ASCII letters.</summary>
    public bool MatchesText(string? text) => Text is null || (text is not null && Matches(Encoding.UTF8.GetBytes(text)));

    /// <summary>Counts the matching entries and makes rows of those on the page.</summary>
    /// <param name="entries">All entries, in the order of the list.</param>
    /// <param name="isMatch">Whether the user may see an entry, and it matches the search.</param>
    /// <param name="toRow">Called only for the entries on the page.</param>
    /// <param name="isTimeUp">Polled before each entry.</param>
    public ListPage<TRow> Select<TEntry, TRow>(IEnumerable<TEntry> entries, Func<TEntry, bool> isMatch, Func<TEntry, TRow> toRow, Func<bool> isTimeUp)
    {
        var (rows, total) = (new List<TRow>(), 0);
        foreach (var entry in entries)
        {
            if (isTimeUp())
            {
                return new ListPage<TRow>(rows, total, IsComplete: false);
            }

            if (isMatch(entry) && total++ >= Offset && rows.Count < Limit)
            {
                rows.Add(toRow(entry));
            }
        }

        return new ListPage<TRow>(rows, total, IsComplete: true);
    }
}
