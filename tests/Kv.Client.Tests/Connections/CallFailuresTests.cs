using System.Net.Sockets;
using Grpc.Core;
using Kv.Client.Connections;
using Xunit;

namespace Kv.Client.Tests.Connections;

public sealed class CallFailuresTests
{
    [Theory]
    [InlineData(StatusCode.InvalidArgument, "etcdserver: key is not provided", CallFailure.Refused)]
    [InlineData(StatusCode.Unauthenticated, "etcdserver: invalid auth token", CallFailure.TokenRejected)]
    [InlineData(StatusCode.InvalidArgument, "etcdserver: revision of auth store is old", CallFailure.TokenRejected)]
    [InlineData(StatusCode.Unavailable, "etcdserver: rpc not supported for learner", CallFailure.NotSent)]
    [InlineData(StatusCode.Unknown, "raft proposal dropped", CallFailure.NotSent)]
    [InlineData(StatusCode.Unavailable, "etcdserver: leader changed", CallFailure.Lost)]
    [InlineData(StatusCode.Unknown, "raft: stopped", CallFailure.Lost)]
    [InlineData(StatusCode.Unknown, "context canceled", CallFailure.Lost)]
    [InlineData(StatusCode.Unknown, "context deadline exceeded", CallFailure.Lost)]
    [InlineData(StatusCode.Unknown, "etcdserver: unknown method", CallFailure.Refused)]
    [InlineData(StatusCode.DeadlineExceeded, "", CallFailure.Lost)]
    public void The_servers_answer_determines_whether_a_call_may_be_retried(StatusCode code, string text, object expected) =>
        Assert.Equal(expected, CallFailures.Classify(new RpcException(new Status(code, text))));

    [Fact]
    public void A_request_counts_as_unsent_only_if_there_was_no_connection()
    {
        static CallFailure Of(Exception own) => CallFailures.Classify(new RpcException(new Status(StatusCode.Unavailable, "", own)));
        Assert.Equal(CallFailure.NotSent, Of(new HttpRequestException(HttpRequestError.ConnectionError)));
        Assert.Equal(CallFailure.NotSent, Of(new HttpRequestException(HttpRequestError.SecureConnectionError)));
        Assert.Equal(CallFailure.Lost, Of(new HttpRequestException(HttpRequestError.ResponseEnded)));
        Assert.Equal(CallFailure.Lost, Of(new IOException("reset")));
    }

    /// <summary>.NET throws this without an <see cref="HttpRequestException"/> around it if the server resets a connection that it has just accepted.</summary>
    [Fact]
    public void A_socket_error_makes_the_member_unavailable()
    {
        var translated = CallFailures.Translate(new SocketException((int)SocketError.NotConnected), CancellationToken.None);
        Assert.Equal(StatusCode.Unavailable, translated?.StatusCode);
    }

    [Fact]
    public void A_request_counts_as_unsent_after_a_connection_timeout()
    {
        Assert.Equal(
            CallFailure.NotSent,
            CallFailures.Classify(CallFailures.Translate(new TaskCanceledException("", new TimeoutException("connect")), CancellationToken.None)!));
        Assert.Equal(CallFailure.Lost, CallFailures.Classify(CallFailures.Translate(new TaskCanceledException(), CancellationToken.None)!));
        Assert.Null(CallFailures.Translate(new TaskCanceledException(), new CancellationToken(canceled: true)));
    }
}
