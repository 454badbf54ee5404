using System.Text;
using Kv.Actors.Apply;
using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Replication;
using Kv.Actors.State;
using Kv.Simulation.Faults;
using Kv.Simulation.Machines;
using Kv.Testing.History;

namespace Kv.Simulation.Clients;

/// <summary>Sends one client's requests to a member and records them with what the client knows of their result.</summary>
/// <param name="caller">The way to members.</param>
/// <param name="history">Where requests and answers are recorded.</param>
/// <param name="user">The user that it acts as when auth is on.</param>
internal sealed class KvCalls(SimCaller caller, HistoryRecorder history, string user = AuthState.Root)
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(7);

    public SimCaller Caller => caller;

    public HistoryRecorder History => history;

    /// <summary>Name in the history.</summary>
    public string Name => $"c{caller.Number}";

    /// <summary>Calls that were answered.</summary>
    public int Answers { get; private set; }

    /// <summary>Draws a member at random. Any member accepts any request.</summary>
    public SimMachine AnyMember() => caller.AnyMember();

    /// <summary>Identifies the member, and its start, that a call goes to.</summary>
    public static string ConnectionTo(SimMachine machine) => $"n{machine.Number}.{machine.Starts}";

    /// <summary>Calls a member; null if there is no response or an error.</summary>
    public async Task<KvAnswer?> AskAsync(SimMachine to, KvRequest request)
    {
        var pending = history.Begin(Name, request, ConnectionTo(to));
        caller.World.Trace?.Write($"{Name} -> n{to.Number}: {request}");
        var reply = await caller.Call(to, node => ServeAsync(to, node, request), _patience);
        var ended = reply.How switch
        {
            Ending.Refused => pending.Failed("nobody listens"),
            Ending.Unknown => pending.Unknown("no answer"),
            _ when reply.Value.Ok => pending.Answered(reply.Value.Value),
            _ when request.MayWrite && !IsSure(reply.Value.Error) => pending.Unknown(reply.Value.Error.ToString()),
            _ => pending.Failed(reply.Value.Error.ToString()),
        };
        caller.World.Trace?.Write($"{Name} <- n{to.Number}: {ended}");
        caller.World.Fingerprint.Add(Encoding.UTF8.GetBytes(ended.ToString()));
        if (ended.Fate != Fate.Answered)
        {
            return null;
        }

        Answers++;
        return ended.Answer;
    }

    /// <summary>Whether an error proves that the request had no effect and never will.</summary>
    public static bool IsSure(KvError error) => error is not (KvError.Timeout or KvError.TimeoutDueToLeaderFail or KvError.TimeoutDueToConnectionLost
        or KvError.TimeoutWaitAppliedIndex or KvError.DeadlineExceeded or KvError.LeaderChanged or KvError.Stopped or KvError.Canceled or KvError.Unhealthy
        or KvError.ValueLost);

    /// <summary>Proposes through a member. A learner refuses that if it does not serve this kind of call.</summary>
    public static Task<Outcome<T>> ProposeAsync<T>(KvNode node, InternalRaftRequest request, string user = AuthState.Root, CallKind call = CallKind.Etcd)
        where T : class =>
        !LearnerRule.Allows(node.Status.Raft, call)
            ? Task.FromResult<Outcome<T>>(KvError.NotSupportedForLearner)
            : node.ProposeAsync<T>(request, CallerOf(node.PublishedState.Current.Auth, user));

    /// <summary>The caller as a gateway passes it to the node, with the auth revision of its check.</summary>
    private static AuthCaller CallerOf(AuthState auth, string user) => auth.IsEnabled ? new AuthCaller(user, auth.Revision) : AuthCaller.Anonymous;

    /// <summary>Runs a call on a member, and reports a write or a linearizable read at the moment of its answer.</summary>
    private async Task<Outcome<KvAnswer>> ServeAsync(SimMachine machine, KvNode node, KvRequest request)
    {
        var world = caller.World;
        var least = world.Checker?.Reads.Newest ?? default;
        var outcome = await DoAsync(node, request, world, user);
        if (!outcome.Ok || request is KvRequest.Range { Serializable: true } || machine.Process?.Raft is not { } core)
        {
            return outcome;
        }

        var isRead = request is KvRequest.Range;
        if (isRead)
        {
            world.Checker?.Found(world.Checker.Reads.Read(machine, outcome.Value.Revision, least));
        }
        else
        {
            world.Checker?.Reads.Wrote(machine, outcome.Value.Revision);
        }

        var kind = $"{core.ConfState.Voters.Length} voters: {(isRead ? "read" : "write")} at a {RoleOf(node)}";
        world.Served[kind] = world.Served.GetValueOrDefault(kind) + 1;
        world.Reached(machine, isRead ? WriteStage.ReadAnswered : WriteStage.WriteAnswered);
        return outcome;
    }

    private static string RoleOf(KvNode node) => node.Status.Raft switch
    {
        { IsLeader: true } => "leader",
        { IsReplica: true } => "replica",
        { IsLearner: true } => "learner",
        _ => "follower",
    };

    private static async Task<Outcome<KvAnswer>> DoAsync(KvNode node, KvRequest request, SimWorld world, string user)
    {
        switch (request)
        {
            case KvRequest.Range range:
                return await RangeAsync(node, range, world, user);
            case KvRequest.Put put:
                var stored = await WriteAsync<PutResponse>(new InternalRaftRequest { Put = KvMessages.Of(put) });
                return stored.Ok ? KvMessages.Of(stored.Value) : stored.Error;
            case KvRequest.Delete delete:
                var deleted = await WriteAsync<DeleteRangeResponseEncoder>(new InternalRaftRequest { DeleteRange = KvMessages.Of(delete) });
                return deleted.Ok ? KvMessages.Of(deleted.Value) : deleted.Error;
            case KvRequest.Txn txn:
                var done = await WriteAsync<TxnResponse>(new InternalRaftRequest { Txn = KvMessages.Of(txn) });
                return done.Ok ? KvMessages.Of(done.Value) : done.Error;
            case KvRequest.Revoke revoke:
                var revoked = await WriteAsync<LeaseRevokeResponse>(new InternalRaftRequest { LeaseRevoke = new LeaseRevokeRequest { ID = revoke.Lease } });
                return revoked.Ok ? new KvAnswer.Revoke { Revision = 0 } : revoked.Error;
            default:
                throw new ArgumentException($"nobody knows how to ask {request}");
        }

        Task<Outcome<T>> WriteAsync<T>(InternalRaftRequest write)
            where T : class => ProposeAsync<T>(node, write, user, world.Setup.Plan.Calls);
    }

    private static async Task<Outcome<KvAnswer>> RangeAsync(KvNode node, KvRequest.Range range, SimWorld world, string user)
    {
        StoreRoot root;
        if (range.Serializable)
        {
            root = node.PublishedState.Current;
        }
        else
        {
            if (!LearnerRule.Allows(node.Status.Raft, world.Setup.Plan.Calls))
            {
                return KvError.NotSupportedForLearner;
            }

            var gate = await world.ReadFrom(node);
            if (!gate.Ok)
            {
                return gate.Error;
            }

            root = gate.Value;
        }

        var asked = KvMessages.Of(range);
        var error = root.Auth.FindAccess(CallerOf(root.Auth, user), out var access);
        if (error != KvError.None || !access.CanRead(asked.Key.Span, asked.RangeEnd.Span))
        {
            return error != KvError.None ? error : KvError.PermissionDenied;
        }

        var found = root.Kv.Range(KvMapper.QueryOf(asked));
        return found.Ok ? KvMessages.Of(found.Value) : found.Error;
    }
}
