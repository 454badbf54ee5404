using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Configuration;
using Akka.Serialization;
using Kv.Actors.Events;
using Kv.Client.Administration;
using Kv.Client.Connections;
using Kv.Client.Watching;

namespace Kv.Client.Akka;

/// <summary>The replicated store for persistent actors in any program, accessed through the client.</summary>
internal sealed class ClientEventStore(KvClient client, EventStoreLimits limits) : IEventStore
{
    private const int KeysAtOnce = 64;
    private const int ReadsAtOnce = 8;
    private const int KeyReadsAtOnce = 32;

    /// <summary>The last write that was refused for lack of space, with a false condition. It tests a tenant's quota, which has no alarm.</summary>
    private volatile EventStoreWrite? _probe;

    /// <summary>Creates the store of a plug-in.</summary>
    /// <param name="system">The actor system, which holds the clients.</param>
    /// <param name="config">The plug-in's configuration section. <c>max-txn-ops</c> and <c>max-batch-bytes</c> are below the limits of the server.</param>
    public static ClientEventStore Create(ExtendedActorSystem system, Config config)
    {
        if (system.Serialization.FindSerializerForType(typeof(object)) is NewtonSoftJsonSerializer json)
        {
            CachingUnionConverter.UseIn(json.Settings);
        }

        return new(
            KvClients.Get(system, config),
            new EventStoreLimits((int)(config.GetByteSize("max-batch-bytes", 512 * 1024) ?? 512 * 1024), config.GetInt("max-txn-ops", 128)));
    }

    /// <summary>Whether changes are read ahead. That hides a slow reader from the watch's lag, so it is for projections, which report their own.</summary>
    public bool MergesChanges { get; set; }

    /// <inheritdoc/>
    public object Connection => client;

    /// <inheritdoc/>
    public TimeProvider Clock => TimeProvider.System;

    /// <inheritdoc/>
    public EventStoreLimits Limits => limits;

    /// <inheritdoc/>
    public Task<EventStoreCommit> CommitAsync(IReadOnlyList<EventStoreWrite> writes) => CallAsync(async () =>
    {
        try
        {
            return await SendAsync(writes).ConfigureAwait(false);
        }
        catch (KvNoSpaceException refusal) when (KindOf(refusal) != EventStoreFailure.Full && writes is [{ Puts.Count: > 0 } write])
        {
            var probe = new EventStoreWrite { Conditions = { (write.Puts[0].Key, long.MaxValue) } };
            probe.Puts.AddRange(write.Puts.Select(static put => (put.Key, ReadOnlyMemory<byte>.Empty)));
            _probe = probe;
            throw;
        }
    });

    /// <inheritdoc/>
    public Task<EventStorePage> ReadAsync(EventStoreQuery query, CancellationToken cancel) => CallAsync(async () =>
    {
        var options = new KvReadOptions { Limit = query.Limit, Descending = query.Descending, KeysOnly = query.KeysOnly };
        var request = options.ToRequest(KvRange.Between(query.From.AsMemory(), query.End.AsMemory()));
        var page = await BoundedReads.ListAsync(client.Connection, request, cancel).ConfigureAwait(false);
        return new EventStorePage([.. page.Kvs.Select(static found => EntryOf(new KvEntry(found)))], page.More, page.Header.Revision);
    });

    /// <inheritdoc/>
    public Task<(EventStoreEntry?[] Entries, long Revision)> GetAsync(
        IReadOnlyList<byte[]> keys, CancellationToken cancel, bool keysOnly = false) => CallAsync(async () =>
    {
        var entries = new List<EventStoreEntry?>(keys.Count);
        var revision = 0L;
        var options = new KvReadOptions { KeysOnly = keysOnly };
        foreach (var together in Split(keys).Chunk(keysOnly ? KeyReadsAtOnce : 1))
        {
            var reads = together.Select(part => ReadOf(part, options).CommitAsync(cancel));
            foreach (var found in await Task.WhenAll(reads).ConfigureAwait(false))
            {
                entries.AddRange(found.Select(static read => read.Entries is [var entry] ? EntryOf(entry) : default(EventStoreEntry?)));
                revision = found.Revision;
            }
        }

        return (entries.ToArray(), revision);
    });

    /// <inheritdoc/>
    public Task<EventStoreEntry?[]> GetFirstAsync(IReadOnlyList<byte[]> keys, CancellationToken cancel) => CallAsync(async () =>
    {
        var parts = Split(keys).Take(ReadsAtOnce).ToList();
        var reads = await Task.WhenAll(parts.Select(part => BoundedReads.GetFirstAsync(client.Connection, part, cancel))).ConfigureAwait(false);
        var complete = reads.TakeWhile((read, i) => read.Length == parts[i].Length).Count();
        var entries = reads.Take(complete + 1).SelectMany(static read => read);
        return entries.Select(static entry => entry is null ? default(EventStoreEntry?) : EntryOf(entry)).ToArray();
    });

    /// <inheritdoc/>
    public IAsyncEnumerable<EventStoreChanges> ChangesAsync(byte[] prefix, long from, CancellationToken cancel) =>
        MergesChanges ? ReadAhead.MergeAsync(WatchAsync(prefix, from, CancellationToken.None), cancel) : WatchAsync(prefix, from, cancel);

    /// <inheritdoc/>
    public Task<bool> IsSkippedAsync(byte[] key, long revision, CancellationToken cancel) =>
        CallAsync(() => new HistoryProbe(client, key).IsSkippedAsync(revision, cancel));

    /// <inheritdoc/>
    public Task<bool> IsOutOfSpaceAsync(CancellationToken cancel) => CallAsync(async () =>
    {
        var hasAlarm = await HasAlarmAsync(cancel).ConfigureAwait(false);
        if (!hasAlarm && _probe is { } probe)
        {
            await SendAsync([probe]).ConfigureAwait(false);
            _probe = null;
        }

        return hasAlarm;
    });

    /// <inheritdoc/>
    public TaskCompletionSource<T> Promise<T>() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <inheritdoc/>
    public Task PauseAsync(TimeSpan span, CancellationToken cancel) => Task.Delay(span, cancel);

    private IEnumerable<byte[][]> Split(IReadOnlyList<byte[]> keys) => keys.Chunk(Math.Min(KeysAtOnce, limits.Operations));

    private KvTransaction ReadOf(byte[][] keys, KvReadOptions options) =>
        client.Transaction().Then([.. keys.Select(key => KvOperation.Get(key.AsMemory(), options))]);

    private async Task<EventStoreCommit> SendAsync(IReadOnlyList<EventStoreWrite> writes)
    {
        if (writes is [var single])
        {
            var one = await TransactionOf(single, limits.Operations).CommitOrAbandonAsync().ConfigureAwait(false);
            return new EventStoreCommit(one.Revision, [one.Succeeded]);
        }

        var done = await client.Transaction().Then([.. writes.Select(write => KvOperation.Nested(TransactionOf(write, limits.Operations - writes.Count)))])
            .CommitOrAbandonAsync().ConfigureAwait(false);
        return new EventStoreCommit(done.Revision, [.. done.Select(static one => one.Nested!.Succeeded)]);
    }

    private async IAsyncEnumerable<EventStoreChanges> WatchAsync(byte[] prefix, long from, [EnumeratorCancellation] CancellationToken cancel)
    {
        // WatchBatchesAsync would read the whole range into memory after a compaction.
        var watcher = new Watcher(client.Connection, KvRange.Prefix(prefix.AsMemory()), new KvWatchOptions { FromRevision = from });
        await foreach (var batch in watcher.FollowAsync(cancel).ConfigureAwait(false))
        {
            var puts = batch.Where(static change => change.Kind == KvEventKind.Put).Select(static change => EntryOf(change.Entry));
            yield return new EventStoreChanges(batch.Revision, [.. puts], IsReset: false);
        }

        yield return new EventStoreChanges(0, [], IsReset: true);
    }

    private async Task<bool> HasAlarmAsync(CancellationToken cancel)
    {
        try
        {
            return (await client.Maintenance.ListAlarmsAsync(cancel).ConfigureAwait(false)).Any(static alarm => alarm.Kind == KvAlarmKind.NoSpace);
        }
        catch (KvException refused) when (refused is not KvUnavailableException)
        {
            return false;                                      // the plug-ins do not require the permission to list alarms
        }
    }

    private static EventStoreEntry EntryOf(KvEntry entry) =>
        new(entry.Key.Memory, entry.Value.Memory, entry.ModRevision, entry.CreateRevision);

    /// <summary>
    /// Creates the transaction of one write. The server's limit applies to the sum of the operations on the path to the innermost transaction.
    /// </summary>
    private KvTransaction TransactionOf(EventStoreWrite write, int operations)
    {
        var transaction = client.Transaction();
        foreach (var (key, revision) in write.Conditions)
        {
            transaction.If(KvCondition.ModRevision(key.AsMemory()).EqualTo(revision));
        }

        foreach (var (key, value) in write.Values)
        {
            transaction.If(KvCondition.Value(key.AsMemory(), value));
        }

        foreach (var (key, revision) in write.Created)
        {
            transaction.If(KvCondition.CreateRevision(key.AsMemory()).EqualTo(revision));
        }

        if (write.MustBeEmpty is var (first, after))
        {
            transaction.If(KvCondition.Missing(KvRange.Between(first.AsMemory(), after.AsMemory())));
        }

        var (all, at) = (new KvOperation[write.Deletes.Count + write.Puts.Count], 0);
        foreach (var (from, end) in write.Deletes)
        {
            all[at++] = KvOperation.Delete(end is null ? from.AsMemory() : KvRange.Between(from.AsMemory(), end.AsMemory()));
        }

        foreach (var (key, value) in write.Puts)
        {
            all[at++] = KvOperation.Put(key.AsMemory(), value);
        }

        return transaction.Then(Pack(all, operations));
    }

    private KvOperation[] Pack(KvOperation[] all, int operations)
    {
        if (all.Length <= operations)
        {
            return all;
        }

        var groups = operations / 2;
        return [.. all.Chunk((all.Length + groups - 1) / groups)
            .Select(some => KvOperation.Nested(client.Transaction().Then(Pack(some, operations - groups))))];
    }

    private static async Task<T> CallAsync<T>(Func<Task<T>> call)
    {
        try
        {
            return await call().ConfigureAwait(false);
        }
        catch (KvUnavailableException failure)
        {
            throw new EventStoreException(failure.MayBeApplied ? EventStoreFailure.Unknown : EventStoreFailure.NotDone, failure.Message, failure);
        }
        catch (KvException failure)
        {
            throw new EventStoreException(KindOf(failure), failure.Message, failure);
        }
    }

    private static EventStoreFailure KindOf(KvException failure) => failure switch
    {
        KvNoSpaceException when failure.ServerMessage.Contains("events", StringComparison.Ordinal) => EventStoreFailure.Full,
        _ when failure.ServerMessage.Contains("too large", StringComparison.Ordinal)
            || failure.ServerMessage.Contains("larger than max", StringComparison.Ordinal) => EventStoreFailure.TooLarge,
        _ when failure.ServerMessage.Contains("too many requests", StringComparison.Ordinal) => EventStoreFailure.NotDone,
        _ => EventStoreFailure.Refused,
    };
}
