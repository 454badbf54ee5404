using System.Buffers;

namespace Kv.Gateway.Http2;

/// <summary>One request of an HTTP/2 connection and its response.</summary>
/// <remarks>
/// The connection's reader calls <see cref="Receive"/> and <see cref="Abort"/>, one at a time. What is sent goes through the methods of
/// <see cref="Http2Output"/>, from any thread; the fields for that belong to it and its lock.
/// </remarks>
internal abstract class Http2Stream(Http2Connection connection, int id)
{
    /// <summary>Its number.</summary>
    public int Id => id;

    /// <summary>The client has sent all it will.</summary>
    public bool IsInputOver { get; set; }

    /// <summary>Nothing more is sent: the response is complete, or either side has reset the stream.</summary>
    public bool IsOutputOver { get; set; }

    /// <summary>Bytes of data that the client lets us send.</summary>
    public int SendWindow { get; set; }

    /// <summary>Response data for which there was no room yet; null when there never was any.</summary>
    public DataQueue? Waiting { get; set; }

    /// <summary>Memory that <see cref="Waiting"/> was last counted with.</summary>
    public long HeldBytes { get; set; }

    /// <summary>The trailers behind <see cref="Waiting"/>, as a header block; null while the response goes on.</summary>
    public ReadOnlyMemory<byte>? LastBlock { get; set; }

    /// <summary>Its place among the connection's streams that have data to send; null when it is not among them.</summary>
    public LinkedListNode<Http2Stream>? Turn { get; set; }

    /// <summary>Completed when <see cref="Waiting"/> is short again.</summary>
    public TaskCompletionSource? Drained { get; set; }

    /// <summary>Bytes that the client may send until it is allowed more.</summary>
    public ReceiveWindow ReceiveWindow = new(Http2ConnectionLimits.StreamWindow);

    /// <summary>The connection it belongs to.</summary>
    protected Http2Connection Connection => connection;

    /// <summary>Sends the response.</summary>
    protected Http2Output Output => connection.Output;

    /// <summary>Takes request data. The implementation says <see cref="Http2Connection.Consume(Http2Stream, int)"/> once it holds on to them no longer.</summary>
    /// <param name="data">Good until this returns; may be empty.</param>
    /// <param name="isLast">Nothing follows.</param>
    public abstract void Receive(in ReadOnlySequence<byte> data, bool isLast);

    /// <summary>The client has reset the stream, or the connection is lost. Called at most once.</summary>
    public abstract void Abort();
}
