using Kv.Actors.Model;
using Kv.Actors.Mvcc;

namespace Kv.Gateway.Ui;

/// <summary>A key in the queue of a lock.</summary>
/// <param name="Holds">Whether it holds the lock.</param>
internal sealed record QueuedKey(KeyVersion Key, bool Holds)
{
    /// <summary>Whether the key is named after its lease. Any other key under the lock's name blocks the contenders behind it too.</summary>
    public bool IsContender => !Key.Lease.IsNone && Key.Key.AsSpan().EndsWith(LockKeys.SuffixOf(Key.Lease));
}

/// <summary>The queue of a lock or an election, in the order in which its keys were created.</summary>
/// <param name="First">Its first keys; empty if it is too long to sort.</param>
/// <param name="Holders">Number of keys that hold the lock.</param>
/// <param name="Length">Number of keys.</param>
internal sealed record LockQueue(IReadOnlyList<QueuedKey> First, int Holders, long Length)
{
    /// <summary>Number of keys that are listed.</summary>
    public const int MaxListed = 10;

    /// <summary>Length above which a queue is only counted.</summary>
    public const int MaxSorted = 20_000;

    /// <summary>Returns the ranges with the keys of a lock that has a queue.</summary>
    public static KeyRange[] RangesOf(LockName name) => name.Kind == LockKind.ReadWrite
        ? [KeyRange.Prefix([.. name.Name, .. LeaseIndex.Readers]), KeyRange.Prefix([.. name.Name, .. LeaseIndex.Writers])]
        : [KeyRange.Prefix([.. name.Name, (byte)'/'])];

    /// <summary>Reads a queue. The oldest key holds the lock, and so does each reader that no writer precedes.</summary>
    public static LockQueue Read(MvccRoot kv, LockName name)
    {
        var ranges = RangesOf(name);
        var length = ranges.Sum(kv.Count);
        if (length > MaxSorted)
        {
            return new LockQueue([], 0, length);
        }

        var keys = new List<KeyVersion>();
        foreach (var range in ranges)
        {
            kv.Find(range, version =>
            {
                keys.Add(version);
                return false;
            });
        }

        var queue = keys.OrderBy(static key => key.CreateRevision).ToList();
        var readers = name.Kind == LockKind.ReadWrite ? queue.TakeWhile(key => ranges[0].Contains(key.Key)).Count() : 0;
        var holders = Math.Min(queue.Count, Math.Max(1, readers));
        return new LockQueue([.. queue.Take(MaxListed).Select((key, at) => new QueuedKey(key, at < holders))], holders, length);
    }
}
