using System.Runtime.CompilerServices;
using Kv.Actors.Model;
using Kv.Persistence.GarbageCollection;

namespace Kv.Actors.Watch;

/// <summary>Lets the streams that read a large revision from the history share its batch, which takes 28 bytes for each event. Thread-safe.</summary>
internal static class LargeBatches
{
    public const int MinEvents = 4096;

    /// <summary>By the array of the first event's key, which all versions of a key in one store share.</summary>
    private static readonly ConditionalWeakTable<byte[], WeakReference<EventBatch?>> _batches = [];

    /// <summary>Returns the batch of the changes at some positions, which are those of one revision.</summary>
    public static EventBatch Collect(IWatchHistory history, int from, int to)
    {
        if (to - from < MinEvents)
        {
            return Create(history, from, to);
        }

        var known = _batches.GetValue(history.KeyAt(from), static _ => new WeakReference<EventBatch?>(null));
        lock (known)
        {
            if (!known.TryGetTarget(out var batch) || !batch[0].Equals(history[from]))
            {
                batch = Create(history, from, to);
                known.SetTarget(batch);
            }

            return batch;
        }
    }

    private static EventBatch Create(IWatchHistory history, int from, int to)
    {
        var events = LargeArrays.Of<KeyVersion>(to - from);
        for (var i = from; i < to; i++)
        {
            events[i - from] = history[i];
        }

        return new EventBatch(events);
    }
}
