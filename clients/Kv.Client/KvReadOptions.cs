using Kv.Actors.Protos.Etcdserverpb;
using Order = Kv.Actors.Protos.Etcdserverpb.RangeRequest.Types.SortOrder;
using Target = Kv.Actors.Protos.Etcdserverpb.RangeRequest.Types.SortTarget;

namespace Kv.Client;

/// <summary>Options of a read.</summary>
/// <example><code>
/// var newest = await kv.ListAsync(
///     KvRange.Prefix("orders/"), new KvReadOptions { OrderBy = KvOrder.CreateRevision, Descending = true, Limit = 10, KeysOnly = true });
/// var before = await kv.GetAsync("config/color", new KvReadOptions { Revision = newest.Revision - 1 });
/// var fast = await kv.GetAsync("config/color", new KvReadOptions { AllowStale = true });
/// </code></example>
public sealed record KvReadOptions
{
    internal static KvReadOptions Default { get; } = new();

    /// <summary>Revision to read; 0 for the current one.</summary>
    public long Revision { get; init; }

    /// <summary>
    /// Reads the state of the answering member, which is faster but may be slightly outdated. By default a read includes every write acknowledged before it.
    /// </summary>
    public bool AllowStale { get; init; }

    /// <summary>Maximum number of entries; 0 for all.</summary>
    public int Limit { get; init; }

    /// <summary>Returns keys without values.</summary>
    public bool KeysOnly { get; init; }

    /// <summary>The order of the entries.</summary>
    public KvOrder OrderBy { get; init; }

    /// <summary>Reverses the order.</summary>
    public bool Descending { get; init; }

    internal RangeRequest ToRequest(KvRange range)
    {
        var request = new RangeRequest
        {
            Key = range.Start.ToProto(),
            RangeEnd = range.End.ToProto(),
            Revision = Revision,
            Serializable = AllowStale,
            Limit = Limit,
            KeysOnly = KeysOnly,
        };
        if (Descending || OrderBy != KvOrder.Key)
        {
            request.SortOrder = Descending ? Order.Descend : Order.Ascend;
            request.SortTarget = OrderBy switch
            {
                KvOrder.Key => Target.Key,
                KvOrder.Value => Target.Value,
                KvOrder.Version => Target.Version,
                KvOrder.CreateRevision => Target.Create,
                KvOrder.ModRevision => Target.Mod,
                _ => throw new InvalidOperationException($"{nameof(OrderBy)} is {OrderBy}, which is not a valid sort order."),
            };
        }

        return request;
    }
}

/// <summary>Orders of entries.</summary>
public enum KvOrder
{
    /// <summary>By key.</summary>
    Key,

    /// <summary>By value, byte by byte.</summary>
    Value,

    /// <summary>By the number of writes.</summary>
    Version,

    /// <summary>By the revision of their creation: the oldest first.</summary>
    CreateRevision,

    /// <summary>By the revision of their last change.</summary>
    ModRevision,
}
