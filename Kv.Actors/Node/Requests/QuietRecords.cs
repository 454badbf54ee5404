using Google.Protobuf;
using Kv.Actors.Auth;
using Kv.Actors.Consumers;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Retention;

namespace Kv.Actors.Requests;

/// <summary>Computes the <see cref="QuietRevisions"/> that must be stored before a compaction. Afterwards, nothing shows that a range had no change.</summary>
internal static class QuietRecords
{
    /// <summary>Keeps the work and the transaction small. Further consumers store their position themselves, as they do with etcd.</summary>
    public const int MaxConsumers = 1000;

    /// <summary>Returns the transaction that stores them; null if the compaction would pass no consumer. O(keys in the consumers' ranges).</summary>
    /// <remarks>It writes all records if it writes one. Otherwise each record would outdate another, and periodic compactions would never end.</remarks>
    public static TxnRequest? Before(MvccRoot kv, AuthState auth, long compaction)
    {
        if (kv.IsPartial || compaction <= kv.CompactRevision || compaction > kv.CurrentRevision || kv.Skipped.EndOfLoss(compaction) is not null)
        {
            return null;
        }

        var consumers = StoredConsumer.AllIn(kv).Take(MaxConsumers).Where(consumer => IsHarmless(auth, consumer)).ToList();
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
}
