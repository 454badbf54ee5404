using Kv.Actors.Model;

namespace Kv.Actors.Mvcc;

/// <summary>Sort order of a range's result. Numbers as on the wire.</summary>
public enum RangeOrder
{
    /// <summary>Ascending by the target, except that the limit is applied before sorting.</summary>
    None = 0,

    /// <summary>Smallest first.</summary>
    Ascend = 1,

    /// <summary>Largest first.</summary>
    Descend = 2,
}

/// <summary>Sort key of a range's result. Numbers as on the wire.</summary>
public enum RangeTarget
{
    /// <summary>The key's bytes.</summary>
    Key = 0,

    /// <summary>Number of puts in the generation.</summary>
    Version = 1,

    /// <summary>Create revision.</summary>
    Create = 2,

    /// <summary>Mod revision.</summary>
    Mod = 3,

    /// <summary>The value's bytes.</summary>
    Value = 4,
}

/// <summary>A read of a key range at a revision. By default it reads all keys at the newest.</summary>
/// <param name="Keys">The range.</param>
public readonly record struct RangeQuery(KeyRange Keys)
{
    /// <summary>Main revision to read at; 0 or less is the newest.</summary>
    public long Revision { get; init; }

    /// <summary>Largest number of keys to return; 0 or less is no limit.</summary>
    public long Limit { get; init; }

    /// <summary>Sort order of the result.</summary>
    public RangeOrder Order { get; init; }

    /// <summary>Sort key that <see cref="Order"/> applies to.</summary>
    public RangeTarget Target { get; init; }

    /// <summary>Whether only the count is wanted; order, limit and bounds have no effect then.</summary>
    public bool CountOnly { get; init; }

    /// <summary>Keep keys last put at or after this; 0 is no bound. Bounds do not lower the count.</summary>
    public long MinModRevision { get; init; }

    /// <summary>Keep keys last put at or before this; 0 is no bound.</summary>
    public long MaxModRevision { get; init; }

    /// <summary>Keep keys created at or after this; 0 is no bound.</summary>
    public long MinCreateRevision { get; init; }

    /// <summary>Keep keys created at or before this; 0 is no bound.</summary>
    public long MaxCreateRevision { get; init; }

    /// <summary>Whether any bound on revisions is set.</summary>
    public bool HasBounds => (MinModRevision | MaxModRevision | MinCreateRevision | MaxCreateRevision) != 0;

    /// <summary>Whether the result is in key order without sorting, as long as the target is the key.</summary>
    public bool IsNaturalOrder => Order == RangeOrder.None || (Order == RangeOrder.Ascend && Target == RangeTarget.Key);

    internal bool Accepts(KeyVersion version) =>
        (MaxModRevision == 0 || version.ModRevision <= MaxModRevision)
        && (MinModRevision == 0 || version.ModRevision >= MinModRevision)
        && (MaxCreateRevision == 0 || version.CreateRevision <= MaxCreateRevision)
        && (MinCreateRevision == 0 || version.CreateRevision >= MinCreateRevision);
}
