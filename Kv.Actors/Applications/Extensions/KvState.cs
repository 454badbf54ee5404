using Kv.Actors.Model;
using Kv.Actors.Mvcc;

namespace Kv.Actors.Extensions;

/// <summary>All keys at one revision. It is immutable and thread-safe. Holding a reference to it keeps all its keys in memory.</summary>
/// <example><code>
/// var state = kv.State;
/// var orders = KeyRange.Prefix("orders/");
/// Console.WriteLine($"revision {state.Revision}: {state.Count(orders)} orders, the last is {state.Last(orders)?.Key}");
/// foreach (var order in state.Range(orders, limit: 10))
/// {
///     Console.WriteLine(state.Get($"customers/{order.Value}"));
/// }
/// </code></example>
public sealed class KvState
{
    private readonly MvccRoot _root;

    internal KvState(MvccRoot root)
        : this(root, root.CurrentRevision)
    {
    }

    /// <param name="revision">One that the root has not compacted.</param>
    internal KvState(MvccRoot root, long revision) => (_root, Revision) = (root, revision);

    /// <summary>The revision: that of the last transaction in it.</summary>
    public long Revision { get; }

    internal MvccRoot Root => _root;

    private bool IsNewest => Revision == _root.CurrentRevision;

    /// <summary>Reads one key; null if it does not exist.</summary>
    public KvEntry? Get(KvBytes key)
    {
        var version = IsNewest ? _root.Get(key.Span) : _root.LiveAt(KeyRange.One(key.Span.ToArray()), Revision).FirstOrDefault();
        return version is null ? null : new KvEntry(version);
    }

    /// <summary>Reads the keys of a range in order.</summary>
    /// <param name="range">The keys.</param>
    /// <param name="limit">Maximum number of entries; 0 for all.</param>
    public IReadOnlyList<KvEntry> Range(KeyRange range, int limit = 0) => Read(new RangeQuery(range) { Limit = limit });

    /// <summary>Reads the last key of a range; null if there is none.</summary>
    public KvEntry? Last(KeyRange range) => Read(new RangeQuery(range) { Limit = 1, Order = RangeOrder.Descend }) is [var last] ? last : null;

    /// <summary>Counts the keys of a range, in O(log n).</summary>
    public long Count(KeyRange range) => IsNewest ? _root.Count(range) : _root.LiveAt(range, Revision).Count();

    private KvEntry[] Read(in RangeQuery query)
    {
        var found = _root.Range(query with { Revision = IsNewest ? 0 : Revision }).Value!.Kvs;
        ValuePrefetch.Begin(found);
        var entries = new KvEntry[found.Length];
        for (var i = 0; i < entries.Length; i++)
        {
            entries[i] = new KvEntry(found[i]);
        }

        return entries;
    }
}
