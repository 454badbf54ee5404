namespace Kv.Simulation.ZooKeeper;

/// <summary>Explains each state of the members as the result of one request, or of the start or end of one session.</summary>
/// <remarks>
/// An acknowledged write names its zxid. An unanswered write is recognized by its effect, because all written data is unique. Deletions have no data: if
/// several unanswered ones fit a commit, none of them counts as done.
/// </remarks>
internal sealed class CommitChecker(ZooHistory history)
{
    private readonly Dictionary<long, Exchange> _acknowledged = [];
    private readonly List<Exchange> _unanswered = [.. history.Exchanges.Where(static exchange => exchange is { Request.IsWrite: true, Reply: null })];
    private readonly Dictionary<Exchange, long> _done = [];

    /// <returns>The events of each commit, by its index.</returns>
    public IReadOnlyList<IReadOnlyList<NodeEvent>> Check()
    {
        foreach (var write in history.Exchanges.Where(static exchange => exchange is { Request.IsWrite: true, Reply.Answer.Code: AnswerCode.Ok }))
        {
            var commit = history.Commits[history.IndexAt(write.Reply!.Zxid)];
            if (commit.Zxid != write.Reply.Zxid || commit.Applied < write.Sent || commit.Applied > write.Reply.Arrived)
            {
                throw ZooRules.Broken(ZooRules.Writes, $"no member applied a change with that zxid between request and reply: {write}");
            }

            if (!_acknowledged.TryAdd(commit.Zxid, write))
            {
                throw ZooRules.Broken(ZooRules.Writes, $"two writes have one zxid: {_acknowledged[commit.Zxid]}, and {write}");
            }
        }

        return [[], .. history.Commits.Zip(history.Commits.Skip(1), (before, commit) => Explain(before.State, commit))];
    }

    private static ModelStep Run(TreeState before, Exchange write, long zxid) => TreeModel.Run(before, write.Connection.Session.Id, write.Request, zxid);

    private static bool Fits(TreeState before, Exchange write, Commit commit) =>
        write.Sent <= commit.Applied && Run(before, write, commit.Zxid) is { Answer.Code: AnswerCode.Ok } step && step.After.IsSameAs(commit.State);

    private IReadOnlyList<NodeEvent> Explain(TreeState before, Commit commit)
    {
        if (commit.State.FindInconsistency() is { } problem)
        {
            throw ZooRules.Broken(ZooRules.Tree, $"at zxid {commit.Zxid} {problem}");
        }

        if (_acknowledged.TryGetValue(commit.Zxid, out var write))
        {
            var step = Run(before, write, commit.Zxid);
            return step.Answer == write.Reply!.Answer && step.After.IsSameAs(commit.State)
                ? step.Events
                : throw ZooRules.Broken(
                    ZooRules.Writes, $"{write} should answer {step.Answer} and lead to [{step.After.ChangesSince(before)}], but {Changes()}");
        }

        if (commit.State.Sessions.IsProperSupersetOf(before.Sessions) && commit.State.Nodes.SequenceEqual(before.Nodes))
        {
            return [];
        }

        if (before.Sessions.Except(commit.State.Sessions) is [var ended]
            && TreeModel.Run(before, ended, new ClientRequest.CloseSession(), commit.Zxid) is var close && close.After.IsSameAs(commit.State))
        {
            return close.Events;
        }

        var fitting = _unanswered.FindAll(candidate => !_done.ContainsKey(candidate) && Fits(before, candidate, commit));
        var inOrder = fitting.FindAll(candidate => WhyOutOfOrder(candidate, commit.Zxid) is null);
        if (inOrder is [var only])
        {
            _done.Add(only, commit.Zxid);
        }

        if (inOrder is [var first, ..])
        {
            return Run(before, first, commit.Zxid).Events;
        }

        throw fitting is [var late, ..] ? ZooRules.Broken(ZooRules.Order, $"{late} took effect at zxid {commit.Zxid}, {WhyOutOfOrder(late, commit.Zxid)}")
            : history.Exchanges.LastOrDefault(IsRefusedButFits) is { } refused ? ZooRules.Broken(ZooRules.Errors, $"{refused}, but {Changes()}")
            : ZooRules.Broken(ZooRules.Writes, $"no request explains that {Changes()}");

        string Changes() => $"zxid {commit.Zxid}, applied at {commit.Applied.TotalSeconds:F6} s, has [{commit.State.ChangesSince(before)}]";

        bool IsRefusedButFits(Exchange exchange) => exchange.Reply is { Answer.Code: not AnswerCode.Ok } && Fits(before, exchange, commit);
    }

    /// <summary>Says why an unanswered write may not take effect at a zxid; null if it may.</summary>
    private string? WhyOutOfOrder(Exchange write, long zxid)
    {
        var requests = write.Connection.Session.Connections.SelectMany(static connection => connection.Requests).ToList();
        var at = requests.IndexOf(write);
        if (requests[(at + 1)..].Find(later => PositionOf(later) < zxid) is { } overtaking)
        {
            return $"after the later {overtaking}";
        }

        if (requests[..at].Find(earlier => PositionOf(earlier) >= zxid) is { } overtaken)
        {
            return $"before the earlier {overtaken}";
        }

        // An earlier write of the connection that has left no trace must have failed.
        var previous = requests.FindLastIndex(at, earlier => PositionOf(earlier) is not null);
        var from = history.IndexAt(previous < 0 ? 0 : PositionOf(requests[previous])!.Value);
        var states = history.Commits[from..history.IndexAt(zxid)];
        var skipped = requests[(previous + 1)..at].Find(earlier => earlier is { Request.IsWrite: true, Reply: null } && earlier.Connection == write.Connection
            && states.TrueForAll(commit => Run(commit.State, earlier, zxid).Answer.Code == AnswerCode.Ok));
        return skipped is null ? null : $"without the earlier {skipped}";
    }

    private long? PositionOf(Exchange exchange) => exchange.Result?.Zxid ?? (_done.TryGetValue(exchange, out var zxid) ? zxid : null);
}
