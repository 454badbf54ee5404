using Google.Protobuf;
using Grpc.Core;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Watch;
using Kv.Gateway.Auth;
using Kv.Gateway.Concurrency;
using Kv.Gateway.Grpc;

namespace Kv.Gateway.Services;

/// <summary>Executes the transactions of a <see cref="Contender"/> on behalf of the calling client.</summary>
/// <remarks>
/// All requests go through the KV and lease services with the caller's context, so their checks apply. Their errors, except deadlines, become UNKNOWN with the
/// same text. That matches etcd, whose lock and election services use an in-process client. RESOURCE_EXHAUSTED reports a limit that etcd does not have: too
/// many watches of long keys.
/// </remarks>
public sealed class LockWaiter(KvNode node, KvService kv, LeaseService leases, RequestAuthorizer authorizer, CancellationToken stopping)
{
    /// <summary>TTL in seconds of a lease that is granted for a caller who named none; it is not kept alive.</summary>
    private const long DefaultTtlSeconds = 60;

    /// <summary>Enters the queue under a name and waits until the lease owns it.</summary>
    /// <param name="name">Name of the lock or election.</param>
    /// <param name="lease">The caller's lease; 0 to grant a new lease.</param>
    /// <param name="value">The key's value; null keeps an existing value, or writes an empty value.</param>
    /// <param name="gone">The error text if the lease expires or the key is deleted during the wait.</param>
    /// <param name="call">The call. If it is cancelled before it becomes the owner, its key is deleted.</param>
    /// <returns>The owner, and the headers of the responses that entered it into the queue and confirmed its ownership.</returns>
    internal async Task<(Contender Owner, ResponseHeader Entered, ResponseHeader Owned)> OwnAsync(
        ByteString name, long lease, ByteString? value, string gone, ServerCallContext call)
    {
        var contender = new Contender(name, lease != 0 ? lease : await GrantAsync(call).ConfigureAwait(false));
        var entered = await TxnAsync(contender.Enter(value ?? ByteString.Empty), call).ConfigureAwait(false);
        var isOwner = contender.Entered(entered, out var found);
        if (!contender.IsNew && node.PublishedState.Current is var root && root.LeaseKeys.IsInherited(new LeaseId(contender.Lease))
            && contender.Revision <= root.ContinuedAt)
        {
            throw Error(ErrorMap.Text(KvError.LeaseNotFound));         // the key's revision is the token, and lost holders may have had higher ones
        }

        using var over = CancellationTokenSource.CreateLinkedTokenSource(call.CancellationToken, stopping);
        try
        {
            if (found is not null && value is not null && found != value && !(await TxnAsync(contender.Proclaim(value), call).ConfigureAwait(false)).Succeeded)
            {
                throw Error(gone);
            }

            var header = isOwner ? entered.Header : await UntilOwnerAsync(contender, gone, call, over.Token).ConfigureAwait(false);
            if (!isOwner || contender.IsNew)
            {
                over.Token.ThrowIfCancellationRequested();     // the caller has disconnected
            }

            return (contender, entered.Header, header);
        }
        catch (Exception failure)
        {
            // The caller was not told that it owns, so its key is removed: it would block the queue for as long as the lease lives.
            await Task.WhenAny(TxnAsync(contender.Leave(), call)).ConfigureAwait(false);
            if (failure is OperationCanceledException && stopping.IsCancellationRequested)
            {
                throw ErrorMap.Exception(KvError.Stopped);
            }

            throw;
        }
    }

    /// <summary>Executes a transaction on behalf of the caller.</summary>
    internal async Task<TxnResponse> TxnAsync(TxnRequest request, ServerCallContext call)
    {
        try
        {
            return await kv.Txn(request, call).ConfigureAwait(false);
        }
        catch (RpcException refused)
        {
            throw Error(refused);
        }
    }

    /// <summary>Adds the caller's user to a watcher, so that the watch ends when the user may no longer read the keys.</summary>
    internal async Task<WatchSpec> SignAsync(WatchSpec spec, ServerCallContext call)
    {
        var signed = await authorizer.SignAsync(spec, call).ConfigureAwait(false);
        return signed.Ok ? signed.Value : throw Error(ErrorMap.Text(signed.Error));
    }

    /// <summary>UNKNOWN with a text.</summary>
    internal static RpcException Error(string text) => new(new Status(StatusCode.Unknown, text));

    /// <summary>Converts the error of a call made on the caller's behalf to the error that the caller gets.</summary>
    internal static RpcException Error(RpcException refused) => refused.StatusCode == StatusCode.DeadlineExceeded ? refused : Error(refused.Status.Detail);

    /// <summary>The error of a watcher that was refused.</summary>
    /// <param name="reason">Its <c>cancel_reason</c>.</param>
    internal static RpcException Refusal(string reason)
    {
        var text = reason.Split(" desc = ")[^1];
        return reason == WatchStreamCore.LongKeysReason ? new(new Status(StatusCode.ResourceExhausted, text)) : Error(text);
    }

    private async Task<ResponseHeader> UntilOwnerAsync(Contender contender, string gone, ServerCallContext call, CancellationToken over)
    {
        while (true)
        {
            var check = await TxnAsync(contender.Check(), call).ConfigureAwait(false);
            switch (Contender.StandingOf(check, out var before))
            {
                case Standing.Owner:
                    return check.Header;
                case Standing.Gone:
                    throw Error(gone);
                default:
                    await UntilDeletedAsync([before!, contender.Key], check.Header.Revision + 1, call, over).ConfigureAwait(false);
                    break;
            }
        }
    }

    /// <summary>
    /// Waits until one of the keys is deleted at or after a revision. May return early, so the caller must check again. Fails if a key cannot be watched.
    /// </summary>
    private async Task UntilDeletedAsync(ByteString[] keys, long revision, ServerCallContext call, CancellationToken over)
    {
        var deleted = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var watch = await node.OpenWatchAsync(batch =>
        {
            foreach (var response in batch.Responses)
            {
                if (response.Kind == WatchResponseKind.Refused)
                {
                    deleted.TrySetException(Refusal(response.CancelReason));               // a retry would be refused again, in a tight loop
                }
                else if (response.Kind != WatchResponseKind.Created)
                {
                    deleted.TrySetResult();
                }
            }

            return Task.CompletedTask;
        }).ConfigureAwait(false);
        try
        {
            foreach (var key in keys)
            {
                var spec = new WatchSpec { Range = new KeyRange(key.ToByteArray(), null), StartRevision = revision, Filters = WatchFilters.NoPut };
                await watch.CreateAsync(await SignAsync(spec, call).ConfigureAwait(false)).ConfigureAwait(false);
            }

            var first = await Task.WhenAny(deleted.Task, watch.Ended).WaitAsync(over).ConfigureAwait(false);
            await first.ConfigureAwait(false);
        }
        finally
        {
            await watch.CloseAsync().ConfigureAwait(false);
        }
    }

    private async Task<long> GrantAsync(ServerCallContext call)
    {
        try
        {
            return (await leases.LeaseGrant(new LeaseGrantRequest { TTL = DefaultTtlSeconds }, call).ConfigureAwait(false)).ID;
        }
        catch (RpcException refused)
        {
            throw Error(refused);
        }
    }
}
