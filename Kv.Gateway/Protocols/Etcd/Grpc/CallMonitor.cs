using System.Diagnostics;
using Grpc.Core;
using Kv.Actors.Model;
using Kv.Actors.Replication;
using Kv.Gateway.Http2.Calls;
using Kv.Gateway.Logging;

namespace Kv.Gateway.Grpc;

/// <summary>Counts, logs and traces gRPC calls, and refuses those that this member cannot serve in its state.</summary>
/// <param name="metrics">Counts calls.</param>
/// <param name="slowCall">A unary call that takes longer is logged.</param>
/// <param name="status">The status of this member.</param>
/// <param name="clock">Rate-limits the log lines about slow calls, because any client can make calls slow.</param>
/// <param name="log">For slow and failed calls.</param>
/// <param name="samples">Samples the calls for the web UI; null for no sampling.</param>
internal sealed class CallMonitor(GrpcMetrics metrics, TimeSpan slowCall, Func<NodeStatus> status, TimeProvider clock, ILogger log, CallSamples? samples = null)
    : ICallMonitor
{
    /// <summary>Error for a client that leaves responses unread while memory is short.</summary>
    public const string BehindText =
        "too many unread responses: request less at a time, with a limit or with RangeStream; large requests count too (kv.limits.response-bytes)";

    private readonly LogRateLimiter _slowCallLines = new(clock);

    /// <summary>The methods that other clients' load must not delay.</summary>
    public static IReadOnlyCollection<string> UrgentMethods { get; } = ["/etcdserverpb.Lease/LeaseKeepAlive"];

    /// <summary>Returns the code of that error. etcd's clients repeat a read and reopen a stream only after UNAVAILABLE.</summary>
    public static StatusCode BehindCodeFor(ClientLimits limits) => limits.ResponseBytes is null ? StatusCode.Unavailable : StatusCode.ResourceExhausted;

    /// <summary>Finds the user of a slow call.</summary>
    public Func<ICallClient, string?> UserOf { get; init; } = static _ => null;

    /// <summary>Whether an overloaded member refuses a client's next call. The second argument tells a write from a read.</summary>
    public Func<ICallClient, bool, bool> Sheds { get; init; } = static (_, _) => false;

    /// <summary>Null to keep no errors.</summary>
    public ClientErrors? Errors { get; init; }

    private GrpcMetrics Metrics => metrics;

    private ILogger Log => log;

    private CallSamples? Samples => samples;

    /// <inheritdoc/>
    public ICallObserver Observe(IMethod method) => new Observer(this, method.FullName, method);

    /// <inheritdoc/>
    public ICallObserver? ObserveUnserved(string path) => metrics.Find(path, null) is null ? null : new Observer(this, path, null);

    /// <inheritdoc/>
    public Status? Refusal(string path, ICallClient client)
    {
        var member = status();
        if (!member.HasCurrentData && MemberStateCheck.ReadsData(path))
        {
            return ErrorMap.Status(KvError.NoLeader);
        }

        // Here a refusal costs a fraction of what it does after the request is received and decoded. Most transactions write.
        var isWrite = path is "/etcdserverpb.KV/Put" or "/etcdserverpb.KV/Txn" or "/etcdserverpb.KV/DeleteRange";
        if ((isWrite || path == "/etcdserverpb.KV/Range") && Sheds(client, isWrite))
        {
            return ErrorMap.Status(KvError.RequestTooManyRequests);
        }

        var raft = member.Raft;
        if (LearnerRule.Allows(raft, CallKind.Etcd) && raft.HasLeader)
        {
            return null;
        }

        var error = MemberStateCheck.Refusal(raft, path, client.Header(LeaderLossMonitor.Metadata));
        return error == KvError.None ? null : ErrorMap.Status(error);
    }

    private void LogIfSlow(string path, in CallEnd end)
    {
        if (Stopwatch.GetElapsedTime(end.Requested) is var took && took > slowCall && _slowCallLines.TryTake(out var unlogged))
        {
            log.SlowRequest(path, took, end.Code.ToString(), end.Client.Remote?.ToString() ?? "", UserOf(end.Client) ?? "", unlogged);
        }
    }

    /// <summary>Records the calls to one method.</summary>
    /// <param name="monitor">State shared by all methods.</param>
    /// <param name="method">The method; null for one that is not served.</param>
    private sealed class Observer(CallMonitor monitor, string path, IMethod? method) : ICallObserver
    {
        private readonly MessageCounts _messages = MessageCounts.Of(path);
        private GrpcMethodMetrics? _calls;                     // created on the first call, to keep start-up fast

        private GrpcMethodMetrics Calls => _calls ??= monitor.Metrics.Find(path, method)!;

        public object? Begun(ICallClient client)
        {
            Calls.Started();
            Calls.Clients.Count(client.Header(ClientVersions.Header));
            return CallSpan.Start(path, client);
        }

        public void Received(int bytes) => _messages.AddReceived(bytes);

        public void Sent(int bytes) => _messages.AddSent(bytes);

        /// <remarks>The encoder of a response reads values from files.</remarks>
        public Status? StatusOf(Exception failure) => ErrorMap.OfFailedRead(failure) is { } error ? ErrorMap.Status(error) : null;

        public void Failed(Exception failure) => monitor.Log.CallFailed(path, failure);

        public void Ended(in CallEnd end)
        {
            if (end.Trace is Activity span)
            {
                CallSpan.Stop(span, end.Code);
            }

            Calls.Handled(end.Code, end.Started);
            if (end.Code != StatusCode.OK)
            {
                monitor.Errors?.Add(path, end);
            }

            if (monitor.Samples is { } samples && samples.IsDue(end.Started))
            {
                samples.Add(path, end);
            }

            if (end.Requested != 0 && Calls.IsUnary)
            {
                monitor.LogIfSlow(path, end);
            }
        }
    }
}
