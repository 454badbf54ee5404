using Kv.Actors.Adapters.ZooKeeper.Authentication;
using Kv.Actors.Adapters.ZooKeeper.Watches;
using Kv.Actors.Model;
using Kv.Actors.ZooKeeperTree;
using Kv.Actors.ZooKeeperTree.Wire;

namespace Kv.Actors.Adapters.ZooKeeper.Connections;

/// <summary>One client connection: takes its request frames, and sends replies and notifications in ZooKeeper's order.</summary>
/// <remarks>
/// One loop, <see cref="RunAsync"/>, handles the requests one after the other and is the only writer of the output. Consecutive writes share a log entry.
/// Only one entry is in flight, because proposals can overtake each other. When the outcome of an entry is unknown, the connection is closed: an error
/// reply would tell the client that nothing has happened. The public members are thread-safe.
/// </remarks>
internal sealed partial class ClientConnection : IWatcher
{
    /// <summary>The output at which the loop sends, and lets other connections have the thread.</summary>
    private const int SendBytes = 64 * 1024;

    /// <summary>The buffer that an idle connection keeps.</summary>
    private const int IdleBufferBytes = 16 * 1024;

    private readonly ConnectionServices _services;
    private readonly IClientSocket _socket;
    private readonly ClientCredentials _credentials;
    private readonly RequestQueue _requests = new();
    private readonly JuteWriter _output = new();
    private readonly WakeSignal _wake;
    private readonly WakeSignal _room;
    private readonly CancellationTokenSource _closed = new();
    private long _received;
    private long _replied;
    private int _isClosed;
    private volatile bool _hasInputEnded;
    private volatile bool _isEnding;                           // the output so far is the last
    private bool _hasReplies;                                  // the output has more than notifications

    public ClientConnection(ConnectionServices services, IClientSocket socket)
    {
        (_services, _socket, Opened) = (services, socket, services.Now);
        OpenedUnixMilliseconds = services.Store.Clock.GetUtcNow().ToUnixTimeMilliseconds();
        _credentials = new ClientCredentials(services.Settings, socket.Remote?.Address, socket.CertificateSubject);
        _wake = new WakeSignal(services.Store.Executor);
        _room = new WakeSignal(services.Store.Executor);
    }

    public IClientSocket Socket => _socket;

    /// <inheritdoc/>
    public ClientAccount? Account => _services.Settings.SharesWatchMemory ? _socket.Account : null;

    public MonotonicTime Opened { get; }

    public long OpenedUnixMilliseconds { get; }

    /// <inheritdoc/>
    public Identities Identities => _credentials.Identities;

    public bool IsClosed => Volatile.Read(ref _isClosed) != 0;

    /// <summary>The number of requests that have no reply yet.</summary>
    public long Outstanding => Math.Max(0, Volatile.Read(ref _received) - Volatile.Read(ref _replied));

    /// <summary>The time of the newest request.</summary>
    public MonotonicTime LastReceived { get; private set; }

    /// <summary>The traffic since the start or since <see cref="ResetStatistics"/>.</summary>
    public ConnectionStatistics Statistics { get; private set; } = new();

    /// <summary>Whether the transport must call <see cref="WaitForRoomAsync"/> before it passes on more frames.</summary>
    public bool IsBacklogged =>
        (_requests.IsFull && !_readsAhead) || _requests.IsOverfull || ((_requests.IsLong || _requests.IsFull) && _socket.IsMemoryShort);

    /// <summary>Queues a frame without its length field. The first is the connect request. Call <see cref="Process"/> after the last available one.</summary>
    public void Receive(byte[] frame)
    {
        if (_received++ > 0 && frame.Length < ClientRequest.HeaderBytes)
        {
            Drop($"a request has only {frame.Length} bytes");
            return;
        }

        Hold(frame.Length);
        LastReceived = _services.Now;
        Statistics.Received++;
        _services.Metrics.RecordRequest(frame.Length);
        _requests.Add(new ClientRequest(frame, LastReceived));
    }

    public void ResetStatistics() => Statistics = new ConnectionStatistics();

    /// <summary>Renews the session and handles the queued frames. Reads may be answered on the calling thread.</summary>
    public void Process()
    {
        RenewIfDue(isTraffic: true);
        _wake.SetHere();
    }

    /// <summary>Completes when the queue has room or the connection is closed.</summary>
    public async Task WaitForRoomAsync()
    {
        while (IsBacklogged && !IsClosed)
        {
            await _room.WaitAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Reports that the client sends nothing more. The queued requests still run, because one of them may close the session.</summary>
    public void EndInput()
    {
        _hasInputEnded = true;
        _wake.Set();
    }

    /// <summary>Closes the connection at once. The session stays, and the client can resume it.</summary>
    public void Close() => TryClose();

    /// <summary>Closes the connection because of a fault or a limit.</summary>
    public void Drop(string reason)
    {
        if (TryClose())
        {
            _services.Metrics.Dropped.Add();
            _services.Log.Closed(this, reason);
        }
    }

    /// <summary>Serves the connection until it ends. The transport then sends what it has taken, and closes.</summary>
    public async Task RunAsync()
    {
        UpdateAccess();
        using var tracked = _services.Store.Tenants.Clients.Track(Usage);
        _services.Dispatcher.Add(this);
        try
        {
            if (await ConnectAsync().ConfigureAwait(false))
            {
                await ServeAsync().ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException) when (_services.Store.Stopping.IsCancellationRequested)
        {
            Close();
        }
        finally
        {
            Volatile.Write(ref _isClosed, 1);
            _services.Dispatcher.Remove(this);
            ReleaseMemory();
            _room.Set();
        }
    }

    private bool TryClose()
    {
        if (Interlocked.Exchange(ref _isClosed, 1) != 0)
        {
            return false;
        }

        _socket.Abort();
        _closed.Cancel();
        _wake.Set();
        _room.Set();
        return true;
    }

    private async Task ServeAsync()
    {
        for (var handled = 0; !IsClosed && !_isEnding; handled++)
        {
            var hasInputEnded = _hasInputEnded;                // read first: the last frames are queued before it is set
            if (_output.Length >= SendBytes || handled >= MaxBatchRequests)
            {
                await SendAsync().ConfigureAwait(false);
                await _wake.YieldAsync().ConfigureAwait(false);
                handled = 0;
            }
            else if (_requests.TryTake(out var request))
            {
                await HandleAsync(request).ConfigureAwait(false);
            }
            else if (TakeNotifications(upTo: long.MaxValue) || _output.Length > 0)
            {
                await SendAsync().ConfigureAwait(false);
            }
            else if (hasInputEnded)
            {
                return;
            }
            else
            {
                _output.Clear(IdleBufferBytes);
                _readsAhead = false;
                _room.Set();
                await _wake.WaitAsync().ConfigureAwait(false);
                handled = 0;
            }
        }

        await SendAsync().ConfigureAwait(false);
    }

    private ValueTask HandleAsync(ClientRequest request)
    {
        if (request.Type is not (OpCode.Auth or OpCode.Sasl or OpCode.CloseSession) && !Access.MayUseTree)
        {
            // As in ZooKeeper, the session ends too. Otherwise the client would keep its locks by reconnecting.
            _services.Log.Closed(this, MissingLogin);
            return new ValueTask(CloseSessionAsync(request, ZooError.AuthenticationRequired));
        }

        switch (request.Type)
        {
            case var type when WriteOperation.IsWrite(type):
                return new ValueTask(WriteAsync(request));
            case OpCode.Sync:
                return new ValueTask(SyncAsync(request));
            case OpCode.GetEphemerals:
                return new ValueTask(ListEphemeralsAsync(request));
            case OpCode.CloseSession:
                return new ValueTask(CloseSessionAsync(request, ZooError.None));
            case OpCode.Auth or OpCode.Sasl:
                return AuthenticateAsync(request);
            case var type when type == OpCode.Error || !Enum.IsDefined(type):
                return Refuse(request, ZooError.Unimplemented, zxid: -1);
            case var _ when _socket.IsMemoryShort || MayBeLargeList(request):
                return new ValueTask(AnswerWhenRoomAsync(request));
            default:
                return AnswerAsync(request);
        }
    }

    /// <summary>Replies with an error and ends the connection.</summary>
    private ValueTask Refuse(ClientRequest request, ZooError error, long zxid = 0)
    {
        _output.WriteReply(request.Xid, zxid, error);
        Replied(request);
        _isEnding = true;
        return ValueTask.CompletedTask;
    }

    /// <summary>Counts a request whose reply is in the output.</summary>
    /// <param name="connectZxid">For the connect request, whose reply has no header: the zxid at which it was handled.</param>
    private void Replied(ClientRequest request, bool isWrite = false, long? connectZxid = null)
    {
        var now = _services.Now;
        var took = now.Since(request.Received);
        _services.Metrics.RecordReply(isWrite, took, _output.LastFrameBytes);
        if (connectZxid is { } zxid)
        {
            Statistics.RecordReply(type: null, xid: 0, zxid, now, took);
        }
        else
        {
            Statistics.RecordReply(request.Type, request.Xid, _output.LastZxid, now, took);
        }

        if (isWrite || request.Type != OpCode.Ping)
        {
            _services.Log.Answered(this, isWrite, request.Received, took);
        }

        Hold(-request.Frame.Length);
        _replied++;
        _hasReplies = true;
    }
}
