using System.Buffers;

namespace Kv.Gateway.Http2;

/// <summary>One request of an HTTP/2 connection and its response.</summary>
/// <remarks>
/// The connection's reader calls <see cref="Receive"/> and <see cref="Abort"/>, one at a time. Any thread may send through <see cref="Http2Output"/>, whose
/// lock guards the sending fields.
/// </remarks>
internal abstract class Http2Stream(Http2Connection connection, int id)
{
    public int Id => id;

    /// <summary>Whether the client has ended its side of the stream.</summary>
    public bool IsInputOver { get; set; }

    /// <summary>The bytes of data that <c>content-length</c> has announced and that have not arrived; null without that field.</summary>
    public long? AwaitedBytes { get; set; }

    /// <summary>Nothing more is sent: the response is complete, or either side has reset the stream.</summary>
    public bool IsOutputOver { get; set; }

    /// <summary>Bytes of data that the client lets us send.</summary>
    public int SendWindow { get; set; }

    /// <summary>Queued response data; null until some had to be queued.</summary>
    public DataQueue? Waiting { get; set; }

    /// <summary>Memory currently accounted for <see cref="Waiting"/>.</summary>
    public long HeldBytes { get; set; }

    /// <summary>The trailers to send after <see cref="Waiting"/>, as a header block; null until the response is complete.</summary>
    public ReadOnlyMemory<byte>? LastBlock { get; set; }

    /// <summary>The stream's node in the connection's send queue; null when it is not queued.</summary>
    public LinkedListNode<Http2Stream>? Turn { get; set; }

    /// <summary>Completed when <see cref="Waiting"/> is short again.</summary>
    public TaskCompletionSource? Drained { get; set; }

    /// <summary>Disposed under the connection's lock when the output is over.</summary>
    public IDisposable? DisposedAtEnd { get; set; }

    /// <summary>The flow-control window for request data. It begins small, so that a request that waits takes little memory.</summary>
    public ReceiveWindow ReceiveWindow = new(Http2ConnectionLimits.StreamWindow, Http2ConnectionLimits.DefaultWindow);

    protected Http2Connection Connection => connection;

    /// <summary>Sends the response.</summary>
    protected Http2Output Output => connection.Output;

    /// <summary>
    /// Receives request data. The implementation must call <see cref="Http2Connection.Consume(Http2Stream, int)"/> when it no longer holds the data.
    /// </summary>
    /// <param name="data">Valid only during this call; may be empty.</param>
    /// <param name="isLast">Whether this is the end of the request.</param>
    public abstract void Receive(in ReadOnlySequence<byte> data, bool isLast);

    /// <summary>The client has reset the stream, or the connection is lost. Called at most once.</summary>
    public abstract void Abort();
}
