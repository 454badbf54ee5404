using System.Collections.Concurrent;
using System.Runtime.InteropServices;

namespace Kv.Gateway.Grpc;

/// <summary>Counts the messages and bytes that one gRPC method decodes and encodes, including each message of a stream.</summary>
/// <remarks>
/// The counts are per process, not per node, because marshallers are created before the node and do not know which node they serve. A process runs one node;
/// tests that run several share the counts. As in etcd, bytes exclude frames and headers. Thread-safe; a message costs two additions on one cache line.
/// </remarks>
public sealed class MessageCounts
{
    private static readonly ConcurrentDictionary<string, MessageCounts> _byMethod = new(StringComparer.Ordinal);
    private Pair _received;
    private Pair _sent;

    private MessageCounts()
    {
    }

    /// <summary>Bytes of all messages received by this process.</summary>
    public static long AllReceivedBytes => _byMethod.Values.Sum(static counts => counts.ReceivedBytes);

    /// <summary>Bytes of all messages sent by this process.</summary>
    public static long AllSentBytes => _byMethod.Values.Sum(static counts => counts.SentBytes);

    /// <summary>Messages received.</summary>
    public long Received => Volatile.Read(ref _received.Messages);

    /// <summary>Number of bytes received.</summary>
    public long ReceivedBytes => Volatile.Read(ref _received.Bytes);

    /// <summary>Messages sent.</summary>
    public long Sent => Volatile.Read(ref _sent.Messages);

    /// <summary>Number of bytes sent.</summary>
    public long SentBytes => Volatile.Read(ref _sent.Bytes);

    /// <summary>Finds the counts of a method.</summary>
    /// <param name="path"><c>/package.Service/Method</c>.</param>
    public static MessageCounts Of(string path) => _byMethod.GetOrAdd(path, static _ => new MessageCounts());

    /// <summary>Counts a decoded message.</summary>
    public void AddReceived(int bytes) => Add(ref _received, bytes);

    /// <summary>Counts an encoded message.</summary>
    public void AddSent(int bytes) => Add(ref _sent, bytes);

    private static void Add(ref Pair pair, int bytes)
    {
        Interlocked.Increment(ref pair.Messages);
        Interlocked.Add(ref pair.Bytes, bytes);
    }

    /// <summary>Two counts on a cache line of their own, so that receiving and sending threads do not slow each other down.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 192)]
    private struct Pair
    {
        [FieldOffset(64)]
        public long Messages;

        [FieldOffset(72)]
        public long Bytes;
    }
}
