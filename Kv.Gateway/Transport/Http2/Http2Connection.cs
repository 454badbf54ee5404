using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace Kv.Gateway.Http2;

/// <summary>Serves one HTTP/2 connection (RFC 9113): reads its frames and hands requests to the application.</summary>
/// <remarks>
/// <code>
///  socket ──► RunAsync: frames ──► HeaderBlockReader ──► IHttp2Application.Begin ──► Http2Stream.Receive ──► a service
///                                                                                                             │ on this thread or any other
///  socket ◄── Http2Output: frames that are ready, data that waits for its window ◄────────────────────────────┘
/// </code>
/// A request that completes synchronously is served on the reader's thread, and all responses to one read are sent in one write. The fields here belong to the
/// single reader; all sending state is under the lock of <see cref="Output"/>.
/// </remarks>
internal sealed partial class Http2Connection
{
    /// <summary>Bytes of unsent frames above which the client's requests are no longer read.</summary>
    private const int MaxReadyBytes = 1024 * 1024;

    /// <summary>A client that is behind and has this many open requests gets no more, because each waiting request costs time and memory.</summary>
    private const int MaxRequestsBehind = 1000;

    /// <summary>Timeout for sending a connection's last frames.</summary>
    private static readonly TimeSpan FinalFlushTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Time between two checks of <see cref="ClientMemory.IsBusy"/>.</summary>
    private static readonly TimeSpan BusyPause = TimeSpan.FromMilliseconds(10);

    private readonly ConnectionContext _connection;
    private readonly IHttp2Application _application;
    private readonly Http2ConnectionLimits _limits;
    private readonly TimeProvider _clock;
    private readonly PipeReader _input;
    private readonly long _started;
    private readonly PingLimit _pings;
    private readonly KeepAlive _keepAlive;
    private readonly HeaderBlockReader _block;
    private readonly ConnectionWindow _receiveWindow = new();
    private bool _hasSettings;
    private int _lastStream;
    private int _begun;                                        // number of requests so far
    private int _unreceivedCalls;
    private long _frameBytes;
    private volatile ConnectionState _state;

    /// <param name="connection">The connection; none of its input may have been consumed.</param>
    /// <param name="application">Serves the requests.</param>
    public Http2Connection(ConnectionContext connection, IHttp2Application application, Http2ConnectionLimits limits, TimeProvider clock)
    {
        (_connection, _application, _limits, _clock) = (connection, application, limits, clock);
        _input = connection.Transport.Input;
        Memory = ClientMemory.Of(connection, limits.Memory, clock);
        Output = new Http2Output(connection.Transport.Output, Memory, limits, FailOutput);
        _delay = InputDelay.Of(connection.Features.Get<IConnectionSocketFeature>()?.Socket, clock);
        _block = new HeaderBlockReader(Memory, application.KnownFields);
        _pings = new PingLimit(limits.PingMinTime);
        _keepAlive = new KeepAlive(limits.KeepAliveInterval, limits.KeepAliveTimeout, clock);
        _started = clock.GetTimestamp();
    }

    private enum ConnectionState
    {
        /// <summary>Requests are served.</summary>
        Open,

        /// <summary>The server is stopping: the client was told to start no more requests, and the connection ends after the last.</summary>
        ShuttingDown,

        /// <summary>Nothing more is read.</summary>
        Over,
    }

    /// <summary>The client's preface (RFC 9113, section 3.4).</summary>
    public static ReadOnlySpan<byte> Preface => "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8;

    /// <summary>The connection's addresses, certificate and listener.</summary>
    public ConnectionContext Context => _connection;

    /// <summary>Sends responses.</summary>
    public Http2Output Output { get; }

    /// <summary>Accounts for the memory held for this client.</summary>
    public ClientMemory Memory { get; }

    /// <summary>The number of unary calls whose request has not arrived whole.</summary>
    public int UnreceivedCalls => Volatile.Read(ref _unreceivedCalls);

    /// <summary>Whether so much output is unsent that reading further requests must pause.</summary>
    private bool IsBackedUp => Output.ReadyBytes > MaxReadyBytes;

    /// <summary>Serves the connection until the client disconnects or violates the protocol, or until the server is stopping and no request is left.</summary>
    public async Task RunAsync()
    {
        SendSettings();
        var notice = _connection.Features.Get<IConnectionLifetimeNotificationFeature>();
        using var closing = notice?.ConnectionClosedRequested.UnsafeRegister(static connection => ((Http2Connection)connection!).BeginGracefulShutdown(), this);
        _connection.Features.Get<IConnectionHeartbeatFeature>()?.OnHeartbeat(static connection => ((Http2Connection)connection).CheckTimeouts(), this);

        try
        {
            await ReadAsync().ConfigureAwait(false);
        }
        catch (Http2ConnectionException mistake)
        {
            SendGoAway(_lastStream, mistake.Error, mistake.Message);
        }
        catch (Exception lost) when (lost is IOException or ConnectionAbortedException or OperationCanceledException)
        {
            // The client has disconnected, which is not an error. Its requests are informed below.
        }
        finally
        {
            _block.Dispose();
            await EndAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Registers a request before it is served. The application calls this from <see cref="IHttp2Application.Begin"/>.</summary>
    public void Open(Http2Stream stream)
    {
        stream.IsInputOver = _block.EndsStream;                // before any response can be sent
        stream.AwaitedBytes = _block.Head.ContentLength;
        Output.Open(stream);
    }

    /// <summary>Sends a headers-only response; an alternative to <see cref="Open"/>.</summary>
    public void SendOnlyHeaders(int stream, ReadOnlySpan<byte> block) => Output.SendOnlyHeaders(stream, block, _block.EndsStream);

    /// <summary>Changes <see cref="UnreceivedCalls"/>, on any thread.</summary>
    public void CountUnreceived(int change) => Interlocked.Add(ref _unreceivedCalls, change);

    /// <summary>Reports whether a call was refused at its headers: see <see cref="ConnectionWindow"/>.</summary>
    public void CountCall(bool isRefused) => _receiveWindow.CountCall(isRefused);

    /// <summary>Returns consumed bytes to the stream's and the connection's flow-control windows.</summary>
    public void Consume(Http2Stream stream, int bytes)
    {
        Consume(bytes);
        Replenish(stream, bytes);
    }

    /// <summary>Returns bytes to a stream's window only.</summary>
    public void Replenish(Http2Stream stream, int bytes)
    {
        if (!stream.IsInputOver && !stream.IsOutputOver && stream.ReceiveWindow.Consume(bytes) is > 0 and var more)
        {
            Output.SendWindowUpdate(stream.Id, more);
        }
    }

    /// <summary>Returns bytes to the connection's window only, as for data of a closed stream.</summary>
    public void Consume(int bytes)
    {
        if (_receiveWindow.Consume(bytes) is > 0 and var more)
        {
            Output.SendWindowUpdate(0, more);
        }
    }

    private async Task ReadAsync()
    {
        var isPrefaceRead = false;
        while (_state != ConnectionState.Over)
        {
            var reading = _input.ReadAsync();
            var hasBufferedInput = reading.IsCompleted;
            MeasureDelay(hasBufferedInput);
            var read = await reading.ConfigureAwait(false);
            var buffer = read.Buffer;
            if (!hasBufferedInput && WakeUp())
            {
                await WaitForTurnAsync(buffer.Length).ConfigureAwait(false);
            }

            _keepAlive.Heard();
            if (!isPrefaceRead && buffer.Length >= Preface.Length)
            {
                buffer = buffer.Slice(Preface.Length);
                isPrefaceRead = true;
            }

            while (isPrefaceRead && _state != ConnectionState.Over)
            {
                if (ProcessFrames(ref buffer))
                {
                    break;
                }

                Output.Flush();
                if (IsTurnOver)
                {
                    MeasureDelay(hasBufferedInput: true);
                    BeginTurn();
                    await WaitForTurnAsync(buffer.Length).ConfigureAwait(false);
                }
                else
                {
                    await PauseAsync().ConfigureAwait(false);
                }
            }

            _input.AdvanceTo(buffer.Start, buffer.End);
            FlushAfterRead(isLast: read.IsCompleted || _state == ConnectionState.Over);
            if (read.IsCompleted)
            {
                return;
            }
        }
    }

    /// <summary>The socket is read 4 KiB at a time. A write for each of those reads would be half the cost of a refusal, so refusals share one.</summary>
    private void FlushAfterRead(bool isLast)
    {
        if (_receiveWindow.HasRefusals && !isLast)
        {
            Output.QueueFlush();
        }
        else
        {
            Output.Flush();
        }
    }

    /// <summary>Waits for a client that reads slowly, or for the end of some of its requests. Its further requests stay in the socket.</summary>
    private Task PauseAsync() => IsBackedUp ? Output.SentAsync() : Task.Delay(BusyPause, _clock, _connection.ConnectionClosed);

    /// <returns>False if reading must pause, and complete frames may be left.</returns>
    private bool ProcessFrames(ref ReadOnlySequence<byte> buffer)
    {
        Output.ReadingThread = Environment.CurrentManagedThreadId;
        try
        {
            while (!IsTurnOver && !IsBackedUp && !Memory.IsBusy)
            {
                if (_state == ConnectionState.Over || !TryProcessFrame(ref buffer))
                {
                    return true;
                }
            }

            return false;
        }
        finally
        {
            Output.ReadingThread = 0;
        }
    }

    /// <summary>Sends GOAWAY because the server is stopping. The connection ends after its last request.</summary>
    private void BeginGracefulShutdown()
    {
        SendGoAway(int.MaxValue, Http2Error.None, "");
        if (_state == ConnectionState.Open)
        {
            _state = ConnectionState.ShuttingDown;
            Output.WhenIdle(EndWhenIdle);
        }
    }

    private void EndWhenIdle()
    {
        if (_state == ConnectionState.ShuttingDown)
        {
            _state = ConnectionState.Over;
            _input.CancelPendingRead();
        }
    }

    /// <summary>Aborts the remaining requests, and waits until the last frames are sent.</summary>
    private async Task EndAsync()
    {
        var isShutdown = _state != ConnectionState.Open;
        _state = ConnectionState.Over;
        foreach (var stream in Output.CloseAll())
        {
            stream.Abort();
        }

        if (isShutdown)
        {
            SendGoAway(_lastStream, Http2Error.None, "");      // names the last request that was served
        }

        try
        {
            await Output.SentAsync().WaitAsync(FinalFlushTimeout, _clock).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            _connection.Abort(new ConnectionAbortedException("the client does not read"));
        }

        Output.Disconnect();
    }

    /// <summary>Closes the connection because its output cannot continue. The output has changed only this connection's state.</summary>
    private void FailOutput(Exception failure)
    {
        var isDisconnect = failure is IOException or InvalidOperationException or OperationCanceledException;
        if (!isDisconnect)
        {
            _application.Failed(failure);
        }

        // Kestrel may run the pending read's continuation inside Abort, and this may be the reader's own thread.
        ThreadPool.UnsafeQueueUserWorkItem(static connection => connection.Abort(), _connection, preferLocal: true);
    }

    private void SendSettings()
    {
        Output.Send(frames =>
        {
            (Http2Setting, uint)[] settings = [(Http2Setting.MaxHeaderListSize, RequestHead.MaxListBytes)];
            frames.WriteSettings(_limits.MaxStreams == uint.MaxValue ? settings : [.. settings, (Http2Setting.MaxConcurrentStreams, _limits.MaxStreams)]);
            frames.WriteWindowUpdate(0, Http2ConnectionLimits.ConnectionWindow - Http2ConnectionLimits.DefaultWindow);
        });
        Output.Flush();
    }

    private void SendGoAway(int lastStream, Http2Error error, string text)
    {
        Output.Send(frames => frames.WriteGoAway(lastStream, error, text));
        Output.Flush();
    }

    private void SendEmptyPing()
    {
        Output.Send(static frames => frames.Write(FrameType.Ping, FrameFlags.None, 0, stackalloc byte[8]));
        Output.Flush();
    }

    /// <summary>Called about once a second. Disconnects a stalled client while memory is short, and sends the pings and answers that are due.</summary>
    private void CheckTimeouts()
    {
        if (Memory.HasStalled())
        {
            _connection.Abort(ClientMemory.Stall);
            return;
        }

        _receiveWindow.Decay();
        Consume(0);
        if (Output.AnswerProbe())
        {
            Output.Flush();
        }

        if (Memory.IsBusy)
        {
            SendEmptyPing();                                   // the socket is not read, so only a write can show that the client has left
        }

        switch (_keepAlive.Check())
        {
            case KeepAliveState.SendPing:
                SendEmptyPing();
                break;
            case KeepAliveState.TimedOut:
                _connection.Abort(new ConnectionAbortedException($"a ping was not answered for {_limits.KeepAliveTimeout.TotalSeconds:0} s"));
                break;
        }
    }
}
