using Akka.Actor;
using Google.Protobuf;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Peers;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Raft;
using Kv.Actors.Replication;
using Kv.Actors.State;
using Kv.Persistence.Threading;

namespace Kv.Actors.Integrity;

/// <summary>Computes the hash of this member's keys and asks the others for theirs. Runs outside the actors, as each hash reads every record.</summary>
internal sealed class MemberHashes(IActorRef peers, MemberState state, BackgroundExecutor executor)
{
    private readonly Lock _gate = new();
    private Task _last = Task.CompletedTask;                   // the last hash that a client has requested

    /// <summary>Answers other members' requests for this member's hash.</summary>
    public void ServeTo(PeerRpcHandlers handlers)
    {
        handlers.Serve(PeerRpc.HashKv, async body =>
        {
            var (error, hash) = state.HasGivenUp
                ? (KvError.Stopped, default)
                : await TakeAsync(HashKVRequest.Parser.ParseFrom(body.Span).Revision).ConfigureAwait(false);
            return error != KvError.None ? new PeerReply(error, default) : new PeerReply(error, new HashKVResponse
            {
                Header = state.Status.Header(hash.CurrentRevision),
                Hash = hash.Hash.Hash,
                CompactRevision = hash.Hash.CompactRevision,
                HashRevision = hash.Hash.HashRevision,
            }.ToByteArray());
        });
        handlers.Serve(PeerRpc.HashSlice, async body =>
        {
            var ask = SliceHashRequest.Parser.ParseFrom(body.Span);
            var root = state.PublishedState.Current;
            if (state.HasGivenUp || state.Status.Raft is not { HasLeader: true } raft || raft.Term != ask.Term || root.Takeover.IsActive)
            {
                return new PeerReply(KvError.LeaderChanged, default);      // an isolated member may have the only copy of some writes
            }

            var slice = await executor.Run(
                "slice hash", () => root.Kv.Slice(new KeyRange(ask.Key.ToByteArray(), ask.RangeEnd.ToByteArray()), ask.Revision),
                CancellationToken.None).ConfigureAwait(false);
            return slice.Ok
                ? new PeerReply(KvError.None, new SliceHashResponse { Hash = slice.Value.Hash }.ToByteArray())
                : new PeerReply(slice.Error, default);
        });
    }

    /// <summary>Computes a hash for a client, after all hashes that were requested earlier.</summary>
    public Task<T> RunAsync<T>(Func<T> hash, CancellationToken cancel)
    {
        lock (_gate)
        {
            var next = RunAfterAsync(_last, hash, cancel);
            _last = next;
            return next;
        }
    }

    private async Task<T> RunAfterAsync<T>(Task before, Func<T> hash, CancellationToken cancel)
    {
        await before.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return await executor.Run("hash", hash, cancel).ConfigureAwait(false);
    }

    /// <summary>Computes this member's hash at a revision; 0 is the newest.</summary>
    public Task<(KvError Error, MemberHash Hash)> TakeAsync(long revision) => executor.Run(
        "hash",
        () => (state.PublishedState.FindHash(revision, out var hash, out var current), new MemberHash(state.Status.Self, hash, current)),
        CancellationToken.None);

    /// <summary>Asks the other members for their hashes, and returns each member's hash or error. Replicas are only compared by slices.</summary>
    public async Task<IReadOnlyList<(NodeId Member, KvError Error, MemberHash Hash)>> AskAsync(long revision)
    {
        var request = new HashKVRequest { Revision = revision }.ToByteArray();
        var others = state.PublishedState.Current.Members.WithoutReplicas.Where(member => member.Id != state.Status.Self);
        return await Task.WhenAll(others.Select(member => AskAsync(member.Id, request))).ConfigureAwait(false);
    }

    /// <summary>Tells a replica that its data differs, so that it stops. If the call is lost, the next comparison repeats it.</summary>
    public void StopReplica(NodeId replica) => _ = CallAsync(replica, PeerRpc.ReplicaDiffers, []);

    /// <summary>Asks a member for its hash of a slice; null if it runs an earlier release, lags behind, or has compacted the revision.</summary>
    public async Task<uint?> AskAsync(NodeId member, KeySlice slice)
    {
        var request = new SliceHashRequest
        {
            Key = ByteString.CopyFrom(slice.Range.Key),
            RangeEnd = ByteString.CopyFrom(slice.Range.End),
            Revision = slice.Revision,
            Term = state.Status.Raft.Term,
        };
        var reply = await CallAsync(member, PeerRpc.HashSlice, request.ToByteArray()).ConfigureAwait(false);
        return reply.Error == KvError.None ? SliceHashResponse.Parser.ParseFrom(reply.Body.Span).Hash : null;
    }

    private Task<PeerReply> CallAsync(NodeId member, PeerRpc call, byte[] request)
    {
        var promise = executor.Promise<PeerReply>();
        peers.Tell(new PeerCommand.Call(member, call, request, promise), ActorRefs.NoSender);
        return promise.Task;
    }

    private async Task<(NodeId Member, KvError Error, MemberHash Hash)> AskAsync(NodeId member, byte[] request)
    {
        var reply = await CallAsync(member, PeerRpc.HashKv, request).ConfigureAwait(false);
        if (reply.Error != KvError.None)
        {
            return (member, reply.Error, default);
        }

        var answer = HashKVResponse.Parser.ParseFrom(reply.Body.Span);
        return (member, KvError.None, new MemberHash(member, new KvHash(answer.Hash, answer.CompactRevision, answer.HashRevision), answer.Header.Revision));
    }
}
