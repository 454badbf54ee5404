using System.Text;
using System.Text.Json;
using Kv.Actors.Events;

namespace Kv.Actors.Consumers;

/// <summary>Revisions that have not changed a consumer's range. With this record, a consumer knows that a compaction has removed none of its changes.</summary>
/// <param name="Consumer">The revision that created the consumer's position. A later consumer of the same name may have another range.</param>
/// <param name="From">The first of the revisions.</param>
/// <param name="Next">The revision after the last.</param>
/// <remarks><code>
///  {"format":1,"consumer":4,"from":17,"next":2051}
/// </code></remarks>
internal sealed record QuietRevisions(long Consumer, long From, long Next)
{
    /// <summary>Returns null if the key is missing or damaged, or belongs to an earlier consumer.</summary>
    public static QuietRevisions? TryDecode(EventStoreEntry? stored, long consumer)
    {
        if (stored is not { } entry)
        {
            return null;
        }

        try
        {
            using var json = JsonDocument.Parse(entry.Value);
            var root = json.RootElement;
            var quiet = new QuietRevisions(root.GetProperty("consumer").GetInt64(), root.GetProperty("from").GetInt64(), root.GetProperty("next").GetInt64());
            return root.GetProperty("format").GetInt32() == 1 && quiet.Consumer == consumer && quiet.Next <= entry.ModRevision ? quiet : null;
        }
        catch (Exception damaged) when (damaged is JsonException or InvalidOperationException or KeyNotFoundException or FormatException)
        {
            return null;
        }
    }

    /// <summary>Returns the revision from which a consumer can continue instead of another, without missing a change.</summary>
    public long Skip(long next) => next >= From && next < Next ? Next : next;

    public byte[] Encode() =>
        Encoding.UTF8.GetBytes(FormattableString.Invariant($$"""{"format":1,"consumer":{{Consumer}},"from":{{From}},"next":{{Next}}}"""));
}
