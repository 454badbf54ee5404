namespace Kv.Simulation.ZooKeeper;

/// <summary>Builds a history for the tests of the checkers. Each step takes a millisecond, and replies are correct unless a test says otherwise.</summary>
internal sealed class ExampleHistory
{
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(6);

    private TimeSpan _now;
    private int _xid;

    public ExampleHistory() => History.Commits.Add(new Commit(0, TimeSpan.Zero, TreeState.Empty));

    public ZooHistory History { get; } = new();

    public long Zxid => History.Commits[^1].Zxid;

    public TreeState State => History.Commits[^1].State;

    private TimeSpan Now => _now += TimeSpan.FromMilliseconds(1);

    public void Wait(TimeSpan time) => _now += time;

    /// <summary>Opens a session, and returns its first connection.</summary>
    public ConnectionHistory Open()
    {
        var session = new SessionHistory(History.Sessions.Count + 1, Timeout, Now);
        History.Sessions.Add(session);
        Commit(State with { Sessions = State.Sessions.Add(session.Id) });
        return Connect(session);
    }

    public ConnectionHistory Connect(SessionHistory session)
    {
        session.Connections.Add(new ConnectionHistory(session, $"connection {session.Connections.Count + 1}") { LastHeard = Now });
        return session.Connections[^1];
    }

    public Exchange Send(ConnectionHistory connection, ClientRequest request)
    {
        connection.Requests.Add(new Exchange(connection, ++_xid, request, Now));
        return connection.Requests[^1];
    }

    /// <summary>Executes a request on the newest state.</summary>
    public ClientAnswer Apply(Exchange exchange)
    {
        var step = TreeModel.Run(State, exchange.Connection.Session.Id, exchange.Request, Zxid + 1);
        if (!step.After.IsSameAs(State))
        {
            Commit(step.After);
        }

        return step.Answer;
    }

    public void Commit(TreeState state) => History.Commits.Add(new Commit(Zxid + 1, Now, state));

    public void Expire(SessionHistory session) => Commit(TreeModel.Run(State, session.Id, new ClientRequest.CloseSession(), Zxid + 1).After);

    public void Reply(Exchange exchange, ClientAnswer answer, long? zxid = null, int? xid = null)
    {
        exchange.Reply = new ServerMessage.Reply(xid ?? exchange.Xid, zxid ?? Zxid, answer, exchange.Connection.LastHeard = Now);
        exchange.Connection.Received.Add(exchange.Reply);
    }

    /// <summary>Answers a read from an earlier state.</summary>
    public void ReplyAt(Exchange read, long zxid) =>
        Reply(read, TreeModel.Run(History.StateAt(zxid), read.Connection.Session.Id, read.Request, 0).Answer, zxid);

    /// <summary>Sends, executes and answers a request.</summary>
    public ClientAnswer Call(ConnectionHistory connection, ClientRequest request)
    {
        var exchange = Send(connection, request);
        Reply(exchange, Apply(exchange));
        return exchange.Reply!.Answer;
    }

    public void Notify(ConnectionHistory connection, NodeChange change, string path)
    {
        connection.LastHeard = Now;
        connection.Received.Add(new ServerMessage.Notification(new NodeEvent(change, path)));
    }
}
