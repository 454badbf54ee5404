using Google.Protobuf;
using Kv.Actors.Auth;
using Kv.Actors.Consumers;
using Kv.Actors.Events;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Actors.Requests;

/// <summary>Computes the <see cref="QuietRevisions"/> that must be stored before a compaction. Afterwards, nothing shows that a range had no change.</summary>
internal static class QuietRecords
{
    /// <summary>Keeps the work and the transaction small. Further consumers store their position themselves, as they do with etcd.</summary>
    public const int MaxConsumers = 1000;

    private static readonly KeyRange _allKeys = KeyRange.Prefix(ConsumerKeys.Prefix.ToArray());

    /// <summary>Whether a state may have consumers. O(log n).</summary>
    public static bool HasConsumers(MvccRoot root) => !root.IsPartial && root.Count(_allKeys) > 0;

    /// <summary>Returns the transaction that stores them; null if the compaction would pass no consumer. O(keys in the consumers' ranges).</summary>
    /// <remarks>It writes all records if it writes one. Otherwise each record would outdate another, and periodic compactions would never end.</remarks>
    public static TxnRequest? Before(MvccRoot kv, AuthState auth, long compaction)
    {
        if (kv.IsPartial || compaction <= kv.CompactRevision || compaction > kv.CurrentRevision)
        {
            return null;
        }

        var consumers = FindConsumers(kv).Where(consumer => IsHarmless(auth, consumer)).ToList();
        if (consumers.TrueForAll(consumer => consumer.Next >= compaction || consumer.Known?.Next >= compaction))
        {
            return null;
        }

        var txn = new TxnRequest();
        foreach (var consumer in consumers)
        {
            var key = ByteString.CopyFrom(consumer.Keys.Quiet);
            var value = ByteString.CopyFrom(Extend(kv, consumer, compaction).Encode());
            txn.Compare.Add(new Compare { Key = key, Target = Compare.Types.CompareTarget.Mod, ModRevision = kv.Get(key.Span)?.ModRevision ?? 0 });
            txn.Success.Add(new RequestOp { RequestPut = new PutRequest { Key = key, Value = value } });
        }

        return txn;
    }

    private static QuietRevisions Extend(MvccRoot kv, StoredConsumer consumer, long compaction)
    {
        // Of the revisions that are compacted already, only an earlier record that reaches the history knows anything.
        var knownFrom = consumer.Known is { } known && known.Next >= kv.CompactRevision ? Math.Min(known.From, kv.CompactRevision) : kv.CompactRevision;
        var (before, newest) = kv.NewestChanges(consumer.Range, compaction, ConsumerKeys.Prefix);
        return new QuietRevisions(consumer.CreatedAt, Math.Max(knownFrom, before + 1), newest < compaction ? kv.CurrentRevision + 1 : compaction);
    }

    /// <summary>Whether no user can learn of changes in a range that the user may not read, by writing that range into a position.</summary>
    private static bool IsHarmless(AuthState auth, StoredConsumer consumer) => !auth.IsEnabled || auth.Users.Keys.All(user =>
        auth.FindAccess(user, out var access) == KvError.None
        && (!access.CanWrite(consumer.Keys.Position) || access.CanRead(consumer.Range.Key, consumer.Range.End)));

    private static IEnumerable<StoredConsumer> FindConsumers(MvccRoot kv) =>
        kv.LiveAt(_allKeys, kv.CurrentRevision).Select(version => TryRead(kv, version)).OfType<StoredConsumer>().Take(MaxConsumers);

    private static StoredConsumer? TryRead(MvccRoot kv, KeyVersion version)
    {
        if (ConsumerKeys.OfPosition(version.Key) is not { } keys)
        {
            return null;
        }

        try
        {
            var (range, position) = ConsumerPosition.Decode(EntryOf(version));
            var known = kv.Get(keys.Quiet) is { } quiet ? QuietRevisions.TryDecode(EntryOf(quiet), version.CreateRevision) : null;
            return new StoredConsumer(keys, new KeyRange(range.Start, range.End), position.Next, version.CreateRevision, known);
        }
        catch (Exception damage) when (damage is InvalidDataException or IOException)
        {
            return null;                                       // the consumer reports it
        }
    }

    private static EventStoreEntry EntryOf(KeyVersion version) => new(version.Key, version.ReadValue(), version.ModRevision, version.CreateRevision);

    private sealed record StoredConsumer(ConsumerKeys Keys, KeyRange Range, long Next, long CreatedAt, QuietRevisions? Known);
}
