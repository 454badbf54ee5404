using Akka.Actor;
using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Replication;

namespace Kv.Actors.Requests;

/// <summary>Hands leadership from this member to another.</summary>
internal sealed class LeaderTransfer(NodeSetup setup, NodeActors actors)
{
    /// <summary>The voters with a leader priority, and an operator's choice of this member.</summary>
    public LeaderPreference Preference { get; } = new();

    private MonotonicTime Now => MonotonicTime.Now(setup.Shared.Clock);

    /// <summary>Registers the handlers of operators' transfers that other members pass on or have made.</summary>
    public void ServeTo(PeerRpcHandlers handlers)
    {
        handlers.Serve(PeerRpc.TransferLeader, async body => new PeerReply(
            setup.Member.Status.Raft.IsLeader
                ? await MoveAsync(new NodeId(MoveLeaderRequest.Parser.ParseFrom(body.Span).TargetID), CancellationToken.None).ConfigureAwait(false)
                : KvError.NotLeader,
            default));
        handlers.Serve(PeerRpc.KeepLeadership, _ =>
        {
            Preference.Hold(setup.Member.Status.Raft.Term, Now);
            return Task.FromResult<PeerReply>(default);
        });
    }

    /// <summary>Makes an operator's transfer, which leader priorities then respect.</summary>
    public async Task<KvError> MoveAsync(NodeId target, CancellationToken cancel)
    {
        var error = await TransferAsync(target, cancel).ConfigureAwait(false);
        if (error == KvError.None)
        {
            _ = setup.CallAsync(actors, target, PeerRpc.KeepLeadership);   // it arrives long before a new leader considers priorities
        }

        return error;
    }

    /// <summary>Transfers leadership to a voter, and waits until this member follows it.</summary>
    public async Task<KvError> TransferAsync(NodeId target, CancellationToken cancel)
    {
        var done = setup.Shared.Executor.Promise<KvError>();
        actors.Raft.Tell(new RaftCommand.TransferLeader(target.Value, done), ActorRefs.NoSender);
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

    /// <summary>Transfers leadership to the preferred voter, or else to the one that has been connected longest.</summary>
    /// <returns>False if this member does not lead or the transfer fails.</returns>
    public async Task<bool> TransferLeadershipOnShutdownAsync()
    {
        var member = setup.Member;
        if (!member.Status.Raft.IsLeader)
        {
            return false;
        }

        var voters = member.PublishedState.Current.Members.All.Where(static other => !other.IsLearner).Select(static other => other.Id);
        var preferred = Preference.FindBest(Now);
        var connectedPreferred = member.Connected.LongestConnected(voters.Where(voter => voter == preferred));
        if ((connectedPreferred ?? member.Connected.LongestConnected(voters)) is not { } successor)
        {
            return false;
        }

        using var timeout = new CancellationTokenSource(2 * setup.Settings.ElectionTimeout, setup.Shared.Clock);
        return await TransferAsync(successor, timeout.Token).ConfigureAwait(false) == KvError.None;
    }
}
