using Kv.Actors.Adapters.Shared;
using Kv.Actors.Consumers;
using Kv.Actors.Model;

namespace Kv.Actors.Undo;

/// <summary>The keys that an undo selects. Immutable.</summary>
/// <remarks>
/// Consul's API, the v2 API, Akka and consumers keep records that must agree with each other and with running actors. Their keys are therefore reserved: an
/// undo writes them only if a prefix or key names them.
/// <code>
///  selected                 consul/kv/a   app/b
///  all keys                 skipped       written
///  all keys and consul/     written       written
/// </code></remarks>
internal sealed class UndoScope
{
    private static readonly (byte[] Prefix, string Warning)[] _reserved =
    [
        ("akka/"u8.ToArray(), "Keys under akka/ belong to actors. Stop them first. Queries by tag do not find events whose index was deleted."),
        ("consul/"u8.ToArray(), "Keys under consul/ belong to Consul's API, which keeps an entry in several keys. Select all of them, or all of consul/."),
        (ConsumerKeys.Prefix.ToArray(), "Keys under kv-consumers/ belong to consumers, which handle their changes again after an undo. Stop them first."),
        ("zookeeper/"u8.ToArray(), "Keys under zookeeper/ belong to ZooKeeper's API. Only a restore brings its tree back."),
        ("\0v2"u8.ToArray(), "These keys belong to the v2 API. Select its whole tree, and restart the clients that wait for its events."),
    ];

    private readonly KeyRanges _named;

    private UndoScope(List<KeyRange> ranges)
    {
        Ranges = [.. KeyRanges.Union(ranges).PartsOf(KeyRange.All)];
        _named = KeyRanges.Union(ranges.Where(static range => HasReservedPrefix(range.Key)));
        Warnings = [.. _reserved.Where(reserved => ranges.Exists(range => range.Key.AsSpan().StartsWith(reserved.Prefix))).Select(static one => one.Warning)];
    }

    /// <summary>The selected ranges, disjoint and in ascending order.</summary>
    public IReadOnlyList<KeyRange> Ranges { get; }

    /// <summary>A sentence for each feature whose keys are named.</summary>
    public IReadOnlyList<string> Warnings { get; }

    /// <summary>Creates the union of prefixes and single keys. An empty prefix is refused, because it is usually an unset variable.</summary>
    /// <param name="prefixes">May overlap.</param>
    /// <param name="keys">Single keys.</param>
    /// <param name="isAll">Selects all keys.</param>
    public static AdapterResult<UndoScope> Create(IReadOnlyList<byte[]> prefixes, IReadOnlyList<byte[]> keys, bool isAll)
    {
        if (prefixes.Concat(keys).Any(static key => key.Length == 0))
        {
            return new UndoError(UndoErrorKind.Invalid, "a prefix or key is empty; to undo the changes of all keys, use --all");
        }

        List<KeyRange> ranges = [.. prefixes.Select(KeyRange.Prefix), .. keys.Select(KeyRange.One)];
        if (isAll)
        {
            ranges.Add(KeyRange.All);
        }

        return ranges.Count == 0 ? new UndoError(UndoErrorKind.Invalid, "no keys are selected: give a prefix, a key, or --all") : new UndoScope(ranges);
    }

    /// <summary>Whether a selected key belongs to another feature, and was not named.</summary>
    public bool IsReserved(byte[] key) => IsCatalogCopy(key) || EventUndo.IsIndexHead(key) || (HasReservedPrefix(key) && !_named.Contain(key, default));

    /// <summary>Whether a prefix or key names a part of a reserved range.</summary>
    public bool Names(KeyRange reserved) => _named.PartsOf(reserved).Any();

    /// <summary>Whether a key is <c>services/NAME/consul:…</c>. Members derive these from Consul's catalog, also after an undo of the catalog.</summary>
    private static bool IsCatalogCopy(ReadOnlySpan<byte> key) => key.StartsWith("services/"u8) && key[key.LastIndexOf((byte)'/')..].StartsWith("/consul:"u8);

    private static bool HasReservedPrefix(byte[] key)
    {
        foreach (var (prefix, _) in _reserved)
        {
            if (key.AsSpan().StartsWith(prefix))
            {
                return true;
            }
        }

        return false;
    }
}
