namespace Kv.Interop.ZooKeeper;

/// <summary>A session on one server. Each method returns the server's messages, one a line, in the form of <see cref="ReplyPrinter"/>.</summary>
/// <remarks>
/// Messages are read only while a reply is awaited. A notification therefore appears before the first reply that the server sent after it.
/// The zxids in headers are not printed, because ZooKeeper also spends zxids on failed writes. They are checked against the order of the messages instead.
/// </remarks>
internal sealed class RecordedSession(int port, ReplyPrinter printer) : IDisposable
{
    public const string Closed = "closed";

    private WireConnection? _connection;
    private long _id;
    private byte[] _password = new byte[16];
    private long _lastZxid;
    private int _xid;

    /// <summary>Whether to sort the notifications before the next reply. The end of a session deletes its nodes in no defined order.</summary>
    public bool SortsNotifications { get; set; }

    private WireConnection Connection => _connection ?? throw new InvalidOperationException("The session has no connection.");

    /// <summary>Opens the session, or resumes it while its earlier connection is still open.</summary>
    public async Task<string> ConnectAsync()
    {
        using var earlier = _connection;
        var answer = await BeginAsync(Wire.Frame(0, _lastZxid, 40_000, _id, _password, false));
        while (earlier is not null && await earlier.ReceiveAsync() is not null)
        {
            // These notifications are lost, as after a network failure. The server has to close the connection.
        }

        return answer;
    }

    /// <summary>Sends any bytes as the first request of a new connection.</summary>
    public async Task<string> BeginAsync(byte[] frame)
    {
        _connection = await WireConnection.OpenAsync(port);
        await Connection.SendAsync(frame);
        if (await Connection.ReceiveAsync() is not { } reply)
        {
            return Closed;
        }

        var (version, timeout) = (reply.ReadInt(), reply.ReadInt());
        (_id, _password) = (reply.ReadLong(), reply.ReadBytes() ?? []);
        var password = _password.Any(static part => part != 0) ? $"{_password.Length} bytes" : Wire.Show(_password);
        var readOnly = reply.Left > 0 ? $" read-only {reply.ReadBool()}" : "";
        return $"version {version} timeout {timeout} session {printer.Session(_id)} password {password}{readOnly}{Unread(reply)}";
    }

    /// <summary>Returns the first request that would resume this session with another password.</summary>
    public byte[] ResumeWith(byte[]? password) => Wire.Frame(0, 0L, 40_000, _id, password, false);

    /// <summary>Sends requests in one write, and waits for all their replies.</summary>
    public async Task<string> SendAsync(params Request[] requests)
    {
        var numbered = requests.Select(request => (Request: request, Xid: request.ReservedXid ?? ++_xid)).ToList();
        await Connection.SendAsync([.. numbered.SelectMany(one => one.Request.Frame(one.Xid, _lastZxid))]);
        var lines = new List<string>();
        foreach (var (request, xid) in numbered.TakeWhile(_ => lines is not [.., Closed]))
        {
            lines.AddRange(await ReceiveAsync(request, xid));
        }

        return string.Join('\n', lines);
    }

    /// <summary>Sends any bytes, and waits for a reply with xid 1.</summary>
    /// <param name="isLast">Whether to close the sending direction after the bytes.</param>
    public async Task<string> SendBytesAsync(byte[] bytes, bool isLast = false)
    {
        if (await Connection.SendAsync(bytes) && isLast)
        {
            Connection.EndOutput();
        }

        return string.Join('\n', await ReceiveAsync(new Request(Opcode.Ping), 1));
    }

    /// <summary>Waits until the server closes the connection or sends another message.</summary>
    public async Task<string> EndAsync() => await Connection.ReceiveAsync() is null ? Closed : "another message";

    public void Dispose() => _connection?.Dispose();

    private static string Unread(Wire message) => message.Left == 0 ? "" : $" and {message.Left} more bytes";

    private async Task<List<string>> ReceiveAsync(Request request, int expectedXid)
    {
        var lines = new List<string>();
        var notified = 0L;
        while (await Connection.ReceiveAsync() is { } message)
        {
            var (xid, zxid, error) = (message.ReadInt(), message.ReadLong(), message.ReadInt());
            if (xid == -1)
            {
                // ZooKeeper 3.8 sends the zxid -1. Like 3.9, this service sends that of the change, which no earlier reply may have reached.
                var late = zxid != -1 && (zxid <= _lastZxid || zxid < notified) ? $" (zxid {zxid} after {Math.Max(_lastZxid, notified)})" : "";
                notified = Math.Max(notified, zxid);
                lines.Add($"event {message.ReadInt()} state {message.ReadInt()} {Wire.Show(message.ReadString())} error {error}{Unread(message)}{late}");
                continue;
            }

            if (SortsNotifications)
            {
                lines.Sort(StringComparer.Ordinal);
                SortsNotifications = false;
            }

            // ZooKeeper answers these requests without consulting its tree, with the zxid 0. Clients ignore that zxid.
            var hasZxid = request.Opcode is not (Opcode.Auth or Opcode.Sasl) && error != -6;
            var flaws = (xid == expectedXid ? "" : $" (xid {xid} instead of {expectedXid})")
                + (hasZxid && zxid < Math.Max(_lastZxid, notified) ? $" (zxid {zxid} after {Math.Max(_lastZxid, notified)})" : "");
            _lastZxid = hasZxid ? zxid : _lastZxid;
            lines.Add($"{(error == 0 ? $"ok {printer.Body(request, message, zxid)}".TrimEnd() : $"error {error}")}{Unread(message)}{flaws}");
            return lines;
        }

        return [.. lines, Closed];
    }
}
