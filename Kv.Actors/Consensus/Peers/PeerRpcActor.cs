using Akka.Actor;
using Kv.Actors.Messaging;
using Kv.Actors.Model;

namespace Kv.Actors.Peers;

/// <summary>Sends calls to other members, waits for their answers, and executes the calls of others.</summary>
/// <remarks>
/// As in etcd, a call to the leader is retried until it times out if the leader changes or responds that it is not the leader. A call that must not be executed
/// twice is never repeated.
/// </remarks>
internal sealed class PeerRpcActor : HandlerActor, IWithTimers
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan RepeatAfter = TimeSpan.FromSeconds(1);

    private readonly PeersSetup _setup;
    private readonly Dictionary<ulong, Waiting> _waiting = [];
    private ulong _lastId;
    private int _serving;

    /// <summary>Starts with no pending calls.</summary>
    public PeerRpcActor(PeersSetup setup)
    {
        (_setup, _lastId) = (setup, setup.Forwards.Incarnation.RequestIdBase); // so that a late answer to the previous incarnation matches no call
        Receive<PeerCommand.Call>(Begin);
        Receive<PeerCommand.CheckTimeouts>(_ => CheckTimeouts());
        Receive<PeerMessage.Answer>(answer => End(answer.Id, answer.From, new PeerReply(answer.Error, answer.Body)));
        Receive<PeerMessage.Ask>(Serve);
        Receive<Served>(ServedOther);
        Receive<ServedSelf>(served => End(served.Id, _setup.Member.Status.Self, served.Reply));
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    private MonotonicTime Now => MonotonicTime.Now(_setup.Shared.Clock);

    /// <inheritdoc/>
    protected override void PostStop()
    {
        foreach (var waiting in _waiting.Values)
        {
            waiting.Call.Reply.TrySetResult(new PeerReply(KvError.Stopped, default));
        }

        base.PostStop();
    }

    private void Begin(PeerCommand.Call call)
    {
        if (_waiting.Count >= _setup.Limits.MaxCalls)
        {
            call.Reply.TrySetResult(new PeerReply(KvError.RequestTooManyRequests, default));
            return;
        }

        var waiting = new Waiting(++_lastId, call, Now);
        _waiting.Add(waiting.Id, waiting);
        Try(waiting);
        if (!Timers.IsTimerActive(PeerCommand.CheckTimeouts.Instance))
        {
            Timers.StartPeriodicTimer(PeerCommand.CheckTimeouts.Instance, PeerCommand.CheckTimeouts.Instance, CheckInterval);
        }
    }

    /// <summary>Sends a call if its receiver is known, and repeats it only where that is safe.</summary>
    private void Try(Waiting waiting)
    {
        var now = Now;
        var to = waiting.Call.To.Value != 0 ? waiting.Call.To : new NodeId(_setup.Member.Status.Raft.Leader);
        if (to.Value == 0)
        {
            return;
        }

        if (waiting.Asked.Value != 0)
        {
            if (!MayRepeat(waiting.Call.Kind) || (to == waiting.Asked && now.Since(waiting.AskedAt) < RepeatAfter))
            {
                return;
            }

            if (to != waiting.Asked && waiting.Call.Kind == PeerRpc.TimeToLive)
            {
                End(waiting.Id, waiting.Asked, new PeerReply(KvError.LeaderChanged, default));
                return;
            }
        }

        (waiting.Asked, waiting.AskedAt) = (to, now);
        if (to == _setup.Member.Status.Self)
        {
            var id = waiting.Id;
            _setup.Handlers.AnswerAsync(waiting.Call.Kind, waiting.Call.Body).PipeTo(
                Self, success: reply => new ServedSelf(id, reply), failure: _ => new ServedSelf(id, new PeerReply(KvError.Stopped, default)));
            return;
        }

        Context.Parent.Tell(new PeerCommand.Send(to, new PeerMessage.Ask(waiting.Id, waiting.Call.Kind, waiting.Call.Body)));
    }

    private void End(ulong id, NodeId from, PeerReply reply)
    {
        if (!_waiting.TryGetValue(id, out var waiting))
        {
            return;
        }

        if (waiting.Call.To.Value == 0 && reply.Error is KvError.NotLeader or KvError.NoLeader or KvError.NotPrimaryLessor)
        {
            // The call was not executed. The next check sends it to the leader at that time, unless it was resent before this response arrived.
            waiting.Asked = from == waiting.Asked ? default : waiting.Asked;
            return;
        }

        _waiting.Remove(id);
        waiting.Call.Reply.TrySetResult(reply);
    }

    private void CheckTimeouts()
    {
        var now = Now;
        foreach (var waiting in _waiting.Values.ToArray())
        {
            if (now.Since(waiting.Since) >= _setup.Limits.CallTimeout || waiting.Call.Reply.Task.IsCompleted)
            {
                _waiting.Remove(waiting.Id);
                waiting.Call.Reply.TrySetResult(new PeerReply(_setup.Member.Status.Raft.HasLeader ? KvError.Timeout : KvError.NoLeader, default));
                continue;
            }

            Try(waiting);
        }

        if (_waiting.Count == 0)
        {
            Timers.Cancel(PeerCommand.CheckTimeouts.Instance);
        }
    }

    private void Serve(PeerMessage.Ask ask)
    {
        if (_serving >= _setup.Limits.MaxCalls)
        {
            Reply(ask.From, ask.Id, new PeerReply(KvError.RequestTooManyRequests, default));
            return;
        }

        _serving++;
        _setup.Handlers.AnswerAsync(ask.Call, ask.Body).PipeTo(
            Self,
            success: reply => new Served(ask.From, ask.Id, reply),
            failure: _ => new Served(ask.From, ask.Id, new PeerReply(KvError.Stopped, default)));
    }

    private void ServedOther(Served served)
    {
        _serving--;
        Reply(served.For, served.Id, served.Reply);
    }

    private static void Reply(NodeId to, ulong id, PeerReply reply) =>
        Context.Parent.Tell(new PeerCommand.Send(to, new PeerMessage.Answer(id, reply.Error, reply.Body)));

    // A hash is expensive, and is requested again later anyway.
    private static bool MayRepeat(PeerRpc call) =>
        call is PeerRpc.KeepAlive or PeerRpc.KeepAliveBatch or PeerRpc.TimeToLive or PeerRpc.Status or PeerRpc.TenantLoads;

    private sealed class Waiting(ulong id, PeerCommand.Call call, MonotonicTime since)
    {
        public ulong Id { get; } = id;

        public PeerCommand.Call Call { get; } = call;

        public MonotonicTime Since { get; } = since;

        public NodeId Asked { get; set; }

        public MonotonicTime AskedAt { get; set; }
    }

    private sealed record Served(NodeId For, ulong Id, PeerReply Reply);

    private sealed record ServedSelf(ulong Id, PeerReply Reply);
}
