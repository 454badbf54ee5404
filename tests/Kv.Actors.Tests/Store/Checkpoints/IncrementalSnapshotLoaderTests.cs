using System.Text;
using Google.Protobuf;
using Kv.Actors.Apply;
using Kv.Actors.Lease;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Authpb;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Snapshots;
using Kv.Actors.State;
using Kv.Persistence.Bolt;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.Io;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Snapshots;

/// <summary>Tests that a snapshot loaded from chunks equals the one loaded from its file, or is rejected.</summary>
public sealed class IncrementalSnapshotLoaderTests
{
    [Fact]
    public void The_state_loaded_chunk_by_chunk_equals_the_file()
    {
        for (var seed = 1; seed <= 60; seed++)
        {
            var random = new RandomKv(seed);
            var applier = new KvApplier(new MvccStore(), new LeaseTable());
            for (var step = random.Random.Next(400); step > 0; step--)
            {
                if (random.Chance(3))
                {
                    applier.Apply(random.Delete());
                }
                else
                {
                    var put = random.Put();
                    put.Value = ByteString.CopyFrom(new byte[random.Random.Next(random.Chance(20) ? 20_000 : 300)]);
                    applier.Apply(put);
                }

                if (random.Chance(50))
                {
                    applier.Apply(new CompactionRequest { Revision = random.Random.NextInt64(1, applier.Store.CurrentRevision + 1) });
                }
            }

            var root = applier.Store.Publish();
            var file = Write(root, new EtcdMetadata { Leases = [new LeaseInfo(new LeaseId(1), 10, 5)] });
            var stage = Stage(file, random.Random, seed % 2 == 0 ? InFile(file) : null);
            using var reader = new BoltReader(BoltSource.From(file));
            var loaded = new MvccStore();
            EtcdSchema.Read(new BoltBucketSource(reader), loaded);
            var staged = stage.TakeStore(reader);
            if (root.Records().Any())
            {
                Assert.True(staged is { IsRestoring: true }, $"seed {seed}");
            }
            else
            {
                Assert.Null(staged);                           // nothing to guess from
                continue;
            }

            EtcdSchema.Read(new BoltBucketSource(reader), staged!);
            Assert.Equal(loaded.Root.Stats, staged!.Root.Stats);
            Assert.Equal((loaded.Root.CurrentRevision, loaded.Root.CompactRevision), (staged.Root.CurrentRevision, staged.Root.CompactRevision));
            Assert.Equal(Write(loaded.Root, new EtcdMetadata()), Write(staged.Root, new EtcdMetadata()));
            Assert.Equal(loaded.Root.History.Count, staged.Root.History.Count);

            // It works like any other state.
            var (one, two) = (new KvApplier(loaded, new LeaseTable()), new KvApplier(staged, new LeaseTable()));
            var next = new PutRequest { Key = ByteString.CopyFromUtf8("b"), PrevKv = true };
            Assert.Equal(one.Apply(next), two.Apply(next));
            Assert.Equal(Write(loaded.Publish(), new EtcdMetadata()), Write(staged.Publish(), new EtcdMetadata()));
        }
    }

    /// <summary>A user's name may look like the record of a key. A guess that mistakes it for a key is detected.</summary>
    [Theory]
    [InlineData("an entry_that is ", false)]                   // no record: the stage gives up
    [InlineData("\0\0\0\0\0\0\0\u0001_\0\0\0\0\0\0\0\0", true)]
    public void A_record_that_only_looks_like_a_key_is_not_loaded_as_a_key(string name, bool readsAsOne)
    {
        var user = new User { Name = ByteString.CopyFromUtf8(name) };
        if (readsAsOne)
        {
            // Its name is in the position of a KeyValue's key. A mod revision and a version follow, in fields that no user has.
            user = User.Parser.ParseFrom([.. user.ToByteArray(), 0x18, 1, 0x20, 1]);
        }

        var store = new MvccStore();
        var txn = store.BeginTxn();
        txn.Put("k"u8.ToArray(), "v"u8.ToArray(), LeaseId.None);
        txn.End();
        var file = Write(store.Publish(), new EtcdMetadata { Users = [user] });
        using var reader = new BoltReader(BoltSource.From(file));
        var stage = Stage(file, new Random(1));
        Assert.Equal(!readsAsOne, stage.IsInvalid);
        Assert.Null(stage.TakeStore(reader));
        EtcdSchema.Read(new BoltBucketSource(reader), store);
        Assert.Equal("v", Encoding.UTF8.GetString(store.Root.Get("k"u8)!.ReadValue().Span));
    }

    [Fact]
    public void A_missing_or_damaged_chunk_fails_the_load_and_later_chunks_change_nothing()
    {
        var store = new MvccStore();
        for (var i = 0; i < 500; i++)
        {
            var txn = store.BeginTxn();
            txn.Put(BitConverter.GetBytes(i), new byte[100], LeaseId.None);
            txn.End();
        }

        var file = Write(store.Publish(), new EtcdMetadata());
        var body = file.AsSpan(SnapshotFile.HeadBytes);
        var (gap, damaged, late) = (new IncrementalSnapshotLoader(), new IncrementalSnapshotLoader(), new IncrementalSnapshotLoader());
        gap.Append(body[..4096]);
        gap.Append(body[8192..]);
        Assert.True(gap.IsInvalid);
        var bytes = body.ToArray();
        var key = bytes.AsSpan().IndexOf("\0\0\0\0\0\0\0\u0020_"u8);
        bytes[key + 7] = 1;                                    // an earlier revision
        damaged.Append(bytes);
        Assert.True(damaged.IsInvalid);
        late.Append(body[..8]);
        late.Append(body);
        Assert.True(late.IsInvalid);
        using var reader = new BoltReader(BoltSource.From(file));
        foreach (var stage in (IncrementalSnapshotLoader[])[gap, damaged, late, new IncrementalSnapshotLoader()])
        {
            stage.Append(body);
            Assert.Equal(stage.IsInvalid, stage.TakeStore(reader) is null);
        }
    }

    private static byte[] Write(MvccRoot root, EtcdMetadata metadata)
    {
        using var stream = new MemoryStream();
        var writer = new BoltWriter(stream);
        EtcdSchema.Write(root, metadata, new BoltBucketSink(writer));
        writer.Finish();
        return stream.ToArray();
    }

    private static ValuesInFile? InFile(byte[] content)
    {
        var disk = new SimDisk(1);
        using (var file = disk.Open("/part", DiskOpen.Create))
        {
            file.Write(content, 0);
        }

        return new ValuePlacement(disk, 0).Open("/part", content.Length);
    }

    private static IncrementalSnapshotLoader Stage(byte[] file, Random random, ValuesInFile? values = null)
    {
        var stage = new IncrementalSnapshotLoader(values);
        var most = random.Next(1, 40_000);
        for (var at = SnapshotFile.HeadBytes; at < file.Length;)
        {
            var bytes = Math.Min(random.Next(1, most + 1), file.Length - at);
            stage.Append(file.AsSpan(at, bytes));
            at += bytes;
        }

        return stage;
    }
}
