using static System.FormattableString;

namespace Kv.Simulation.ZooKeeper;

/// <summary>The answer to a request, the state after it, and its events. A request without events has changed no node.</summary>
internal sealed record ModelStep(ClientAnswer Answer, TreeState After, IReadOnlyList<NodeEvent> Events);

/// <summary>ZooKeeper's rules for one request at a time. It shares no code with the product.</summary>
internal static class TreeModel
{
    /// <param name="state">The state before the request.</param>
    /// <param name="session">The session that sends it.</param>
    /// <param name="request">Its paths are valid.</param>
    /// <param name="zxid">The zxid that a write gets.</param>
    public static ModelStep Run(TreeState state, long session, ClientRequest request, long zxid) => request switch
    {
        { IsWrite: true } when !state.Sessions.Contains(session) => Unchanged(state, AnswerCode.SessionExpired),
        ClientRequest.Create create => Create(state, session, create, zxid),
        ClientRequest.Delete delete => WithNode(state, delete.Path, delete.Version, node =>
            node.Stat.NumChildren > 0 ? Unchanged(state, AnswerCode.NotEmpty) : Delete(state, delete.Path, zxid)),
        ClientRequest.SetData set => WithNode(state, set.Path, set.Version, node => SetData(state, set, node.Stat, zxid)),
        ClientRequest.Check check => WithNode(state, check.Path, check.Version, _ => Unchanged(state, AnswerCode.Ok)),
        ClientRequest.Multi multi => Multi(state, session, multi.Operations, zxid),
        ClientRequest.CloseSession => Close(state, session, zxid),
        ClientRequest.Exists exists => Read(state, exists.Path, static node => new ClientAnswer(AnswerCode.Ok, Stat: node.Stat)),
        ClientRequest.GetData get => Read(state, get.Path, static node => new ClientAnswer(AnswerCode.Ok, node.Data, node.Stat)),
        ClientRequest.GetChildren list => Read(state, list.Path, node => ClientAnswer.OfChildren(state.ChildrenOf(list.Path), node.Stat)),
        _ => Unchanged(state, AnswerCode.Ok),
    };

    private static ModelStep Unchanged(TreeState state, AnswerCode code) => new(new ClientAnswer(code), state, []);

    private static ModelStep Read(TreeState state, string path, Func<NodeState, ClientAnswer> answer) =>
        WithNode(state, path, -1, node => new ModelStep(answer(node), state, []));

    private static ModelStep WithNode(TreeState state, string path, int version, Func<NodeState, ModelStep> step) =>
        !state.Nodes.TryGetValue(path, out var node) ? Unchanged(state, AnswerCode.NoNode)
        : version != -1 && version != node.Stat.Version ? Unchanged(state, AnswerCode.BadVersion)
        : step(node);

    private static ModelStep Create(TreeState state, long session, ClientRequest.Create create, long zxid) =>
        WithNode(state, TreeState.ParentOf(create.Path), -1, parent =>
        {
            var creations = (parent.Stat.Cversion + parent.Stat.NumChildren) / 2;
            var path = create.IsSequential ? Invariant($"{create.Path}{creations:D10}") : create.Path;
            if (state.Nodes.ContainsKey(path) || parent.Stat.Owner != 0)
            {
                return Unchanged(state, parent.Stat.Owner != 0 ? AnswerCode.NoChildrenForEphemerals : AnswerCode.NodeExists);
            }

            var stat = new NodeStat(zxid, zxid, zxid, 0, 0, 0, create.Data.Length, create.IsEphemeral ? session : 0);
            var after = state with { Nodes = state.Nodes.Add(path, new NodeState(create.Data, stat)) };
            return UpdateParent(after, new NodeEvent(NodeChange.Created, path), new ClientAnswer(AnswerCode.Ok, path, stat), zxid);
        });

    private static ModelStep Delete(TreeState state, string path, long zxid) =>
        UpdateParent(state with { Nodes = state.Nodes.Remove(path) }, new NodeEvent(NodeChange.Deleted, path), ClientAnswer.Ok, zxid);

    private static ModelStep UpdateParent(TreeState state, NodeEvent child, ClientAnswer answer, long zxid)
    {
        var path = TreeState.ParentOf(child.Path);
        var (data, stat) = state.Nodes[path];
        stat = stat with { Pzxid = zxid, Cversion = stat.Cversion + 1, NumChildren = stat.NumChildren + (child.Change == NodeChange.Created ? 1 : -1) };
        var after = state with { Nodes = state.Nodes.SetItem(path, new NodeState(data, stat)) };
        return new ModelStep(answer, after, [child, new NodeEvent(NodeChange.ChildrenChanged, path)]);
    }

    private static ModelStep SetData(TreeState state, ClientRequest.SetData set, NodeStat stat, long zxid)
    {
        stat = stat with { Mzxid = zxid, Version = stat.Version + 1, DataLength = set.Data.Length };
        var after = state with { Nodes = state.Nodes.SetItem(set.Path, new NodeState(set.Data, stat)) };
        return new ModelStep(new ClientAnswer(AnswerCode.Ok, Stat: stat), after, [new NodeEvent(NodeChange.DataChanged, set.Path)]);
    }

    private static ModelStep Multi(TreeState state, long session, IReadOnlyList<ClientRequest> operations, long zxid)
    {
        var (after, results, events) = (state, new List<ClientAnswer>(), new List<NodeEvent>());
        foreach (var operation in operations)
        {
            var step = Run(after, session, operation, zxid);
            if (step.Answer.Code != AnswerCode.Ok)
            {
                var skipped = Enumerable.Repeat(new ClientAnswer(AnswerCode.SkippedInMulti), operations.Count - results.Count - 1);
                return new ModelStep(ClientAnswer.OfMulti([.. results.Select(static _ => ClientAnswer.Ok), step.Answer, .. skipped]), state, []);
            }

            after = step.After;
            results.Add(step.Answer);
            events.AddRange(step.Events);
        }

        return new ModelStep(ClientAnswer.OfMulti(results), after, events);
    }

    private static ModelStep Close(TreeState state, long session, long zxid)
    {
        var (after, events) = (state with { Sessions = state.Sessions.Remove(session) }, new List<NodeEvent>());
        foreach (var (path, _) in state.Nodes.Where(node => node.Value.Stat.Owner == session))
        {
            var step = Delete(after, path, zxid);
            after = step.After;
            events.AddRange(step.Events);
        }

        return new ModelStep(ClientAnswer.Ok, after, events);
    }
}
