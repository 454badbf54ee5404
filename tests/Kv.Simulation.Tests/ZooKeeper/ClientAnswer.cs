namespace Kv.Simulation.ZooKeeper;

/// <summary>The error codes that the simulated clients can cause.</summary>
internal enum AnswerCode
{
    Ok = 0,
    SkippedInMulti = -2,
    NoNode = -101,
    BadVersion = -103,
    NoChildrenForEphemerals = -108,
    NodeExists = -110,
    NotEmpty = -111,
    SessionExpired = -112,
    SessionMoved = -118,
}

/// <summary>The content of a reply. Lists are joined into text, so that answers compare by value.</summary>
/// <param name="Text">The created path, the data, the sorted children, or the results of a multi.</param>
/// <param name="Code">For a multi, the code of the operation that failed.</param>
internal sealed record ClientAnswer(AnswerCode Code, string Text = "", NodeStat? Stat = null)
{
    public static ClientAnswer Ok { get; } = new(AnswerCode.Ok);

    public static ClientAnswer OfChildren(IEnumerable<string> names, NodeStat stat) =>
        new(AnswerCode.Ok, string.Join(' ', names.Order(StringComparer.Ordinal)), stat);

    public static ClientAnswer OfMulti(IReadOnlyList<ClientAnswer> results) =>
        new(results.FirstOrDefault(static result => result.Code != AnswerCode.Ok)?.Code ?? AnswerCode.Ok, string.Join("; ", results));

    public override string ToString() => $"{Code} {Text} {Stat}".TrimEnd();
}
