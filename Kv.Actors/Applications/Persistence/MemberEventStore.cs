using System.Globalization;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Kv.Actors.Admission;
using Kv.Actors.Events;
using Kv.Actors.Extensions;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;
using static Kv.Actors.Extensions.EventStoreMessages;

namespace Kv.Actors.EventStore;

/// <summary>The replicated store for persistent actors inside a member: writes go into the log directly, reads take the published state.</summary>
internal sealed class MemberEventStore(ExtendedActorSystem system) : IEventStore
{
    private const int BatchBytes = 512 * 1024;
    private const int BatchWrites = 1000;

    private readonly EventStoreExtension _extension = EventStoreExtension.For(system);

    /// <inheritdoc/>
    public object Connection => _extension;

    /// <inheritdoc/>
    public TimeProvider Clock => _extension.Member?.Services.Clock ?? TimeProvider.System;

    /// <inheritdoc/>
    public EventStoreLimits Limits { get; } = new(BatchBytes, BatchWrites);

    /// <inheritdoc/>
    public async Task<EventStoreCommit> CommitAsync(IReadOnlyList<EventStoreWrite> writes)
    {
        var services = await ServicesAsync().ConfigureAwait(false);
        var request = writes is [var single] ? RequestOf(single) : new TxnRequest();
        if (writes.Count > 1)
        {
            request.Success.AddRange(writes.Select(static write => new RequestOp { RequestTxn = RequestOf(write) }));
        }

        var done = await ProposeAsync(services, request).ConfigureAwait(false);
        if (!done.Ok)
        {
            throw done.Error == KvError.RequestTooLarge ? TooLarge(request) : Failure(done.Error);
        }

        bool[] made = writes.Count == 1 ? [done.Value.Succeeded] : [.. done.Value.Responses.Select(static response => response.ResponseTxn.Succeeded)];
        return new EventStoreCommit(done.Value.Header.Revision, made);
    }

    /// <inheritdoc/>
    public async Task<EventStorePage> ReadAsync(EventStoreQuery query, CancellationToken cancel)
    {
        var root = await RootAsync(query.AtLeast, cancel).ConfigureAwait(false);
        var found = root.Range(
            new RangeQuery(new KeyRange(query.From, query.End)) { Limit = query.Limit, Order = query.Descending ? RangeOrder.Descend : RangeOrder.None });
        if (!found.Ok)
        {
            throw Failure(found.Error);
        }

        var all = found.Value.Kvs;
        var taken = query.KeysOnly || query.Limit == 0 ? all : all[..CountWithinLimit(all)];
        if (!query.KeysOnly)
        {
            ValuePrefetch.Begin(taken);
        }

        var entries = new EventStoreEntry[taken.Length];
        for (var i = 0; i < entries.Length; i++)
        {
            entries[i] = EntryOf(taken[i], query.KeysOnly);
        }

        return new EventStorePage(entries, found.Value.More || taken.Length < all.Length, root.CurrentRevision);
    }

    /// <inheritdoc/>
    public async Task<EventStoreEntry?[]> GetFirstAsync(IReadOnlyList<byte[]> keys, CancellationToken cancel)
    {
        var root = await RootAsync(0, cancel).ConfigureAwait(false);
        var all = keys.Select(key => root.Get(key)).ToArray();
        return [.. all.Take(CountWithinLimit(all)).Select(static found => found is null ? default(EventStoreEntry?) : EntryOf(found))];
    }

    /// <inheritdoc/>
    public async Task<(EventStoreEntry?[] Entries, long Revision)> GetAsync(IReadOnlyList<byte[]> keys, CancellationToken cancel, bool keysOnly = false)
    {
        var root = await RootAsync(0, cancel).ConfigureAwait(false);
        return ([.. keys.Select(key => root.Get(key) is { } found ? EntryOf(found, keysOnly) : (EventStoreEntry?)null)], root.CurrentRevision);
    }

    /// <inheritdoc/>
    public async IAsyncEnumerable<EventStoreChanges> ChangesAsync(byte[] prefix, long from, [EnumeratorCancellation] CancellationToken cancel)
    {
        var services = await ServicesAsync().ConfigureAwait(false);
        var (published, range, next) = (services.PublishedState, KeyRange.Prefix(prefix), from);
        services.Audience.Join();
        try
        {
            while (!cancel.IsCancellationRequested)
            {
                var root = published.Current;
                (var found, next) = ChangeReader.Read(root.Kv, range, next);
                switch (found)
                {
                    case KvChanges changes:
                        yield return new EventStoreChanges(
                            changes.Revision, [.. changes.Items.Where(static change => !change.IsDelete).Select(static change => EntryOf(change.Record))],
                            IsReset: false);
                        break;
                    case KvCompacted:
                        yield return new EventStoreChanges(root.Kv.CurrentRevision, [], IsReset: true);
                        break;
                    case null when next > root.Kv.CurrentRevision:
                        _ = await published.WaitForAsync(root.AppliedIndex + 1).AsTask().WaitAsync(cancel).ConfigureAwait(false);
                        break;
                }
            }
        }
        finally
        {
            services.Audience.Leave();
        }
    }

    /// <inheritdoc/>
    public async Task<bool> IsSkippedAsync(byte[] key, long revision, CancellationToken cancel) =>
        (await RootAsync(atLeast: 0, cancel).ConfigureAwait(false)).Skipped.Contains(revision);

    /// <inheritdoc/>
    public async Task<bool> IsOutOfSpaceAsync(CancellationToken cancel) =>
        (await ServicesAsync().ConfigureAwait(false)).PublishedState.Current.Alarms.HasNoSpace;

    /// <inheritdoc/>
    public TaskCompletionSource<T> Promise<T>() => _extension.Member?.Services.Executor.Promise<T>() ?? new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <inheritdoc/>
    public Task PauseAsync(TimeSpan span, CancellationToken cancel) => Task.Delay(span, Clock, cancel);

    /// <summary>Proposes a write, and stops waiting soon after a change of the leader or of the connection to it.</summary>
    private static async Task<Outcome<TxnResponse>> ProposeAsync(ExtensionServices services, TxnRequest request)
    {
        var sent = Route();
        var answer = services.Commit(Requester.InProcess(RequesterKind.Extension, "persistent actors"), request);
        var isAnswered = await LeaderRoute.IsAnsweredAsync(answer, sent, Route, services.Clock).ConfigureAwait(false);
        if (isAnswered)
        {
            return await answer.ConfigureAwait(false);
        }

        throw Failure(Route()?.Term == sent?.Term ? KvError.TimeoutDueToConnectionLost : KvError.LeaderChanged);

        LeaderRoute? Route() => services.Status.Raft is { HasLeader: true } raft
            ? new LeaderRoute(raft.Term, services.Peers.ConnectedSince(new NodeId(raft.Leader)), services.Peers.LossesToLeader)
            : null;
    }

    private EventStoreException TooLarge(TxnRequest request) => new(EventStoreFailure.TooLarge, string.Create(
        CultureInfo.InvariantCulture,
        $"The events have {request.CalculateSize()} bytes, "
            + $"and one request may have at most {_extension.Member!.MaxRequestBytes} (kv.limits.max-request-bytes). Persist less at once."));

    private static EventStoreException Failure(KvError error) => error switch
    {
        KvError.EventsFull =>
            new(
                EventStoreFailure.Full,
                "The events of persistent actors have used up their quota, kv.events.quota-bytes. Delete events and compact, or raise it."),
        KvError.Timeout or KvError.TimeoutDueToLeaderFail or KvError.TimeoutDueToConnectionLost or KvError.LeaderChanged =>
            new(EventStoreFailure.Unknown, $"The cluster did not answer in time ({error})."),
        KvError.RequestTooManyRequests or KvError.NoLeader or KvError.DeadlineExceeded or KvError.ProposalDropped =>
            new(EventStoreFailure.NotDone, $"The cluster takes no writes at the moment ({error})."),
        _ => new(EventStoreFailure.Refused, $"The store answered {error}."),
    };

    private async ValueTask<ExtensionServices> ServicesAsync() => (await _extension.WaitAsync().ConfigureAwait(false)).Services;

    private async Task<MvccRoot> RootAsync(long atLeast, CancellationToken cancel)
    {
        var services = await ServicesAsync().ConfigureAwait(false);
        if (atLeast > 0 && services.PublishedState.Current.Kv is var current && current.CurrentRevision >= atLeast)
        {
            return current;
        }

        var root = await services.Read(cancel).ConfigureAwait(false);
        return root.Ok ? root.Value.Kv : throw Failure(root.Error);
    }
}
