using System.Net;
using Grpc.Core;
using Kv.Gateway.Http2.Calls;

namespace Kv.Gateway;

/// <summary>The mistakes that etcd's clients keep making, for the findings. Thread-safe.</summary>
internal sealed class ClientErrors(TimeProvider clock)
{
    private const int MaxTextLength = 200;

    /// <summary>A watcher may have ended since, so it is not reported for longer.</summary>
    private static readonly TimeSpan _watchPeriod = TimeSpan.FromMinutes(5);

    /// <summary>A client that comes from another member may be ahead of this one for a moment.</summary>
    private static readonly TimeSpan _catchUpTime = TimeSpan.FromSeconds(5);

    /// <summary>Other texts, such as those of the JSON parser, may quote a value.</summary>
    private static readonly string[] _sources = ["etcdserver: ", "kvactors: ", "grpc: ", "auth: "];

    private volatile FutureWatch? _futureWatch;

    /// <summary>The errors by their texts.</summary>
    public RepeatedEvents<(string Method, EndPoint? Client)> Calls { get; } = new(clock);

    /// <summary>Counts a call that has failed because of its request. The member's own failures have other findings.</summary>
    public void Add(string method, in CallEnd end)
    {
        var isClientError = end.Code is StatusCode.InvalidArgument or StatusCode.NotFound or StatusCode.PermissionDenied or StatusCode.ResourceExhausted
            or StatusCode.FailedPrecondition or StatusCode.OutOfRange or StatusCode.Unimplemented or StatusCode.Unauthenticated;
        if (isClientError && end.Text is { } text && _sources.Any(source => text.StartsWith(source, StringComparison.Ordinal)))
        {
            // Some texts end with sizes, which would make each error a kind of its own.
            var sizes = text.IndexOf(" (", StringComparison.Ordinal);
            Calls.Add(text[..Math.Min(sizes > 0 ? sizes : text.Length, MaxTextLength)], (method, end.Client.Remote));
        }
    }

    /// <summary>Notes a watcher that begins beyond the next revision.</summary>
    public void AddFutureWatch(long revision, string client, long current)
    {
        var since = _futureWatch is { } earlier && IsPending(earlier, current) ? earlier.Since : clock.GetTimestamp();
        _futureWatch = new FutureWatch(revision, client, since);
    }

    /// <summary>Returns the last such watcher, if the store has not come near its revision in some seconds.</summary>
    public FutureWatch? FindFutureWatch(long current) =>
        _futureWatch is { } watch && IsPending(watch, current) && clock.GetElapsedTime(watch.Since) >= _catchUpTime ? watch : null;

    private bool IsPending(FutureWatch watch, long current) => watch.Revision > current + 1 && clock.GetElapsedTime(watch.Since) < _watchPeriod;

    /// <param name="Since">The timestamp of the first of several such watchers.</param>
    internal sealed record FutureWatch(long Revision, string Client, long Since);
}
