using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;

namespace Kv.Gateway.Ui;

/// <summary>A key that a search has found.</summary>
/// <param name="Key">The key as it is now.</param>
/// <param name="InValue">Whether the text is in the value; otherwise it is in the key.</param>
/// <param name="Offset">Offset of the match in the key or value.</param>
/// <param name="Excerpt">The bytes around it.</param>
/// <param name="ExcerptFrom">Offset of the excerpt in the key or value.</param>
internal sealed record KeyMatch(KeyVersion Key, bool InValue, int Offset, byte[] Excerpt, int ExcerptFrom);

/// <summary>Result of a search, or of a part of one.</summary>
/// <param name="Matches">In order of the keys.</param>
/// <param name="Scanned">Number of keys scanned.</param>
/// <param name="Next">Last key scanned, if more remain; null when the search is complete.</param>
internal sealed record KeySearchResult(IReadOnlyList<KeyMatch> Matches, long Scanned, byte[]? Next);

/// <summary>Searches keys and values for a string, within a time limit.</summary>
/// <param name="InKeys">Whether to search keys.</param>
/// <param name="InValues">Whether to search values.</param>
/// <param name="Limit">Maximum number of matches.</param>
internal sealed record KeySearch(AsciiText Text, bool InKeys, bool InValues, int Limit)
{
    private const int ExcerptMargin = 60, KeysPerTimeCheck = 256, BytesPerTimeCheck = 1 << 20, MaxResultBytes = 2 << 20;

    /// <summary>Searches.</summary>
    /// <param name="kv">The keys.</param>
    /// <param name="access">Keys that the user may not read are skipped.</param>
    /// <param name="range">The range to search.</param>
    /// <param name="isTimeUp">Returns true when the time is up; polled periodically.</param>
    public KeySearchResult Run(MvccRoot kv, KeyAccess access, KeyRange range, Func<bool> isTimeUp)
    {
        var (matches, scanned, held, bytesSinceCheck) = (new List<KeyMatch>(), 0L, 0L, 0L);
        foreach (var part in access.ReadableIn(range))
        {
            if (kv.Find(part, IsLast) is { } last)
            {
                return new KeySearchResult(matches, scanned, last.Key);
            }
        }

        return new KeySearchResult(matches, scanned, null);

        bool IsLast(KeyVersion version)
        {
            scanned++;
            bytesSinceCheck += version.Key.Length + (InValues ? version.ValueLength : 0);
            if (Match(version) is { } match)
            {
                matches.Add(match);
                held += version.Key.Length + match.Excerpt.Length;
            }

            if (matches.Count >= Limit || held > MaxResultBytes)
            {
                return true;
            }

            if (scanned % KeysPerTimeCheck != 0 && bytesSinceCheck < BytesPerTimeCheck)
            {
                return false;
            }

            bytesSinceCheck = 0;
            return isTimeUp();
        }
    }

    private KeyMatch? Match(KeyVersion version)
    {
        if (InKeys && Text.IndexIn(version.Key) is >= 0 and var inKey)
        {
            return Found(version, false, version.Key, inKey);
        }

        if (!InValues || version.ValueLength < Text.Length)
        {
            return null;
        }

        var value = version.ReadValue();
        return Text.IndexIn(value.Span) is >= 0 and var inValue ? Found(version, true, value.Span, inValue) : null;
    }

    private KeyMatch Found(KeyVersion version, bool isInValue, ReadOnlySpan<byte> bytes, int at)
    {
        var from = Math.Max(0, at - ExcerptMargin);
        return new KeyMatch(version, isInValue, at, bytes[from..Math.Min(bytes.Length, at + Text.Length + ExcerptMargin)].ToArray(), from);
    }
}
