using Kv.Actors.Adapters.ZooKeeper.Import;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.ZooKeeperTree;
using Kv.Gateway.Commands.ImportZooKeeper;
using Xunit;

namespace Kv.Gateway.Tests.Commands.ImportZooKeeper;

/// <summary>Tests the replicated steps of an import, with the batches of the fixture.</summary>
public sealed class TreeImportTests
{
    private readonly AppliedTree _tree = new();
    private readonly NodeBatches _nodes;
    private readonly ImportPlan _plan;

    public TreeImportTests()
    {
        using var sample = new SampleDirectory();
        _nodes = new NodeBatches(sample.Load());
        _plan = _nodes.Plan;
    }

    [Fact]
    public void An_import_begins_only_without_sessions_and_with_enough_space()
    {
        AssertRefused("--quota-backend-bytes well above 5000", AppliedTree.Begin(_plan, 5000));
        AssertRefused("out of range", AppliedTree.Begin(_plan with { LastZxid = long.MaxValue }));
        Assert.Equal(TreeRefusal.None, _tree.OpenSession());
        AssertRefused("has ZooKeeper sessions", AppliedTree.Begin(_plan));
    }

    [Fact]
    public void Two_imports_cannot_mix_and_only_an_unfinished_one_can_be_abandoned()
    {
        var other = _plan with { Id = _plan.Id + 2 };
        Apply(AppliedTree.Begin(other));
        Apply(TreeImport.Nodes(other.Id, 0, _nodes.Encode(0, 500)));
        AssertRefused("other files is unfinished", AppliedTree.Begin(_plan));
        AssertRefused("of 24 nodes have arrived", TreeImport.Finish(other.Id));
        Assert.Equal(ImportStage.Abandoned, Apply(TreeImport.Abandon()).Stage);

        Apply(AppliedTree.Begin(_plan));
        AssertRefused("abandoned", TreeImport.Nodes(other.Id, 0, _nodes.Encode(0, 500)));
        Apply(TreeImport.Nodes(_plan.Id, 0, _nodes.Encode(0, int.MaxValue)));
        AssertRefused("abandoned", TreeImport.Finish(other.Id));
        Assert.Equal(TreeRefusal.Importing, _tree.OpenSession());
        Assert.Equal(ImportStage.Complete, Apply(TreeImport.Finish(_plan.Id)).Stage);
        Assert.Equal(ImportStage.None, Apply(TreeImport.Abandon()).Stage);

        Assert.Equal(SampleDirectory.Expected, _tree.Lines());
        Assert.Equal(6, _tree.View.SweptPaths().Count());
        Assert.True(_tree.View.Zxid > _plan.LastZxid);
        Assert.Equal(TreeRefusal.None, _tree.OpenSession());
    }

    [Fact]
    public void A_batch_with_a_bad_node_or_without_space_changes_nothing()
    {
        Apply(AppliedTree.Begin(_plan));
        AssertRefused("/new/container has no parent", TreeImport.Nodes(_plan.Id, 0, _nodes.Encode(2, 0)));
        AssertRefused("/new exists already", TreeImport.Nodes(_plan.Id, 0, [.. _nodes.Encode(1, 0), .. _nodes.Encode(1, 0)]));
        _tree.Apply(new InternalRaftRequest { Alarm = new() { Action = AlarmRequest.Types.AlarmAction.Activate, Alarm = AlarmType.Nospace, MemberID = 1 } });
        AssertRefused("NOSPACE", TreeImport.Nodes(_plan.Id, 0, _nodes.Encode(0, 500)));
    }

    [Fact]
    public void A_damaged_batch_causes_no_exception_and_no_unreadable_node()
    {
        for (var seed = 0; seed < 500; seed++)
        {
            var (random, batch) = (new Random(seed), _nodes.Encode(0, 500));
            random.NextBytes(batch.AsSpan(random.Next(batch.Length - 5), random.Next(1, 6)));
            Apply(TreeImport.Abandon());
            Apply(AppliedTree.Begin(_plan));
            var failure = Record.Exception(() => (_tree.Apply(TreeImport.Nodes(_plan.Id, 0, batch)), _tree.Lines().ToList()));
            Assert.True(failure is null, $"seed {seed}: {failure}");
        }
    }

    private ImportProgress Apply(InternalRaftRequest step) => Assert.IsType<ImportProgress>(_tree.Apply(step));

    private void AssertRefused(string cause, InternalRaftRequest step)
    {
        var before = _tree.View.Zxid;
        Assert.Contains(cause, Assert.IsType<ImportRefusal>(_tree.Apply(step)).Message, StringComparison.Ordinal);
        Assert.Equal(before, _tree.View.Zxid);
    }
}
