using Google.Protobuf;
using Kv.Actors.Lease;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Peers;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Replication;

namespace Kv.Actors.Requests;

/// <summary>Forwards lease calls to the leader, and answers forwarded calls while this member is the leader.</summary>
internal sealed class LeaseForwarder(Func<PeerRpc, ReadOnlyMemory<byte>, Task<PeerReply>> askLeader)
{
    private static readonly TimeSpan _applyTimeout = TimeSpan.FromSeconds(1);

    /// <summary>Registers the handlers of forwarded lease calls.</summary>
    public static void ServeTo(PeerRpcHandlers handlers, LeaseClient leases, MemberState member, TimeProvider clock)
    {
        handlers.Serve(PeerRpc.KeepAlive, async body =>
        {
            if (!member.Status.Raft.IsLeader)
            {
                return new PeerReply(KvError.NotLeader, default);
            }

            var id = LeaseKeepAliveRequest.Parser.ParseFrom(body.Span).ID;
            var kept = await leases.KeepAliveAsLeaderAsync(new LeaseId(id)).ConfigureAwait(false);
            // "not primary", not "stopped": the caller then asks the next leader.
            var error = kept.Error == KvError.Stopped ? KvError.NotPrimaryLessor : kept.Error;
            return Reply(error, new LeaseKeepAliveResponse { ID = id, TTL = kept.TtlSeconds });
        });
        handlers.Serve(PeerRpc.TimeToLive, async body =>
        {
            if (!member.Status.Raft.IsLeader)
            {
                return new PeerReply(KvError.NotLeader, default);
            }

            var request = LeaseTimeToLiveRequest.Parser.ParseFrom(body.Span);
            if (!await IsUpToDateAsync(member, clock).ConfigureAwait(false))
            {
                return new PeerReply(KvError.TimeoutWaitAppliedIndex, default);
            }

            var lease = await leases.TimeToLiveAsLeaderAsync(new LeaseId(request.ID), request.Keys).ConfigureAwait(false);
            var response = new LeaseTimeToLiveResponse { ID = request.ID };
            if (lease.Ok)
            {
                (response.TTL, response.GrantedTTL) = (lease.Value.RemainingSeconds, lease.Value.GrantedSeconds);
                response.Keys.AddRange(lease.Value.Keys.Select(static key => UnsafeByteOperations.UnsafeWrap(key)));
            }

            return Reply(lease.Error, response);
        });
    }

    /// <summary>Renews a lease on the leader.</summary>
    public async Task<KeepAliveReply> KeepAliveAsync(LeaseId lease)
    {
        var reply = await askLeader(PeerRpc.KeepAlive, new LeaseKeepAliveRequest { ID = lease.Value }.ToByteArray()).ConfigureAwait(false);
        return reply.Error == KvError.None
            ? new KeepAliveReply(KvError.None, LeaseKeepAliveResponse.Parser.ParseFrom(reply.Body.Span).TTL)
            : new KeepAliveReply(reply.Error, 0);
    }

    /// <summary>Returns a lease's remaining time on the leader, without its keys. Only earlier releases ask for those.</summary>
    public async Task<Outcome<LeaseTime>> TimeToLiveAsync(LeaseId lease)
    {
        var reply = await askLeader(PeerRpc.TimeToLive, new LeaseTimeToLiveRequest { ID = lease.Value }.ToByteArray()).ConfigureAwait(false);
        if (reply.Error != KvError.None)
        {
            return reply.Error;
        }

        var response = LeaseTimeToLiveResponse.Parser.ParseFrom(reply.Body.Span);
        return new LeaseTime(response.TTL, response.GrantedTTL, Keys: []);
    }

    /// <summary>
    /// Another member may have applied a grant before this one: everything committed is applied first (docs/reference/semantics/lease.md §4).
    /// </summary>
    private static async Task<bool> IsUpToDateAsync(MemberState member, TimeProvider clock)
    {
        try
        {
            await member.PublishedState.WaitForAsync(member.Status.CommitIndex).AsTask().WaitAsync(_applyTimeout, clock).ConfigureAwait(false);
            return true;
        }
        catch (TimeoutException)
        {
            return false;
        }
    }

    private static PeerReply Reply(KvError error, IMessage body) => new(error, error == KvError.None ? body.ToByteArray() : default);
}
