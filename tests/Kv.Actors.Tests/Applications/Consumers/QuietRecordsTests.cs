using System.Text;
using Kv.Actors.Auth;
using Kv.Actors.Consumers;
using Kv.Actors.Events;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Requests;
using Xunit;

namespace Kv.Actors.Tests.Consumers;

public sealed class QuietRecordsTests
{
    private static readonly ConsumerKeys _keys = new("test");
    private static readonly ConsumedRange _range = new("b"u8.ToArray(), "c"u8.ToArray());

    /// <summary>A release without these records, or a full store, compacts without them.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(0.3)]
    public void A_consumer_never_skips_a_change_and_passes_every_recorded_compaction_that_removed_none(double unrecordedShare)
    {
        for (var seed = 1UL; seed <= 300; seed++)
        {
            var random = new Prng(seed);
            var store = new MvccStore();
            var changes = new List<long>();
            var created = Write(store, _keys.Position, new ConsumerPosition(1).Encode(_range));
            for (var step = 0; step < 100; step++)
            {
                var key = Encoding.UTF8.GetBytes($"{(random.NextBool(0.1) ? 'b' : 'a')}{random.NextInt(2)}");
                var isDelete = store.Publish().Get(key) is not null && random.NextBool(0.5);
                var revision = Write(store, key, isDelete ? null : []);
                changes.AddRange(key[0] == 'b' ? [revision] : []);
                store.CompactStep(random.NextInt(1, 4));
                if (random.NextBool(0.15))
                {
                    Compact(store, revision - random.NextInt(5), isRecorded: !random.NextBool(unrecordedShare));
                    Check(store.Publish(), created, changes, isComplete: unrecordedShare == 0, seed);
                }
            }
        }
    }

    [Fact]
    public void Damaged_records_are_refused_or_ignored_and_never_throw_anything_else()
    {
        var random = new Prng(1);
        byte[][] valid = [new ConsumerPosition(7, 2, [1, 2]).Encode(_range), new QuietRevisions(2, 5, 8).Encode()];
        var letters = "{}[]\":,-.0e9n=\\\u00ff"u8.ToArray();
        var refused = 0;
        for (var round = 0; round < 20_000; round++)
        {
            var bytes = valid[round % 2].ToList();
            var at = random.NextInt(bytes.Count);
            bytes.RemoveRange(at, random.NextInt(Math.Min(12, bytes.Count - at)));
            bytes.InsertRange(at, Enumerable.Range(0, random.NextInt(12)).Select(_ => letters[random.NextInt(letters.Length)]));
            var entry = new EventStoreEntry(default, bytes.ToArray(), ModRevision: 9, CreateRevision: 2);

            Assert.True(QuietRevisions.TryDecode(entry, consumer: 2) is null or { Next: <= 9 });
            var failure = Record.Exception(() => ConsumerPosition.Decode(entry));
            Assert.True(failure is null or InvalidDataException, $"{failure}");
            refused += failure is null ? 0 : 1;
        }

        Assert.InRange(refused, 10_000, 19_999);
    }

    /// <summary>This value may never change.</summary>
    [Fact]
    public void The_record_has_format_1() =>
        Assert.Equal("""{"format":1,"consumer":4,"from":17,"next":2051}""", Encoding.UTF8.GetString(new QuietRevisions(4, 17, 2051).Encode()));

    private static void Check(MvccRoot root, long created, List<long> changes, bool isComplete, ulong seed)
    {
        var stored = root.Get(_keys.Quiet);
        var entry = stored is null ? default(EventStoreEntry?) : new EventStoreEntry(stored.Key, stored.ReadValue(), stored.ModRevision, 0);
        var quiet = QuietRevisions.TryDecode(entry, created);
        for (var next = 1L; next < root.CompactRevision; next++)
        {
            var skipped = quiet?.Skip(next) ?? next;
            var hasMissed = changes.Exists(change => change >= next && change < root.CompactRevision);
            Assert.False(changes.Exists(change => change >= next && change < skipped), $"seed {seed}: from {next} to {skipped}");
            Assert.True(!isComplete || hasMissed || skipped >= root.CompactRevision, $"seed {seed}: {next} is stopped");
        }
    }

    private static void Compact(MvccStore store, long revision, bool isRecorded)
    {
        if (isRecorded && QuietRecords.Before(store.Publish(), AuthState.Empty, revision)?.Success is [{ RequestPut: var put }])
        {
            Write(store, put.Key.ToByteArray(), put.Value.ToByteArray());
        }

        store.Compact(revision);
    }

    private static long Write(MvccStore store, byte[] key, byte[]? value)
    {
        var txn = store.BeginTxn();
        if (value is null)
        {
            txn.DeleteRange(KeyRange.One(key));
        }
        else
        {
            txn.Put(key, value, LeaseId.None);
        }

        txn.End();
        return store.Publish().CurrentRevision;
    }
}
