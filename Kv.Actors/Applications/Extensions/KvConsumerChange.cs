using Kv.Actors.Consumers;

namespace Kv.Actors.Extensions;

/// <summary>A change of one key, as a consumer gets it.</summary>
/// <example><code>
/// kv.Consume("log", KeyRange.Prefix("orders/"), (change, _) => Console.WriteLine($"{change.Revision}: {change.Kind} {change.Key} {change.Value}"));
/// </code></example>
public sealed class KvConsumerChange
{
    private readonly KeyChange _change;

    internal KvConsumerChange(KeyChange change) => _change = change;

    /// <summary>A put, a delete, or a part of a listing.</summary>
    public KvConsumerChangeKind Kind => (KvConsumerChangeKind)_change.Kind;

    /// <summary>The key; empty for a reset.</summary>
    public KvBytes Key => new(_change.Key);

    /// <summary>The value; empty for a delete and a reset.</summary>
    public KvBytes Value => new(_change.Value);

    /// <summary>The revision of the change, which the changes of one transaction share. A listed key has that of its last change.</summary>
    public long Revision => _change.Revision;

    /// <summary>Kind, key and value as text.</summary>
    public override string ToString() => Kind switch
    {
        KvConsumerChangeKind.Delete => $"Delete {Key}",
        KvConsumerChangeKind.Reset => $"Reset at {Revision}",
        _ => $"{Kind} {Key} = {Value}",
    };
}

/// <summary>Kinds of a <see cref="KvConsumerChange"/>. A consumer gets a listing only if its <see cref="KvConsumerOptions"/> ask for one.</summary>
public enum KvConsumerChangeKind
{
    /// <summary>A key was written.</summary>
    Put,

    /// <summary>A key was deleted, or its lease ended.</summary>
    Delete,

    /// <summary>A listing begins: discard what you know of the range. Keys that were deleted during a gap get no <see cref="Delete"/>.</summary>
    Reset,

    /// <summary>A key exists. The consumer may have handled its last change before.</summary>
    Listed,
}
