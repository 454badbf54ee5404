using Grpc.Core;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.V3Lockpb;

namespace Kv.Gateway.Services;

/// <summary>v3lockpb.Lock: locks bound to a lease. Callers wait in one queue with those of etcd's client libraries.</summary>
public sealed class LockService(LockWaiter waiter, KvService kv) : Protos.V3Lockpb.Lock.LockBase
{
    private const string Expired = "mutex: session is expired";

    /// <summary>Returns when the lease holds the lock. The header's revision is a fencing token: it is higher than that of any earlier holder.</summary>
    public override async Task<LockResponse> Lock(LockRequest request, ServerCallContext context)
    {
        var (owner, _, header) = await waiter.OwnAsync(request.Name, request.Lease, value: null, Expired, context).ConfigureAwait(false);
        return new LockResponse { Header = header, Key = owner.Key };
    }

    /// <inheritdoc/>
    public override async Task<UnlockResponse> Unlock(UnlockRequest request, ServerCallContext context)
    {
        try
        {
            var deleted = await kv.DeleteRange(new DeleteRangeRequest { Key = request.Key }, context).ConfigureAwait(false);
            return new UnlockResponse { Header = deleted.Header };
        }
        catch (RpcException refused)
        {
            throw LockWaiter.Error(refused);
        }
    }
}
