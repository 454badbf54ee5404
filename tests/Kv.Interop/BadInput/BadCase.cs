using Google.Protobuf;

namespace Kv.Interop.BadInput;

/// <summary>A malformed or invalid request with its expected answer: the same from etcd 3.4 and this service, unless stated otherwise.</summary>
/// <param name="Name">Describes the defect of the request.</param>
/// <param name="Send">The bytes to send.</param>
internal sealed record BadCase(string Name, Sent Send)
{
    /// <summary>Marks a request that crashes etcd 3.4 (a nil pointer or a panic), so it is not sent to etcd.</summary>
    public const string Ends = "the server ends";

    /// <summary>The answer of etcd 3.4, where it differs.</summary>
    public string? Etcd { get; private init; }

    /// <summary>The answer of this service, where it differs.</summary>
    public string? Ours { get; private init; }

    /// <summary>Why the two differ; null when they must not.</summary>
    public string? Why { get; private init; }

    /// <summary>Sets different answers for etcd and this service, with the reason.</summary>
    public BadCase Differs(string etcd, string ours, string why) => this with { Etcd = etcd, Ours = ours, Why = why };
}

/// <summary>The bytes to send.</summary>
internal abstract record Sent
{
    private Sent()
    {
    }

    /// <summary>A call over HTTP/2 with these bytes as its body.</summary>
    /// <param name="Path"><c>/package.Service/Method</c>.</param>
    /// <param name="Body">The gRPC frames, which may be malformed.</param>
    public sealed record Call(string Path, byte[] Body) : Sent
    {
        /// <summary>The content type.</summary>
        public string ContentType { get; init; } = "application/grpc";

        /// <summary><c>grpc-encoding</c>; null is none.</summary>
        public string? Encoding { get; init; }

        /// <summary>The verb.</summary>
        public string Verb { get; init; } = "POST";

        /// <summary>Number of messages to read from a stream that stays open; 0 waits for the end of the call.</summary>
        public int Take { get; init; }
    }

    /// <summary>Bytes on a new connection. The answer is HTTP/1's status, or that the connection was closed.</summary>
    public sealed record Raw(string Bytes) : Sent;

    /// <summary>A call of these messages, each in its frame.</summary>
    /// <param name="method"><c>Service/Method</c> of <c>etcdserverpb</c>.</param>
    public static Call Of(string method, params IEnumerable<IMessage> messages) =>
        new($"/etcdserverpb.{method}", [.. messages.SelectMany(static message => Frame(message.ToByteArray()))]);

    /// <summary>A call whose body is given in hex.</summary>
    public static Call Hex(string method, string hex) => new($"/etcdserverpb.{method}", Convert.FromHexString(hex));

    /// <summary>Prefix and payload.</summary>
    public static byte[] Frame(byte[] payload, byte flag = 0) =>
        [flag, (byte)(payload.Length >> 24), (byte)(payload.Length >> 16), (byte)(payload.Length >> 8), (byte)payload.Length, .. payload];
}
