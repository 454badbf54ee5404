using Google.Protobuf;
using Kv.Actors.Apply;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.State;
using Kv.Testing;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;

namespace Kv.Actors.Tests.Snapshots;

/// <summary>Runs random histories with checkpoints and restarts, and compares them with a store that has neither.</summary>
public sealed class SegmentCheckpointPropertyTests
{
    [Fact]
    public void Every_restart_gives_the_same_state_and_an_idle_store_frees_its_space()
    {
        var rewritten = 0;
        foreach (var seed in TestSeeds.Of(12, 600))
        {
            try
            {
                rewritten += Play(seed);
            }
            catch (Exception failure)
            {
                throw new InvalidOperationException($"seed {seed}", failure);
            }
        }

        Assert.True(rewritten > 20, $"only {rewritten} checkpoints rewrote segments");
    }

    /// <returns>The number of checkpoints that rewrote segments.</returns>
    private static int Play(int seed)
    {
        var random = new RandomKv(seed) { MaxKeyLength = 2 + (seed % 2) };
        var (member, rewritten) = (new SegmentMember(seed), 0);
        member.Version = seed % 4 == 1 ? 1 : DataVersion.HasSegments;
        Restart(member, random);
        var unsaved = new List<StoreRoot>();
        var takeover = new Queue<InternalRaftRequest>(seed % 3 == 0 ? Takeover(random) : []);
        for (var step = 0; step < 300 || takeover.Count > 0; step++)
        {
            if (takeover.TryDequeue(out var next))
            {
                member.Apply(machine => Assert.Equal(KvError.None, machine.Apply(next).Error));
            }
            else if (random.Chance(150))
            {
                member.Apply(machine => machine.Store.SkipTo(machine.Store.CurrentRevision + (1L << 40), keepsHistory: seed % 2 == 0));
            }
            else
            {
                member.Apply(Request(random, member.Machine.Store.CurrentRevision));
            }

            member.Machine.Store.CompactStep(random.Random.Next(4));
            member.Version = step == 100 ? DataVersion.HasSegments : member.Version;
            unsaved.Add(member.Root);
            if (random.Chance(takeover.Count > 0 ? 3 : 12))
            {
                var (chosen, before) = (Math.Max(0, unsaved.Count - 1 - random.Random.Next(6)), member.Segments.RewrittenBytes);
                member.Save(unsaved[chosen]);
                unsaved.RemoveRange(0, chosen);
                rewritten += member.Segments.RewrittenBytes > before ? 1 : 0;
            }

            if (random.Chance(takeover.Count > 0 ? 5 : 50))
            {
                Restart(member, random);
                unsaved.Clear();
            }
        }

        member.Save();
        member.Compact();
        member.Idle();
        member.AssertNoGarbage();
        Assert.InRange(member.SegmentBytesOnDisk, 0, (2 * member.Root.Kv.Stats.RecordBytes) + (3 * member.Segments.Planner.SmallBytes));
        Restart(member, random);
        return rewritten;
    }

    private static void Restart(SegmentMember member, RandomKv random)
    {
        member.AssertWhole();
        member.Disk.Crash();
        member.Limits = member.Limits with
        {
            MemoryBytes = random.Random.GetItems<long>([0, 4000, 12_000, 1 << 30], 1)[0],
            SegmentBytes = random.Random.GetItems<long>([200, 1000, 4000], 1)[0],
        };
        member.Start();
        member.AssertWhole();
    }

    private static InternalRaftRequest Request(RandomKv random, long revision) => random.Random.Next(24) switch
    {
        < 12 => new InternalRaftRequest { Put = LargePut(random) },
        < 14 => new InternalRaftRequest { DeleteRange = new DeleteRangeRequest { Key = random.Key() } },
        14 => new InternalRaftRequest { DeleteRange = random.Delete() },
        15 or 16 => Grant(random.Random.Next(1, 4), 60),
        17 => Revoke(random.Random.Next(1, 4)),
        18 => Compact(revision - random.Random.Next(random.Chance(2) ? 2 : 20)),
        _ => random.Txn(revision) is var txn && RequestValidation.CheckTxn(txn) == KvError.None ? new InternalRaftRequest { Txn = txn } : Put("b", "1"),
    };

    private static PutRequest LargePut(RandomKv random)
    {
        var (put, value) = (random.Put(), new byte[random.Random.Next(500)]);
        random.Random.NextBytes(value);
        put.Value = put.IgnoreValue ? put.Value : ByteString.CopyFrom(value);
        return put;
    }

    /// <summary>Copies another random store, whose compaction is unfinished, in two attempts.</summary>
    private static IEnumerable<InternalRaftRequest> Takeover(RandomKv random)
    {
        var source = new StateMachine(new NodeId(2), 0);
        for (var copy = 1UL; copy <= 2; copy++)
        {
            for (var i = 0; i < 50; i++)
            {
                source.Apply(Request(random, source.Store.CurrentRevision));
            }

            yield return Step(new TakeoverStep { Begin = new TakeoverBegin { SourceCluster = 7 } }, copy);
            foreach (var records in source.Store.Publish().StoredAfter(default).Select(Encode).Chunk(6))
            {
                yield return Step(new TakeoverStep { Records = new TakeoverRecords { Copy = copy, Records = { records } } });
            }
        }

        yield return Step(new TakeoverStep { Copied = new TakeoverCopied { Copy = 2, CompactRevision = source.Store.CompactRevision } });
        yield return Step(new TakeoverStep { Switch = new() });
        yield return Step(new TakeoverStep { End = new() { Revision = source.Store.CurrentRevision } });

        static InternalRaftRequest Step(TakeoverStep step, ulong id = 0) => new() { Takeover = step, Header = new RequestHeader { Id = id } };
    }

    private static TakeoverRecord Encode(KeyVersion record)
    {
        var (key, value) = (new byte[32], new byte[KvWire.RecordValueSize(record)]);
        return new TakeoverRecord
        {
            Key = ByteString.CopyFrom(key, 0, KvWire.WriteRecordKey(key, record)),
            Value = ByteString.CopyFrom(value, 0, KvWire.WriteRecordValue(value, record)),
        };
    }
}
