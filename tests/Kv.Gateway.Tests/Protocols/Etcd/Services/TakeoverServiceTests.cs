using Grpc.Core;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Protos.Kvactorspb;
using Xunit;
using static Kv.Gateway.Tests.Services.NodeHost;

namespace Kv.Gateway.Tests.Services;

/// <summary>Tests what anonymous clients may do while a cluster copies another and has no users yet.</summary>
public sealed class TakeoverServiceTests(NodeHost node) : IClassFixture<NodeHost>
{
    private const string Copying = "kvactors: the data of the etcd that this cluster takes over from are still being copied";

    [Fact]
    public async Task Administrative_calls_are_refused_while_data_is_copied()
    {
        Assert.Equal(KvError.None, await node.Node.Takeover.BeginAsync(77));
        var takeover = new Protos.Kvactorspb.Takeover.TakeoverClient(node.Channel);
        using var snapshot = node.Maintenance.Snapshot(new SnapshotRequest());
        var refused = await Assert.ThrowsAsync<RpcException>(() => snapshot.ResponseStream.MoveNext(CancellationToken.None).WaitAsync(ServiceHost.Patience));
        Assert.Equal((StatusCode.Unavailable, Copying), (refused.StatusCode, refused.Status.Detail));
        await FailsAsync(StatusCode.Unavailable, Copying, takeover.SwitchAsync(new TakeoverSwitchRequest()));
        await FailsAsync(StatusCode.Unavailable, Copying, node.Cluster.MemberAddAsync(new MemberAddRequest { PeerURLs = { "http://127.0.0.1:1" } }));
        foreach (var action in (AlarmRequest.Types.AlarmAction[])[AlarmRequest.Types.AlarmAction.Activate, AlarmRequest.Types.AlarmAction.Deactivate])
        {
            await FailsAsync(
                StatusCode.Unavailable, Copying, node.Maintenance.AlarmAsync(new AlarmRequest { Action = action, Alarm = AlarmType.Corrupt, MemberID = 1 }));
        }

        // Status calls still work.
        Assert.Equal("copying", (await takeover.StatusAsync(new TakeoverStatusRequest())).Phase);
        Assert.Empty((await node.Maintenance.StatusAsync(new StatusRequest())).Errors);
        Assert.Empty((await node.Maintenance.AlarmAsync(new AlarmRequest())).Alarms);
        Assert.Single((await node.Cluster.MemberListAsync(new MemberListRequest { Linearizable = true })).Members);
        Assert.Equal(200, (await node.GetAsync("/livez")).Http);
    }
}
