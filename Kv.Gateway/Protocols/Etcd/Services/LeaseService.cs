using Grpc.Core;
using Kv.Actors.Auth;
using Kv.Actors.Lease;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Gateway.Auth;
using Kv.Gateway.Grpc;

namespace Kv.Gateway.Services;

/// <summary>
/// Implements etcdserverpb.Lease: authorizes requests, proposes grants and revocations, and asks the leader for renewals and remaining times.
/// </summary>
public sealed class LeaseService(KvNode node, RequestAuthorizer authorizer, LeaderLossMonitor leader, CancellationToken stopping)
    : Protos.Etcdserverpb.Lease.LeaseBase
{
    /// <summary>The memory for sorting a lease, and for its message.</summary>
    private const long ListedLeaseBytes = 96;

    /// <summary>A small part of the calls that a leader accepts: it has several followers, and they repeat a call that waits.</summary>
    private readonly RenewalPlaces _places = new(node.Settings.Peers.MaxCalls / 40);

    private readonly RenewalBatcher _batcher = new(node.RenewLeasesAsync);

    /// <inheritdoc/>
    public override Task<LeaseGrantResponse> LeaseGrant(LeaseGrantRequest request, ServerCallContext context)
    {
        if (request.TTL > Limits.MaxLeaseTtlSeconds)
        {
            return GrpcResults.Failed<LeaseGrantResponse>(KvError.LeaseTTLTooLarge);
        }

        if (request.ID == 0)
        {
            request.ID = node.Leases.NextId().Value;
        }

        return authorizer.ProposeAsync<LeaseGrantResponse>(new InternalRaftRequest { LeaseGrant = request }, context);
    }

    /// <inheritdoc/>
    public override Task<LeaseRevokeResponse> LeaseRevoke(LeaseRevokeRequest request, ServerCallContext context) =>
        authorizer.ProposeAsync<LeaseRevokeResponse>(new InternalRaftRequest { LeaseRevoke = request }, context);

    /// <inheritdoc/>
    public override async Task LeaseKeepAlive(
        IAsyncStreamReader<LeaseKeepAliveRequest> requestStream,
        IServerStreamWriter<LeaseKeepAliveResponse> responseStream,
        ServerCallContext context)
    {
        var leaderLost = leader.LostFor(context);
        using var over = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken, stopping, leaderLost);
        var renewals = new KeepAliveStream(
            id => RenewAsync(id, context), id => TryRenewInBatchAsync(id, context), responseStream, _places, TimeProvider.System);
        try
        {
            await renewals.RunAsync(requestStream, over).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested || leaderLost.IsCancellationRequested)
        {
            throw ErrorMap.Exception(leaderLost.IsCancellationRequested ? KvError.NoLeader : KvError.Stopped);
        }
    }

    /// <inheritdoc/>
    public override async Task<LeaseTimeToLiveResponse> LeaseTimeToLive(LeaseTimeToLiveRequest request, ServerCallContext context)
    {
        await authorizer.RequireUserAsync(context).ConfigureAwait(false);
        if (request.Keys)
        {
            await CheckKeysAsync(
                context, new LeaseId(request.ID), static (access, leases, lease) => access.CanReadAll(leases.KeysOf(lease))).ConfigureAwait(false);
        }

        var lease = await node.Leases.TimeToLiveAsync(new LeaseId(request.ID), request.Keys).ConfigureAwait(false);
        if (lease.Error is not (KvError.None or KvError.LeaseNotFound))
        {
            throw ErrorMap.Exception(lease.Error);
        }

        var root = node.PublishedState.Current;
        if (lease.Value is { Keys.Count: > 0 })
        {
            // The keys came from the leader, which may be ahead of this member, so permissions are checked after a linearizable read.
            root = (await authorizer.FindRootAsync(context, linearizable: true).ConfigureAwait(false)).OrThrow();
            var error = authorizer.FindAccess(context, root.Auth, out var access);
            if (error != KvError.None || !(access.IsUnlimited || access.CanReadAll(lease.Value.Keys)))
            {
                throw ErrorMap.Exception(error != KvError.None ? error : KvError.PermissionDenied);
            }
        }

        var response = new LeaseTimeToLiveResponse { Header = node.Status.Header(root.Kv.CurrentRevision), ID = request.ID, TTL = -1 };
        if (!lease.Ok)
        {
            return response;
        }

        var keys = lease.Value.Keys;
        response.TTL = lease.Value.RemainingSeconds;
        response.GrantedTTL = lease.Value.GrantedSeconds;
        return await authorizer.ListInTurnAsync(context, root, keys.Count, (long)keys.Count * LeaseKeysMarshaller.KeyBytes, AddKeys).ConfigureAwait(false);

        ValueTask<LeaseTimeToLiveResponse> AddKeys()
        {
            response.Keys.Capacity = keys.Count;
            response.Keys.AddRange(keys.Select(static key => Google.Protobuf.UnsafeByteOperations.UnsafeWrap(key)));
            return ValueTask.FromResult(response);
        }
    }

    /// <inheritdoc/>
    public override async Task<LeaseLeasesResponse> LeaseLeases(LeaseLeasesRequest request, ServerCallContext context)
    {
        await CheckKeysAsync(
            context, LeaseId.None, static (access, leases, _) => access.IsUnlimited || leases.AllKeys.All(access.CanReadAll)).ConfigureAwait(false);
        var root = node.PublishedState.Current;
        var count = root.Leases.Count;
        return await authorizer.ListInTurnAsync(context, root, count, count * ListedLeaseBytes, ListLeasesAsync).ConfigureAwait(false);
    }

    private async ValueTask<LeaseLeasesResponse> ListLeasesAsync()
    {
        IReadOnlyList<LeaseId> leases;
        try
        {
            leases = await node.Leases.ByExpiryAsync().ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            throw ErrorMap.Exception(KvError.Timeout);
        }
        catch (OperationCanceledException)
        {
            throw ErrorMap.Exception(KvError.Stopped);
        }

        var response = new LeaseLeasesResponse { Header = node.Status.Header(node.PublishedState.Current.Kv.CurrentRevision) };
        response.Leases.AddRange(leases.Select(static id => new LeaseStatus { ID = id.Value }));
        return response;
    }

    /// <summary>
    /// Refuses a call whose user may not access the keys of a lease, or of all leases. It checks the local state on this thread, so a permitted call does not
    /// wait.
    /// </summary>
    private async ValueTask CheckKeysAsync(ServerCallContext context, LeaseId lease, Func<KeyAccess, LeaseTable, LeaseId, bool> isPermitted)
    {
        if (!node.PublishedState.Current.Auth.IsEnabled)
        {
            return;
        }

        var error = await CheckAsync(linearizable: false).ConfigureAwait(false);
        if (error == KvError.PermissionDenied)
        {
            error = await CheckAsync(linearizable: true).ConfigureAwait(false);        // the local state may be stale
        }

        error.ThrowIfError();

        async ValueTask<KvError> CheckAsync(bool linearizable)
        {
            var root = (await authorizer.FindRootAsync(context, linearizable).ConfigureAwait(false)).OrThrow();
            var failure = authorizer.FindAccess(context, root.Auth, out var access);
            return failure == KvError.None && !isPermitted(access, node.Leases.Keys, lease) ? KvError.PermissionDenied : failure;
        }
    }

    private ValueTask CheckRenewalAsync(long id, ServerCallContext context) =>
        CheckKeysAsync(context, new LeaseId(id), static (access, leases, lease) => access.CanWriteAll(leases.KeysOf(lease)));

    private async ValueTask<LeaseKeepAliveResponse?> TryRenewInBatchAsync(long id, ServerCallContext context)
    {
        await CheckRenewalAsync(id, context).ConfigureAwait(false);
        var root = node.PublishedState.Current;
        if (root.Takeover.IsActive)
        {
            return null;
        }

        var revision = root.Kv.CurrentRevision;
        var renewed = await _batcher.AddAsync(new LeaseId(id)).ConfigureAwait(false);
        if (!renewed.TryGetValue(new LeaseId(id), out var ttlSeconds))
        {
            return null;
        }

        CountRenewal(context);
        return new LeaseKeepAliveResponse { Header = node.Status.Header(revision), ID = id, TTL = ttlSeconds };
    }

    private async ValueTask<LeaseKeepAliveResponse> RenewAsync(long id, ServerCallContext context)
    {
        await CheckRenewalAsync(id, context).ConfigureAwait(false);
        // The revision is read before the renewal, so it is never above the revision at renewal (docs/reference/semantics/lease.md §4).
        var header = node.Status.Header(node.PublishedState.Current.Kv.CurrentRevision);
        CountRenewal(context);
        var kept = await node.Leases.KeepAliveAsync(new LeaseId(id)).ConfigureAwait(false);
        kept.Error.ThrowIfError();
        node.Status.Stamp(header);                             // the renewal may have waited for an election
        return new LeaseKeepAliveResponse { Header = header, ID = id, TTL = kept.TtlSeconds };
    }

    private void CountRenewal(ServerCallContext context)
    {
        node.Metrics.ServedRequests.Add();
        if (node.PublishedState.Current is { Tenants.IsEmpty: false } root)
        {
            node.Gate.PassRenewal(root, authorizer.NoteUser(context, root));
        }
    }
}
