using Google.Protobuf;
using Kv.Actors.Apply;
using Kv.Actors.Lease;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Authpb;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.State;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.State;

public sealed class EtcdSchemaTests
{
    private static readonly string[] Order =
        ["alarm", "auth", "authRoles", "authUsers", "cluster", "key", "lease", "members", "members_removed", "meta"];

    [Fact]
    public void A_written_state_reads_back_the_same_at_every_revision()
    {
        for (var seed = 1; seed <= 60; seed++)
        {
            var random = new RandomKv(seed);
            var leases = new LeaseTable();
            leases.Load(new LeaseInfo(new LeaseId(1), 10, 5));
            var applier = new KvApplier(new MvccStore(), leases);
            for (var step = 0; step < 50; step++)
            {
                if (random.Chance(3))
                {
                    applier.Apply(random.Delete());
                }
                else
                {
                    applier.Apply(random.Put());
                }

                if (random.Chance(25))
                {
                    applier.Apply(new CompactionRequest { Revision = random.Random.NextInt64(1, applier.Store.CurrentRevision + 1) });
                }
            }

            var root = applier.Store.Publish();         // compaction is pending, and must not show
            var memory = new MemoryBuckets();
            EtcdSchema.Write(root, new EtcdMetadata(), memory);
            Assert.Equal(Order, memory.Names);
            var store = new MvccStore();
            EtcdSchema.Read(memory, store);
            AssertSame(root, store.Root, seed);
            Assert.Equal(root.CompactRevision, store.Root.FinishedCompactRevision);

            // A restored store works like any other.
            var restored = new KvApplier(store, leases);
            var put = new PutRequest { Key = ByteString.CopyFromUtf8("b"), PrevKv = true };
            Assert.Equal(applier.Apply(put), restored.Apply(put));
            applier.Apply(new CompactionRequest { Revision = root.CurrentRevision });
            restored.Apply(new CompactionRequest { Revision = root.CurrentRevision });
            while (applier.Store.CompactStep() | store.CompactStep())
            {
            }

            AssertSame(applier.Store.Publish(), store.Publish(), seed);
            Assert.Equal(applier.Store.Root.Stats, store.Root.Stats);
        }
    }

    /// <summary>Reads the result of <c>snapshot restore --bump-revision</c>: a record without a value, with or without a compaction up to it.</summary>
    [Theory]
    [InlineData("0000000000002714 5F 0000000000000000", false)]
    [InlineData("0000000000002714 5F 0000000000000000", true)]
    [InlineData("0000000000002714 5F 0000000000000003", true)]
    [InlineData("0000000000002714 5F 0000000000000000 74", true)]
    public void A_record_without_a_value_raises_the_revision_and_is_not_a_key(string record, bool isCompacted)
    {
        var store = new MvccStore();
        var txn = store.BeginTxn();
        txn.Put("a"u8.ToArray(), "v"u8.ToArray(), LeaseId.None);
        txn.End();
        var memory = new MemoryBuckets();
        EtcdSchema.Write(store.Publish(), new EtcdMetadata(), memory);
        var key = Convert.FromHexString(record.Replace(" ", "", StringComparison.Ordinal));
        memory.Insert("key", key, []);
        if (isCompacted)
        {
            memory.Insert("meta", "scheduledCompactRev"u8.ToArray(), key[..17]);
        }

        var restored = new MvccStore();
        EtcdSchema.Read(memory, restored);
        Assert.Equal((10_004, isCompacted ? 10_004 : -1), (restored.Root.CurrentRevision, restored.Root.CompactRevision));
        Assert.Equal(store.Root.Stats, restored.Root.Stats);

        txn = restored.BeginTxn();
        txn.Put("b"u8.ToArray(), "v"u8.ToArray(), LeaseId.None);
        txn.End();
        Assert.Equal(10_005, restored.Publish().CurrentRevision);
    }

    [Fact]
    public void Everything_besides_keys_reads_back()
    {
        var metadata = new EtcdMetadata
        {
            ConsistentIndex = 77,
            Term = 3,
            ConfStateJson = """{"voters":[1]}""",
            DowngradeJson = """{"enabled":false}""",
            Leases = [new LeaseInfo(new LeaseId(2), 60, 0), new LeaseInfo(new LeaseId(-1), 10, 4)],
            Alarms = [new AlarmMember { MemberID = 5, Alarm = AlarmType.Nospace }],
            AuthEnabled = true,
            AuthRevision = 9,
            Users = [new User { Name = ByteString.CopyFromUtf8("root"), Roles = { "root" } }],
            Roles = [new Role { Name = ByteString.CopyFromUtf8("root") }],
            Members = [(0xabc, """{"id":2748}""")],
            RemovedMembers = [(0xdef, ""), (0xfed, "http://a:1 http://a:2")],
        };
        var memory = new MemoryBuckets();
        EtcdSchema.Write(new MvccStore().Root, metadata, memory);
        var read = EtcdSchema.Read(memory, new MvccStore());
        Assert.Equal(metadata.Leases, read.Leases);
        Assert.Equal(metadata.Alarms, read.Alarms);
        Assert.Equal(metadata.Users, read.Users);
        Assert.Equal(metadata.Roles, read.Roles);
        Assert.Equal(metadata.Members, read.Members);
        Assert.Equal(metadata.RemovedMembers, read.RemovedMembers);
        var empty = new EtcdMetadata();
        Assert.Equal(Plain(metadata), Plain(read));
        EtcdMetadata Plain(EtcdMetadata i) => i with
        {
            Leases = empty.Leases,
            Alarms = empty.Alarms,
            Users = empty.Users,
            Roles = empty.Roles,
            Members = empty.Members,
            RemovedMembers = empty.RemovedMembers,
        };
    }

    /// <summary>Pins the bytes of every bucket that docs/reference/semantics/kv.md §10 lists.</summary>
    [Fact]
    public void Records_have_etcds_bytes()
    {
        var store = new MvccStore();
        var txn = store.BeginTxn();
        txn.Put("k"u8.ToArray(), "v"u8.ToArray(), new LeaseId(2));
        txn.End();
        txn = store.BeginTxn();
        txn.DeleteRange(KeyRange.All);
        txn.End();
        var memory = new MemoryBuckets();
        EtcdSchema.Write(store.Publish(), new EtcdMetadata { Leases = [new LeaseInfo(new LeaseId(2), 60, 0)], ConsistentIndex = 1, Term = 2 }, memory);
        Assert.Equal(
            ["00000000000000025F0000000000000000=0A016B10021802200" + "12A01763002", "00000000000000035F000000000000000074=0A016B"],
            memory.Hex("key"));
        Assert.Equal(["0000000000000002=0802103C"], memory.Hex("lease"));
        Assert.Equal(["authEnabled=00", "authRevision=0000000000000000"], memory.Text("auth"));
        Assert.Equal(["clusterVersion=332E362E30"], memory.Text("cluster"));
        Assert.Equal(["consistent_index=0000000000000001", "storageVersion=332E362E30", "term=0000000000000002"], memory.Text("meta"));
    }

    [Theory]
    [InlineData("00", "")]
    [InlineData("00000000000000025F00000000000000", "0A016B180220012")]
    [InlineData("00000000000000025F0000000000000000", "FF")]
    [InlineData("00000000000000025F0000000000000000", "0A016B18032001")]
    [InlineData("00000000000000025F000000000000000075", "0A016B")]
    public void A_malformed_record_is_refused(string key, string value)
    {
        var memory = new MemoryBuckets();
        memory.BeginBucket("key"u8);
        memory.Add(Convert.FromHexString(key), Convert.FromHexString(value.Length % 2 == 0 ? value : value + "0"));
        memory.EndBucket();
        Assert.Throws<InvalidDataException>(() => EtcdSchema.Read(memory, new MvccStore()));
    }

    /// <summary>
    /// Regression: two binary names from etcd decoded to the same text. The start ended with a stack trace, and the users might have been confused.
    /// </summary>
    [Theory]
    [InlineData("authUsers")]
    [InlineData("authRoles")]
    public void A_name_that_is_not_utf8_is_refused(string bucket)
    {
        var memory = new MemoryBuckets();
        memory.BeginBucket(System.Text.Encoding.ASCII.GetBytes(bucket));
        memory.Add([0x75, 0xff], [0x0a, 0x02, 0x75, 0xff]);
        memory.EndBucket();
        Assert.Contains("75FF", Assert.Throws<InvalidDataException>(() => EtcdSchema.Read(memory, new MvccStore())).Message, StringComparison.Ordinal);
    }

    private static void AssertSame(MvccRoot expected, MvccRoot actual, int seed)
    {
        Assert.Equal(expected.CurrentRevision, actual.CurrentRevision);
        Assert.Equal(expected.CompactRevision, actual.CompactRevision);
        for (var revision = Math.Max(1, expected.CompactRevision); revision <= expected.CurrentRevision; revision++)
        {
            KvHasher.HashKv(expected, revision, out var before);
            KvHasher.HashKv(actual, revision, out var after);
            Assert.True(before == after, $"seed {seed}: hash {after} instead of {before}");
            var all = new RangeRequest { Key = ByteString.CopyFrom(0), RangeEnd = ByteString.CopyFrom(0), Revision = revision };
            Assert.Equal(expected.Read(all).Value, actual.Read(all).Value);
        }

        Assert.Equal(expected.Records().Select(r => r.Revision), actual.Records().Select(r => r.Revision));
        Assert.Equal(
            expected.ReadHistory(expected.CompactRevision, int.MaxValue, long.MaxValue).Select(r => r.Revision).Where(r => Kept(expected, r)),
            actual.ReadHistory(expected.CompactRevision, int.MaxValue, long.MaxValue).Select(r => r.Revision));
    }

    private static bool Kept(MvccRoot root, Revision revision) =>
        revision.Main > root.CompactRevision || root.Records().Any(record => record.Revision == revision);
}
