using Kv.Actors.Adapters.Consul.Common;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;

namespace Kv.Actors.Adapters.Consul.Keys;

/// <summary>An entry of Consul's key-value store: the value with its flags and its lock.</summary>
/// <param name="Name">The key, without a prefix.</param>
/// <param name="Stored">The stored value; null while a transaction replaces it with <paramref name="Fresh"/>.</param>
/// <param name="Fresh">The value that a transaction writes.</param>
/// <param name="Meta">The flags and the lock index.</param>
/// <param name="Session">The session that holds the lock; empty for none.</param>
/// <param name="CreateIndex">The create revision; 0 if the current transaction creates the entry.</param>
/// <param name="ModifyIndex">The mod revision; 0 if the current transaction changes the entry.</param>
internal sealed record ConsulEntry(byte[] Name, KeyVersion? Stored, ReadOnlyMemory<byte> Fresh, KvMeta Meta, string Session, long CreateIndex, long ModifyIndex)
{
    private const int PageKeys = 1000;

    /// <summary>The value. Reading it may access the disk.</summary>
    public ReadOnlyMemory<byte> Value => Stored?.ReadValue() ?? Fresh;

    public static ConsulEntry? Find(MvccRoot kv, ReadOnlySpan<byte> name) =>
        kv.Get(ConsulKeys.In(ConsulKeys.Kv, name)) is { } value ? Of(kv, value, kv.Get(ConsulKeys.In(ConsulKeys.Meta, name))) : null;

    /// <summary>Lists the entries under a prefix, sorted by key.</summary>
    public static List<ConsulEntry> List(MvccRoot kv, ReadOnlySpan<byte> prefix) =>
        [.. ListRange(kv, KeyRange.Prefix(ConsulKeys.In(ConsulKeys.Kv, prefix))).Select(static stored => stored.Read())];

    /// <summary>Enumerates the entries under a prefix that a caller may read, sorted by key. The other entries cost nothing.</summary>
    public static IEnumerable<StoredEntry> ListReadable(StoreView view, ReadOnlySpan<byte> prefix) =>
        view.Access.ReadableIn(KeyRange.Prefix(ConsulKeys.In(ConsulKeys.Kv, prefix))).SelectMany(range => ListRange(view.Kv, range));

    /// <summary>Counts the entries that <see cref="ListReadable"/> returns, without visiting them.</summary>
    public static long CountReadable(StoreView view, ReadOnlySpan<byte> prefix) =>
        view.Access.ReadableIn(KeyRange.Prefix(ConsulKeys.In(ConsulKeys.Kv, prefix))).Sum(range => view.Kv.Count(range));

    /// <summary>Reads in pages, so that a long list needs no temporary arrays of its size.</summary>
    private static IEnumerable<StoredEntry> ListRange(MvccRoot kv, KeyRange range) =>
        kv.LiveAt(range, kv.CurrentRevision).Chunk(PageKeys).SelectMany(values => Assemble(kv, values));

    private static List<StoredEntry> Assemble(MvccRoot kv, KeyVersion[] values)
    {
        var metas = Range(kv, new KeyRange(MetaKeyOf(values[0]), [.. MetaKeyOf(values[^1]), 0]));
        ValuePrefetch.Begin(values);
        ValuePrefetch.Begin(metas);
        var (list, next) = (new List<StoredEntry>(values.Length), 0);
        foreach (var value in values)
        {
            var name = ConsulKeys.NameIn(ConsulKeys.Kv, value.Key);
            var order = -1;
            while (next < metas.Length && (order = ConsulKeys.NameIn(ConsulKeys.Meta, metas[next].Key).SequenceCompareTo(name)) < 0)
            {
                next++;
            }

            list.Add(StoredEntry.Of(kv, value, next < metas.Length && order == 0 ? metas[next] : null));
        }

        return list;
    }

    /// <summary>Assembles an entry from its value and its stored metadata.</summary>
    public static ConsulEntry Of(MvccRoot kv, KeyVersion value, KeyVersion? stored) => StoredEntry.Of(kv, value, stored).Read();

    /// <summary>Whether the entry has this value. The stored value is read only if the lengths are equal.</summary>
    public bool HasValue(ReadOnlySpan<byte> value) => (Stored?.ValueLength ?? Fresh.Length) == value.Length && Value.Span.SequenceEqual(value);

    private static KeyVersion[] Range(MvccRoot kv, KeyRange range) => kv.Range(new RangeQuery(range)).Value!.Kvs.ToArray();

    private static byte[] MetaKeyOf(KeyVersion value) => ConsulKeys.In(ConsulKeys.Meta, ConsulKeys.NameIn(ConsulKeys.Kv, value.Key));
}
