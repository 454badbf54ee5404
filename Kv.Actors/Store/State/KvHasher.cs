using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Persistence.Io;
using Kv.Persistence.Threading;

namespace Kv.Actors.State;

/// <summary>A hash of the key-value state.</summary>
/// <param name="Hash">CRC-32C.</param>
/// <param name="CompactRevision">Compact revision it was taken under; -1 for none.</param>
/// <param name="HashRevision">Revision hashed.</param>
public readonly record struct KvHash(uint Hash, long CompactRevision, long HashRevision);

/// <summary>Computes the hashes that members compare: equal at equal revision and compact revision, and the same as etcd's.</summary>
public static class KvHasher
{
    /// <summary>A compaction's hash takes seconds in a large store, and no client waits for it. So it leaves busy processors to the writes.</summary>
    private const int RecordsPerYield = 512;

    /// <summary>Hashes the records up to a revision, on the caller's thread. O(records), and a sort of those below the compact revision.</summary>
    /// <remarks>
    /// CRC-32C over the bucket name <c>key</c>, then over the key and value of each record in revision order. Three kinds of record are excluded: those that a
    /// compaction removes or will remove; puts that it keeps but that are not their key's state at the hashed revision, unless no key is live at that revision;
    /// and tombstones exactly at the compact revision. The hash does not depend on a compaction's progress. Values in files are not read: their stored
    /// checksums give the same result.
    /// </remarks>
    /// <param name="root">The state.</param>
    /// <param name="revision">0 for the newest.</param>
    /// <param name="hash">Set when there is no error.</param>
    /// <returns><see cref="KvError.Compacted"/>, <see cref="KvError.FutureRev"/>, <see cref="KvError.TakeoverCopying"/> or none.</returns>
    public static KvError HashKv(MvccRoot root, long revision, out KvHash hash)
    {
        ArgumentNullException.ThrowIfNull(root);
        hash = default;
        if (root.IsPartial)
        {
            return KvError.TakeoverCopying;
        }

        if (revision > 0 && revision < root.CompactRevision)
        {
            return KvError.Compacted;
        }

        if (revision > root.CurrentRevision)
        {
            return KvError.FutureRev;
        }

        var at = revision == 0 ? root.CurrentRevision : revision;
        hash = Hash(root, at, root.AnyLiveAt(at));
        return KvError.None;
    }

    /// <summary>Hashes the records up to a compaction's revision, under the compact revision before it.</summary>
    /// <remarks>Here a delete exactly at the revision counts as a state to keep, as etcd's compactor sees it.</remarks>
    /// <param name="before">The state just before the compaction was recorded.</param>
    /// <param name="revision">The compaction's revision: above the compact revision of <paramref name="before"/>, at most its current one.</param>
    public static KvHash HashCompaction(MvccRoot before, long revision)
    {
        ArgumentNullException.ThrowIfNull(before);
        return Hash(before, revision, before.AnyLiveAt(revision) || HasDeleteAt(before.History, revision), isBackground: true);
    }

    private static bool HasDeleteAt(History history, long revision)
    {
        for (var i = history.IndexOf(revision); i < history.Count && history.RevisionAt(i).Main == revision; i++)
        {
            if (history[i].IsTombstone)
            {
                return true;
            }
        }

        return false;
    }

    private static KvHash Hash(MvccRoot root, long at, bool onlyLive, bool isBackground = false)
    {
        var crc = Crc32C.Compute("key"u8);
        var buffer = new byte[512];
        var count = 0;
        foreach (var record in HashedRecords(root, at, onlyLive))
        {
            crc = Feed(crc, record, ref buffer);
            count++;
            if (isBackground && count % RecordsPerYield == 0)
            {
                LowPriority.Yield();
            }
        }

        return new KvHash(crc, root.CompactRevision, at);
    }

    private static IEnumerable<KeyVersion> HashedRecords(MvccRoot root, long at, bool onlyLive)
    {
        foreach (var record in root.CompactedRecords(onlyLive ? at : null))
        {
            if (record.ModRevision <= at && !(record.IsTombstone && record.ModRevision == root.CompactRevision))
            {
                yield return record;
            }
        }

        var history = root.History;
        for (var i = history.IndexOf(root.CompactRevision + 1); i < history.Count && history.RevisionAt(i).Main <= at; i++)
        {
            yield return history[i];
        }
    }

    private static uint Feed(uint crc, KeyVersion record, ref byte[] buffer)
    {
        var isInFile = record.ValueLength > 0 && record.InFile is not null;
        var size = KvWire.BoltBytes(record) - (isInFile ? record.ValueLength : 0);
        if (buffer.Length < size)
        {
            buffer = new byte[Math.Max(size, buffer.Length * 2)];
        }

        var key = KvWire.WriteRecordKey(buffer, record);
        if (!isInFile)
        {
            return Crc32C.Append(crc, buffer.AsSpan(0, key + KvWire.WriteRecordValue(buffer.AsSpan(key), record)));
        }

        crc = Crc32C.Append(crc, buffer.AsSpan(0, key + KvWire.WriteBeforeValue(buffer.AsSpan(key), record)));
        crc = Crc32CCombiner.Append(crc, record.ValueChecksum(), record.ValueLength);
        return Crc32C.Append(crc, buffer.AsSpan(0, KvWire.WriteAfterValue(buffer, 0, record)));
    }
}
