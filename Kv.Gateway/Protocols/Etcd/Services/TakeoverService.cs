using Grpc.Core;
using Kv.Actors.Node;
using Kv.Actors.Protos.Internal;
using Kv.Actors.State;
using Kv.Gateway.Auth;
using Kv.Gateway.Config;
using Kv.Gateway.EtcdClient;
using Kv.Gateway.Protos.Kvactorspb;

namespace Kv.Gateway.Services;

/// <summary>kvactorspb.Takeover: reports the progress of a takeover from etcd, and switches over. Any member serves it.</summary>
internal sealed class TakeoverService(KvNode node, RequestAuthorizer authorizer, TakeoverOptions? options) : Protos.Kvactorspb.Takeover.TakeoverBase
{
    /// <summary>
    /// The other cluster's revision. It is cached because anyone may request the status while auth is off, and each lookup costs a connection and a login
    /// there.
    /// </summary>
    private readonly CachedResult<(long Revision, string Failure)> _source = new(
        () => options is null ? Task.FromResult((0L, "")) : FindRevisionAsync(options), TimeSpan.FromSeconds(1), TimeProvider.System);

    /// <inheritdoc/>
    public override async Task<TakeoverStatusResponse> Status(TakeoverStatusRequest request, ServerCallContext context)
    {
        await authorizer.RequireUserAsync(context).ConfigureAwait(false);
        var (source, failure) = node.PublishedState.Current.Takeover.IsActive
            ? await _source.GetAsync().WaitAsync(context.CancellationToken).ConfigureAwait(false)
            : (0, "");
        var root = node.PublishedState.Current;                // read after the other cluster's revision: changes copied meanwhile do not count as behind
        var status = new TakeoverStatusResponse
        {
            Header = node.Status.Header(root.Kv.CurrentRevision),
            Phase = root.Takeover.Phase.ToString().ToLowerInvariant(),
            Failure = failure.Length > 0 ? failure : root.Takeover.Failure ?? "",
        };
        if (source > 0)
        {
            source = Math.Max(source, root.Kv.CurrentRevision);                                // the source has every revision that this cluster has
            (status.SourceRevision, status.Behind) = (source, source - root.Kv.CurrentRevision);
        }

        return status;
    }

    /// <inheritdoc/>
    public override async Task<TakeoverSwitchResponse> Switch(TakeoverSwitchRequest request, ServerCallContext context)
    {
        var root = await authorizer.RequireAdminAsync(context, linearizable: true).ConfigureAwait(false);
        if (root.Takeover.Phase != TakeoverPhase.Done)
        {
            await authorizer.ProposeAsync<EmptyResponse>(
                new InternalRaftRequest { Takeover = new TakeoverStep { Switch = new TakeoverSwitch() } }, context).ConfigureAwait(false);
            do
            {
                root = node.PublishedState.Current;
                root = root.Takeover.IsSwitching
                    ? await node.PublishedState.WaitForAsync(root.AppliedIndex + 1).AsTask().WaitAsync(context.CancellationToken).ConfigureAwait(false)
                    : root;
            }
            while (root.Takeover.IsSwitching);
        }

        return root.Takeover.Phase == TakeoverPhase.Done
            ? new TakeoverSwitchResponse { Header = node.Status.Header(root.Kv.CurrentRevision) }
            : throw new RpcException(new Status(StatusCode.FailedPrecondition, $"kvactors: the other etcd remains the writer: {root.Takeover.Failure}"));
    }

    /// <summary>Asks the other cluster for its revision.</summary>
    private static async Task<(long Revision, string Failure)> FindRevisionAsync(TakeoverOptions options)
    {
        var failure = "";
        foreach (var endpoint in options.Endpoints)
        {
            try
            {
                using var source = await EtcdSource.ConnectAsync(options, endpoint, TimeProvider.System).ConfigureAwait(false);
                return ((await source.HeadAsync().ConfigureAwait(false)).Revision, "");
            }
            catch (Exception broken) when (broken is RpcException or IOException)
            {
                failure = $"{endpoint} does not answer: {(broken as RpcException)?.Status.Detail ?? broken.Message}";
            }
        }

        return (0, failure);
    }
}
