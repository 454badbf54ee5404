using System.Collections;
using Google.Protobuf.Collections;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Mvccpb;

namespace Kv.Client;

/// <summary>The entries of a range at one revision, in order of their keys unless another order was asked for.</summary>
/// <example><code>
/// var services = await kv.ListAsync(KvRange.Prefix("services/"), new KvReadOptions { Limit = 100 });
/// Console.WriteLine($"{services.Count} of {services.TotalCount}{(services.HasMore ? ", and there are more" : "")}, as of revision {services.Revision}");
/// </code></example>
public sealed class KvEntryList : IReadOnlyList<KvEntry>
{
    private readonly KvEntry[] _entries;

    internal KvEntryList(RangeResponse response, long revision)
        : this(response.Kvs, revision, response.Count, response.More)
    {
    }

    internal KvEntryList(RepeatedField<KeyValue> kvs, long revision, long total, bool hasMore)
        : this(new KvEntry[kvs.Count], revision, total, hasMore)
    {
        for (var i = 0; i < _entries.Length; i++)
        {
            _entries[i] = new KvEntry(kvs[i]);
        }
    }

    internal KvEntryList(KvEntry[] entries, long revision, long total, bool hasMore) =>
        (_entries, Revision, TotalCount, HasMore) = (entries, revision, total, hasMore);

    /// <summary>The store's revision at the time of the read. A watch that starts at the next one misses no change.</summary>
    public long Revision { get; }

    /// <summary>Number of entries in the range, regardless of the limit.</summary>
    public long TotalCount { get; }

    /// <summary>Whether the limit excluded some entries.</summary>
    public bool HasMore { get; }

    /// <inheritdoc/>
    public int Count => _entries.Length;

    /// <inheritdoc/>
    public KvEntry this[int index] => _entries[index];

    /// <inheritdoc/>
    public IEnumerator<KvEntry> GetEnumerator() => ((IEnumerable<KvEntry>)_entries).GetEnumerator();

    /// <inheritdoc/>
    IEnumerator IEnumerable.GetEnumerator() => _entries.GetEnumerator();
}
