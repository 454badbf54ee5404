using System.Globalization;
using System.Text;
using Google.Protobuf;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Client.Connections;

/// <summary>Describes which keys a request reads and writes, because the server's errors do not say.</summary>
/// <param name="markerPrefix">The prefix of the markers of <see cref="KvTransaction.CommitOnceAsync"/>, which the client adds to the caller's keys.</param>
internal sealed class KeyAccess(string markerPrefix)
{
    private const int MaxKeys = 6;
    private const int LongestKey = 100;
    private readonly OrderedDictionary<string, (bool Reads, bool Writes)> _keys = new(StringComparer.Ordinal);

    /// <summary>Returns a description such as <c>read "config/color"</c>; empty for a request without keys.</summary>
    public static string Of(IMessage? request, string markerPrefix)
    {
        var access = new KeyAccess(markerPrefix);
        access.Add(request);
        return access.ToString();
    }

    /// <summary>Formats a key in quotes on one line, with unprintable parts shown as bytes.</summary>
    public static string Quote(KvBytes key)
    {
        var text = new StringBuilder("\"");
        foreach (var rune in key.ToString().EnumerateRunes())
        {
            if (text.Length > LongestKey)
            {
                text.Append('…');
                break;
            }

            _ = Rune.IsControl(rune) || rune == Rune.ReplacementChar
                || Rune.GetUnicodeCategory(rune) is UnicodeCategory.Format or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator
                ? text.Append(CultureInfo.InvariantCulture, $"\\u{rune.Value:x4}")
                : text.Append(rune);
        }

        return text.Append('"').ToString();
    }

    /// <inheritdoc/>
    public override string ToString()
    {
        var told = _keys.Take(MaxKeys).Select(static key => $"{(key.Value.Reads ? key.Value.Writes ? "read and write" : "read" : "write")} {key.Key}");
        return string.Join(", ", told) + (_keys.Count > MaxKeys ? $" and {_keys.Count - MaxKeys} more" : "");
    }

    private static string Describe(KvRange range)
    {
        if (range.End.Length == 0)
        {
            return Quote(range.Start);
        }

        return range == KvRange.All ? "all keys"
            : range == KvRange.Prefix(range.Start) ? $"the keys with prefix {Quote(range.Start)}"
            : range == KvRange.From(range.Start) ? $"the keys from {Quote(range.Start)} on"
            : $"the keys from {Quote(range.Start)} to {Quote(range.End)}";
    }

    private void Add(IMessage? request)
    {
        switch (request)
        {
            case RangeRequest range:
                Add(range.Key, range.RangeEnd, reads: true, writes: false);
                break;
            case PutRequest put:
                Add(put.Key, ByteString.Empty, put.PrevKv, writes: true);
                break;
            case DeleteRangeRequest delete:
                Add(delete.Key, delete.RangeEnd, delete.PrevKv, writes: true);
                break;
            case WatchRequest { CreateRequest: { } watch }:
                Add(watch.Key, watch.RangeEnd, reads: true, writes: false);
                break;
            case LeaseRevokeRequest revoke:
                _keys[string.Create(CultureInfo.InvariantCulture, $"all keys of lease {revoke.ID:x16}")] = (false, true);
                break;
            case TxnRequest transaction:
                foreach (var condition in transaction.Compare)
                {
                    Add(condition.Key, condition.RangeEnd, reads: true, writes: false);
                }

                foreach (var operation in transaction.Success.Concat(transaction.Failure))
                {
                    Add(
                        (IMessage?)operation.RequestRange ?? (IMessage?)operation.RequestPut
                            ?? (IMessage?)operation.RequestDeleteRange ?? operation.RequestTxn);
                }

                break;
        }
    }

    private void Add(ByteString start, ByteString end, bool reads, bool writes)
    {
        var range = KvRange.Of(start, end);
        var text = end.IsEmpty && markerPrefix.Length > 0 && KvRange.Prefix(markerPrefix).Contains(start.Memory)
            ? $"the keys with prefix {Quote(markerPrefix)} (markers of {nameof(KvTransaction.CommitOnceAsync)}: "
                + $"{nameof(KvClientOptions)}.{nameof(KvClientOptions.MarkerPrefix)})"
            : Describe(range);
        var known = _keys.GetValueOrDefault(text);
        _keys[text] = (known.Reads || reads, known.Writes || writes);
    }
}
