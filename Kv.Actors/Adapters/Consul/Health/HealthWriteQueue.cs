using System.Diagnostics.CodeAnalysis;

namespace Kv.Actors.Adapters.Consul.Health;

/// <summary>The pending writes of health checking, in FIFO order. Not thread-safe.</summary>
/// <remarks>
/// Each key has at most one queued write and one running write. The queue's size is therefore bounded by the number of checks, instances and sessions,
/// however long the store rejects writes, and an older result never overtakes a newer one.
/// </remarks>
/// <param name="maxRunning">The limit of concurrent writes.</param>
internal sealed class HealthWriteQueue(int maxRunning)
{
    private readonly Dictionary<string, HealthWrite> _queued = new(StringComparer.Ordinal);
    private readonly HashSet<string> _running = new(StringComparer.Ordinal);

    /// <summary>The keys that are queued and not running.</summary>
    private readonly Queue<string> _ready = new();

    /// <summary>Whether a write for a key is queued or running.</summary>
    public bool Contains(string key) => _queued.ContainsKey(key) || _running.Contains(key);

    /// <summary>Queues a write, in place of a queued write for the same key.</summary>
    public void Add(HealthWrite write)
    {
        if (!Contains(write.Key))
        {
            _ready.Enqueue(write.Key);
        }

        _queued[write.Key] = write;
    }

    /// <summary>Takes the next write if a slot is free. The write keeps the slot until <see cref="Finish"/>.</summary>
    public bool TryStart([NotNullWhen(true)] out HealthWrite? write)
    {
        write = null;
        return _running.Count < maxRunning && _ready.TryDequeue(out var key) && _queued.Remove(key, out write) && _running.Add(key);
    }

    /// <summary>Frees the slot of a write. With <paramref name="retries"/>, the write is queued again unless a newer one has replaced it.</summary>
    public void Finish(HealthWrite write, bool retries)
    {
        _running.Remove(write.Key);
        if (retries)
        {
            _queued.TryAdd(write.Key, write);
        }

        if (_queued.ContainsKey(write.Key))
        {
            _ready.Enqueue(write.Key);
        }
    }
}
