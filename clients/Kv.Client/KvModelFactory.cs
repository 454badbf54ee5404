using Kv.Actors.Protos.Mvccpb;
using Kv.Client.Locks;
using Kv.Client.Recipes;

namespace Kv.Client;

/// <summary>Creates the results of a mocked <see cref="KvClient"/> for unit tests.</summary>
/// <remarks>For more than a few results, a real server is simpler and starts in a second: <c>KvTestServer</c> in the package Kv.Client.Testing.</remarks>
/// <example><code>
/// sealed class PricesOfATest : KvClient
/// {
///     public override Task&lt;KvEntry?> GetAsync(KvBytes key, KvReadOptions options, CancellationToken cancellationToken = default) =>
///         Task.FromResult&lt;KvEntry?>(KvModelFactory.Entry(key, "17", modRevision: 3));
///
///     public override Task&lt;KvEntryList> ListAsync(KvRange range, KvReadOptions? options = null, CancellationToken cancellationToken = default) =>
///         Task.FromResult(KvModelFactory.EntryList([KvModelFactory.Entry("prices/apple", "17")], revision: 3));
///
///     public override async IAsyncEnumerable&lt;KvEventBatch> WatchBatchesAsync(
///         KvRange range, KvWatchOptions? options = null, CancellationToken cancellationToken = default)
///     {
///         yield return KvModelFactory.EventBatch([KvModelFactory.Event(KvEventKind.Put, KvModelFactory.Entry("prices/apple", "18", modRevision: 4))]);
///         throw new KvAccessDeniedException("and then the right is taken away");
///     }
///
///     public override KvTransaction Transaction() => new Refused();
///
///     private sealed class Refused : KvTransaction
///     {
///         public override Task&lt;KvTransactionResult> CommitAsync(CancellationToken cancellationToken = default) =>
///             Task.FromResult(KvModelFactory.TransactionResult(
///                 succeeded: false, [KvModelFactory.OperationResult([KvModelFactory.Entry("prices/apple", "19")])]));
///     }
/// }
/// </code></example>
public static class KvModelFactory
{
    /// <summary>Creates an entry.</summary>
    /// <param name="modRevision">Revision of the last change.</param>
    /// <param name="createRevision">Revision at which the key was created; 0 for that of the last change.</param>
    /// <param name="version">Number of writes.</param>
    /// <param name="leaseId">The lease; 0 for none.</param>
    public static KvEntry Entry(KvBytes key, KvBytes value, long modRevision = 1, long createRevision = 0, long version = 1, long leaseId = 0) =>
        new(new KeyValue
        {
            Key = key.ToProto(),
            Value = value.ToProto(),
            ModRevision = modRevision,
            CreateRevision = createRevision == 0 ? modRevision : createRevision,
            Version = version,
            Lease = leaseId,
        });

    /// <summary>Creates the result of a read.</summary>
    /// <param name="revision">The store's revision.</param>
    /// <param name="totalCount">Number of entries in the range, if a limit excluded some; 0 for the number of <paramref name="entries"/>.</param>
    public static KvEntryList EntryList(IEnumerable<KvEntry> entries, long revision = 1, long totalCount = 0)
    {
        KvEntry[] known = [.. entries];
        return new KvEntryList(known, revision, Math.Max(totalCount, known.Length), totalCount > known.Length);
    }

    /// <summary>Creates an event of a watch.</summary>
    /// <param name="kind">The kind of event.</param>
    /// <param name="entry">The entry after the change; for a delete only its key is used.</param>
    /// <param name="previous">The entry before it.</param>
    public static KvEvent Event(KvEventKind kind, KvEntry entry, KvEntry? previous = null)
    {
        ArgumentNullException.ThrowIfNull(entry);
        return new KvEvent(kind, entry, entry.ModRevision, previous);
    }

    /// <summary>Creates a batch of events.</summary>
    /// <param name="events">The changes.</param>
    /// <param name="isReset">Whether they are the whole content of the range instead of changes.</param>
    public static KvEventBatch EventBatch(IEnumerable<KvEvent> events, bool isReset = false)
    {
        KvEvent[] known = [.. events];
        return new KvEventBatch(known, known.Length == 0 ? 1 : known.Max(static one => one.Revision), isReset);
    }

    /// <summary>Creates the outcome of a transaction.</summary>
    /// <param name="succeeded">Whether all conditions were true.</param>
    /// <param name="results">The results of its operations.</param>
    /// <param name="revision">The store's revision after it.</param>
    public static KvTransactionResult TransactionResult(bool succeeded, IEnumerable<KvOperationResult>? results = null, long revision = 1) =>
        new(succeeded, [.. results ?? []], revision);

    /// <summary>Creates the result of an operation.</summary>
    /// <param name="entries">The entries that were read, or those before a change.</param>
    /// <param name="deleted">Number of deleted keys.</param>
    /// <param name="nested">The outcome of a nested transaction.</param>
    public static KvOperationResult OperationResult(IEnumerable<KvEntry>? entries = null, long deleted = 0, KvTransactionResult? nested = null) =>
        new(EntryList(entries ?? []), deleted, nested);

    /// <summary>Creates a lease without a server.</summary>
    /// <param name="ttl">Its TTL; 10 s if not given.</param>
    /// <param name="lost">Cancel this to lose the lease.</param>
    /// <example><code>
    /// using var end = new CancellationTokenSource();
    /// var leadership = KvModelFactory.LockHandle("billing/1", fencingToken: 7, KvModelFactory.Lease(1, lost: end.Token));
    /// var member = KvModelFactory.Membership("workers/1", number: 7, KvModelFactory.Lease(2));
    /// await end.CancelAsync();                                 // the leadership is lost now
    /// </code></example>
    public static KvLease Lease(long id = 1, TimeSpan? ttl = null, CancellationToken lost = default) => new(id, ttl ?? TimeSpan.FromSeconds(10), lost);

    /// <summary>Creates a lock or leadership that is held as long as a lease.</summary>
    /// <param name="key">The holder's key.</param>
    public static KvLockHandle LockHandle(KvBytes key, long fencingToken, KvLease lease) => new(lease, key, fencingToken);

    /// <summary>Creates a group membership that lasts as long as a lease.</summary>
    /// <param name="key">The member's key.</param>
    /// <param name="number">The member's number.</param>
    public static KvMembership Membership(KvBytes key, long number, KvLease lease) => new(lease, key, number);
}
