using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Google.Protobuf;
using Kv.Actors.Lease;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Authpb;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Tenants.Records;
using Kv.Persistence.GarbageCollection;
using Kv.Persistence.Threading;

namespace Kv.Actors.State;

/// <summary>Maps the state to the buckets of an etcd database, so that etcd's tools can read checkpoints and snapshots.</summary>
/// <remarks>
/// <code>
///  alarm            AlarmMember message        →  nothing
///  auth             authEnabled, authRevision  →  1 byte; 8 bytes big-endian
///  authRoles        name                       →  Role message
///  authUsers        name                       →  User message
///  cluster          clusterVersion, downgrade  →  text; JSON
///                   kvactorsLineage            →  JSON: <see cref="LineageJson"/>
///                   kvactorsRootPasswords      →  JSON: <see cref="GivenPasswords"/>
///                   kvactorsSkippedRevisions   →  JSON: <see cref="SkippedRevisions"/>
///                   kvactorsTakeover           →  JSON, in checkpoints of a cluster that takes over from another
///                   kvactorsTenants            →  JSON: <see cref="TenantJson"/>
///  key              main 8 _ sub 8 [t]         →  KeyValue message; for a delete (t) its key alone
///  lease            id, 8 bytes big-endian     →  message { 1 id  2 ttl  3 remaining ttl  15 tenant }
///  members          id in hex                  →  JSON
///  members_removed  id in hex                  →  removed, and the peer URLs at which automatic joins are blocked
///  meta             confState                  →  JSON
///                   consistent_index, term     →  8 bytes big-endian
///                   scheduledCompactRev, finishedCompactRev  →  revision, 17 bytes
///                   storageVersion             →  text
/// </code>
/// A compaction is always written as finished: the records it has yet to remove are not written. Source: docs/reference/semantics/kv.md §10.
/// </remarks>
public static class EtcdSchema
{
    private const int RevisionBytes = KvWire.RecordKeyBytes;

    /// <summary>etcd's value for a removed member, which is never read.</summary>
    private const string RemovedMark = "removed";

    /// <summary>Name of the bucket with the keys' records.</summary>
    public static ReadOnlySpan<byte> KeyBucket => "key"u8;

    /// <summary>Writes all ten buckets, in order. O(records); runs on any thread, as the root does not change.</summary>
    /// <param name="root">The keys.</param>
    /// <param name="metadata">Everything else.</param>
    /// <param name="sink">Receives the buckets.</param>
    /// <param name="records">The root's records if the caller has them already, as collecting them takes a while.</param>
    public static void Write(MvccRoot root, EtcdMetadata metadata, IBucketSink sink, IEnumerable<KeyVersion>? records = null)
    {
        ArgumentNullException.ThrowIfNull(root);
        ArgumentNullException.ThrowIfNull(metadata);
        ArgumentNullException.ThrowIfNull(sink);
        _ = WriteBeforeKeys(metadata, sink).Count();
        WriteKeys(records ?? root.Records(), sink);
        WriteAfterKeys(root, metadata, sink);
    }

    /// <summary>Writes the buckets that precede <see cref="KeyBucket"/> while it is enumerated. It yields each role and user that it has written.</summary>
    internal static IEnumerable<IMessage> WriteBeforeKeys(EtcdMetadata metadata, IBucketSink sink)
    {
        WriteBucket(sink, "alarm"u8, metadata.Alarms.Select(alarm => (alarm.ToByteArray(), Array.Empty<byte>())));
        WriteBucket(
            sink, "auth"u8,
            [("authEnabled"u8.ToArray(), [metadata.AuthEnabled ? (byte)1 : (byte)0]), ("authRevision"u8.ToArray(), BigEndian(metadata.AuthRevision))]);
        var roles = WriteByName(sink, [.. "authRoles"u8], metadata.Roles, static role => role.Name);
        var users = WriteByName(sink, [.. "authUsers"u8], metadata.Users, static user => user.Name);
        foreach (var record in roles.Concat(users))
        {
            yield return record;
        }

        WriteBucket(sink, "cluster"u8, Texts(
            ("clusterVersion", metadata.ClusterVersion),
            ("downgrade", metadata.DowngradeJson),
            ("kvactorsDataVersion", metadata.DataVersion == 1 ? "" : metadata.DataVersion.ToString(CultureInfo.InvariantCulture)),
            ("kvactorsLineage", metadata.Lineage.ToJson()),
            ("kvactorsRootPasswords", metadata.GivenPasswords.ToJson()),
            ("kvactorsSkippedRevisions", metadata.Skipped.ToJson()),
            ("kvactorsTakeover", metadata.TakeoverJson),
            ("kvactorsTenants", metadata.Tenants.ToJson())));
    }

    /// <summary>Writes the buckets that follow <see cref="KeyBucket"/>.</summary>
    internal static void WriteAfterKeys(MvccRoot root, EtcdMetadata metadata, IBucketSink sink)
    {
        WriteLeases(sink, metadata.Leases);
        WriteBucket(sink, "members"u8, metadata.Members.Select(member => (Hex(member.Id), Encoding.UTF8.GetBytes(member.Json))));
        WriteBucket(
            sink, "members_removed"u8,
            metadata.RemovedMembers.Select(static removed => (Hex(removed.Id), Encoding.UTF8.GetBytes($"{RemovedMark} {removed.LeftOutUrls}".TrimEnd()))));
        WriteBucket(sink, "meta"u8, Meta(root, metadata));
    }

    /// <summary>Loads a database: its keys replace the content of <paramref name="store"/> and are published; the rest is returned.</summary>
    /// <remarks>A compaction that etcd had started is finished during the load. Buckets and fields that later etcd versions added may be missing.</remarks>
    /// <param name="source">The buckets.</param>
    /// <param name="store">The store to load. One that is restoring has all keys already (<c>IncrementalSnapshotLoader</c>) and is only completed.</param>
    /// <param name="executor">Reads keys ahead while the store inserts earlier ones; null to do both sequentially.</param>
    /// <param name="file">The source's file if the values stay in it; null to copy them into memory.</param>
    /// <exception cref="InvalidDataException">A record is malformed; the message names it.</exception>
    internal static EtcdMetadata Read(IBucketSource source, MvccStore store, BackgroundExecutor? executor = null, ValuesInFile? file = null)
    {
        ArgumentNullException.ThrowIfNull(source);
        ArgumentNullException.ThrowIfNull(store);
        var metadata = ReadMetadata(source);
        if (store.IsRestoring)
        {
            store.EndRestore(metadata.CompactRevision);
        }
        else
        {
            var keys = ReadKeys(source, file);
            store.Restore(executor?.Ahead(keys) ?? keys, metadata.CompactRevision);
        }

        return metadata;
    }

    /// <summary>Reads everything but the keys.</summary>
    /// <exception cref="InvalidDataException">A record is malformed; the message names it.</exception>
    public static EtcdMetadata ReadMetadata(IBucketSource source)
    {
        ArgumentNullException.ThrowIfNull(source);
        var meta = Records(source, "meta").ToDictionary(record => Encoding.UTF8.GetString(record.Key), record => record.Value);
        var auth = Records(source, "auth").ToDictionary(record => Encoding.UTF8.GetString(record.Key), record => record.Value);
        var cluster = Records(source, "cluster").ToDictionary(record => Encoding.UTF8.GetString(record.Key), record => record.Value);
        return new EtcdMetadata
        {
            CompactRevision = Math.Max(CompactMark(meta, "scheduledCompactRev"), CompactMark(meta, "finishedCompactRev")),
            ConsistentIndex = meta.TryGetValue("consistent_index", out var index) ? Number("meta", index) : 0,
            Term = meta.TryGetValue("term", out var term) ? Number("meta", term) : 0,
            ConfStateJson = Text(meta, "confState"),
            StorageVersion = Text(meta, "storageVersion"),
            ClusterVersion = Text(cluster, "clusterVersion"),
            DowngradeJson = Text(cluster, "downgrade"),
            DataVersion = DataVersionOf(cluster),
            Lineage = ParseJson(cluster, "kvactorsLineage", LineageJson.Parse),
            Tenants = ParseJson(cluster, "kvactorsTenants", TenantSet.Parse),
            GivenPasswords = ParseJson(cluster, "kvactorsRootPasswords", GivenPasswords.Parse),
            Skipped = ParseJson(cluster, "kvactorsSkippedRevisions", SkippedRevisions.Parse),
            TakeoverJson = Text(cluster, "kvactorsTakeover"),
            AuthEnabled = auth.TryGetValue("authEnabled", out var enabled) && enabled is [1],
            AuthRevision = auth.TryGetValue("authRevision", out var revision) ? Number("auth", revision) : 0,
            Leases = Records(source, "lease").Select(record => ReadLease(record.Value)).ToList(),
            Alarms = Records(source, "alarm").Select(record => Parse(AlarmMember.Parser, "alarm", record.Key)).ToList(),
            Users = Records(source, "authUsers").Select(record => Parse(User.Parser, "authUsers", NamedIn("authUsers", record))).ToList(),
            Roles = Records(source, "authRoles").Select(record => Parse(Role.Parser, "authRoles", NamedIn("authRoles", record))).ToList(),
            Members = MemberRecords(source),
            RemovedMembers = RemovedRecords(source),
        };
    }

    /// <summary>Reads only the members.</summary>
    /// <exception cref="InvalidDataException">A record is malformed; the message names it.</exception>
    public static EtcdMetadata ReadMembers(IBucketSource source)
    {
        ArgumentNullException.ThrowIfNull(source);
        return new EtcdMetadata { Members = MemberRecords(source), RemovedMembers = RemovedRecords(source) };
    }

    private static List<(ulong Id, string Json)> MemberRecords(IBucketSource source)
    {
        var members = new List<(ulong, string)>();
        foreach (var record in Records(source, "members"))
        {
            members.Add((Id("members", record.Key), Encoding.UTF8.GetString(record.Value)));
        }

        return members;
    }

    private static List<(ulong Id, string LeftOutUrls)> RemovedRecords(IBucketSource source)
    {
        var removed = new List<(ulong, string)>();
        foreach (var record in Records(source, "members_removed"))
        {
            var value = Encoding.UTF8.GetString(record.Value);
            removed.Add(
                (Id("members_removed", record.Key), value.StartsWith($"{RemovedMark} ", StringComparison.Ordinal) ? value[(RemovedMark.Length + 1)..] : ""));
        }

        return removed;
    }

    private static void WriteKeys(IEnumerable<KeyVersion> records, IBucketSink sink)
    {
        Span<byte> key = stackalloc byte[RevisionBytes + 1];
        var value = new byte[4096];
        sink.BeginBucket(KeyBucket);
        foreach (var record in records)
        {
            var size = KvWire.RecordValueSize(record);
            if (size > value.Length)
            {
                value = new byte[Math.Max(size, value.Length * 2)];
            }

            var keyLength = KvWire.WriteRecordKey(key, record);
            sink.Add(key[..keyLength], value.AsSpan(0, KvWire.WriteRecordValue(value, record)));
        }

        sink.EndBucket();
    }

    private static void WriteBucket(IBucketSink sink, ReadOnlySpan<byte> name, IEnumerable<(byte[] Key, byte[] Value)> records)
    {
        var sorted = records.ToArray();
        Array.Sort(sorted, static (a, b) => a.Key.AsSpan().SequenceCompareTo(b.Key));
        sink.BeginBucket(name);
        foreach (var (key, value) in sorted)
        {
            sink.Add(key, value);
        }

        sink.EndBucket();
    }

    private static IEnumerable<IMessage> WriteByName<T>(IBucketSink sink, byte[] bucket, IEnumerable<T> records, Func<T, ByteString> nameOf)
        where T : IMessage
    {
        var byBytes = Comparer<ByteString>.Create(static (a, b) => a.Span.SequenceCompareTo(b.Span));
        sink.BeginBucket(bucket);
        foreach (var record in records.OrderBy(nameOf, byBytes))
        {
            sink.Add(nameOf(record).Span, LargeArrays.Allocate<IMessage, byte[]>(record, MessageExtensions.ToByteArray));
            yield return record;
        }

        sink.EndBucket();
    }

    /// <summary>Encodes one lease at a time, because there can be millions.</summary>
    private static void WriteLeases(IBucketSink sink, IReadOnlyList<LeaseInfo> leases)
    {
        var keys = leases.Select(static lease => (ulong)lease.Id.Value).ToArray();
        var positions = Enumerable.Range(0, leases.Count).ToArray();
        Array.Sort(keys, positions);
        sink.BeginBucket("lease"u8);
        foreach (var (key, position) in keys.Zip(positions))
        {
            sink.Add(BigEndian(key), LeaseMessage(leases[position]));
        }

        sink.EndBucket();
    }

    private static List<(byte[] Key, byte[] Value)> Meta(MvccRoot root, EtcdMetadata metadata)
    {
        var records = Texts(("confState", metadata.ConfStateJson), ("storageVersion", metadata.StorageVersion));
        records.Add(("consistent_index"u8.ToArray(), BigEndian(metadata.ConsistentIndex)));
        records.Add(("term"u8.ToArray(), BigEndian(metadata.Term)));
        if (root.CompactRevision >= 0)
        {
            var mark = new byte[RevisionBytes];
            KvWire.WriteRevision(mark, new Revision(root.CompactRevision, 0));
            records.Add(("scheduledCompactRev"u8.ToArray(), mark));
            records.Add(("finishedCompactRev"u8.ToArray(), mark));
        }

        return records;
    }

    /// <summary>Creates records for the non-empty strings.</summary>
    private static List<(byte[] Key, byte[] Value)> Texts(params ReadOnlySpan<(string Key, string Text)> texts)
    {
        var records = new List<(byte[], byte[])>();
        foreach (var (key, text) in texts)
        {
            if (text.Length > 0)
            {
                records.Add((Encoding.UTF8.GetBytes(key), Encoding.UTF8.GetBytes(text)));
            }
        }

        return records;
    }

    private static byte[] BigEndian(ulong value)
    {
        var bytes = new byte[8];
        BinaryPrimitives.WriteUInt64BigEndian(bytes, value);
        return bytes;
    }

    private static byte[] Hex(ulong id) => Encoding.ASCII.GetBytes(id.ToString("x", CultureInfo.InvariantCulture));

    private static byte[] LeaseMessage(LeaseInfo lease)
    {
        Span<byte> message = stackalloc byte[46];
        var at = KvWire.WriteInt64(message, 0, 0x08, lease.Id.Value);
        at = KvWire.WriteInt64(message, at, 0x10, lease.TtlSeconds);
        at = KvWire.WriteInt64(message, at, 0x18, lease.RemainingSeconds);
        at = KvWire.WriteInt64(message, at, 0x70, lease.IsInherited ? 1 : 0);
        at = KvWire.WriteInt64(message, at, 0x78, lease.Owner);
        return message[..at].ToArray();
    }

    private static LeaseInfo ReadLease(byte[] message)
    {
        long id = 0, ttl = 0, remaining = 0;
        var owner = 0;
        var isInherited = false;
        try
        {
            using var input = new CodedInputStream(message);
            for (var tag = input.ReadTag(); tag != 0; tag = input.ReadTag())
            {
                switch (tag)
                {
                    case 0x08:
                        id = input.ReadInt64();
                        break;
                    case 0x10:
                        ttl = input.ReadInt64();
                        break;
                    case 0x18:
                        remaining = input.ReadInt64();
                        break;
                    case 0x70:
                        isInherited = input.ReadBool();
                        break;
                    case 0x78:
                        owner = input.ReadInt32();
                        break;
                    default:
                        input.SkipLastField();
                        break;
                }
            }
        }
        catch (InvalidProtocolBufferException e)
        {
            throw Bad("lease", message, e);
        }

        return new LeaseInfo(new LeaseId(id), ttl, remaining) { Owner = owner, IsInherited = isInherited };
    }

    /// <summary>Computes the memory that a database's keys would take. It reads all records.</summary>
    internal static KeyCensus CountKeys(IBucketSource source, ValuesInFile? file) => KeyCensus.Of(ReadKeys(source, file));

    /// <summary>Enumerates the records in revision order. Their values stay in <paramref name="file"/>, or are copied if that is null.</summary>
    internal static IEnumerable<KeyVersion> ReadKeys(IBucketSource source, ValuesInFile? file)
    {
        if (source.Open(KeyBucket) is not { } cursor)
        {
            yield break;
        }

        IValueKeeper values = file is null ? new ValueSegments() : file;
        while (cursor.MoveNext())
        {
            file?.MessageOffset = cursor.ValueOffset;
            yield return ReadRecord(cursor.Key, cursor.Value, values);
        }
    }

    private static KeyVersion ReadRecord(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, IValueKeeper values) =>
        TryReadRecord(key, value, values, out var version) ? version : throw Bad("key", key);

    /// <summary>Whether a key has the format of bucket <c>key</c>.</summary>
    internal static bool IsRecordKey(ReadOnlySpan<byte> key) =>
        (key.Length == RevisionBytes || (key.Length == RevisionBytes + 1 && key[RevisionBytes] == (byte)'t')) && key[8] == (byte)'_';

    /// <summary>Reads a record of bucket <c>key</c>. One without a value only marks a revision: a tombstone without a key.</summary>
    /// <remarks><c>snapshot restore --bump-revision</c> writes such a record, so that no revision that a client has seen is reused.</remarks>
    /// <returns>False if the record is malformed.</returns>
    internal static bool TryReadRecord(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, IValueKeeper values, [NotNullWhen(true)] out KeyVersion? version)
    {
        version = null;
        if (!IsRecordKey(key))
        {
            return false;
        }

        var tombstone = key.Length > RevisionBytes;
        var main = BinaryPrimitives.ReadInt64BigEndian(key);
        var sub = BinaryPrimitives.ReadInt64BigEndian(key[9..]);
        if (main <= 0 || sub is < 0 or > int.MaxValue)
        {
            return false;
        }

        if (value.IsEmpty)
        {
            version = KeyVersion.Tombstone([], new Revision(main, (int)sub));
            return true;
        }

        return KvWire.TryReadRecord(value, new Revision(main, (int)sub), tombstone, values, out version);
    }

    private static List<Record> Records(IBucketSource source, string name)
    {
        var records = new List<Record>();
        if (source.Open(Encoding.UTF8.GetBytes(name)) is { } cursor)
        {
            while (cursor.MoveNext())
            {
                records.Add(new Record(cursor.Key.ToArray(), cursor.Value.ToArray()));
            }
        }

        return records;
    }

    /// <summary>A record of a small bucket. It is a named type because precompiled code exists for lists of it, but not for lists of tuples.</summary>
    private readonly record struct Record(byte[] Key, byte[] Value);

    private static long CompactMark(Dictionary<string, byte[]> meta, string name)
    {
        if (!meta.TryGetValue(name, out var mark))
        {
            return -1;
        }

        return mark.Length == RevisionBytes ? BinaryPrimitives.ReadInt64BigEndian(mark) : throw Bad("meta", mark);
    }

    private static string Text(Dictionary<string, byte[]> records, string name) =>
        records.TryGetValue(name, out var text) ? Encoding.UTF8.GetString(text) : "";

    private static int DataVersionOf(Dictionary<string, byte[]> cluster)
    {
        if (!cluster.TryGetValue("kvactorsDataVersion", out var text))
        {
            return 1;
        }

        return int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var version) ? version : throw Bad("cluster", text);
    }

    private static T ParseJson<T>(Dictionary<string, byte[]> cluster, string name, Func<string, T> parse)
    {
        try
        {
            return parse(Text(cluster, name));
        }
        catch (JsonException e)
        {
            throw Bad("cluster", cluster[name], e);
        }
    }

    private static ulong Number(string bucket, byte[] bytes) =>
        bytes.Length == 8 ? BinaryPrimitives.ReadUInt64BigEndian(bytes) : throw Bad(bucket, bytes);

    private static ulong Id(string bucket, byte[] key) =>
        ulong.TryParse(Encoding.ASCII.GetString(key), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var id) ? id : throw Bad(bucket, key);

    private static T Parse<T>(MessageParser<T> parser, string bucket, byte[] message)
        where T : IMessage<T>
    {
        try
        {
            return parser.ParseFrom(message);
        }
        catch (InvalidProtocolBufferException e)
        {
            throw Bad(bucket, message, e);
        }
    }

    /// <summary>Returns the record of a user or role. etcd allows any bytes in a name, and two names that are not UTF-8 could become one user here.</summary>
    private static byte[] NamedIn(string bucket, Record record) => System.Text.Unicode.Utf8.IsValid(record.Key)
        ? record.Value
        : throw new InvalidDataException($"bucket {bucket} has a name that is not UTF-8, remove it there: {Convert.ToHexString(record.Key)}");

    private static InvalidDataException Bad(string bucket, ReadOnlySpan<byte> bytes, Exception? cause = null) =>
        new($"bucket {bucket} has a malformed record: {Convert.ToHexString(bytes[..Math.Min(bytes.Length, 64)])}", cause);
}
