using System.Runtime.CompilerServices;
using Kv.Actors.Consumers;
using Kv.Actors.Events;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;

namespace Kv.Actors.Extensions;

/// <summary>The store of a consumer in an extension. Its writes are the extension's, with their limits and metrics.</summary>
internal sealed class MemberConsumerStore(KvContext kv, ExtensionServices services) : IConsumerStore
{
    private const int BatchBytes = 512 * 1024;

    public string Node => $"member {services.Status.Self}";

    public TimeProvider Clock => services.Clock;

    public EventStoreLimits Limits { get; } = new(BatchBytes, 2 * IConsumerStore.MaxChanges);

    public bool IsTemporary(Exception failure) => failure is KvException
    {
        Error: KvError.RequestTooManyRequests or KvError.NoLeader or KvError.DeadlineExceeded or KvError.ProposalDropped or KvError.LeaseNotFound,
    }
        or KvException { IsOutcomeUnknown: true };

    public Task PauseAsync(TimeSpan span, CancellationToken cancel) => Task.Delay(span, Clock, cancel);

    public async Task<long?> FindUnownedAsync(byte[] key, CancellationToken cancel)
    {
        var owner = (await ReadAsync(cancel)).Get(key);
        return owner is { Lease.Value: not 0 } ? null : owner?.ModRevision ?? 0;
    }

    public async Task<IOwnerLease> GrantAsync(TimeSpan ttl, CancellationToken cancel) => new Lease(kv, await kv.HoldLeaseAsync(ttl));

    public async Task<(EventStoreEntry?[] Entries, long Revision)> GetAsync(byte[][] keys, CancellationToken cancel)
    {
        var root = await ReadAsync(cancel);
        var entries = Array.ConvertAll(keys, key => root.Get(key) is { } found ? EventStoreMessages.EntryOf(found) : default(EventStoreEntry?));
        return (entries, root.CurrentRevision);
    }

    public async Task<long?> CommitAsync(EventStoreWrite write)
    {
        var request = EventStoreMessages.RequestOf(write);
        try
        {
            var result = await kv.CommitAsync(new KvTxn { Request = request });
            return result.Succeeded ? result.Revision : null;
        }
        catch (KvException refusal) when (refusal.Error == KvError.RequestTooLarge)
        {
            throw new InvalidOperationException($"With the position they have {request.CalculateSize()} bytes, which is too large for one request "
                + "(kv.limits.max-request-bytes). Write less for such a change.", refusal);
        }
    }

    public Task<bool> IsCompactedAsync(ConsumerKeys keys, long revision, CancellationToken cancel) =>
        Task.FromResult(services.PublishedState.Current.Kv.IsCompacted(revision));

    public Task<long> FindOldestAsync(ConsumerKeys keys, CancellationToken cancel) =>
        Task.FromResult(Math.Max(1, services.PublishedState.Current.Kv.CompactRevision));

    public async Task<(KeyChange[] Entries, bool HasMore)> ListAsync(ConsumedRange range, CancellationToken cancel)
    {
        var root = await ReadAsync(cancel);
        var found = root.Range(new RangeQuery(new KeyRange(range.Start, range.End)) { Limit = IConsumerStore.MaxChanges });
        var all = found.Ok ? found.Value.Kvs : throw new KvException(found.Error);
        var taken = all[..EventStoreMessages.CountWithinLimit(all)];
        ValuePrefetch.Begin(taken);
        return ([.. taken.ToArray().Select(static version => ChangeOf(version, ChangeKind.Listed))], found.Value.More || taken.Length < all.Length);
    }

    public async IAsyncEnumerable<KeyChanges> FollowAsync(ConsumedRange range, long next, [EnumeratorCancellation] CancellationToken cancel)
    {
        var keys = new KeyRange(range.Start, range.End);
        var from = new Revision(next, 0);
        while (true)
        {
            cancel.ThrowIfCancellationRequested();
            var (page, appliedIndex) = ReadPage(keys, ref from);
            if (appliedIndex is { } index)
            {
                await services.PublishedState.WaitForAsync(index + 1).AsTask().WaitAsync(cancel);
            }
            else if (page is { } changes)
            {
                yield return changes;
                await Task.Yield();                            // a backlog must not keep the extension's thread to itself
            }
            else
            {
                yield break;
            }
        }
    }

    private static KeyChange ChangeOf(KeyVersion version, ChangeKind kind) => new(kind, version.Key, version.ReadValue(), version.ModRevision);

    /// <summary>Reads the next changes. It is not asynchronous, so that a slow handler does not keep an old state in memory.</summary>
    /// <returns>The page; or the applied index, if there is no further change yet; or neither, if the history is gone.</returns>
    private (KeyChanges? Page, ulong? AppliedIndex) ReadPage(KeyRange range, ref Revision from)
    {
        var current = services.PublishedState.Current;
        var root = current.Kv;
        if (root.IsPartial || from.Main > root.CurrentRevision)
        {
            return (null, current.AppliedIndex);
        }

        var history = root.History;
        if (!ChangeReader.IsComplete(root, history.IndexOf(from.Main), from.Main))
        {
            return (null, null);
        }

        var taken = new List<KeyVersion>();
        var index = history.IndexOf(from);
        var scanEnd = index + ChangeReader.MaxScan;
        for (var bytes = 0L; index < history.Count; index++)
        {
            var version = history[index];
            var isWanted = range.Contains(version.Key);
            var isFull = taken.Count == IConsumerStore.MaxChanges || bytes >= IEventStore.ReadBytes;
            if ((isWanted && isFull) || (index >= scanEnd && version.ModRevision != history[index - 1].ModRevision))
            {
                break;
            }

            if (isWanted)
            {
                taken.Add(version);
                bytes += version.Key.Length + version.ValueLength;
            }
        }

        from = index < history.Count ? history[index].Revision : new Revision(root.CurrentRevision + 1, 0);
        var items = taken.Select(static version => ChangeOf(version, version.IsTombstone ? ChangeKind.Delete : ChangeKind.Put));
        return (new KeyChanges([.. items], from.Main), null);
    }

    private async Task<MvccRoot> ReadAsync(CancellationToken cancel)
    {
        var state = await kv.ReadAsync(CancellationToken.None);
        cancel.ThrowIfCancellationRequested();
        return state.Root;
    }

    private sealed class Lease(KvContext kv, KvLease lease) : IOwnerLease
    {
        public long Id => lease.Id.Value;

        public CancellationToken Lost => lease.Lost;

        public bool IsHeld => !lease.Lost.IsCancellationRequested;

        public async Task<bool> TryPutAsync(byte[] key, byte[] value, long revision, CancellationToken cancel)
        {
            var result = await kv.CommitAsync(new KvTxn().IfUnchanged(key, revision).Put(key, value, lease.Id));
            return result.Succeeded;
        }

        public ValueTask DisposeAsync() => lease.DisposeAsync();
    }
}
