using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Snapshots;
using Kv.Actors.ZooKeeperTree;
using Kv.Testing;
using Xunit;
using static Kv.Actors.Tests.ZooKeeperTree.TreeMachine;

namespace Kv.Actors.Tests.ZooKeeperTree;

/// <summary>Tests small entries that rewrite many records with long ACLs.</summary>
public sealed class TreeAmplificationTests
{
    private const int Nodes = 1500;

    private static readonly AclEntry[] _long =
        [AclEntry.Open, .. Enumerable.Range(0, 600).Select(static i => new AclEntry(Permissions.All, Schemes.Ip, $"10.0.{i / 99}.{i % 99}"))];

    private readonly TreeMachine _tree = new();

    public TreeAmplificationTests()
    {
        var disk = new SimDisk(1);
        disk.CreateDirectory("/snap");
        var values = new ValuePlacement(disk, memoryBytes: 0);
        values.SpillTo("/snap");
        Store.Overflow = values.Spilled;
    }

    private MvccStore Store => _tree.Machine.Store;

    [Fact]
    public void One_entry_with_many_children_counts_their_parents_records_and_keeps_few_in_memory()
    {
        var session = _tree.Open();
        _tree.Write(session, Create("/p", acl: _long));
        var (revision, gained) = (_tree.View.Root.Kv.CurrentRevision, Store.GainedBytes);

        var results = _tree.Write(session, [.. Enumerable.Range(0, Nodes).Select(static child => Create($"/p/{child}", acl: _long))]);

        Assert.InRange(Store.GainedBytes - gained, 2L * Nodes * Acl.Of(_long).Encoded.Length, long.MaxValue);
        Assert.All(results, static result => Assert.True(result.Operations[0].Result!.Acl.Encoded.IsEmpty));
        AssertBoundedAfter(revision);
        Assert.Equal(Nodes, _tree.View.Find("/p")!.Children);
    }

    [Fact]
    public void The_end_of_a_session_under_many_parents_keeps_few_of_them_in_memory()
    {
        var session = _tree.Open();
        for (var parent = 0; parent < Nodes; parent++)
        {
            _tree.Write(session, Create($"/{parent}", acl: _long), Create($"/{parent}/child", Ephemeral, dataBytes: 300, acl: _long));
        }

        var revision = _tree.View.Root.Kv.CurrentRevision;
        _tree.Machine.TakeModuleEvents();

        _tree.Machine.Apply(new InternalRaftRequest { LeaseRevoke = new LeaseRevokeRequest { ID = session.Id } });

        AssertBoundedAfter(revision);
        Assert.All(Enumerable.Range(0, Nodes), parent => Assert.Equal(0, _tree.View.Find($"/{parent}")!.Children));

        // Members of all releases must number the changes of a revision alike: the nodes' data, their parents, and then the lease's keys.
        var changes = _tree.View.Root.Kv.ReadHistory(revision + 1, int.MaxValue, long.MaxValue).ToList();
        Assert.All(changes[..Nodes], static change => Assert.True(change.IsTombstone && !TreeKeys.Nodes.Contains(change.Key)));
        Assert.All(changes[Nodes..(2 * Nodes)], static change => Assert.False(change.IsTombstone));
    }

    private void AssertBoundedAfter(long revision)
    {
        Assert.True(Store.IsBatchFull);
        var changes = _tree.View.Root.Kv.ReadHistory(revision + 1, int.MaxValue, long.MaxValue);
        var inMemory = changes.Where(static change => change.InFile is null).Sum(static change => (long)change.ValueLength);
        Assert.InRange(inMemory, 1, (2 * MvccStore.BatchBytes) + Acl.MaxBytes);

        var events = _tree.Machine.TakeModuleEvents().OfType<TreeEvent.NodeChanged>().Where(static change => change.Path != "/").ToList();
        Assert.InRange(events.Count, 2 * Nodes, int.MaxValue);
        Assert.All(events, static change => Assert.Equal((0, Acl.Of(_long).Encoded.Length), (change.Acl.Encoded.Length, change.ReadAcl().Encoded.Length)));
    }
}
