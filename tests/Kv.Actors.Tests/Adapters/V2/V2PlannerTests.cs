using Kv.Actors.Adapters.Shared;
using Kv.Actors.Adapters.V2;
using Kv.Actors.Apply;
using Kv.Actors.Lease;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;
using Xunit;

namespace Kv.Actors.Tests.Adapters.V2;

/// <summary>Tests the races between planning and applying a change, which the tests over HTTP cannot arrange.</summary>
public sealed class V2PlannerTests
{
    private readonly KvApplier _applier = new(new MvccStore(), new LeaseTable());

    private V2Tree Tree => new(_applier.Store.Publish());

    [Fact]
    public void A_plan_fails_after_any_other_change_of_the_tree()
    {
        var stale = Plan(Set("/a"));
        Assert.True(Apply(Plan(Set("/b")).Value!.Txn));
        Assert.False(Apply(stale.Value!.Txn));
    }

    [Fact]
    public void An_update_fails_if_its_node_expires_first()
    {
        Assert.True(Apply(Plan(Set("/a")).Value!.Txn));
        var update = Set("/a") with { MustExist = true };
        var stale = Plan(update);
        Expire("/a");
        Assert.False(Apply(stale.Value!.Txn));
        Assert.Equal(new V2Error(V2ErrorCode.KeyNotFound, "/a", Tree.Index), Plan(update).Error);
    }

    [Fact]
    public void The_children_of_an_expired_directory_do_not_reappear_in_a_new_one()
    {
        Assert.True(Apply(Plan(Set("/dir/old")).Value!.Txn));
        Expire("/dir");
        Assert.Equal(new V2Error(V2ErrorCode.KeyNotFound, "/dir", Tree.Index), Tree.Get("/dir/old", isRecursive: false).Error);

        var request = Set("/dir/new");
        Assert.True(Apply(new V2Planner(Tree, request).PlanSweep()!));
        Assert.Null(new V2Planner(Tree, request).PlanSweep());
        Assert.True(Apply(Plan(request).Value!.Txn));
        Assert.Equal(["/dir/new"], Tree.Get("/dir", isRecursive: false).Value!.Nodes.Select(static node => node.Path));
    }

    private static V2Request Set(string path) => new(V2Operation.Set, path) { Value = "v" };

    private AdapterResult<V2Plan> Plan(V2Request request) => new V2Planner(Tree, request).PlanChange(DateTimeOffset.UnixEpoch, LeaseId.None);

    private bool Apply(TxnRequest txn) => _applier.Apply(txn).Value!.Succeeded;

    /// <summary>Deletes a node's key without an event, as its lease would.</summary>
    private void Expire(string path) => _applier.DeleteKeys([V2Keys.Of(path)]);
}
