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
/// A request that is answered at once is answered on the reader's thread, and all answers to what one read brought leave with one write.
/// One thread reads, and the fields here are its own; everything about sending is under the lock of <see cref="Output"/>.
/// </remarks>
internal sealed partial class Http2Connection
{
    /// <summary>Bytes of frames that may be ready and not sent before the client's requests have to wait.</summary>
    private const int MaxReadyBytes = 1024 * 1024;

    /// <summary>Requests under way with which a client that is behind gets no further ones: each of them waits for room, which costs time and memory.</summary>
    private const int MaxRequestsBehind = 1000;

    /// <summary>Longest time that a connection's last frames may take to leave.</summary>
    private static readonly TimeSpan FinalFlushTimeout = TimeSpan.FromSeconds(5);

    private readonly ConnectionContext _connection;
    private readonly IHttp2Application _application;
    private readonly Http2ConnectionLimits _limits;
    private readonly TimeProvider _clock;
    private readonly PipeReader _input;
    private readonly long _started;
    private readonly PingLimit _pings;
    private readonly KeepAlive _keepAlive;
    private readonly HeaderBlockReader _block;
    private ReceiveWindow _receiveWindow = new(Http2ConnectionLimits.ConnectionWindow);
    private bool _hasSettings;
    private int _lastStream;
    private int _begun;                                        // number of requests so far
    private volatile ConnectionState _state;

    /// <param name="connection">The connection; nothing but the preface's first bytes may have been looked at.</param>
    /// <param name="application">Serves the requests.</param>
    /// <param name="limits">Bounds.</param>
    /// <param name="clock">Its timestamps are the time.</param>
    public Http2Connection(ConnectionContext connection, IHttp2Application application, Http2ConnectionLimits limits, TimeProvider clock)
    {
        (_connection, _application, _limits, _clock) = (connection, application, limits, clock);
        _input = connection.Transport.Input;
        Memory = new ClientMemory(limits.Memory, clock);
        connection.Features.Set(Memory);
        Output = new Http2Output(connection.Transport.Output, Memory, limits.TryQueueHere);
        _block = new HeaderBlockReader(Memory, application.KnownFields);
        _pings = new PingLimit(limits.PingMinTime);
        _keepAlive = new KeepAlive(limits.KeepAliveInterval, limits.KeepAliveTimeout, clock);
        _started = clock.GetTimestamp();
    }

    private enum ConnectionState
    {
        /// <summary>Requests are served.</summary>
        Open,

        /// <summary>The server is to stop: the client was told to begin nothing here, and the connection ends with its last request.</summary>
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

    /// <summary>Counts what is held for this client.</summary>
    public ClientMemory Memory { get; }

    /// <summary>Whether the client takes its answers too slowly to be asked for more requests.</summary>
    private bool IsClogged => Output.ReadyBytes > MaxReadyBytes;

    /// <summary>Serves until the client has gone, has made a mistake, or the server is to stop and no request is left.</summary>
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

    /// <summary>Takes a request in, before it is served. To be called by the application within <see cref="IHttp2Application.Begin"/>.</summary>
    public void Open(Http2Stream stream)
    {
        stream.IsInputOver = _block.EndsStream;                // before anything can answer
        Output.Open(stream);
    }

    /// <summary>Answers a request with headers alone, in place of <see cref="Open"/>.</summary>
    public void SendOnlyHeaders(int stream, ReadOnlySpan<byte> block) => Output.SendOnlyHeaders(stream, block, _block.EndsStream);

    /// <summary>Lets the client send as much more as was taken of a stream.</summary>
    public void Consume(Http2Stream stream, int bytes)
    {
        Consume(bytes);
        if (!stream.IsInputOver && !stream.IsOutputOver && stream.ReceiveWindow.Consume(bytes) is > 0 and var more)
        {
            Output.SendWindowUpdate(stream.Id, more);
        }
    }

    /// <summary>Data of a stream that is over count for the connection's window alone.</summary>
    private void Consume(int bytes)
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
            var read = await _input.ReadAsync().ConfigureAwait(false);
            var buffer = read.Buffer;
            _keepAlive.Heard();
            if (!isPrefaceRead && buffer.Length >= Preface.Length)
            {
                buffer = buffer.Slice(Preface.Length);
                isPrefaceRead = true;
            }

            while (isPrefaceRead && _state != ConnectionState.Over)
            {
                ProcessFrames(ref buffer);
                if (!IsClogged)
                {
                    break;
                }

                Output.Flush();
                await Output.SentAsync().ConfigureAwait(false);       // the client reads slowly: its other requests wait
            }

            _input.AdvanceTo(buffer.Start, buffer.End);
            Output.Flush();
            if (read.IsCompleted)
            {
                return;
            }
        }
    }

    private void ProcessFrames(ref ReadOnlySequence<byte> buffer)
    {
        Output.ReadingThread = Environment.CurrentManagedThreadId;
        try
        {
            while (_state != ConnectionState.Over && !IsClogged && TryProcessFrame(ref buffer))
            {
            }
        }
        finally
        {
            Output.ReadingThread = 0;
        }
    }

    /// <summary>The server is to stop: the client is told to begin nothing here, and the connection ends with its last request.</summary>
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

    /// <summary>Tells the requests that are left, and waits for the last frames to leave.</summary>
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

    private void SendSettings()
    {
        Output.Send(frames =>
        {
            (Http2Setting, uint)[] settings = [(Http2Setting.InitialWindowSize, Http2ConnectionLimits.StreamWindow), (Http2Setting.MaxHeaderListSize, RequestHead.MaxListBytes)];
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

    /// <summary>Called about once a second: gives up a client that reads next to nothing while memory is short, and checks whether it is there at all.</summary>
    private void CheckTimeouts()
    {
        if (Memory.HasStalled())
        {
            _connection.Abort(ClientMemory.Stall);
            return;
        }

        switch (_keepAlive.Check())
        {
            case KeepAliveState.SendPing:
                Output.Send(static frames => frames.Write(FrameType.Ping, FrameFlags.None, 0, stackalloc byte[8]));
                Output.Flush();
                break;
            case KeepAliveState.TimedOut:
                _connection.Abort(new ConnectionAbortedException($"a ping was not answered for {_limits.KeepAliveTimeout.TotalSeconds:0} s"));
                break;
        }
    }
}
