using Google.Protobuf;
using Grpc.Core;
using Kv.Actors.Apply;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.V3Electionpb;
using Kv.Actors.Watch;
using Kv.Gateway.Concurrency;
using Kv.Gateway.Grpc;

namespace Kv.Gateway.Services;

/// <summary>v3electionpb.Election: elections among clients. Candidates wait in one queue with those of etcd's client libraries.</summary>
public sealed class ElectionService(KvNode node, LockWaiter waiter, CancellationToken stopping) : Protos.V3Electionpb.Election.ElectionBase
{
    private const string NotLeader = "election: not leader", NoLeader = "election: no leader", NoLeaderKey = "\"leader\" field must be provided";

    /// <summary>Returns when the lease is the leader. <c>rev</c> is a fencing token: every later leader has a higher value.</summary>
    public override async Task<CampaignResponse> Campaign(CampaignRequest request, ServerCallContext context)
    {
        var (owner, header, _) = await waiter.OwnAsync(request.Name, request.Lease, request.Value, NotLeader, context).ConfigureAwait(false);
        return new CampaignResponse
        {
            Header = header,
            Leader = new LeaderKey { Name = request.Name, Key = owner.Key, Rev = owner.Revision, Lease = owner.Lease },
        };
    }

    /// <inheritdoc/>
    public override async Task<ProclaimResponse> Proclaim(ProclaimRequest request, ServerCallContext context)
    {
        var leader = request.Leader ?? throw LockWaiter.Error(NoLeaderKey);
        var proclaimed = await waiter.TxnAsync(Contender.Proclaim(leader.Key, leader.Rev, leader.Lease, request.Value), context).ConfigureAwait(false);
        return proclaimed.Succeeded ? new ProclaimResponse { Header = proclaimed.Header } : throw LockWaiter.Error(NotLeader);
    }

    /// <inheritdoc/>
    public override async Task<ResignResponse> Resign(ResignRequest request, ServerCallContext context)
    {
        var leader = request.Leader ?? throw LockWaiter.Error(NoLeaderKey);
        return new ResignResponse { Header = (await waiter.TxnAsync(Contender.Leave(leader.Key, leader.Rev), context).ConfigureAwait(false)).Header };
    }

    /// <inheritdoc/>
    public override async Task<LeaderResponse> Leader(LeaderRequest request, ServerCallContext context)
    {
        var leader = await FindAsync(request.Name, context).ConfigureAwait(false);
        return leader.Kv is not null ? leader : throw LockWaiter.Error(NoLeader);
    }

    /// <summary>Streams the leader, its proclamations, and each later leader. Sends nothing while there is no leader.</summary>
    public override async Task Observe(LeaderRequest request, IServerStreamWriter<LeaderResponse> responseStream, ServerCallContext context)
    {
        using var over = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken, stopping);
        try
        {
            while (true)
            {
                var leader = await FindAsync(request.Name, context).ConfigureAwait(false);
                if (leader.Kv is not null)
                {
                    await responseStream.WriteAsync(leader).ConfigureAwait(false);
                }

                await FollowAsync(request.Name, leader, responseStream, context, over.Token).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            throw ErrorMap.Exception(KvError.Stopped);
        }
    }

    /// <summary>The leader, without a key-value if there is none.</summary>
    private async Task<LeaderResponse> FindAsync(ByteString name, ServerCallContext context)
    {
        var found = await waiter.TxnAsync(
            new TxnRequest { Success = { new RequestOp { RequestRange = Contender.OwnerOf(name) } } }, context).ConfigureAwait(false);
        return new LeaderResponse { Header = found.Header, Kv = found.Responses[0].ResponseRange.Kvs.FirstOrDefault() };
    }

    /// <summary>Streams the leader's proclamations until its key is deleted. If there is no leader, follows the next candidate.</summary>
    private async Task FollowAsync(
        ByteString name, LeaderResponse leader, IServerStreamWriter<LeaderResponse> responses, ServerCallContext context, CancellationToken over)
    {
        var gone = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var observed = new ObservedLeader(leader.Kv?.Key.ToByteArray());
        var watch = await node.OpenWatchAsync(async batch =>
        {
            foreach (var response in batch.Responses)
            {
                if (response.Kind == WatchResponseKind.Refused)
                {
                    gone.TrySetException(LockWaiter.Refusal(response.CancelReason));       // a retry would be refused too
                }

                for (var i = 0; i < response.Count; i++)
                {
                    var change = response[i].Batch[response[i].Index];
                    if (observed.IsProclamation(change))
                    {
                        await responses.WriteAsync(
                            new LeaderResponse { Header = node.Status.Header(change.ModRevision), Kv = KvMapper.ToKeyValue(change) },
                            over).ConfigureAwait(false);
                    }
                }

                if (observed.IsGone || response.IsCanceled)    // cancelled: compacted, so the leader has to be looked up again
                {
                    gone.TrySetResult();
                }
            }
        }).ConfigureAwait(false);
        try
        {
            var all = Contender.OwnerOf(name);
            var spec = new WatchSpec { Range = KvMapper.RangeOf(all.Key, all.RangeEnd), StartRevision = leader.Header.Revision + 1 };
            await watch.CreateAsync(await waiter.SignAsync(spec, context).ConfigureAwait(false)).ConfigureAwait(false);
            var first = await Task.WhenAny(gone.Task, watch.Ended).WaitAsync(over).ConfigureAwait(false);
            await first.ConfigureAwait(false);                 // throws if a write failed or the watcher was refused
        }
        finally
        {
            await watch.CloseAsync().ConfigureAwait(false);
        }
    }
}
