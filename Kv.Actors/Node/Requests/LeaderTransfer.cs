using Akka.Actor;
using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Replication;

namespace Kv.Actors.Requests;

/// <summary>Hands leadership from this member to another.</summary>
internal sealed class LeaderTransfer(NodeSetup setup, IActorRef raft)
{
    /// <summary>Registers the handler of transfers that other members pass on.</summary>
    public void ServeTo(PeerRpcHandlers handlers) => handlers.Serve(PeerRpc.TransferLeader, async body => new PeerReply(
        setup.Member.Status.Raft.IsLeader
            ? await TransferAsync(new NodeId(MoveLeaderRequest.Parser.ParseFrom(body.Span).TargetID), CancellationToken.None).ConfigureAwait(false)
            : KvError.NotLeader,
        default));

    /// <summary>Transfers leadership to a voter, and waits until this member follows it.</summary>
    public async Task<KvError> TransferAsync(NodeId target, CancellationToken cancel)
    {
        var done = setup.Shared.Executor.Promise<KvError>();
        raft.Tell(new RaftCommand.TransferLeader(target.Value, done), ActorRefs.NoSender);
        try
        {
            return await done.Task.WaitAsync(setup.Settings.RequestTimeout, setup.Shared.Clock, cancel).ConfigureAwait(false);
        }
        catch (Exception late) when (late is TimeoutException or OperationCanceledException)
        {
            done.TrySetResult(KvError.LeaderTransferTimeout);
            return KvError.LeaderTransferTimeout;
        }
    }

    /// <summary>Transfers leadership to the voter that has been connected longest; false if this member does not lead or the transfer fails.</summary>
    public async Task<bool> TransferLeadershipOnShutdownAsync()
    {
        var member = setup.Member;
        if (!member.Status.Raft.IsLeader)
        {
            return false;
        }

        var voters = member.PublishedState.Current.Members.All.Where(static other => !other.IsLearner).Select(static other => other.Id);
        if (member.Connected.LongestConnected(voters) is not { } successor)
        {
            return false;
        }

        using var timeout = new CancellationTokenSource(2 * setup.Settings.ElectionTimeout, setup.Shared.Clock);
        return await TransferAsync(successor, timeout.Token).ConfigureAwait(false) == KvError.None;
    }
}
