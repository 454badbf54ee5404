using Kv.Actors.Apply;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Gateway.Diagnosis.Findings;

namespace Kv.Gateway.Diagnosis;

/// <summary>Weighs all current keys and a sample of the history. It reads no value.</summary>
internal sealed class KeyScan
{
    private const int MaxSamples = 10_000, HotSamples = 200;

    /// <summary>The approximate memory of a key without its name, and of an old version.</summary>
    private const int KeyBytes = 124, VersionBytes = 28;

    private readonly KeyShares _bytes = new(), _events = new(), _memory = new(), _versions = new(), _leased = new();

    private KeyScan()
    {
    }

    public static LargestKeys Run(MvccRoot store)
    {
        var scan = new KeyScan();
        var history = SampleHistory(store);
        store.Find(KeyRange.All, current =>
        {
            while (history.TryPeek(out var deleted) && deleted.Key.AsSpan().SequenceCompareTo(current.Key) < 0)
            {
                scan.Add(history.Dequeue(), current: null);
            }

            var hasPast = history.TryPeek(out var next) && next.Key.AsSpan().SequenceEqual(current.Key);
            scan.Add(hasPast ? history.Dequeue() : new Past(current.Key, 0, 0, 0), current);
            return false;
        });
        foreach (var deleted in history)
        {
            scan.Add(deleted, current: null);
        }

        return new LargestKeys(scan._bytes.Describe(), scan._events.Describe(), scan._memory.Describe(), scan._versions.Describe(), scan._leased.Describe());
    }

    /// <summary>Finds the key that takes most of the changes after a revision, from a few samples; null if there are few changes.</summary>
    public static HotKey? FindHotKey(History history, long after)
    {
        var from = history.IndexOf(after + 1);
        var changes = history.Count - from;
        if (changes < HotSamples)
        {
            return null;
        }

        var random = new Prng(1);
        var sampled = Enumerable.Range(0, HotSamples).Select(_ => history.KeyAt(from + random.NextInt(changes)));
        var (key, count) = sampled.CountBy(static key => key, KeyComparer.Instance).MaxBy(static counted => counted.Value);
        return new HotKey(RequestText.Of(key), (double)count / HotSamples, changes);
    }

    /// <summary>Estimates the old versions of each key, in key order. The offsets are random, because clients write their keys in cycles.</summary>
    private static Queue<Past> SampleHistory(MvccRoot store)
    {
        var history = store.History;
        var step = 1 + (history.Count / MaxSamples);
        var random = new Prng(1);
        var keys = new SortedDictionary<byte[], Past>(KeyComparer.Instance);
        for (var from = 0; from + step <= history.Count; from += step)
        {
            // The versions that a compaction has kept are not in the history, but each has its successor there.
            var change = history[from + random.NextInt(step)];
            if (store.Previous(change) is { } old)
            {
                var known = keys.GetValueOrDefault(old.Key);
                var versions = change.IsTombstone ? 2 * step : step;
                var isDeleted = change.IsTombstone && store.Versions(old.Key).FirstOrDefault()?.Revision == change.Revision;
                var deletedKeys = isDeleted ? step : 0;
                keys[old.Key] = new Past(old.Key, known.Versions + versions, known.Bytes + (step * SizeOf(old)), deletedKeys);
            }
        }

        return new Queue<Past>(keys.Values);
    }

    private static long SizeOf(KeyVersion? version) => version is null ? 0 : version.Key.Length + version.ValueLength;

    private void Add(Past past, KeyVersion? current)
    {
        var quota = PersistenceKeys.AccountOf(past.Key) == SpaceAccount.Store ? _bytes : _events;
        quota.Add(past.Key, past.Bytes + SizeOf(current));
        var keys = current is null ? past.DeletedKeys : 1;
        _memory.Add(past.Key, (keys * (KeyBytes + past.Key.Length)) + (past.Versions * VersionBytes));
        _versions.Add(past.Key, past.Versions);
        _leased.Add(past.Key, current is null || current.Lease == LeaseId.None ? 0 : 1);
    }

    /// <param name="DeletedKeys">The deleted keys that this one stands for, if its last deletion is among the samples.</param>
    private readonly record struct Past(byte[] Key, long Versions, long Bytes, long DeletedKeys);
}
