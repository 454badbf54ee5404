using Google.Protobuf;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.ZooKeeperTree;
using Kv.Actors.ZooKeeperTree.Wire;
using Xunit;
using static Kv.Actors.Tests.ZooKeeperTree.TreeMachine;

namespace Kv.Actors.Tests.ZooKeeperTree;

/// <summary>The tree in the state machine. <c>ZooKeeperComparisonTests</c> compares the replies with those of ZooKeeper.</summary>
public sealed class TreeModuleTests
{
    private readonly TreeMachine _tree = new();

    [Fact]
    public void Entries_and_records_keep_their_bytes()
    {
        var session = _tree.Open();
        var entry = TreeEntries.Writes(session, 1000, Identities.None, [Create("/a", Ephemeral, dataBytes: 1)]);
        _tree.Apply(entry);
        string Stored(byte[] key) => Convert.ToHexStringLower(_tree.View.Root.Kv.Get(key)!.ReadValue().Span);

        const string Zxid = "0000000000000003", Time = "00000000000003e8", Zero = "00000000";
        Assert.StartsWith($"03{Zero}00000007{Zero}00000001{Time}{Zero}00000032", Convert.ToHexStringLower(entry.Module.Command.Span), StringComparison.Ordinal);
        Assert.Equal($"01{Zero}00000007{Zxid}{Zxid}{Zxid}{Time}{Time}{Zero}{Zero}{Zero}{Zero}00000001{Zero}00", Stored("zookeeper/node\0a"u8.ToArray()));
        Assert.Equal($"00000fa0{Zero}00000001{Zero}000000010000000101", Stored("zookeeper/session/0000000000000007"u8.ToArray()));
        Assert.Equal($"4b5a4b31{Zero}{Zero}{Zero}{Zero}", Stored("zookeeper/\0state"u8.ToArray()));
    }

    [Fact]
    public void A_failed_multi_changes_nothing_and_emits_nothing()
    {
        var session = _tree.Open();
        var before = _tree.View.Zxid;

        var result = _tree.Write(session, Multi(Create("/a"), Set("/a", 1), Set("/a", 1, version: 0), Delete("/a"))).Single();

        Assert.Equal((ZooError.BadVersion, 2, before), (result.Error, result.Failed, _tree.View.Zxid));
        Assert.Empty(_tree.Machine.TakeModuleEvents());
    }

    [Fact]
    public void A_multi_stops_when_it_has_gone_through_too_many_large_ACLs()
    {
        var session = _tree.Open();
        AclEntry[] acl = [AclEntry.Open, .. Enumerable.Range(0, 600).Select(static i => new AclEntry(Permissions.All, Schemes.Ip, $"10.0.{i / 99}.{i % 99}"))];
        _tree.Write(session, Create("/a", acl: acl));

        var result = _tree.Write(session, Multi([.. Enumerable.Repeat(Set("/a", 0), 40_000)])).Single();

        Assert.Equal(ZooError.BadArguments, result.Error);
        Assert.InRange(result.Failed, 500, 700);
    }

    [Fact]
    public void Revoking_a_sessions_lease_deletes_its_nodes_and_updates_their_parent_in_one_revision()
    {
        var session = _tree.Open();
        _tree.Write(session, Create("/p"), Create("/p/a", Ephemeral, dataBytes: 1000), Create("/p/b", Ephemeral), Create("/q", Ephemeral));
        _tree.Machine.Apply(new InternalRaftRequest { Put = new PutRequest { Key = ByteString.CopyFromUtf8("other"), Lease = session.Id } });
        var before = _tree.View.Zxid;

        _tree.Machine.Apply(new InternalRaftRequest { LeaseRevoke = new LeaseRevokeRequest { ID = session.Id } });

        var (view, parent) = (_tree.View, _tree.View.Find("/p")!);
        Assert.Equal((before + 1, before + 1, 0, 4), (view.Zxid, parent.Pzxid, parent.Children, parent.Cversion));
        Assert.Equal(["node\0p"], _tree.Keys());
        Assert.Equal(2, view.Find("/")!.Children);
        Assert.Null(view.Root.Kv.Get("other"u8));
        Assert.Contains(new TreeEvent.SessionEnded(session.Id), _tree.Machine.TakeModuleEvents());
    }

    [Fact]
    public void Large_data_has_its_own_key_only_while_it_is_large()
    {
        var session = _tree.Open();
        _tree.Write(session, Create("/a", dataBytes: TreeNode.MaxInlineBytes + 1), Create("/a/child"), Delete("/a/child"));
        Assert.Contains("data/a", _tree.Keys());

        _tree.Write(session, Set("/a", TreeNode.MaxInlineBytes));
        Assert.DoesNotContain("data/a", _tree.Keys());
    }

    [Fact]
    public void A_late_entry_of_an_earlier_connection_is_refused()
    {
        var first = _tree.Open();
        Assert.Equal(TreeRefusal.SessionExpired, _tree.Apply(TreeEntries.Resume(first.Id, 0, [2])).Refusal);
        Assert.Equal(TreeRefusal.ClientIsAhead, _tree.Apply(TreeEntries.Resume(first.Id, _tree.View.Zxid + 1, [1])).Refusal);
        Assert.Equal(2, _tree.Apply(TreeEntries.Resume(first.Id, _tree.View.Zxid, [1])).Session!.Connection);

        Assert.Equal(TreeRefusal.SessionMoved, _tree.Apply(TreeEntries.Writes(first, 0, Identities.None, [Create("/late")])).Refusal);
        Assert.Equal(TreeRefusal.SessionMoved, _tree.Apply(TreeEntries.Close(first)).Refusal);
        Assert.Null(_tree.View.Find("/late"));
    }

    [Fact]
    public void A_session_cannot_be_resumed_after_a_restore()
    {
        var session = _tree.Open();
        _tree.BeginLineage(2);

        Assert.Equal(TreeRefusal.SessionExpired, _tree.Apply(TreeEntries.Resume(session.Id, 0, [1])).Refusal);
    }

    [Fact]
    public void A_sweep_deletes_only_nodes_that_are_still_due()
    {
        var session = _tree.Open();
        byte[] Container(string path) => Create(path, WriteOperation.ContainerMode, type: OpCode.CreateContainer);
        byte[] WithTtl(string path, long ttl) => Create(path, WriteOperation.TtlMode, type: OpCode.CreateTtl, ttl: ttl);
        _tree.Write(session, Container("/new"), Container("/used"), Create("/used/a"), Delete("/used/a"), WithTtl("/old", 499), WithTtl("/young", 500));

        _tree.Apply(TreeEntries.Sweep(1500, ["/new", "/used", "/old", "/young", "/missing", "/"]));

        Assert.Equal(["/new", "/young"], _tree.View.SweptPaths());
        Assert.Equal(3, _tree.View.Find("/")!.Children);
    }

    [Fact]
    public void A_write_over_the_quota_is_answered_truthfully_and_the_alarm_then_allows_only_deletions()
    {
        var tree = new TreeMachine(quotaBytes: 100_000);
        var session = tree.Open();
        Assert.Equal(ZooError.None, tree.Write(session, Create("/a", dataBytes: 200_000)).Single().Error);
        Assert.True(tree.Machine.TakeSpaceExceeded());

        var alarm = new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Activate, Alarm = AlarmType.Nospace, MemberID = 1 };
        tree.Machine.Apply(new InternalRaftRequest { Alarm = alarm });

        Assert.Equal([ZooError.QuotaExceeded, ZooError.None], tree.Write(tree.Open(8), Create("/b"), Delete("/a")).Select(static result => result.Error));
    }

    [Fact]
    public void The_prefix_is_free_until_the_tree_exists_and_then_can_only_be_deleted_whole()
    {
        static ByteString Key(string text) => ByteString.CopyFromUtf8(text);
        KvError Put(string key) => _tree.Machine.Apply(new InternalRaftRequest { Put = new PutRequest { Key = Key(key) } }).Error;
        KvError Remove(string key, string end) =>
            _tree.Machine.Apply(new InternalRaftRequest { DeleteRange = new DeleteRangeRequest { Key = Key(key), RangeEnd = Key(end) } }).Error;

        Assert.Equal((KvError.None, KvError.KeyReserved), (Put("zookeeper/mine"), Put("zookeeper/\0state")));
        Assert.Equal(TreeRefusal.PrefixInUse, _tree.Apply(TreeEntries.Open(7, 0, [1], 4000, 4)).Refusal);
        Assert.Equal(KvError.None, Remove("zookeeper/mine", ""));
        _tree.Open();

        var inner = new TxnRequest { Failure = { new RequestOp { RequestPut = new PutRequest { Key = Key("zookeeper/x") } } } };
        var nested = _tree.Machine.Apply(new InternalRaftRequest { Txn = new TxnRequest { Success = { new RequestOp { RequestTxn = inner } } } }).Error;
        Assert.All([Put("zookeeper/mine"), Remove("zookeeper/node", ""), Remove("\0", "\0"), nested], static error => Assert.Equal(KvError.KeyReserved, error));
        Assert.Equal((KvError.None, KvError.None), (Put("zookeeper"), Remove("zookeeper/", "zookeeper0")));
        Assert.Null(_tree.View.State);
    }

    /// <summary>An exception would stop every member. Two machines must also agree, although only one of them has a listener.</summary>
    [Theory]
    [InlineData(1UL)]
    [InlineData(2UL)]
    public void Damaged_requests_and_entries_leave_a_consistent_tree(ulong seed)
    {
        var (random, other) = (new Prng(seed), new TreeMachine());
        other.Machine.IsObserved = false;
        var (session, errors) = (_tree.Open(), new HashSet<ZooError>());
        other.Open();
        string Path() => string.Concat(Enumerable.Range(0, random.NextInt(1, 4)).Select(_ => $"/{"ab"[random.NextInt(2)]}"));
        byte[] Single() => random.NextInt(3) switch { 0 => Create(Path(), random.NextInt(4), random.NextInt(400)), 1 => Set(Path(), 300), _ => Delete(Path()) };
        byte[] Damage(byte[] bytes)
        {
            bytes[random.NextInt(Math.Min(bytes.Length, 64))] = (byte)(random.NextBool(0.5) ? random.NextInt(256) : "\0\u0001/\u00ff"[random.NextInt(4)]);
            return random.NextBool(0.2) ? bytes[..random.NextInt(bytes.Length)] : bytes;
        }

        for (var i = 0; i < 5000; i++)
        {
            var request = random.NextBool(0.3) ? Multi(Single(), Single()) : Single();
            var entry = TreeEntries.Writes(session, i, Identities.None, [random.NextBool(0.5) ? Damage(request) : request]);
            if (random.NextBool(0.1) && Damage(entry.Module.Command.ToByteArray()) is [not (byte)TreeStep.Close and <= (byte)TreeStep.Sweep, ..] damaged)
            {
                entry.Module.Command = ByteString.CopyFrom(damaged);
            }

            errors.UnionWith(_tree.Apply(entry).Writes.Select(static result => result.Error));
            other.Apply(entry);
        }

        var view = _tree.View;
        var paths = view.Root.Kv.LiveAt(TreeKeys.Nodes, long.MaxValue).Select(static record => TreeKeys.PathOfNode(record.Key)).ToList();
        Assert.Superset(new HashSet<ZooError> { ZooError.None, ZooError.Marshalling, ZooError.BadArguments, ZooError.InvalidAcl }, errors);
        Assert.All(paths, path => Assert.True(NodePath.IsValid(path) && view.Find(path)!.Children == view.ChildNames(path).Count(), path));
        Assert.Equal(paths.Count - 1, view.CountDescendants("/"));
        Assert.Equal(paths.Count(path => view.Find(path)!.HasDataKey), _tree.Keys().Count(static key => key.StartsWith("data", StringComparison.Ordinal)));
        Assert.Equal(Kv.Actors.State.DatabaseHash.Compute(view.Root), Kv.Actors.State.DatabaseHash.Compute(other.View.Root));
    }
}
