using System.Diagnostics;
using Grpc.Core;
using Kv.Gateway.Http2.Calls;

namespace Kv.Gateway.Grpc;

/// <summary>
/// Creates a span for each gRPC call while traces are exported (<c>--enable-distributed-tracing</c>), with the names that
/// OpenTelemetry's gRPC instrumentation gives.
/// </summary>
internal static class CallSpan
{
    /// <summary>Name of the source that an exporter listens to.</summary>
    public const string SourceName = "Kv.Gateway";

    private static readonly ActivitySource _source = new(SourceName);

    /// <summary>Begins a span, as a child of the client's if it sent one.</summary>
    /// <returns>Null when there is no listener or the call is not sampled.</returns>
    public static Activity? Start(string path, ICallClient client) => _source.HasListeners() ? StartSpan(path, client) : null;

    public static void Stop(Activity span, StatusCode code)
    {
        span.SetTag("rpc.grpc.status_code", (int)code);
        if (code is StatusCode.Unknown or StatusCode.DeadlineExceeded or StatusCode.Unimplemented
            or StatusCode.Internal or StatusCode.Unavailable or StatusCode.DataLoss)
        {
            span.SetStatus(ActivityStatusCode.Error);
        }

        span.Stop();
    }

    private static Activity? StartSpan(string path, ICallClient client)
    {
        var slash = path.LastIndexOf('/');
        var current = Activity.Current;
        ActivityContext.TryParse(client.Header("traceparent"), client.Header("tracestate"), isRemote: true, out var parent);
        var span = _source.StartActivity(
            ActivityKind.Server, parent, [new("rpc.system", "grpc"), new("rpc.service", path[1..slash]), new("rpc.method", path[(slash + 1)..])],
            name: path[1..]);
        Activity.Current = current;                            // this thread reads other calls of the connection next
        return span;
    }
}
