using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Peers;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Raft;
using Kv.Actors.Watch;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;

namespace Kv.Actors.Tests.Node;

/// <summary>Tests calls at a leader that does not know yet of a write which a follower has committed and acknowledged.</summary>
public sealed class LaggingLeaderTests
{
    [Fact]
    public async Task The_leader_takes_a_followers_grants_and_cleared_alarms_into_account()
    {
        await using var cluster = await TestCluster.BootstrapAsync(names: ["a", "b", "c"]);
        var name = await cluster.LeaderAsync();
        var (leader, follower) = (cluster[name], cluster[cluster.Follower(name)]);

        var leases = await AfterAsync(() => follower.ProposeAsync<LeaseGrantResponse>(Grant(7, 60)), leader.Leases.ByExpiryAsync);
        Assert.Equal([new LeaseId(7)], leases);

        await leader.ProposeAsync<AlarmResponse>(NoSpace(AlarmRequest.Types.AlarmAction.Activate));
        var put = await AfterAsync(
            () => follower.ProposeAsync<AlarmResponse>(NoSpace(AlarmRequest.Types.AlarmAction.Deactivate)),
            () => leader.ProposeAsync<PutResponse>(Put("k", "1")));
        Assert.Equal(KvError.None, put.Error);

        await leader.ProposeAsync<AuthUserAddResponse>(new() { AuthUserAdd = new AuthUserAddRequest { Name = "root" } });
        await leader.ProposeAsync<AuthUserAddResponse>(new() { AuthUserAdd = new AuthUserAddRequest { Name = "reader" } });
        await leader.ProposeAsync<AuthUserGrantRoleResponse>(GrantRoot("root"));
        await leader.ProposeAsync<AuthEnableResponse>(new() { AuthEnable = new AuthEnableRequest() });
        var (spec, root) = (new WatchSpec { Range = KeyRange.All, User = "reader" }, new AuthCaller("root", leader.PublishedState.Current.Auth.Revision));
        Assert.Null(await AfterAsync(() => follower.ProposeAsync<AuthUserGrantRoleResponse>(GrantRoot("reader"), root), () => DenialAsync(leader, spec)));

        // Makes the write while acknowledgements are lost, and begins the call at the leader before they arrive again.
        async Task<T> AfterAsync<TResponse, T>(Func<Task<Outcome<TResponse>>> write, Func<Task<T>> call)
            where TResponse : class
        {
            await cluster.ConvergedAsync();
            cluster.Network.Passes = static message => message is not PeerMessage.Consensus { Message: RaftMessage.AppendAccepted };
            Assert.Equal(KvError.None, (await write()).Error);
            var answer = call();
            cluster.Network.Passes = static _ => true;
            return await answer;
        }
    }

    private static InternalRaftRequest NoSpace(AlarmRequest.Types.AlarmAction action) =>
        new() { Alarm = new AlarmRequest { Action = action, Alarm = AlarmType.Nospace, MemberID = 5 } };

    private static InternalRaftRequest GrantRoot(string user) => new() { AuthUserGrantRole = new AuthUserGrantRoleRequest { User = user, Role = "root" } };

    private static async Task<string?> DenialAsync(KvNode node, WatchSpec spec)
    {
        await node.CatchUpIfDeniedAsync(spec);
        return WatchAccess.Denial(spec, node.PublishedState.Current.Auth);
    }
}
