using Kv.Actors.Events;

namespace Kv.Actors.Consumers;

/// <summary>The store as a consumer uses it: through a client, or inside a member.</summary>
internal interface IConsumerStore : IOwnerStore
{
    /// <summary>The most changes in a page of a member, and in a batch.</summary>
    const int MaxChanges = 1000;

    /// <summary>Names this process for an operator.</summary>
    string Node { get; }

    TimeProvider Clock { get; }

    /// <summary>The size at which a batch is committed.</summary>
    EventStoreLimits Limits { get; }

    /// <summary>Whether a call that has thrown this may succeed later.</summary>
    bool IsTemporary(Exception failure);

    Task PauseAsync(TimeSpan span, CancellationToken cancel);

    /// <summary>Reads single keys at one revision, which includes every write acknowledged before the call.</summary>
    Task<(EventStoreEntry?[] Entries, long Revision)> GetAsync(byte[][] keys, CancellationToken cancel);

    /// <returns>The revision; null if a condition was not true.</returns>
    Task<long?> CommitAsync(EventStoreWrite write);

    /// <summary>Whether a compaction has passed a revision, or a restore has skipped it.</summary>
    Task<bool> IsCompactedAsync(ConsumerKeys keys, long revision, CancellationToken cancel);

    /// <summary>Finds the first revision whose changes the history has.</summary>
    Task<long> FindOldestAsync(ConsumerKeys keys, CancellationToken cancel);

    /// <summary>Reads the first keys of a range, in a page of bounded size.</summary>
    Task<(KeyChange[] Entries, bool HasMore)> ListAsync(ConsumedRange range, CancellationToken cancel);

    /// <summary>Returns the changes from a revision on. It ends if their history is gone.</summary>
    IAsyncEnumerable<KeyChanges> FollowAsync(ConsumedRange range, long next, CancellationToken cancel);
}

/// <summary>The values are those of the public <c>KvConsumerChangeKind</c>.</summary>
internal enum ChangeKind
{
    Put,
    Delete,
    Reset,
    Listed,
}

/// <summary>An element that a consumer's handler gets.</summary>
internal readonly record struct KeyChange(ChangeKind Kind, ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value, long Revision);

/// <summary>Changes in their order. There may be none.</summary>
/// <param name="Next">The first revision of which changes may follow.</param>
internal readonly record struct KeyChanges(KeyChange[] Items, long Next);
