using Google.Protobuf;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Client.Connections;

/// <summary>A method of the API and what a client may do with it.</summary>
/// <param name="Service">Name of its service in the package <c>etcdserverpb</c>.</param>
/// <param name="Parser">Reads its responses.</param>
/// <param name="IsRepeatable">Whether it may be sent again when its answer was lost.</param>
/// <param name="IsAnonymous">Whether it goes without a token.</param>
/// <param name="NeedsLeader">Whether the member ends the stream when it loses its leader, so that the client moves to another member.</param>
/// <param name="IsSlow">Whether its duration grows with the store's size. Such a call has no timeout, and only its caller can cancel it.</param>
/// <param name="IsRetriedByCaller">Whether its caller copes with an unknown outcome, and so prefers an early failure to waiting for a silent member.</param>
internal sealed record Rpc<TRequest, TResponse>(
    string Service, string Name, MessageParser<TResponse> Parser, bool IsRepeatable = false,
    bool IsAnonymous = false, bool NeedsLeader = false, bool IsSlow = false, bool IsRetriedByCaller = false)
    where TRequest : class, IMessage<TRequest>
    where TResponse : class, IMessage<TResponse>
{
    /// <summary>Its path below a member's address.</summary>
    public string Path { get; } = $"/etcdserverpb.{Service}/{Name}";

    /// <summary>A larger response is not read, and the call fails with RESOURCE_EXHAUSTED.</summary>
    public int MaxResponseBytes { get; init; } = int.MaxValue;
}

/// <summary>The methods that the client uses.</summary>
internal static class Rpcs
{
    public static readonly Rpc<RangeRequest, RangeResponse> Range = new("KV", "Range", RangeResponse.Parser, IsRepeatable: true);
    public static readonly Rpc<PutRequest, PutResponse> Put = new("KV", "Put", PutResponse.Parser);
    public static readonly Rpc<DeleteRangeRequest, DeleteRangeResponse> Delete = new("KV", "DeleteRange", DeleteRangeResponse.Parser);
    public static readonly Rpc<TxnRequest, TxnResponse> Txn = new("KV", "Txn", TxnResponse.Parser);
    public static readonly Rpc<TxnRequest, TxnResponse> GuardedTxn = Txn with { IsRepeatable = true };
    public static readonly Rpc<TxnRequest, TxnResponse> RetriedTxn = Txn with { IsRetriedByCaller = true };
    public static readonly Rpc<CompactionRequest, CompactionResponse> Compact = new("KV", "Compact", CompactionResponse.Parser);

    // Both may be retried: an unused second lease simply expires, and revoking a lease twice is harmless.
    public static readonly Rpc<LeaseGrantRequest, LeaseGrantResponse> Grant = new("Lease", "LeaseGrant", LeaseGrantResponse.Parser, IsRepeatable: true);
    public static readonly Rpc<LeaseRevokeRequest, LeaseRevokeResponse> Revoke = new("Lease", "LeaseRevoke", LeaseRevokeResponse.Parser, IsRepeatable: true);
    public static readonly Rpc<LeaseTimeToLiveRequest, LeaseTimeToLiveResponse> TimeToLive = new(
        "Lease", "LeaseTimeToLive", LeaseTimeToLiveResponse.Parser, IsRepeatable: true);
    public static readonly Rpc<AuthenticateRequest, AuthenticateResponse> Authenticate = new(
        "Auth", "Authenticate", AuthenticateResponse.Parser, IsRepeatable: true, IsAnonymous: true);
    public static readonly Rpc<MemberListRequest, MemberListResponse> Probe = new("Cluster", "MemberList", MemberListResponse.Parser, IsRepeatable: true);

    // Streams: each gets one request.
    public static readonly Rpc<LeaseKeepAliveRequest, LeaseKeepAliveResponse> KeepAlive = new(
        "Lease", "LeaseKeepAlive", LeaseKeepAliveResponse.Parser, NeedsLeader: true);
    public static readonly Rpc<WatchRequest, WatchResponse> Watch = new("Watch", "Watch", WatchResponse.Parser, NeedsLeader: true);
}
