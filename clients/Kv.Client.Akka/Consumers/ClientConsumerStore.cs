using System.Runtime.CompilerServices;
using Kv.Actors.Consumers;
using Kv.Actors.Events;
using Kv.Client.Connections;
using Kv.Client.Watching;

namespace Kv.Client.Akka;

/// <summary>The store of a consumer in a program without a member.</summary>
internal sealed class ClientConsumerStore : IConsumerStore
{
    private readonly KvClient _client;
    private readonly ClientEventStore _events;
    private readonly ClientProjectionStore _owners;

    public ClientConsumerStore(KvClient client)
    {
        var limits = new KvFlowOptions();
        _client = client;
        _events = new ClientEventStore(client, new EventStoreLimits(limits.MaxBytes, limits.MaxOperations));
        _owners = new ClientProjectionStore(client, _events);
    }

    public string Node => $"{Environment.MachineName}, process {Environment.ProcessId}";

    public TimeProvider Clock => _client.Connection.Clock;

    public EventStoreLimits Limits => _events.Limits;

    public bool IsTemporary(Exception failure) => failure is EventStoreException { IsTemporary: true } or KvUnavailableException or KvLeaseNotFoundException
        || (failure is KvException refusal && refusal.ServerMessage.Contains("too many requests", StringComparison.Ordinal));

    public Task PauseAsync(TimeSpan span, CancellationToken cancel) => Task.Delay(span, Clock, cancel);

    public Task<long?> FindUnownedAsync(byte[] key, CancellationToken cancel) => _owners.FindUnownedAsync(key, cancel);

    public Task<IOwnerLease> GrantAsync(TimeSpan ttl, CancellationToken cancel) => _owners.GrantAsync(ttl, cancel);

    public Task<(EventStoreEntry?[] Entries, long Revision)> GetAsync(byte[][] keys, CancellationToken cancel) => _events.GetAsync(keys, cancel);

    public async Task<long?> CommitAsync(EventStoreWrite write)
    {
        var commit = await _events.CommitAsync([write]).ConfigureAwait(false);
        return commit.Made[0] ? commit.Revision : null;
    }

    public Task<bool> IsCompactedAsync(ConsumerKeys keys, long revision, CancellationToken cancel) =>
        new HistoryProbe(_client, keys.Position).IsCompactedAsync(revision, cancel);

    public Task<long> FindOldestAsync(ConsumerKeys keys, CancellationToken cancel) => new HistoryProbe(_client, keys.Position).FindOldestAsync(cancel);

    public async Task<(KeyChange[] Entries, bool HasMore)> ListAsync(ConsumedRange range, CancellationToken cancel)
    {
        var request = new KvReadOptions { Limit = IConsumerStore.MaxChanges }.ToRequest(RangeOf(range));
        var page = await BoundedReads.ListAsync(_client.Connection, request, cancel).ConfigureAwait(false);
        return ([.. page.Kvs.Select(static found => new KeyChange(ChangeKind.Listed, found.Key.Memory, found.Value.Memory, found.ModRevision))], page.More);
    }

    public async IAsyncEnumerable<KeyChanges> FollowAsync(ConsumedRange range, long next, [EnumeratorCancellation] CancellationToken cancel)
    {
        var watcher = new Watcher(_client.Connection, RangeOf(range), new KvWatchOptions(), new WatchPosition(next));
        await foreach (var batch in watcher.FollowAsync(cancel).ConfigureAwait(false))
        {
            yield return new KeyChanges([.. batch.Select(ChangeOf)], batch.Revision + 1);
        }
    }

    private static KeyChange ChangeOf(KvEvent change) =>
        new(change.Kind == KvEventKind.Put ? ChangeKind.Put : ChangeKind.Delete, change.Key.Memory, change.Value.Memory, change.Revision);

    private static KvRange RangeOf(ConsumedRange range) => range.End switch
    {
        [] => range.Start,
        [0] => KvRange.From(range.Start),
        _ => KvRange.Between(range.Start, range.End),
    };
}
