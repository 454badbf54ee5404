using Grpc.Core;

namespace Kv.Gateway.Http2.Calls;

/// <content>The time limit that the client sets in <c>grpc-timeout</c>.</content>
internal abstract partial class GrpcCall
{
    /// <summary>
    /// Added to the client's timeout. .NET's client rounds the timeout down to milliseconds, and reports a reset that arrives before its own timer fires as a
    /// cancellation. On a busy machine that timer can be late.
    /// </summary>
    private static readonly TimeSpan _grace = TimeSpan.FromMilliseconds(50);

    private static readonly Status _late = new(StatusCode.DeadlineExceeded, "context deadline exceeded");
    private ITimer? _timer;
    private DateTime _deadline = DateTime.MaxValue;

    /// <summary>The client's timeout; null without one.</summary>
    public TimeLimit? TimeLimit { get; private set; }

    /// <inheritdoc/>
    protected override DateTime DeadlineCore => _deadline;

    /// <summary>Begins the call. Called once, before anything else.</summary>
    public virtual void Start()
    {
        if (Transport.Header("grpc-timeout") is not { } text)
        {
            return;
        }

        if (!GrpcTimeout.TryParse(text, out var timeout))
        {
            Break(new RpcException(new Status(StatusCode.Internal, $"malformed grpc-timeout: {GrpcTimeout.Problem(text)}")));
            return;
        }

        _deadline = DateTime.UtcNow + timeout;
        TimeLimit = new TimeLimit(_started, timeout, Transport.InputDelay);
        if (timeout > TimeSpan.Zero)
        {
            _timer = _method.Clock.CreateTimer(static call => ((GrpcCall)call!).PassDeadline(), this, timeout + _grace, Timeout.InfiniteTimeSpan);
        }
        else if (!Interlocked.Exchange(ref _isAnswered, true))
        {
            Transport.SendStatus(_late, null);                 // without a timer, so that the service does not start
            Abort();
        }
    }

    private void PassDeadline()
    {
        if (!Interlocked.Exchange(ref _isAnswered, true))
        {
            Transport.SendTimeout(_late);
            Abort();
        }
    }
}
