using Google.Protobuf.Collections;
using Grpc.Core;
using Kv.Actors.Apply;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Auth;
using Kv.Gateway.Config;
using Kv.Gateway.Grpc;

namespace Kv.Gateway.Services;

/// <summary>etcdserverpb.Cluster: lists, adds, updates, removes and promotes members. Response headers have no revision.</summary>
public sealed class ClusterService(KvNode node, RequestAuthorizer authorizer) : Protos.Etcdserverpb.Cluster.ClusterBase
{
    /// <summary>Timeout of the permission check when the cluster is too unhealthy for the change. It is short because etcdctl gives up after 5 s.</summary>
    private static readonly TimeSpan _unhealthyCheckTimeout = TimeSpan.FromSeconds(3);

    /// <inheritdoc/>
    public override async Task<MemberListResponse> MemberList(MemberListRequest request, ServerCallContext context)
    {
        var root = await authorizer.RequireUserAsync(context, request.Linearizable).ConfigureAwait(false);
        var response = new MemberListResponse { Header = node.Status.Header(0) };
        Fill(response.Members, root.Members);
        return response;
    }

    /// <inheritdoc/>
    public override async Task<MemberAddResponse> MemberAdd(MemberAddRequest request, ServerCallContext context)
    {
        await RequireAdminAsync(context, node.Membership.CheckAdd(request.IsLearner)).ConfigureAwait(false);
        var urls = Urls(request.PeerURLs);
        var (members, added) = await node.Membership.AddAsync(urls, request.IsLearner).ConfigureAwait(false);
        var set = members.OrThrow();
        var response = new MemberAddResponse { Header = node.Status.Header(0), Member = MemberMapper.ToMessage(set.Find(added)!) };
        Fill(response.Members, set);
        return response;
    }

    /// <inheritdoc/>
    public override async Task<MemberRemoveResponse> MemberRemove(MemberRemoveRequest request, ServerCallContext context)
    {
        await RequireAdminAsync(context, node.Membership.CheckRemove(new NodeId(request.ID))).ConfigureAwait(false);
        var set = (await node.Membership.RemoveAsync(new NodeId(request.ID)).ConfigureAwait(false)).OrThrow();
        var response = new MemberRemoveResponse { Header = node.Status.Header(0) };
        Fill(response.Members, set);
        return response;
    }

    /// <inheritdoc/>
    public override async Task<MemberUpdateResponse> MemberUpdate(MemberUpdateRequest request, ServerCallContext context)
    {
        await RequireAdminAsync(context).ConfigureAwait(false);
        var urls = Urls(request.PeerURLs);
        var set = (await node.Membership.UpdateAsync(new NodeId(request.ID), urls).ConfigureAwait(false)).OrThrow();
        var response = new MemberUpdateResponse { Header = node.Status.Header(0) };
        Fill(response.Members, set);
        return response;
    }

    /// <inheritdoc/>
    public override async Task<MemberPromoteResponse> MemberPromote(MemberPromoteRequest request, ServerCallContext context)
    {
        await RequireAdminAsync(context, node.Status.Raft.HasLeader ? KvError.None : KvError.NoLeader).ConfigureAwait(false);
        var promoted = await node.Membership.PromoteAsync(new NodeId(request.ID)).ConfigureAwait(false);
        if (!promoted.Ok)
        {
            node.Metrics.LearnerPromoteFailures.With(ErrorMap.Text(promoted.Error)).Add();
        }

        var set = promoted.OrThrow();
        node.Metrics.LearnerPromoteSuccesses.Add();
        var response = new MemberPromoteResponse { Header = node.Status.Header(0) };
        Fill(response.Members, set);
        return response;
    }

    /// <summary>
    /// Requires an administrator, after a linearizable read: a lagging member may not know yet that auth is enabled, or that a user has lost the root role.
    /// </summary>
    /// <param name="healthError">
    /// Why the cluster is too unhealthy for the change. Reported instead of a timeout, because a linearizable read fails without a quorum.
    /// </param>
    private async ValueTask RequireAdminAsync(ServerCallContext context, KvError healthError = KvError.None)
    {
        var check = authorizer.RequireAdminAsync(context, linearizable: true).AsTask();
        try
        {
            await (healthError == KvError.None ? check : check.WaitAsync(_unhealthyCheckTimeout)).ConfigureAwait(false);
        }
        catch (Exception none) when (healthError != KvError.None && none is TimeoutException or RpcException { StatusCode: StatusCode.Unavailable })
        {
            await authorizer.RequireAdminAsync(context).ConfigureAwait(false);
            throw ErrorMap.Exception(healthError);
        }
    }

    /// <summary>Validates peer URLs as etcd does when a member is added. Updates are validated too; etcd skips that and later crashes on a bad URL.</summary>
    private static List<string> Urls(RepeatedField<string> texts)
    {
        var urls = new List<string>(texts.Count);
        foreach (var text in texts)
        {
            if (KvUrl.TryParse(text, out var url) is not null || !url.IsConnectable)
            {
                throw ErrorMap.Exception(KvError.MemberBadURLs);
            }

            urls.Add(url.ToString());
        }

        return urls.Count > 0 ? urls : throw ErrorMap.Exception(KvError.MemberBadURLs);
    }

    private static void Fill(RepeatedField<Member> listed, MemberSet members) => listed.AddRange(MemberMapper.ToMessage(members));
}
