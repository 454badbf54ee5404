using Kv.Simulation.Clients;

namespace Kv.Simulation.ZooKeeper;

/// <summary>The client of one session. It behaves as ZooKeeper's Java client does, and records its messages.</summary>
/// <remarks>
/// It pings after a third of the timeout without a request, and gives a connection up after two thirds without a frame. It then resumes the session at a random
/// member, with its last zxid, and sets its watches again. Requests without a reply are not repeated.
/// </remarks>
internal sealed class ZooClient(ZooScenario scenario, SimCaller caller, TimeSpan timeout)
{
    private readonly Queue<Exchange> _pending = new();
    private readonly List<ClientWatch> _watches = [];
    private byte[] _password = new byte[16];
    private ClientSocket? _socket;
    private ConnectionHistory? _connection;
    private Timeline.Scheduled? _timer;
    private TimeSpan _lastSent, _lastReceived, _pausedUntil;
    private long _lastZxid;
    private int _xid;

    /// <summary>Null until a member has opened the session.</summary>
    public SessionHistory? Session { get; private set; }

    public bool IsConnected => _connection is not null;

    /// <summary>Whether the session was closed, has expired, or was abandoned.</summary>
    public bool HasEnded { get; private set; }

    /// <summary>The number of requests that wait for their reply.</summary>
    public int Pending => _pending.Count;

    /// <summary>Called for each reply and notification.</summary>
    public Action<ClientRequest?, ServerMessage> Received { get; set; } = static (_, _) => { };

    private TimeSpan Now => scenario.Now;

    /// <summary>A handshake gets a third of the timeout, as with three servers.</summary>
    private TimeSpan ReceiveDeadline => _lastReceived + (timeout * (IsConnected ? 2 : 1) / 3);

    private TimeSpan PingDeadline => IsConnected ? _lastSent + (timeout / 3) : TimeSpan.MaxValue;

    public void Connect()
    {
        _socket = new ClientSocket(scenario, caller, caller.AnyMember(), Receive, () => Disconnect("the member has closed the connection"));
        _socket.PausedUntil = _pausedUntil;
        Trace($"connects to {_socket} with zxid {_lastZxid}");
        _lastReceived = Now;
        Write(RequestWriter.Handshake(_lastZxid, timeout, Session?.Id ?? 0, _password));
        SetTimer();
    }

    /// <summary>Sends a request on the open connection, without waiting for earlier ones.</summary>
    public void Send(ClientRequest request)
    {
        var exchange = new Exchange(_connection!, request is ClientRequest.SetWatches ? RequestWriter.SetWatchesXid : ++_xid, request, Now);
        _connection!.Requests.Add(exchange);
        _pending.Enqueue(exchange);
        Trace($"-> {_socket}: {exchange.Xid} {request}");
        Write(RequestWriter.Encode(exchange.Xid, request));
    }

    /// <summary>Stops reading and pinging for a time, as in a long garbage collection.</summary>
    public void Pause(TimeSpan time)
    {
        Trace($"is paused for {time.TotalSeconds} s");
        _pausedUntil = Now + time;
        _socket?.PausedUntil = _pausedUntil;
    }

    /// <summary>Ends the client without closing its session.</summary>
    public void Abandon()
    {
        HasEnded = true;
        Disconnect("the client ends");
    }

    /// <summary>Gives the connection up, and connects again unless the client has ended.</summary>
    public void Disconnect(string reason)
    {
        Trace($"leaves {_socket}: {reason}");
        _socket?.Close();
        (_socket, _connection) = (null, null);
        _pending.Clear();
        SetTimer();
    }

    private void Write(byte[] frame)
    {
        _lastSent = Now;
        _socket!.Send(frame);
    }

    private void SetTimer()
    {
        _timer?.Cancel();
        var due = _socket is null ? Now + TimeSpan.FromMilliseconds(caller.Random.NextInt(1, 2 << caller.Random.NextInt(10)))
            : ReceiveDeadline < PingDeadline ? ReceiveDeadline
            : PingDeadline;
        _timer = HasEnded ? null : caller.World.Timeline.At(Math.Max(due.Ticks, _pausedUntil.Ticks), Tick);
    }

    private void Tick()
    {
        if (Now < _pausedUntil)
        {
            SetTimer();
        }
        else if (_socket is null)
        {
            Connect();
        }
        else if (Now >= ReceiveDeadline)
        {
            scenario.Count(ZooEvents.SilentMember);
            Disconnect("the member is silent");
        }
        else
        {
            if (Now >= PingDeadline)
            {
                Write(RequestWriter.Ping());
            }

            SetTimer();
        }
    }

    /// <param name="frame">Without its length.</param>
    /// <param name="sent">When the member sent it.</param>
    private void Receive(byte[] frame, TimeSpan sent)
    {
        _lastReceived = Now;
        var reader = new ReplyReader(frame);
        if (_connection is null)
        {
            ReceiveHandshake(reader, sent);
            return;
        }

        _connection.LastHeard = sent;
        var (xid, zxid, code) = reader.Header();
        if (xid == ReplyReader.NotificationXid)
        {
            var notification = new ServerMessage.Notification(reader.Notification());
            Trace($"is notified of {notification.Event}");
            scenario.Count(_pending.TryPeek(out var next) && next.Request is ClientRequest.SetWatches ? ZooEvents.MissedChange : ZooEvents.Notification);
            _connection.Received.Add(notification);
            _watches.RemoveAll(watch => watch.IsOneTime && watch.Matches(notification.Event));
            Received(null, notification);
        }
        else if (xid != RequestWriter.PingXid)
        {
            ReceiveReply(reader, xid, zxid, code);
        }
    }

    private void ReceiveHandshake(ReplyReader reader, TimeSpan sent)
    {
        (var granted, var id, _password) = reader.Handshake();
        if (granted == TimeSpan.Zero)
        {
            var expired = Session ?? throw ZooRules.Broken(ZooRules.Sessions, $"z{caller.Number} asks for a new session, and is told that it has expired");
            expired.ToldExpired = Now;
            scenario.Count(ZooEvents.Expired);
            Trace("is told that its session has expired");
            Abandon();
            return;
        }

        if (granted != timeout || (Session is not null && id != Session.Id))
        {
            throw ZooRules.Broken(ZooRules.Sessions, $"z{caller.Number} asks for session {Session?.Id:x} with {timeout}, and gets {id:x} with {granted}");
        }

        scenario.Count(Session is null ? ZooEvents.Opened : ZooEvents.Resumed);
        if (Session is null)
        {
            scenario.History.Sessions.Add(Session = new SessionHistory(id, timeout, _lastSent));
        }

        Session.Connections.Add(_connection = new ConnectionHistory(Session, $"z{caller.Number} at {_socket}") { LastHeard = sent });
        Trace($"has session {id:x} at {_socket}");
        if (_watches.Count > 0)
        {
            Send(new ClientRequest.SetWatches(_lastZxid, [.. _watches]));
        }

        SetTimer();
    }

    private void ReceiveReply(ReplyReader reader, int xid, long zxid, AnswerCode code)
    {
        if (!_pending.TryDequeue(out var exchange))
        {
            throw ZooRules.Broken(ZooRules.Order, $"{_connection} gets a reply to xid {xid}, and waits for none");
        }

        var answer = code == AnswerCode.Ok && xid == exchange.Xid ? reader.Answer(exchange.Request) : new ClientAnswer(code);
        _connection!.Received.Add(exchange.Reply = new ServerMessage.Reply(xid, zxid, answer, Now));
        Trace($"<- {_socket}: {xid} {answer} at zxid {zxid}");
        _lastZxid = zxid > 0 ? zxid : _lastZxid;
        if (ClientWatch.SetBy(exchange.Request, answer) is { } watch && !_watches.Contains(watch))
        {
            _watches.Add(watch);
        }

        Received(exchange.Request, exchange.Reply);
        if (xid != exchange.Xid || (exchange.Request is ClientRequest.CloseSession && code == AnswerCode.Ok))
        {
            Abandon();
        }
    }

    private void Trace(string text) => caller.World.Trace?.Write($"z{caller.Number} {text}");
}
