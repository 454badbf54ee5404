namespace Kv.Simulation.ZooKeeper;

/// <summary>The kinds of watches, in the order of the lists in setWatches.</summary>
internal enum ClientWatchKind
{
    Data,

    /// <summary>Set by exists on a missing node.</summary>
    Exists,
    Children,
    Persistent,
    Recursive,
}

/// <summary>The types of notifications, with their numbers on the wire.</summary>
internal enum NodeChange
{
    Created = 1,
    Deleted = 2,
    DataChanged = 3,
    ChildrenChanged = 4,
}

/// <summary>A change that fires watches.</summary>
internal readonly record struct NodeEvent(NodeChange Change, string Path)
{
    public override string ToString() => $"{Change} {Path}";
}

/// <summary>A watch as its client knows it.</summary>
internal readonly record struct ClientWatch(ClientWatchKind Kind, string Path)
{
    public bool IsOneTime => Kind < ClientWatchKind.Persistent;

    /// <summary>Returns the watch that an answered request has set; null if it has set none.</summary>
    public static ClientWatch? SetBy(ClientRequest request, ClientAnswer answer) => (request, answer.Code) switch
    {
        (ClientRequest.Exists { SetsWatch: true } exists, AnswerCode.Ok) => new(ClientWatchKind.Data, exists.Path),
        (ClientRequest.Exists { SetsWatch: true } exists, AnswerCode.NoNode) => new(ClientWatchKind.Exists, exists.Path),
        (ClientRequest.GetData { SetsWatch: true } get, AnswerCode.Ok) => new(ClientWatchKind.Data, get.Path),
        (ClientRequest.GetChildren { SetsWatch: true } list, AnswerCode.Ok) => new(ClientWatchKind.Children, list.Path),
        (ClientRequest.AddWatch add, AnswerCode.Ok) => new(add.IsRecursive ? ClientWatchKind.Recursive : ClientWatchKind.Persistent, add.Path),
        _ => null,
    };

    public bool Matches(NodeEvent happened) => Kind switch
    {
        ClientWatchKind.Data or ClientWatchKind.Exists => happened.Path == Path && happened.Change != NodeChange.ChildrenChanged,
        ClientWatchKind.Children => happened.Path == Path && happened.Change is NodeChange.ChildrenChanged or NodeChange.Deleted,
        ClientWatchKind.Persistent => happened.Path == Path,
        _ => happened.Change != NodeChange.ChildrenChanged && $"{happened.Path}/".StartsWith($"{Path.TrimEnd('/')}/", StringComparison.Ordinal),
    };

    public override string ToString() => $"{Kind} watch on {Path}";
}
