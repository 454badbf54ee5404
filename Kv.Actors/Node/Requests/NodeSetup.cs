using Akka.Actor;
using Kv.Actors.Apply;
using Kv.Actors.Auth;
using Kv.Actors.Bootstrap;
using Kv.Actors.Lease;
using Kv.Actors.Membership;
using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Peers;
using Kv.Actors.Remoting;
using Kv.Actors.Replication;
using Kv.Actors.Settings;
using Kv.Persistence.Objects;

namespace Kv.Actors.Requests;

/// <summary>The settings, state and services that a member's actors, requests and features share.</summary>
/// <param name="Settings">Limits and everything else that is configured.</param>
/// <param name="Shared">Clock, executor and metrics.</param>
/// <param name="Host">The disk, clock, network and threads.</param>
internal sealed record NodeSetup(KvSettings Settings, MemberState Member, SharedServices Shared, HostServices Host)
{
    private readonly Lock _identityGate = new();
    private MemberIdentity? _storedIdentity;

    /// <summary>The identity of this member at its start.</summary>
    public required MemberIdentity Identity { get; init; }

    /// <summary>This member's incarnation, and the known incarnations of the other members.</summary>
    public required IncarnationRecord Incarnations { get; init; }

    /// <summary>Persists newer records of incarnations.</summary>
    public required IncarnationFile IncarnationFile { get; init; }

    /// <summary>The state machine, which is empty until the log is replayed.</summary>
    public required StateMachine Machine { get; init; }

    /// <summary>Replicates requests.</summary>
    public required Proposer Proposer { get; init; }

    /// <summary>The metrics and log lines of all limits.</summary>
    public required Refusals Refusals { get; init; }

    /// <summary>Shares the memory between the store and the clients.</summary>
    public required MemoryAccount Memory { get; init; }

    /// <summary>Tokens of users who logged in.</summary>
    public required SimpleTokens Tokens { get; init; }

    /// <summary>Keeps the leases' deadlines on the leader.</summary>
    public required SynchronizedLessor Lessor { get; init; }

    /// <summary>Measures how long the current write to the log has taken.</summary>
    public required DiskWait DiskWait { get; init; }

    /// <summary>Carries messages to other members.</summary>
    public required IPeerTransport Transport { get; init; }

    /// <summary>Whether the node's own actor system uses Akka.Remote, so that extensions on different members reach each other.</summary>
    public bool HasExtensionRemoting { get; init; }

    /// <summary>The bucket or directory of the continuous backup; null without one.</summary>
    public IObjectStore? BackupStore { get; init; }

    /// <summary>The handlers of other members' calls.</summary>
    public PeerRpcHandlers Handlers { get; } = new();

    /// <summary>Completes when all actors have started, or fails with the reason.</summary>
    public TaskCompletionSource<NodeActors> Started { get; } = Shared.Executor.Promise<NodeActors>();

    /// <summary>Completes with the reason when the node cannot continue.</summary>
    public TaskCompletionSource<NodeExitReason> Ended { get; } = Shared.Executor.Promise<NodeExitReason>();

    /// <summary>Changes the stored identity; it is durable when this returns. Thread-safe, and blocks.</summary>
    public void ChangeIdentity(Func<MemberIdentity, MemberIdentity> change)
    {
        lock (_identityGate)
        {
            var changed = change(_storedIdentity ?? Identity);
            IdentityFile.Write(Host.Disk, Settings.DataDir, changed);
            _storedIdentity = changed;
        }
    }

    /// <summary>Asks an actor, with the request timeout.</summary>
    /// <param name="question">Creates the message from the promise that receives the answer.</param>
    /// <exception cref="TimeoutException">The actor is too busy to answer, or has stopped.</exception>
    public Task<T> AskAsync<T>(IActorRef actor, Func<TaskCompletionSource<T>, object> question, CancellationToken cancel = default)
    {
        var answer = Shared.Executor.Promise<T>();
        actor.Tell(question(answer), ActorRefs.NoSender);
        return answer.Task.WaitAsync(Settings.RequestTimeout, Shared.Clock, cancel);
    }

    /// <summary>Returns the function that sends a call to the current leader and returns its answer.</summary>
    public Func<PeerRpc, ReadOnlyMemory<byte>, Task<PeerReply>> AskLeader(NodeActors actors) => (call, body) => CallAsync(actors, default, call, body);

    /// <summary>Sends a call to a member, and returns its answer or a timeout.</summary>
    public Task<PeerReply> CallAsync(NodeActors actors, NodeId member, PeerRpc call, ReadOnlyMemory<byte> body = default)
    {
        var reply = Shared.Executor.Promise<PeerReply>();
        actors.Peers.Tell(new PeerCommand.Call(member, call, body, reply), ActorRefs.NoSender);
        return reply.Task;
    }
}

/// <summary>The core actors of a node.</summary>
internal sealed record NodeActors(IActorRef Raft, IActorRef Store, IActorRef Lessor, IActorRef WatchHub, IActorRef Peers);
