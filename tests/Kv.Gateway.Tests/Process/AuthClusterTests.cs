using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Kv.Actors.Protos.Authpb;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;
using Api = Kv.Gateway.Protos.Etcdserverpb;

namespace Kv.Gateway.Tests.Process;

/// <summary>Tests auth on three members: a change through one member applies at once on the others, including a stopped member.</summary>
[SystemTier(Suite.Core)]
public sealed class AuthClusterTests
{
    private const string NoUser = "etcdserver: user name is empty";

    [Fact]
    public async Task A_login_and_its_revocation_apply_on_every_member()
    {
        await using var servers = await ProcessCluster.StartAsync(3, "--bcrypt-cost=4");
        var channels = servers.Select(static server => GrpcChannel.ForAddress($"http://{server.Endpoint}")).ToList();
        try
        {
            var auth = channels.Select(static channel => new Api.Auth.AuthClient(channel)).ToList();
            var kv = channels.Select(static channel => new Api.KV.KVClient(channel)).ToList();
            await auth[0].UserAddAsync(new AuthUserAddRequest { Name = "root", Password = "root" });
            await auth[1].UserGrantRoleAsync(new AuthUserGrantRoleRequest { User = "root", Role = "root" });
            await auth[2].AuthEnableAsync(new AuthEnableRequest());
            var root = await LoginAsync(auth[0], "root");
            await auth[0].RoleAddAsync(new AuthRoleAddRequest { Name = "r" }, root);
            await auth[1].UserAddAsync(new AuthUserAddRequest { Name = "user", Password = "user" }, root);
            await auth[2].UserGrantRoleAsync(new AuthUserGrantRoleRequest { User = "user", Role = "r" }, root);
            for (var i = 0; i < 30; i++)
            {
                var (one, another) = (i % 3, (i + 1) % 3);
                await auth[one].RoleGrantPermissionAsync(
                    new AuthRoleGrantPermissionRequest { Name = "r", Perm = new Permission { Key = B("k"), PermType = Permission.Types.Type.Readwrite } },
                    root);
                var user = await LoginAsync(auth[one], "user");
                await kv[another].PutAsync(new PutRequest { Key = B("k") }, user);                     // which may not have heard of the login yet
                Assert.Single((await kv[one].RangeAsync(new RangeRequest { Key = B("k") }, user)).Kvs);

                await auth[another].RoleRevokePermissionAsync(new AuthRoleRevokePermissionRequest { Role = "r", Key = B("k") }, root);
                foreach (var member in kv)
                {
                    await FailsAsync("etcdserver: permission denied", member.PutAsync(new PutRequest { Key = B("k") }, user));
                    await FailsAsync("etcdserver: permission denied", member.RangeAsync(new RangeRequest { Key = B("k") }, user));
                }
            }

            // A member that was down when the user was deleted learns of it before it serves.
            var status = await new Api.Maintenance.MaintenanceClient(channels[0]).StatusAsync(new StatusRequest(), root);
            var (stays, goes) = status.Leader == status.Header.MemberId ? (0, 1) : (1, 0);
            var last = await LoginAsync(auth[goes], "user");
            await servers[goes].KillAsync();
            await auth[stays].UserDeleteAsync(new AuthUserDeleteRequest { Name = "user" }, root);
            await servers[goes].LaunchAsync();
            await FailsAsync("etcdserver: invalid auth token", kv[goes].RangeAsync(new RangeRequest { Key = B("k"), Serializable = true }, last));
            await FailsAsync("etcdserver: invalid auth token", kv[stays].RangeAsync(new RangeRequest { Key = B("k") }, last));
            await FailsAsync(
                "etcdserver: authentication failed, invalid user ID or password",
                auth[goes].AuthenticateAsync(new AuthenticateRequest { Name = "user", Password = "user" }));
        }
        finally
        {
            channels.ForEach(static channel => channel.Dispose());
        }
    }

    /// <summary>
    /// Auth is switched on and off while anonymous clients write, two administrators change one role, and a paused member misses each switch.
    /// Regression: until it learned that auth was on, that member let anyone add members and list the keys of other users' leases.
    /// </summary>
    [Fact]
    public async Task Auth_is_switched_while_clients_write_and_one_member_hears_of_it_late()
    {
        // With the strict check, a cluster whose links are younger than 5 s answers "unhealthy cluster" if the late member needs over 3 s to catch up.
        // Without it, only the auth check stands between the stranger and a new member. The long election timeout keeps the leader on a busy machine.
        await using var servers = await ProcessCluster.StartAsync(3, "--bcrypt-cost=4", "--strict-reconfig-check=false", "--election-timeout=5000");
        var channels = servers.Select(static server => GrpcChannel.ForAddress($"http://{server.Endpoint}")).ToList();
        try
        {
            var auth = channels.Select(static channel => new Api.Auth.AuthClient(channel)).ToList();
            var kv = channels.Select(static channel => new Api.KV.KVClient(channel)).ToList();
            var status = await new Api.Maintenance.MaintenanceClient(channels[0]).StatusAsync(new StatusRequest());
            var late = status.Leader == status.Header.MemberId ? 1 : 0;
            var (one, other) = ((late + 1) % 3, (late + 2) % 3);
            await auth[one].UserAddAsync(new AuthUserAddRequest { Name = "root", Password = "root" });
            await auth[one].UserGrantRoleAsync(new AuthUserGrantRoleRequest { User = "root", Role = "root" });
            await auth[one].RoleAddAsync(new AuthRoleAddRequest { Name = "r" });
            await new Api.Lease.LeaseClient(channels[one]).LeaseGrantAsync(new LeaseGrantRequest { ID = 7, TTL = 1000 });
            await kv[one].PutAsync(new PutRequest { Key = B("secret"), Lease = 7 });
            using var over = new CancellationTokenSource();
            var strangers = new[] { one, other }.Select(async member =>
            {
                var allowed = 0;
                while (!over.IsCancellationRequested)
                {
                    try
                    {
                        await kv[member].PutAsync(new PutRequest { Key = B($"s/{member}") });
                        allowed++;
                    }
                    catch (RpcException refused)
                    {
                        Assert.Equal(NoUser, refused.Status.Detail);
                    }
                }

                return (Key: $"s/{member}", allowed);
            }).ToList();
            const int Rounds = 5;
            for (var round = 0; round < Rounds; round++)
            {
                Signals.Send(servers[late].Id, Signals.Stop);
                Task<RpcException>[] tries;
                try
                {
                    await auth[one].AuthEnableAsync(new AuthEnableRequest());
                    tries =
                    [
                        FailureOfAsync(
                            new Api.Cluster.ClusterClient(channels[late])
                                .MemberAddAsync(new MemberAddRequest { PeerURLs = { "http://127.0.0.1:1" }, IsLearner = true })),
                        FailureOfAsync(new Api.Lease.LeaseClient(channels[late]).LeaseTimeToLiveAsync(new LeaseTimeToLiveRequest { ID = 7, Keys = true })),
                        FailureOfAsync(kv[late].RangeAsync(new RangeRequest { Key = B("secret") })),
                        FailureOfAsync(kv[late].PutAsync(new PutRequest { Key = B("secret") })),
                    ];
                }
                finally
                {
                    Signals.Send(servers[late].Id, Signals.Continue);
                }

                Assert.All(await Task.WhenAll(tries), static refused => Assert.Equal(NoUser, refused.Status.Detail));
                await Task.WhenAll(new[] { one, other }.Select(async member =>
                {
                    var root = await LoginAsync(auth[member], "root");
                    for (var i = 0; i < 10; i++)
                    {
                        await auth[member].RoleGrantPermissionAsync(
                            new AuthRoleGrantPermissionRequest { Name = "r", Perm = new Permission { Key = B($"{round}/{member}/{i}") } }, root);
                    }
                }));
                await auth[one].AuthDisableAsync(new AuthDisableRequest(), await LoginAsync(auth[one], "root"));
            }

            await over.CancelAsync();
            foreach (var (key, allowed) in await Task.WhenAll(strangers))
            {
                var written = (await kv[late].RangeAsync(new RangeRequest { Key = B(key) })).Kvs;
                Assert.Equal(allowed, written.Count == 0 ? 0 : written[0].Version);
            }

            Assert.Equal(Rounds * 20, (await auth[late].RoleGetAsync(new AuthRoleGetRequest { Role = "r" })).Perm.Count);
        }
        finally
        {
            channels.ForEach(static channel => channel.Dispose());
        }
    }

    private static Task<RpcException> FailureOfAsync<T>(AsyncUnaryCall<T> call) => Assert.ThrowsAsync<RpcException>(() => call.ResponseAsync);

    private static ByteString B(string text) => ByteString.CopyFromUtf8(text);

    private static async Task<Metadata> LoginAsync(Api.Auth.AuthClient auth, string user) =>
        new() { { "token", (await auth.AuthenticateAsync(new AuthenticateRequest { Name = user, Password = user })).Token } };

    private static async Task FailsAsync<T>(string text, AsyncUnaryCall<T> call) =>
        Assert.Equal(text, (await Assert.ThrowsAsync<RpcException>(() => call.ResponseAsync)).Status.Detail);
}
