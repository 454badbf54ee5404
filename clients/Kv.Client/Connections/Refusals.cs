using System.Globalization;
using System.Text.RegularExpressions;
using Google.Protobuf;
using Grpc.Core;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Client.Connections;

/// <summary>Facts of a refused call that the server's text leaves out.</summary>
/// <param name="Request">The request; null if there is none.</param>
/// <param name="User">The client's user; null for that of its certificate, or none.</param>
/// <param name="MarkerPrefix">The prefix of the client's markers.</param>
internal sealed record RefusedCall(IMessage? Request, string? User = null, string MarkerPrefix = "");

/// <summary>Creates the exceptions for refused calls, with etcd's text, the subject of the call, and advice.</summary>
internal static partial class Refusals
{
    /// <summary>The server's gRPC message limit exceeds its request limit by this many bytes.</summary>
    private const int MessageRoomBytes = 512 * 1024;

    private static readonly (string Text, Func<string, RpcException?, KvException> Make, Func<RefusedCall, string, string> Advice)[] _known =
    [
        ("required revision has been compacted", Compacted, static (_, _) => "Read the present state, or ask for a later revision."),
        ("requested lease not found", static (text, cause) => new KvLeaseNotFoundException(text, cause),
            static (call, _) => $"{LeaseOf(call.Request)} expired or was revoked: grant a new one and write its keys again."),
        ("database space exceeded", static (text, cause) => new KvNoSpaceException(text, cause),
            static (_, _) => "Delete and compact, or raise the quota that is used up. If the keys belong to a tenant, see: kvactors tenant list. "
                + "With the NOSPACE alarm, it is the server's --quota-backend-bytes; then: etcdctl alarm disarm."),
        ("have used up their quota", static (text, cause) => new KvNoSpaceException(text, cause),
            static (_, _) => "Delete events and compact, or raise the quota."),
        ("permission denied", Denied, static (call, _) => Needed(call)),
        ("user name is empty", Denied,
            static (_, _) =>
                $"The server has authentication on: set {nameof(KvClientOptions)}.{nameof(KvClientOptions.User)} and {nameof(KvClientOptions.Password)}."),
        ("authentication failed", Denied,
            static (_, _) => $"Check {nameof(KvClientOptions)}.{nameof(KvClientOptions.User)} and {nameof(KvClientOptions.Password)}."),
        ("invalid auth token", Denied, static (_, _) => ""),
        ("key is not provided", Other, static (_, _) => "A key must have at least one byte."),
        ("request is too large", Other, static (call, text) => TooLarge(call, text)),
        ("received message larger than max", Other, static (call, text) => TooLarge(call, text)),
        ("too many operations in txn request", Other, static (call, _) => TooMany(call)),
        ("duplicate key given in txn request", Other, static (_, _) => "A transaction may change each key only once."),
        ("too large lease TTL", Other, static (_, _) => "Permanent keys need no lease."),
        ("member URLs are invalid", Other, static (_, _) => "Write http://HOST:PORT, with the peer port, usually 2380."),
        ("member not found", Other, static (call, _) => MemberOf(call.Request)),
        ("root user does not", Other, static (_, _) => "First add a user root, and grant it the role root."),
        ("unhealthy cluster", Other,
            static (_, _) => "The membership cannot change while a member is down or has just started: try again when all members have been up for 5 s."),
        ("in sync with leader", Other, static (_, _) => "The learner is still catching up: try again later."),
        ("required revision is a future revision", Other, static (_, _) => "The store has not reached that revision: was it restored from a backup?"),
    ];

    /// <summary>Creates the exception for a refused call.</summary>
    /// <param name="text">The server's error text.</param>
    /// <param name="cause">The call's status; null for a watch, whose refusal is a message.</param>
    /// <param name="call">The refused call.</param>
    public static KvException Create(string text, RpcException? cause, RefusedCall call)
    {
        var known = Array.Find(_known, one => text.Contains(one.Text, StringComparison.Ordinal));
        var advice = known.Advice?.Invoke(call, text) ?? "";
        var refusal = (known.Make ?? Other)(advice.Length == 0 ? text : $"{text}. {advice}", cause);
        refusal.ServerMessage = text;
        return refusal;
    }

    private static KvCompactedException Compacted(string text, RpcException? cause) => new(text, cause);

    private static KvAccessDeniedException Denied(string text, RpcException? cause) => new(text, cause);

    private static KvException Other(string text, RpcException? cause) => new KvException(text, cause);

    private static string Needed(RefusedCall call)
    {
        var user = call.User is null ? "The user of this client's certificate" : $"The user {KeyAccess.Quote(call.User)}";
        var access = KeyAccess.Of(call.Request, call.MarkerPrefix);
        return access.Length == 0
            ? $"{user} needs the role root for this."
            : $"{user} lacks permission to: {access}. Grant it to one of the user's roles: etcdctl role grant-permission.";
    }

    private static string LeaseOf(IMessage? request)
    {
        var id = request switch
        {
            PutRequest put => put.Lease,
            LeaseRevokeRequest revoke => revoke.ID,
            _ => 0,
        };
        return id == 0 ? "It" : string.Create(CultureInfo.InvariantCulture, $"Lease {id:x16}");
    }

    private static string MemberOf(IMessage? request)
    {
        var id = request switch
        {
            MemberRemoveRequest remove => remove.ID,
            MemberUpdateRequest update => update.ID,
            MemberPromoteRequest promote => promote.ID,
            _ => 0UL,
        };
        return $"There is no member {id:x}, or it was removed.";
    }

    private static string TooLarge(RefusedCall call, string text)
    {
        var limit = LimitPattern().Match(text) is { Success: true } told
            ? $"{long.Parse(told.Groups[1].ValueSpan, CultureInfo.InvariantCulture) - MessageRoomBytes} bytes"
            : "1572864 bytes (1.5 MiB), unless its --max-request-bytes says otherwise";
        return $"The request has {call.Request?.CalculateSize() ?? 0} bytes; the server accepts {limit}. Store less in one request, "
            + "or raise the server's --max-request-bytes.";
    }

    private static string TooMany(RefusedCall call)
    {
        if (call.Request is not TxnRequest transaction)
        {
            return "";
        }

        var isMarked = transaction.Compare.Count == 1 && call.MarkerPrefix.Length > 0
            && KvRange.Prefix(call.MarkerPrefix).Contains(transaction.Compare[0].Key.Memory);
        return $"The transaction has {Count(transaction)}{(isMarked ? $", with one that {nameof(KvTransaction.CommitOnceAsync)} adds" : "")}; "
            + "the server accepts 128 of each, unless its --max-txn-ops says otherwise. Split the transaction, or raise that limit.";
    }

    /// <summary>Counts the conditions, and the operations of the longer branch, including those of nested transactions.</summary>
    private static string Count(TxnRequest transaction)
    {
        static int Operations(TxnRequest one) => Math.Max(one.Success.Sum(Of), one.Failure.Sum(Of));
        static int Of(RequestOp operation) => operation.RequestTxn is { } inner ? Operations(inner) : 1;
        static int Conditions(TxnRequest one) =>
            one.Compare.Count + one.Success.Concat(one.Failure).Sum(static operation => operation.RequestTxn is { } inner ? Conditions(inner) : 0);
        return $"{Conditions(transaction)} conditions and {Operations(transaction)} operations";
    }

    [GeneratedRegex(@"vs\. ([0-9]+)\)")]
    private static partial Regex LimitPattern();
}
