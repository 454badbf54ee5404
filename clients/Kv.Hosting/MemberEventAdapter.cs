extern alias client;
extern alias member;

using client::Kv.Actors.Events;
using Kv.Client.Akka;
using Member = member::Kv.Actors.Events;

namespace Kv.Hosting;

/// <summary>Presents a member's event store to Kv.Client.Akka, which has its own copy of these types.</summary>
/// <remarks>Every call continues on the thread pool. The member answers on the store's own thread, where a handler must never run.</remarks>
internal sealed class MemberEventAdapter(Member.IEventStore store) : IEventStore
{
    public object Connection => store.Connection;

    public TimeProvider Clock => store.Clock;

    public EventStoreLimits Limits => new(store.Limits.Bytes, store.Limits.Operations);

    public async Task<EventStoreCommit> CommitAsync(IReadOnlyList<EventStoreWrite> writes)
    {
        var commit = await CallAsync(store.CommitAsync([.. writes.Select(Convert)])).ConfigureAwait(false);
        return new EventStoreCommit(commit.Revision, commit.Made);
    }

    public async Task<EventStorePage> ReadAsync(EventStoreQuery query, CancellationToken cancel)
    {
        var converted = new Member.EventStoreQuery(query.From, query.End)
        {
            Limit = query.Limit,
            Descending = query.Descending,
            KeysOnly = query.KeysOnly,
            AtLeast = query.AtLeast,
        };
        var page = await CallAsync(store.ReadAsync(converted, cancel)).ConfigureAwait(false);
        return new EventStorePage([.. page.Entries.Select(Convert)], page.HasMore, page.Revision);
    }

    public async Task<(EventStoreEntry?[] Entries, long Revision)> GetAsync(IReadOnlyList<byte[]> keys, CancellationToken cancel, bool keysOnly = false)
    {
        var (entries, revision) = await CallAsync(store.GetAsync(keys, cancel, keysOnly)).ConfigureAwait(false);
        return ([.. entries.Select(Convert)], revision);
    }

    public async Task<EventStoreEntry?[]> GetFirstAsync(IReadOnlyList<byte[]> keys, CancellationToken cancel) =>
        [.. (await CallAsync(store.GetFirstAsync(keys, cancel)).ConfigureAwait(false)).Select(Convert)];

    public IAsyncEnumerable<EventStoreChanges> ChangesAsync(byte[] prefix, long from, CancellationToken cancel) =>
        ReadAhead.MergeAsync(
            store.ChangesAsync(prefix, from, CancellationToken.None).Select<Member.EventStoreChanges, EventStoreChanges>(ConvertAsync), cancel);

    public Task<bool> IsSkippedAsync(byte[] key, long revision, CancellationToken cancel) => CallAsync(store.IsSkippedAsync(key, revision, cancel));

    public Task<bool> IsOutOfSpaceAsync(CancellationToken cancel) => CallAsync(store.IsOutOfSpaceAsync(cancel));

    public TaskCompletionSource<T> Promise<T>() => store.Promise<T>();

    public Task PauseAsync(TimeSpan span, CancellationToken cancel) => store.PauseAsync(span, cancel);

    private static async Task<T> CallAsync<T>(Task<T> call)
    {
        try
        {
            return await call.ConfigureAwait(false);
        }
        catch (Member.EventStoreException failure)
        {
            throw new EventStoreException((EventStoreFailure)failure.Failure, failure.Message, failure);
        }
        finally
        {
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        }
    }

    private static async ValueTask<EventStoreChanges> ConvertAsync(Member.EventStoreChanges changes, CancellationToken cancel)
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        return new EventStoreChanges(changes.Revision, [.. changes.Puts.Select(Convert)], changes.IsReset);
    }

    private static EventStoreEntry Convert(Member.EventStoreEntry entry) => new(entry.Key, entry.Value, entry.ModRevision, entry.CreateRevision);

    private static EventStoreEntry? Convert(Member.EventStoreEntry? entry) => entry is { } found ? Convert(found) : null;

    private static Member.EventStoreWrite Convert(EventStoreWrite write)
    {
        var converted = new Member.EventStoreWrite { MustBeEmpty = write.MustBeEmpty };
        converted.Conditions.AddRange(write.Conditions);
        converted.Values.AddRange(write.Values);
        converted.Created.AddRange(write.Created);
        converted.Puts.AddRange(write.Puts);
        converted.Deletes.AddRange(write.Deletes);
        return converted;
    }
}
