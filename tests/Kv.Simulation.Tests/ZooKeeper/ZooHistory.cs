namespace Kv.Simulation.ZooKeeper;

/// <summary>The clients' requests and replies, and the states that the members went through.</summary>
internal sealed class ZooHistory
{
    /// <summary>Each state that differs from the one before it, by rising zxid. The first has zxid 0.</summary>
    public List<Commit> Commits { get; } = [];

    /// <summary>The sessions whose ids a client has learned.</summary>
    public List<SessionHistory> Sessions { get; } = [];

    public IEnumerable<Exchange> Exchanges =>
        Sessions.SelectMany(static session => session.Connections).SelectMany(static connection => connection.Requests);

    /// <summary>Returns the index of the last commit at or before a zxid. Zxids have gaps, because other writes take revisions too.</summary>
    public int IndexAt(long zxid)
    {
        var (low, high) = (0, Commits.Count - 1);
        while (low < high)
        {
            var middle = (low + high + 1) / 2;
            (low, high) = Commits[middle].Zxid <= zxid ? (middle, high) : (low, middle - 1);
        }

        return low;
    }

    public TreeState StateAt(long zxid) => Commits[IndexAt(zxid)].State;

    /// <summary>Checks the six guarantees and the consistency of the tree.</summary>
    /// <exception cref="ViolationException">The message begins with one of the <see cref="ZooRules"/>.</exception>
    public void Check()
    {
        var replies = new ReplyChecker(this);
        replies.CheckOrder();
        var events = new CommitChecker(this).Check();
        replies.CheckAnswers();
        foreach (var session in Sessions)
        {
            new NotificationChecker(this, events).Check(session);
            SessionChecker.Check(this, session);
        }
    }
}

/// <summary>A state of the members.</summary>
/// <param name="Applied">When the first member had it.</param>
internal sealed record Commit(long Zxid, TimeSpan Applied, TreeState State);

/// <summary>A session as its client saw it.</summary>
/// <param name="Requested">When the client asked for it.</param>
internal sealed record SessionHistory(long Id, TimeSpan Timeout, TimeSpan Requested)
{
    /// <summary>The connections whose handshake succeeded, in order. The client uses one at a time.</summary>
    public List<ConnectionHistory> Connections { get; } = [];

    /// <summary>When the client learned that the session had expired; null if it did not.</summary>
    public TimeSpan? ToldExpired { get; set; }
}

/// <summary>The messages of one connection after its handshake, without pings.</summary>
/// <param name="name">The client and the member, for messages.</param>
internal sealed class ConnectionHistory(SessionHistory session, string name)
{
    public SessionHistory Session => session;

    public List<Exchange> Requests { get; } = [];

    /// <summary>The replies and notifications in the order of their arrival.</summary>
    public List<ServerMessage> Received { get; } = [];

    /// <summary>When the member sent the last frame that the client received. Any frame makes a client believe that its session is alive.</summary>
    public TimeSpan LastHeard { get; set; }

    public override string ToString() => $"{name}, session {session.Id:x}";
}

/// <summary>A request, with its reply if one has arrived.</summary>
internal sealed class Exchange(ConnectionHistory connection, int xid, ClientRequest request, TimeSpan sent)
{
    public ConnectionHistory Connection => connection;

    public int Xid => xid;

    public ClientRequest Request => request;

    public TimeSpan Sent => sent;

    public ServerMessage.Reply? Reply { get; set; }

    /// <summary>The reply, unless it refuses the session. Such a refusal shows no state.</summary>
    public ServerMessage.Reply? Result => Reply is { Answer.Code: AnswerCode.SessionExpired or AnswerCode.SessionMoved } ? null : Reply;

    public override string ToString() =>
        $"{request} ({connection}, xid {xid}, sent at {sent.TotalSeconds:F6} s) -> {(Reply is null ? "no reply" : $"{Reply.Answer} at zxid {Reply.Zxid}")}";
}

/// <summary>A frame from a member.</summary>
internal abstract record ServerMessage
{
    private ServerMessage()
    {
    }

    public sealed record Reply(int Xid, long Zxid, ClientAnswer Answer, TimeSpan Arrived) : ServerMessage;

    public sealed record Notification(NodeEvent Event) : ServerMessage;
}
