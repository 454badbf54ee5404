using System.Net.Sockets;
using Grpc.Core;

namespace Kv.Client.Connections;

/// <summary>The kinds of failed calls, which determine what the client may do next.</summary>
internal enum CallFailure
{
    /// <summary>The service refused the request, and so would every other member.</summary>
    Refused,

    /// <summary>The token is no longer valid; the request was not executed.</summary>
    TokenRejected,

    /// <summary>The request was not sent, or its member does not execute such requests. It may be sent to another member.</summary>
    NotSent,

    /// <summary>No response arrived; the request may have been executed.</summary>
    Lost,
}

/// <summary>Classifies gRPC failures, and creates the exceptions that report them.</summary>
internal static class CallFailures
{
    /// <summary>Converts an HTTP failure to a gRPC status; null if it already is one, or if the caller cancelled the call.</summary>
    public static RpcException? Translate(Exception failure, CancellationToken cancelledByCaller) => failure switch
    {
        // .NET reports a connect timeout as a cancellation. Nothing was sent.
        OperationCanceledException { InnerException: TimeoutException late } when !cancelledByCaller.IsCancellationRequested =>
            new RpcException(new Status(StatusCode.Unavailable, late.Message, new HttpRequestException(HttpRequestError.ConnectionError, late.Message, late))),
        OperationCanceledException when !cancelledByCaller.IsCancellationRequested =>
            new RpcException(new Status(StatusCode.DeadlineExceeded, "no answer in time")),
        // .NET throws a bare SocketException if the server resets a connection that it has just accepted.
        HttpRequestException or IOException or SocketException => new RpcException(new Status(StatusCode.Unavailable, failure.Message, failure)),
        _ => null,
    };

    /// <summary>Says what may be done after a failure.</summary>
    public static CallFailure Classify(RpcException failure)
    {
        var text = failure.Status.Detail;
        if (failure.Status.DebugException is { } own)            // the failure comes from the client side, not from the server
        {
            return HasNotConnected(own) ? CallFailure.NotSent : CallFailure.Lost;
        }

        return failure.StatusCode switch
        {
            _ when IsTokenRejected(text) => CallFailure.TokenRejected,
            _ when text.Contains("not supported for learner", StringComparison.Ordinal) => CallFailure.NotSent,
            // etcd, while its leader changes: nothing was proposed.
            _ when text.Contains("raft proposal dropped", StringComparison.Ordinal) => CallFailure.NotSent,
            StatusCode.Unavailable when text is "there is no connection available" => CallFailure.NotSent,     // the member had no room for a write
            StatusCode.Unavailable when text.StartsWith("too many unread responses", StringComparison.Ordinal) => CallFailure.NotSent,
            _ when text.Contains("unhealthy cluster", StringComparison.Ordinal) => CallFailure.Refused,        // a refused membership change
            // etcd, while it stops or gives up on a request, passes these errors on without a status code.
            StatusCode.Unknown when text is "raft: stopped" or "context canceled" or "context deadline exceeded" => CallFailure.Lost,
            StatusCode.Unavailable or StatusCode.DeadlineExceeded or StatusCode.Cancelled => CallFailure.Lost,
            _ => CallFailure.Refused,
        };
    }

    /// <summary>Whether a member has refused a request only because it has too many. The request has changed nothing.</summary>
    public static bool IsOverload(RpcException failure) => failure.Status is { DebugException: null, Detail: "etcdserver: too many requests" };

    /// <summary>Whether a member reports that its leader is missing or has changed. The other members may be no better off.</summary>
    public static bool IsAboutLeader(RpcException failure) => failure.Status is { DebugException: null, Detail: var text }
        && (text.EndsWith("no leader", StringComparison.Ordinal) || text.EndsWith("leader changed", StringComparison.Ordinal)
            || text.EndsWith("previous leader failure", StringComparison.Ordinal));

    /// <summary>Whether a text means that the client has to authenticate (again).</summary>
    public static bool IsTokenRejected(string text) =>
        text.Contains("invalid auth token", StringComparison.Ordinal) || text.Contains("revision of auth store is old", StringComparison.Ordinal)
        || text.Contains("user name is empty", StringComparison.Ordinal);

    /// <summary>Creates the exception for a call that no member answered.</summary>
    /// <param name="earlier">The last failure that was not a timeout, if any. The last attempt may have had too little time to fail in that way.</param>
    public static KvUnavailableException Unanswered(
        string method, TimeSpan timeout, IEnumerable<string> endpoints, bool mayBeApplied, RpcException cause, RpcException? earlier)
    {
        var before = earlier is null || earlier == cause ? "" : $" An earlier attempt failed: {ReasonOf(earlier)}";
        var outcome = mayBeApplied ? " The change may still have been applied: read before you write again." : "";
        return new(
            $"{method} had no answer within {timeout.TotalSeconds:0.###} s from {string.Join(", ", endpoints)}: {ReasonOf(cause)}{before}{outcome}",
            mayBeApplied, cause);
    }

    private static string ReasonOf(RpcException failure)
    {
        var reason = failure.Status.DebugException?.GetBaseException().Message ?? failure.Status.Detail;
        if (failure.Status.DebugException is HttpRequestException { HttpRequestError: HttpRequestError.SecureConnectionError })
        {
            return $"{reason.TrimEnd('.')}. Does the server use TLS, and is its CA certificate in {nameof(KvClientOptions.CertificateAuthorityFile)}?";
        }

        return reason.EndsWith('?') || reason.EndsWith('.') ? reason : $"{reason}.";
    }

    private static bool HasNotConnected(Exception? failure)
    {
        for (; failure is not null; failure = failure.InnerException)
        {
            if (failure is HttpRequestException
                {
                    HttpRequestError: HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError
                        or HttpRequestError.SecureConnectionError or HttpRequestError.ProxyTunnelError,
                })
            {
                return true;
            }
        }

        return false;
    }
}
