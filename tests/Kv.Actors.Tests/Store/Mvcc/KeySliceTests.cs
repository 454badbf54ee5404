using Kv.Actors.Apply;
using Kv.Actors.Lease;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.State;
using Kv.Persistence.Io;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Mvcc;

public sealed class KeySliceTests
{
    /// <summary>One of two members has removed the compacted versions. The other has only begun, and has some of its values in a file.</summary>
    [Fact]
    public void Members_have_equal_hashes_until_a_live_value_differs()
    {
        for (var seed = 1; seed <= 100; seed++)
        {
            var random = new RandomKv(seed) { Leases = 1 };
            KvApplier[] members = [Member(), Member()];
            for (var step = 0; step < 60; step++)
            {
                var (put, delete, compact) = (random.Put(), random.Delete(), random.Random.NextInt64(1, members[0].Store.CurrentRevision + 1));
                var kind = random.Random.Next(12);
                foreach (var member in members)
                {
                    if (kind < 3)
                    {
                        member.Apply(delete);
                    }
                    else if (kind == 3)
                    {
                        member.Apply(new CompactionRequest { Revision = compact });
                    }
                    else
                    {
                        member.Apply(put);
                    }

                    member.Store.Publish();
                }

                while (members[0].Store.CompactStep())
                {
                }
            }

            var (a, b) = (members[0].Store.Publish(), members[1].Store.Publish());
            foreach (var live in Live(b).Where(_ => random.Chance(2)))
            {
                live.MoveValue(new UnreadFile().PlaceOf(0, live.ValueLength, Crc32C.Compute(live.ReadValue().Span)));
            }

            var maxKeys = random.Random.Next(1, 6);
            for (var revision = Math.Max(1, a.CompactRevision); revision <= a.CurrentRevision; revision++)
            {
                Assert.Equal(
                    Walk(a, revision, maxKeys).Select(slice => (slice.Range, slice.Hash)),
                    Walk(a, revision, maxKeys).Select(slice => (slice.Range, b.Slice(slice.Range, revision).Value!.Hash)));
            }

            if (Live(a).FirstOrDefault(static live => live.ValueLength > 0) is { } changed)
            {
                var other = changed.ReadValue().ToArray();
                other[^1] ^= 1;
                changed.MoveValue(new ValuePlace(other, 0, other.Length));
                var differing = Assert.Single(Walk(a, a.CurrentRevision, maxKeys), slice => slice.Hash != b.Slice(slice.Range, slice.Revision).Value!.Hash);
                Assert.True(differing.Range.Contains(changed.Key), $"seed {seed}");
            }
        }
    }

    [Fact]
    public void Unavailable_revisions_are_refused()
    {
        var applier = Member();
        applier.Apply(new PutRequest { Key = Google.Protobuf.ByteString.CopyFromUtf8("a") });
        applier.Apply(new CompactionRequest { Revision = 2 });
        var root = applier.Store.Publish();
        Assert.Equal(
            (KvError.Compacted, KvError.None, KvError.FutureRev),
            (root.Slice(KeyRange.All, 1).Error, root.Slice(KeyRange.All, 2).Error, root.Slice(KeyRange.All, 3).Error));
    }

    /// <summary>The leader walks through all keys, at revisions that the others have by then.</summary>
    [Fact]
    public void A_walk_visits_each_key_once_and_starts_over()
    {
        var machine = new StateMachine(new NodeId(1), 0);
        for (var i = 0; i < 10; i++)
        {
            machine.Apply(Apply.TestRequests.Put($"k{i}", "v"));
        }

        var root = machine.Publish(10, 1);
        var walk = new KeyWalk(keysPerSlice: 4);
        Assert.Null(walk.Take(root));                          // this revision may be new to the others
        for (var round = 0; round < 2; round++)
        {
            var (keys, isLast) = (0, false);
            while (!isLast)
            {
                var slice = walk.Take(root)!;
                Assert.Equal(slice, walk.Take(root));
                keys += slice.Keys;
                isLast = walk.Advance(slice);
            }

            Assert.Equal(10, keys);
        }
    }

    private static KvApplier Member()
    {
        var leases = new LeaseTable();
        leases.Load(new LeaseInfo(new LeaseId(1), 10, 0));
        return new KvApplier(new MvccStore(), leases);
    }

    private static KeyVersion[] Live(MvccRoot root) => root.Range(new RangeQuery(KeyRange.All)).Value!.Kvs.ToArray();

    private static List<KeySlice> Walk(MvccRoot root, long revision, int maxKeys)
    {
        var slices = new List<KeySlice> { root.Slice(KeyRange.All, revision, maxKeys).Value! };
        while (!slices[^1].Range.IsFromKey)
        {
            slices.Add(root.Slice(new KeyRange(slices[^1].Range.End!, KeyRange.All.End), revision, maxKeys).Value!);
        }

        return slices;
    }

    private sealed class UnreadFile : ValueFile
    {
        internal override string Path => "unread";

        internal override void Read(Span<byte> target, long offset, uint checksum) => throw new IOException("a comparison reads no files");
    }
}
