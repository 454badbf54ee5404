using Kv.Actors.Model;

namespace Kv.Actors.Extensions;

/// <summary>An element of a subscription: either <see cref="KvChanges"/> or <see cref="KvCompacted"/>.</summary>
/// <example><code>
/// class Printer : ReceiveActor
/// {
///     public Printer(KvContext kv)
///     {
///         Receive&lt;KvChanges>(changes =>
///         {
///             foreach (var change in changes.Items)
///             {
///                 Console.WriteLine(change.IsDelete
///                     ? $"{change.Key} is gone at revision {changes.Revision}"
///                     : $"{change.Key}: {change.Previous?.Value} became {change.Value}");
///             }
///         });
///         Receive&lt;KvCompacted>(gap => Console.WriteLine($"changes from {gap.From} to {gap.State.Revision} are not told"));
///         kv.Subscribe(Self, KeyRange.Prefix("config/"), from: 1);
///     }
/// }
/// </code></example>
public abstract record KvUpdate
{
    private protected KvUpdate()
    {
    }
}

/// <summary>The changes that one transaction made in the range subscribed to. Revisions without any are left out.</summary>
/// <param name="Revision">The transaction's revision. To continue after it later, subscribe from the next revision.</param>
/// <param name="Items">At least one, in the order in which they were made.</param>
public sealed record KvChanges(long Revision, IReadOnlyList<KvChange> Items) : KvUpdate;

/// <summary>Reports missing changes: the history from <paramref name="From"/> on was compacted. The changes after <paramref name="State"/> follow.</summary>
/// <remarks>
/// Keys put since then are those in <paramref name="State"/> with a <see cref="KvEntry.ModRevision"/> of <paramref name="From"/> or
/// later; keys deleted since then are missing from it.
/// </remarks>
/// <param name="From">The first missing revision.</param>
/// <param name="State">The state to continue from.</param>
public sealed record KvCompacted(long From, KvState State) : KvUpdate;

/// <summary>A put or a deletion of one key.</summary>
public readonly struct KvChange
{
    private readonly KeyVersion _version;
    private readonly KeyVersion? _previous;

    internal KvChange(KeyVersion version, KeyVersion? previous) => (_version, _previous) = (version, previous);

    /// <summary>The record of the change.</summary>
    internal KeyVersion Record => _version;

    /// <summary>The key.</summary>
    public KvBytes Key => new(_version.Key);

    /// <summary>Whether the key was deleted; also when its lease ended.</summary>
    public bool IsDelete => _version.IsTombstone;

    /// <summary>The value put; empty for a deletion.</summary>
    public KvBytes Value => new(_version.ReadValue());

    /// <summary>The previous entry; null if there was none or it has been compacted.</summary>
    public KvEntry? Previous => _previous is null ? null : new KvEntry(_previous);

    /// <summary>The change as text, for logs.</summary>
    public override string ToString() => IsDelete ? $"{Key} deleted" : $"{Key} = {Value}";
}
