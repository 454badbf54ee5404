using Kv.Actors.Events;

namespace Kv.Client.Akka;

/// <summary>A projection's keys as its handler sees them: the uncommitted writes over a cache of the store.</summary>
/// <remarks>
/// The projection is the only writer, so the cache stays valid until a commit fails. While all keys fit, even a missing key needs no request.
/// Reads may run at the same time as each other, but not as the other methods.
/// </remarks>
internal sealed class ReadModel(RetryingEventStore store, byte[] prefix, long cacheBytes = 32 << 20)
{
    /// <summary>The approximate cost of an entry besides its bytes, in the cache and in a request.</summary>
    private const int EntryBytes = 128;

    private readonly Dictionary<KvBytes, KvBytes?> _cache = [];
    private readonly Dictionary<KvBytes, KvBytes?> _pending = [];
    private Task? _loading;
    private bool _isComplete;
    private long _cachedBytes;
    private long _pendingBytes;

    /// <summary>Whether the uncommitted writes fill a transaction.</summary>
    public bool IsFull => _pendingBytes >= store.Limits.Bytes;

    /// <summary>Whether the writes of one more event fit into the transaction.</summary>
    public bool HasRoomFor(Dictionary<KvBytes, KvBytes?> writes) => _pendingBytes + writes.Sum(write => SizeOf(write.Key, write.Value)) <= store.Limits.Bytes;

    public async ValueTask<KvBytes?> GetAsync(KvBytes key, CancellationToken cancel)
    {
        lock (_cache)
        {
            _loading ??= LoadAsync(cancel);
        }

        await _loading.ConfigureAwait(false);
        lock (_cache)
        {
            if (_pending.TryGetValue(key, out var known) || _cache.TryGetValue(key, out known) || _isComplete)
            {
                return known;
            }
        }

        var (found, _) = await store.GetAsync([[.. prefix, .. key.Span]], cancel).ConfigureAwait(false);
        var value = found[0] is { } entry ? (KvBytes)entry.Value.Span : default(KvBytes?);
        Cache(key.Span, value);
        return value;
    }

    /// <summary>Takes the writes of an event whose handler has succeeded.</summary>
    public void Add(Dictionary<KvBytes, KvBytes?> writes)
    {
        foreach (var (key, value) in writes)
        {
            _pendingBytes += Set(_pending, key, value);
        }
    }

    /// <summary>Moves the uncommitted writes into a transaction. If that is not applied, this object must not be used again.</summary>
    public void MoveTo(EventStoreWrite write)
    {
        foreach (var (key, value) in _pending)
        {
            if (value is { } put)
            {
                write.Puts.Add(([.. prefix, .. key.Span], put.Memory));
            }
            else
            {
                write.Deletes.Add(([.. prefix, .. key.Span], null));
            }

            if (_loading is not null)
            {
                Cache(key, value);
            }
        }

        _pending.Clear();
        _pendingBytes = 0;
    }

    private async Task LoadAsync(CancellationToken cancel)
    {
        await foreach (var (page, _) in store.PagesAsync(new EventStoreQuery(prefix, EventKeys.After(prefix)), cancel).ConfigureAwait(false))
        {
            foreach (var entry in page)
            {
                KvBytes key = entry.Key.Span[prefix.Length..];
                KvBytes value = entry.Value.Span;
                if (_cachedBytes + SizeOf(key, value) > cacheBytes)
                {
                    return;
                }

                Cache(key, value);
            }
        }

        _isComplete = true;
    }

    private void Cache(KvBytes key, KvBytes? value)
    {
        lock (_cache)
        {
            _cachedBytes += Set(_cache, key, value);
            if (value is null && _isComplete)
            {
                _cache.Remove(key);
                _cachedBytes -= SizeOf(key, null);
            }

            if (_cachedBytes > cacheBytes)
            {
                _cache.Clear();
                _cachedBytes = 0;
                _isComplete = false;
            }
        }
    }

    /// <summary>Sets an entry, and returns the change in size.</summary>
    private long Set(Dictionary<KvBytes, KvBytes?> entries, KvBytes key, KvBytes? value)
    {
        var before = entries.TryGetValue(key, out var old) ? SizeOf(key, old) : 0;
        entries[key] = value;
        return SizeOf(key, value) - before;
    }

    private long SizeOf(KvBytes key, KvBytes? value) => EntryBytes + prefix.Length + key.Length + (value?.Length ?? 0);
}
