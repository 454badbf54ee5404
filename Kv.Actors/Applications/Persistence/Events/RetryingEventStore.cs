using System.Runtime.CompilerServices;

namespace Kv.Actors.Events;

/// <summary>A store whose reads are retried while the cluster does not answer. <see cref="CommitAsync"/> is not retried.</summary>
/// <param name="patience">The time after which a call is not retried again.</param>
internal sealed class RetryingEventStore(IEventStore store, TimeSpan patience) : IEventStore
{
    private const int FirstPage = 64;
    private const int LargestPage = 2000;
    private const int LargestPageOfKeys = 20_000;
    private const int PageBytes = 1 << 20;

    /// <summary>The default of the setting <c>patience</c>.</summary>
    public static TimeSpan DefaultPatience => TimeSpan.FromSeconds(30);

    /// <summary>The pause before the first retry.</summary>
    public static TimeSpan FirstPause => TimeSpan.FromMilliseconds(20);

    /// <summary>Runs before a change feed reports a reset. Its exception ends the feed.</summary>
    public Func<CancellationToken, Task>? BeforeReset { get; init; }

    /// <inheritdoc/>
    public object Connection => store.Connection;

    /// <inheritdoc/>
    public TimeProvider Clock => store.Clock;

    /// <inheritdoc/>
    public EventStoreLimits Limits => store.Limits;

    /// <summary>The pause after another one: twice as long, up to 640 ms, so that the return of the store is soon noticed.</summary>
    public static TimeSpan PauseAfter(TimeSpan pause) => pause < TimeSpan.FromMilliseconds(500) ? 2 * pause : pause;

    /// <inheritdoc/>
    public Task<EventStoreCommit> CommitAsync(IReadOnlyList<EventStoreWrite> writes) => store.CommitAsync(writes);

    /// <summary>Commits a write that is safe to apply twice, and retries until it gets a response.</summary>
    public async Task<(long Revision, bool IsApplied)> CommitPatientlyAsync(EventStoreWrite write, CancellationToken cancel)
    {
        var done = await RepeatAsync(() => store.CommitAsync([write]), cancel).ConfigureAwait(false);
        return (done.Revision, done.Made[0]);
    }

    /// <inheritdoc/>
    public Task<EventStorePage> ReadAsync(EventStoreQuery query, CancellationToken cancel) => RepeatAsync(() => store.ReadAsync(query, cancel), cancel);

    /// <inheritdoc/>
    public Task<(EventStoreEntry?[] Entries, long Revision)> GetAsync(IReadOnlyList<byte[]> keys, CancellationToken cancel, bool keysOnly = false) =>
        RepeatAsync(() => store.GetAsync(keys, cancel, keysOnly), cancel);

    /// <inheritdoc/>
    public Task<EventStoreEntry?[]> GetFirstAsync(IReadOnlyList<byte[]> keys, CancellationToken cancel) =>
        RepeatAsync(() => store.GetFirstAsync(keys, cancel), cancel);

    /// <summary>Reads a range page by page, ignoring keys added after the first page. The query's limit, if any, is that of the first page.</summary>
    /// <returns>Each page with the revision of the first.</returns>
    public async IAsyncEnumerable<(IEnumerable<EventStoreEntry> Page, long Revision)> PagesAsync(
        EventStoreQuery query, [EnumeratorCancellation] CancellationToken cancel)
    {
        var revision = 0L;
        query = query with { Limit = query.Limit > 0 ? query.Limit : FirstPage };
        while (true)
        {
            var page = await ReadAsync(query, cancel).ConfigureAwait(false);
            revision = revision == 0 ? page.Revision : revision;
            yield return (page.Entries.Where(entry => entry.CreateRevision <= revision), revision);
            if (!page.HasMore)
            {
                yield break;
            }

            var average = 1 + (page.Entries.Sum(static entry => (long)entry.Key.Length + entry.Value.Length) / page.Entries.Count);
            var limit = (int)Math.Clamp(PageBytes / average, 1, query.KeysOnly ? LargestPageOfKeys : LargestPage);
            query = query with { Limit = limit, AtLeast = Math.Max(query.AtLeast, revision) };
            query = query.Descending ? query with { End = page.Entries[^1].Key.ToArray() } : query with { From = EventKeys.Next(page.Entries[^1].Key.Span) };
        }
    }

    /// <inheritdoc/>
    public async IAsyncEnumerable<EventStoreChanges> ChangesAsync(byte[] prefix, long from, [EnumeratorCancellation] CancellationToken cancel)
    {
        await foreach (var changes in store.ChangesAsync(prefix, from, cancel).ConfigureAwait(false))
        {
            if (changes.IsReset && BeforeReset is { } check)
            {
                await check(cancel).ConfigureAwait(false);
            }

            yield return changes;
        }
    }

    /// <inheritdoc/>
    public Task<bool> IsSkippedAsync(byte[] key, long revision, CancellationToken cancel) =>
        RepeatAsync(() => store.IsSkippedAsync(key, revision, cancel), cancel);

    /// <inheritdoc/>
    public Task<bool> IsOutOfSpaceAsync(CancellationToken cancel) => RepeatAsync(() => store.IsOutOfSpaceAsync(cancel), cancel);

    /// <inheritdoc/>
    public TaskCompletionSource<T> Promise<T>() => store.Promise<T>();

    /// <inheritdoc/>
    public Task PauseAsync(TimeSpan span, CancellationToken cancel) => store.PauseAsync(span, cancel);

    private async Task<T> RepeatAsync<T>(Func<Task<T>> call, CancellationToken cancel)
    {
        var began = store.Clock.GetTimestamp();
        for (var pause = FirstPause; ; pause = PauseAfter(pause))
        {
            try
            {
                return await call().ConfigureAwait(false);
            }
            catch (EventStoreException failure) when (failure.IsTemporary && store.Clock.GetElapsedTime(began) <= patience)
            {
                await store.PauseAsync(pause, cancel).ConfigureAwait(false);
            }
        }
    }
}
