namespace Kv.Actors.Events;

/// <summary>The replicated store as Akka.Persistence's plug-ins use it: from inside a member, or through a client.</summary>
internal interface IEventStore
{
    /// <summary>The size at which a member's read returns fewer entries than were asked for. A client's reads have the same limit.</summary>
    const int ReadBytes = 4 << 20;

    /// <summary>The same object for all plug-ins that reach a cluster in the same way.</summary>
    object Connection { get; }

    /// <summary>Measures time; virtual in a simulation.</summary>
    TimeProvider Clock { get; }

    /// <summary>Limits of one transaction.</summary>
    EventStoreLimits Limits { get; }

    /// <summary>Commits writes in one transaction. Each write is applied if its own conditions are true, independently of the others.</summary>
    /// <exception cref="EventStoreException">No write was applied, or the outcome is unknown; see <see cref="EventStoreException.Failure"/>.</exception>
    Task<EventStoreCommit> CommitAsync(IReadOnlyList<EventStoreWrite> writes);

    /// <summary>Reads keys in order. With a limit, it returns fewer if their values are large.</summary>
    /// <exception cref="EventStoreException">There was no answer.</exception>
    Task<EventStorePage> ReadAsync(EventStoreQuery query, CancellationToken cancel);

    /// <summary>Reads single keys, all at one revision, which includes every write acknowledged before the call.</summary>
    /// <returns>An entry or null for each of the keys, in their order.</returns>
    /// <exception cref="EventStoreException">There was no answer.</exception>
    Task<(EventStoreEntry?[] Entries, long Revision)> GetAsync(IReadOnlyList<byte[]> keys, CancellationToken cancel, bool keysOnly = false);

    /// <summary>Reads the first of some keys: at least one, and all unless their values are large. They may be of different revisions.</summary>
    /// <exception cref="EventStoreException">There was no answer.</exception>
    async Task<EventStoreEntry?[]> GetFirstAsync(IReadOnlyList<byte[]> keys, CancellationToken cancel) =>
        (await GetAsync(keys, cancel).ConfigureAwait(false)).Entries;

    /// <summary>Streams the puts under a prefix, starting at a revision, until it is cancelled. A reader stops at the first reset.</summary>
    IAsyncEnumerable<EventStoreChanges> ChangesAsync(byte[] prefix, long from, CancellationToken cancel);

    /// <summary>Whether the store has skipped a revision, because it has lost that revision's writes.</summary>
    /// <param name="key">A key that the user may read.</param>
    /// <exception cref="EventStoreException">There was no answer.</exception>
    Task<bool> IsSkippedAsync(byte[] key, long revision, CancellationToken cancel);

    /// <summary>Whether the NOSPACE alarm is raised, under which the cluster refuses events and snapshots.</summary>
    /// <exception cref="EventStoreException">There was no answer, or the cluster refuses them without an alarm.</exception>
    Task<bool> IsOutOfSpaceAsync(CancellationToken cancel);

    /// <summary>Creates a completion source whose continuations run asynchronously.</summary>
    TaskCompletionSource<T> Promise<T>();

    /// <summary>Waits before a retry.</summary>
    Task PauseAsync(TimeSpan span, CancellationToken cancel);
}

/// <summary>Limits of one transaction.</summary>
/// <param name="Bytes">The size at which no further write is added to a transaction.</param>
/// <param name="Operations">Limit on the number of writes plus the number of operations of the largest write.</param>
internal readonly record struct EventStoreLimits(int Bytes, int Operations);

/// <summary>A part of a transaction that is applied atomically.</summary>
internal sealed class EventStoreWrite
{
    /// <summary>Keys with the revision of their last change, 0 for a key that must not exist. All must be as stated.</summary>
    public List<(byte[] Key, long ModRevision)> Conditions { get; } = [];

    /// <summary>Further conditions: keys that must exist and have these values.</summary>
    public List<(byte[] Key, ReadOnlyMemory<byte> Value)> Values { get; } = [];

    /// <summary>Further conditions: keys that must have been created at these revisions.</summary>
    public List<(byte[] Key, long CreateRevision)> Created { get; } = [];

    /// <summary>Number of conditions on single keys.</summary>
    public int KeyConditions => Conditions.Count + Values.Count + Created.Count;

    /// <summary>A further condition: a range, with an exclusive end, that must have no keys.</summary>
    public (byte[] From, byte[] End)? MustBeEmpty { get; init; }

    /// <summary>Keys to set.</summary>
    public List<(byte[] Key, ReadOnlyMemory<byte> Value)> Puts { get; } = [];

    /// <summary>Ranges to delete, with exclusive ends. An entry without an end is a single key.</summary>
    public List<(byte[] From, byte[]? End)> Deletes { get; } = [];
}

/// <summary>A transaction that was committed.</summary>
/// <param name="Revision">The revision of its changes.</param>
/// <param name="Made">For each write, whether its conditions were true.</param>
internal readonly record struct EventStoreCommit(long Revision, bool[] Made);

/// <summary>A read of the keys from <paramref name="From"/> (inclusive) to <paramref name="End"/> (exclusive).</summary>
internal readonly record struct EventStoreQuery(byte[] From, byte[] End)
{
    /// <summary>Largest number of entries; 0 is no limit.</summary>
    public int Limit { get; init; }

    /// <summary>Whether the last keys come first.</summary>
    public bool Descending { get; init; }

    /// <summary>Whether values are left out.</summary>
    public bool KeysOnly { get; init; }

    /// <summary>A revision that the state must include; 0 for every write acknowledged before the call.</summary>
    public long AtLeast { get; init; }
}

/// <summary>Some entries of a range, as of a revision.</summary>
internal readonly record struct EventStorePage(IReadOnlyList<EventStoreEntry> Entries, bool HasMore, long Revision);

/// <summary>A key with its value and revisions.</summary>
internal readonly record struct EventStoreEntry(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value, long ModRevision, long CreateRevision)
{
    /// <summary>Whether the last change created the key.</summary>
    public bool IsNew => ModRevision == CreateRevision;
}

/// <summary>The puts of one or more transactions.</summary>
/// <param name="Revision">The last revision that it covers.</param>
/// <param name="Puts">In the order in which they were made.</param>
/// <param name="IsReset">Whether changes are missing, so that the range must be read again.</param>
internal readonly record struct EventStoreChanges(long Revision, IReadOnlyList<EventStoreEntry> Puts, bool IsReset);

/// <summary>The kinds of failure, which determine what the caller may do next.</summary>
internal enum EventStoreFailure
{
    /// <summary>Nothing was written, and a retry would fail in the same way.</summary>
    Refused,

    /// <summary>Nothing was written: the actor does not know the last event of its persistence id.</summary>
    Displaced,

    /// <summary>Nothing was written: the request is too large.</summary>
    TooLarge,

    /// <summary>Nothing was written: the events' quota is used up.</summary>
    Full,

    /// <summary>Nothing was written; a retry may succeed.</summary>
    NotDone,

    /// <summary>No response arrived: the write may have been applied, or may still be.</summary>
    Unknown,
}

/// <summary>A request to the store failed.</summary>
internal sealed class EventStoreException(EventStoreFailure failure, string message, Exception? cause = null) : Exception(message, cause)
{
    /// <summary>The kind of failure, which says what may be done next.</summary>
    public EventStoreFailure Failure => failure;

    /// <summary>Whether a retry may succeed.</summary>
    public bool IsTemporary => failure is EventStoreFailure.NotDone or EventStoreFailure.Unknown;
}
