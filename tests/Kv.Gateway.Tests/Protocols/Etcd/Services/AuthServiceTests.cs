using Google.Protobuf;
using Grpc.Core;
using Kv.Actors.Protos.Authpb;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Protos.Etcdserverpb;
using Kv.Testing;
using Xunit;
using static Kv.Gateway.Tests.Services.NodeHost;
using Api = Kv.Gateway.Protos.Etcdserverpb;

namespace Kv.Gateway.Tests.Services;

/// <summary>
/// A node with auth enabled and two users: <c>root</c>, and <c>alice</c>, who may read and write keys that begin with <c>a/</c>
/// and read those with <c>r/</c>.
/// </summary>
public sealed class AuthHost : NodeHost
{
    public AuthHost()
        : this("kv.auth.bcrypt-cost = 4")
    {
    }

    internal AuthHost(string hocon, params string[] flags)
        : base(hocon, flags)
    {
    }

    public const string Invalid = "etcdserver: invalid auth token", Denied = "etcdserver: permission denied", NoUser = "etcdserver: user name is empty";

    private readonly SemaphoreSlim _gate = new(1);
    private Metadata? _root;

    public Api.Auth.AuthClient Auth => new(Channel);

    /// <summary>The administrator's token. The first use enables auth.</summary>
    public async Task<Metadata> RootAsync()
    {
        await _gate.WaitAsync();
        try
        {
            return _root ??= await EnableAsync();
        }
        finally
        {
            _gate.Release();
        }
    }

    /// <summary>Logs in.</summary>
    public async Task<Metadata> LoginAsync(string user, string? password = null) =>
        new() { { "token", (await Auth.AuthenticateAsync(new AuthenticateRequest { Name = user, Password = password ?? user })).Token } };

    /// <summary>Adds a user whose password is its name, with a role of the same name that may do something with some keys.</summary>
    public async Task<Metadata> AddUserAsync(string name, string prefix, Permission.Types.Type type = Permission.Types.Type.Readwrite)
    {
        var root = await RootAsync();
        await Auth.UserAddAsync(new AuthUserAddRequest { Name = name, Password = name }, root);
        await Auth.RoleAddAsync(new AuthRoleAddRequest { Name = name }, root);
        await PermitAsync(name, prefix, type);
        await Auth.UserGrantRoleAsync(new AuthUserGrantRoleRequest { User = name, Role = name }, root);
        return await LoginAsync(name);
    }

    public async Task PermitAsync(string role, string prefix, Permission.Types.Type type = Permission.Types.Type.Readwrite)
    {
        var end = prefix.Length == 0 ? "\0" : prefix[..^1] + (char)(prefix[^1] + 1);
        var permission = new Permission { Key = B(prefix.Length == 0 ? "\0" : prefix), RangeEnd = B(end), PermType = type };
        await Auth.RoleGrantPermissionAsync(new AuthRoleGrantPermissionRequest { Name = role, Perm = permission }, await RootAsync());
    }

    public async Task ForbidAsync(string role, string prefix) => await Auth.RoleRevokePermissionAsync(
        new AuthRoleRevokePermissionRequest { Role = role, Key = B(prefix), RangeEnd = B(prefix[..^1] + (char)(prefix[^1] + 1)) }, await RootAsync());

    private async Task<Metadata> EnableAsync()
    {
        await Auth.UserAddAsync(new AuthUserAddRequest { Name = "root", Password = "root" });
        await Auth.UserGrantRoleAsync(new AuthUserGrantRoleRequest { User = "root", Role = "root" });
        await Auth.AuthEnableAsync(new AuthEnableRequest());
        return await LoginAsync("root");
    }
}

public sealed class AuthServiceTests(AuthHost node) : IClassFixture<AuthHost>
{
    private const string LoginFailed = "etcdserver: authentication failed, invalid user ID or password";

    /// <summary>Covers CVE-2026-33413 and future methods: only methods that must do so answer an anonymous caller.</summary>
    [Fact]
    public async Task No_method_answers_a_call_without_credentials()
    {
        await node.RootAsync();
        string[] open =
        [
            "/etcdserverpb.Auth/Authenticate", "/etcdserverpb.Auth/AuthStatus",     // the latter as in etcd 3.7
            "/grpc.health.v1.Health/Check", "/grpc.health.v1.Health/List", "/grpc.health.v1.Health/Watch",
        ];
        var methods = ServicesReflection.Descriptor.Services.SelectMany(static service => service.Methods)
            .Where(static method => !method.IsClientStreaming).ToList();
        Assert.True(methods.Count > 35, $"{methods.Count} methods");
        foreach (var method in methods)
        {
            var path = $"/{method.Service.FullName}/{method.Name}";
            if (!open.Contains(path))
            {
                var (_, status, text, _) = await node.PostAsync(path, Framed(RequestOf(method.InputType.Parser)));
                Assert.True((status, text) == ("3", AuthHost.NoUser), $"{path} answered {status} {text}");
            }
        }
    }

    [Fact]
    public async Task A_name_or_password_of_any_length_gets_the_answer_of_a_wrong_one()
    {
        await node.RootAsync();
        var (name, text) = (new string('a', 63) + "\U0001F600", new string('a', 1_000_000));
        foreach (var login in new[]
        {
            new AuthenticateRequest { Name = name }, new AuthenticateRequest { Name = text }, new AuthenticateRequest { Name = "root", Password = text },
        })
        {
            await FailsAsync(StatusCode.InvalidArgument, LoginFailed, node.Auth.AuthenticateAsync(login));
        }
    }

    [Fact]
    public async Task A_keep_alive_without_credentials_is_refused()
    {
        await node.RootAsync();
        using var call = node.Lease.LeaseKeepAlive();
        await call.RequestStream.WriteAsync(new LeaseKeepAliveRequest { ID = 1 });
        var failure = await Assert.ThrowsAsync<RpcException>(() => call.ResponseStream.MoveNext(CancellationToken.None));
        Assert.Equal((StatusCode.InvalidArgument, AuthHost.NoUser), (failure.StatusCode, failure.Status.Detail));
    }

    [Theory]
    [InlineData("")]
    [InlineData("x")]
    [InlineData("AbCdEfGhIjKlMnOp.1")]
    [InlineData("AbCdEfGhIjKlMnOp.99999999999999")]        // token of a future login: the server does not wait for it
    [InlineData("eyJhbGciOiJub25lIn0.eyJ1c2VybmFtZSI6InJvb3QiLCJyZXZpc2lvbiI6OTk5LCJleHAiOjk5OTk5OTk5OTl9.")]
    public async Task A_token_that_was_never_issued_is_refused(string token)
    {
        await node.RootAsync();
        foreach (var header in (string[])["token", "authorization"])
        {
            var with = new Metadata { { header, token } };
            await FailsAsync(StatusCode.Unauthenticated, AuthHost.Invalid, node.Kv.RangeAsync(new RangeRequest { Key = B("k") }, with));
            await FailsAsync(StatusCode.Unauthenticated, AuthHost.Invalid, node.Kv.RangeAsync(new RangeRequest { Key = B("k"), Serializable = true }, with));
            await FailsAsync(StatusCode.Unauthenticated, AuthHost.Invalid, node.Kv.PutAsync(new PutRequest { Key = B("k") }, with));
            await FailsAsync(StatusCode.Unauthenticated, AuthHost.Invalid, node.Maintenance.StatusAsync(new StatusRequest(), with));
        }
    }

    [Fact]
    public async Task A_token_is_accepted_in_either_header_with_or_without_its_scheme()
    {
        var token = (await node.RootAsync()).GetValue("token")!;
        Metadata[] ways = [new() { { "token", token } }, new() { { "authorization", token } }, new() { { "authorization", $"Bearer {token}" } }];
        foreach (var way in ways)
        {
            Assert.Empty((await node.Kv.RangeAsync(new RangeRequest { Key = B("nothing") }, way)).Kvs);
        }
    }

    [Fact]
    public async Task Wrong_passwords_and_unknown_users_get_the_same_answer()
    {
        var root = await node.RootAsync();
        await node.Auth.UserAddAsync(new AuthUserAddRequest { Name = "certified", Options = new UserAddOptions { NoPassword = true } }, root);
        await FailsAsync(StatusCode.InvalidArgument, LoginFailed, node.Auth.AuthenticateAsync(new AuthenticateRequest { Name = "root", Password = "Root" }));
        await FailsAsync(StatusCode.InvalidArgument, LoginFailed, node.Auth.AuthenticateAsync(new AuthenticateRequest { Name = "nobody", Password = "" }));
        await FailsAsync(StatusCode.InvalidArgument, LoginFailed, node.Auth.AuthenticateAsync(new AuthenticateRequest()));
        await FailsAsync(
            StatusCode.Unknown, "auth: authentication failed, password was given for no password user",
            node.Auth.AuthenticateAsync(new AuthenticateRequest { Name = "certified" }));
        await FailsAsync(
            StatusCode.Unknown, "bcrypt: password length exceeds 72 bytes",
            node.Auth.UserAddAsync(new AuthUserAddRequest { Name = "long", Password = new string('x', 73) }, root));
    }

    /// <summary>Names are keys in that file, so such a name would make every checkpoint and snapshot fail.</summary>
    [Fact]
    public async Task A_name_that_the_database_file_cannot_hold_is_refused()
    {
        var (root, tooLong) = (await node.RootAsync(), new string('\u00fc', 16_385));
        await FailsAsync(
            StatusCode.InvalidArgument, "etcdserver: request is too large", node.Auth.RoleAddAsync(new AuthRoleAddRequest { Name = tooLong }, root));
        await FailsAsync(
            StatusCode.InvalidArgument, "etcdserver: request is too large",
            node.Auth.UserAddAsync(new AuthUserAddRequest { Name = tooLong, Options = new UserAddOptions { NoPassword = true } }, root));
        await node.Auth.RoleAddAsync(new AuthRoleAddRequest { Name = tooLong[..^1] }, root);
        using var snapshot = node.Maintenance.Snapshot(new SnapshotRequest(), root);
        Assert.True(await snapshot.ResponseStream.MoveNext(TestContext.Current.CancellationToken));
    }

    [Fact]
    public async Task A_password_change_invalidates_tokens_and_the_cached_password()
    {
        var old = await node.AddUserAsync("bob", "bob/");
        Assert.NotEmpty((await node.LoginAsync("bob")).GetValue("token")!);         // from memory
        await node.Auth.UserChangePasswordAsync(new AuthUserChangePasswordRequest { Name = "bob", Password = "new" }, await node.RootAsync());
        await FailsAsync(StatusCode.Unauthenticated, AuthHost.Invalid, node.Kv.RangeAsync(new RangeRequest { Key = B("bob/1") }, old));
        await FailsAsync(StatusCode.InvalidArgument, LoginFailed, node.Auth.AuthenticateAsync(new AuthenticateRequest { Name = "bob", Password = "bob" }));
        await node.LoginAsync("bob", "new");
        await node.Auth.UserChangePasswordAsync(new AuthUserChangePasswordRequest { Name = "bob" }, await node.RootAsync());
        await FailsAsync(StatusCode.InvalidArgument, LoginFailed, node.Auth.AuthenticateAsync(new AuthenticateRequest { Name = "bob" }));
    }

    [Fact]
    public async Task A_user_sees_only_itself_and_its_own_roles()
    {
        var carl = await node.AddUserAsync("carl", "carl/");
        Assert.Equal(["carl"], (await node.Auth.UserGetAsync(new AuthUserGetRequest { Name = "carl" }, carl)).Roles);
        Assert.Single((await node.Auth.RoleGetAsync(new AuthRoleGetRequest { Role = "carl" }, carl)).Perm);
        await FailsAsync(StatusCode.PermissionDenied, AuthHost.Denied, node.Auth.UserGetAsync(new AuthUserGetRequest { Name = "root" }, carl));
        await FailsAsync(StatusCode.PermissionDenied, AuthHost.Denied, node.Auth.UserGetAsync(new AuthUserGetRequest { Name = "nobody" }, carl));
        await FailsAsync(StatusCode.PermissionDenied, AuthHost.Denied, node.Auth.RoleGetAsync(new AuthRoleGetRequest { Role = "nobody" }, carl));
        await FailsAsync(StatusCode.PermissionDenied, AuthHost.Denied, node.Auth.UserListAsync(new AuthUserListRequest(), carl));
        await FailsAsync(
            StatusCode.PermissionDenied, AuthHost.Denied, node.Auth.UserGrantRoleAsync(new AuthUserGrantRoleRequest { User = "carl", Role = "root" }, carl));
        Assert.Contains("carl", (await node.Auth.UserListAsync(new AuthUserListRequest(), await node.RootAsync())).Users);
        Assert.Contains("carl", (await node.Auth.RoleListAsync(new AuthRoleListRequest(), await node.RootAsync())).Roles);
    }

    [Fact]
    public async Task Reads_and_writes_stay_within_the_permissions_of_their_user()
    {
        var (root, dora) = (await node.RootAsync(), await node.AddUserAsync("dora", "dora/"));
        await node.Kv.PutAsync(new PutRequest { Key = B("secret"), Value = B("s") }, root);
        await node.Kv.PutAsync(new PutRequest { Key = B("dora/1"), Value = B("v"), PrevKv = true }, dora);
        var own = new RangeRequest { Key = B("dora/"), RangeEnd = B("dora0") };
        Assert.Single((await node.Kv.RangeAsync(own, dora)).Kvs);
        Assert.Single((await node.Kv.TxnAsync(new TxnRequest { Success = { new RequestOp { RequestRange = own } } }, dora)).Responses);
        foreach (var serializable in (bool[])[false, true])
        {
            RangeRequest[] reaching =
                [new() { Key = B("secret") }, new() { Key = B("dora/"), RangeEnd = B("t") }, new() { Key = B("dora/"), RangeEnd = B("\0"), CountOnly = true }];
            foreach (var range in reaching)
            {
                range.Serializable = serializable;
                await DeniedAsync(node.Kv.RangeAsync(range, dora));
                await DeniedAsync(node.Kv.TxnAsync(new TxnRequest { Failure = { new RequestOp { RequestRange = range } } }, dora));
                using var stream = node.Kv.RangeStream(range, dora);
                Assert.Equal(
                    StatusCode.PermissionDenied,
                    (await Assert.ThrowsAsync<RpcException>(() => stream.ResponseStream.MoveNext(CancellationToken.None))).StatusCode);
            }
        }

        await DeniedAsync(node.Kv.PutAsync(new PutRequest { Key = B("secret") }, dora));
        await DeniedAsync(node.Kv.DeleteRangeAsync(new DeleteRangeRequest { Key = B("dora/"), RangeEnd = B("t") }, dora));
        await DeniedAsync(node.Kv.CompactAsync(new CompactionRequest { Revision = 1 }, dora));
        await DeniedAsync(node.Maintenance.HashKVAsync(new HashKVRequest(), dora));
        await DeniedAsync(node.Maintenance.DefragmentAsync(new DefragmentRequest(), dora));
        await DeniedAsync(node.Cluster.MemberAddAsync(new MemberAddRequest { PeerURLs = { "http://127.0.0.1:1" } }, dora));
        using var snapshot = node.Maintenance.Snapshot(new SnapshotRequest(), dora);
        Assert.Equal(
            StatusCode.PermissionDenied, (await Assert.ThrowsAsync<RpcException>(() => snapshot.ResponseStream.MoveNext(CancellationToken.None))).StatusCode);
        Assert.NotEmpty((await node.Cluster.MemberListAsync(new MemberListRequest(), dora)).Members);
        Assert.Equal("s", (await node.Kv.RangeAsync(new RangeRequest { Key = B("secret") }, root)).Kvs[0].Value.ToStringUtf8());
    }

    [Fact]
    public async Task A_lease_neither_lists_nor_deletes_keys_that_its_user_may_not_access()
    {
        var (root, emil) = (await node.RootAsync(), await node.AddUserAsync("emil", "emil/"));
        var lease = (await node.Lease.LeaseGrantAsync(new LeaseGrantRequest { TTL = 1000 }, emil)).ID;
        await node.Kv.PutAsync(new PutRequest { Key = B("emil/1"), Lease = lease }, emil);
        var all = new LeaseTimeToLiveRequest { ID = lease, Keys = true };
        Assert.Equal([B("emil/1")], (await node.Lease.LeaseTimeToLiveAsync(all, emil)).Keys);
        Assert.Equal(1000, await KeepAliveAsync(emil));

        await node.Kv.PutAsync(new PutRequest { Key = B("foreign"), Lease = lease }, root);
        await DeniedAsync(node.Lease.LeaseTimeToLiveAsync(all, emil));
        Assert.Empty((await node.Lease.LeaseTimeToLiveAsync(new LeaseTimeToLiveRequest { ID = lease }, emil)).Keys);
        await DeniedAsync(node.Lease.LeaseLeasesAsync(new LeaseLeasesRequest(), emil));
        await DeniedAsync(node.Kv.PutAsync(new PutRequest { Key = B("emil/2"), Lease = lease }, emil));
        await DeniedAsync(node.Lease.LeaseRevokeAsync(new LeaseRevokeRequest { ID = lease }, emil));
        Assert.Equal(StatusCode.PermissionDenied, (await Assert.ThrowsAsync<RpcException>(() => KeepAliveAsync(emil))).StatusCode);

        Assert.Equal(2, (await node.Lease.LeaseTimeToLiveAsync(all, root)).Keys.Count);
        Assert.Contains(lease, (await node.Lease.LeaseLeasesAsync(new LeaseLeasesRequest(), root)).Leases.Select(static one => one.ID));
        await node.Lease.LeaseRevokeAsync(new LeaseRevokeRequest { ID = lease }, root);

        async Task<long> KeepAliveAsync(Metadata user)
        {
            using var call = node.Lease.LeaseKeepAlive(user);
            await call.RequestStream.WriteAsync(new LeaseKeepAliveRequest { ID = lease });
            Assert.True(await call.ResponseStream.MoveNext(CancellationToken.None).WaitAsync(ServiceHost.Patience));
            return call.ResponseStream.Current.TTL;
        }
    }

    /// <summary>The cluster revokes an expired lease regardless of the permissions on its keys.</summary>
    [Fact]
    public async Task A_lease_expires_while_auth_is_on()
    {
        var fred = await node.AddUserAsync("fred", "fred/");
        var lease = (await node.Lease.LeaseGrantAsync(new LeaseGrantRequest { TTL = 2 }, fred)).ID;
        await node.Kv.PutAsync(new PutRequest { Key = B("fred/1"), Lease = lease }, fred);
        await Eventually.ReturnsAsync(async () => (await node.Kv.RangeAsync(new RangeRequest { Key = B("fred/1") }, fred)).Count, static count => count == 0);
    }

    [Fact]
    public async Task A_watch_is_refused_with_the_texts_that_clients_know()
    {
        var gina = await node.AddUserAsync("gina", "gina/");
        await RefusedAsync(gina, "rpc error: code = PermissionDenied desc = etcdserver: permission denied");
        await RefusedAsync([], "rpc error: code = InvalidArgument desc = etcdserver: user name is empty");
        await RefusedAsync(new Metadata { { "token", "x.1" } }, "rpc error: code = Unauthenticated desc = etcdserver: invalid auth token");

        async Task RefusedAsync(Metadata user, string reason)
        {
            using var watch = new WatchCall(node, metadata: user);
            await watch.SendAsync(new WatchCreateRequest { Key = B("gina/"), RangeEnd = B("h") });
            var refused = await watch.NextAsync();
            Assert.Equal((-1L, true, true, reason), (refused.WatchId, refused.Created, refused.Canceled, refused.CancelReason));
        }
    }

    /// <summary>Regression: every opened call got an actor and an Akka stream before it was authenticated.</summary>
    [Fact]
    public async Task A_watch_call_uses_a_node_stream_only_after_an_authenticated_watch_request()
    {
        const string Streams = "etcd_debugging_mvcc_watch_stream_total";
        var ida = await node.AddUserAsync("ida", "ida/");
        await Eventually.ReturnsAsync(() => node.MetricAsync(Streams), static streams => streams == 0);
        using var stranger = new WatchCall(node);
        await stranger.CancelAsync(1);
        await stranger.ProgressAsync();
        await stranger.SendAsync(new WatchCreateRequest { Key = B("ida/") });
        Assert.True((await stranger.NextAsync()).Canceled);
        Assert.Equal(0, await node.MetricAsync(Streams));
        using var known = new WatchCall(node, metadata: ida);
        await known.CreateAsync(new WatchCreateRequest { Key = B("ida/") });
        Assert.Equal(1, await node.MetricAsync(Streams));
    }

    [Fact]
    public async Task An_open_watch_ends_when_its_user_may_not_read_its_keys_any_more()
    {
        var (root, hugo) = (await node.RootAsync(), await node.AddUserAsync("hugo", "hugo/"));
        await node.PermitAsync("hugo", "shared/");
        using var watch = new WatchCall(node, metadata: hugo);
        var own = await watch.CreateAsync(new WatchCreateRequest { Key = B("hugo/"), RangeEnd = B("hugo0") });
        var shared = await watch.CreateAsync(new WatchCreateRequest { Key = B("shared/"), RangeEnd = B("shared0") });
        await node.Kv.PutAsync(new PutRequest { Key = B("shared/1") }, root);
        Assert.Equal((shared.WatchId, 1), (await watch.NextAsync() is var first ? first.WatchId : 0, first.Events.Count));

        await node.ForbidAsync("hugo", "shared/");
        await node.Kv.PutAsync(new PutRequest { Key = B("shared/2") }, root);
        var ended = await watch.NextAsync();
        Assert.Equal(
            (shared.WatchId, false, true, "rpc error: code = PermissionDenied desc = etcdserver: permission denied"),
            (ended.WatchId, ended.Created, ended.Canceled, ended.CancelReason));
        await node.Kv.PutAsync(new PutRequest { Key = B("hugo/1") }, root);
        Assert.Equal(own.WatchId, (await watch.NextAsync()).WatchId);

        await node.Auth.UserDeleteAsync(new AuthUserDeleteRequest { Name = "hugo" }, root);
        Assert.Equal((own.WatchId, true), (await watch.NextAsync() is var last ? last.WatchId : 0, last.Canceled));
    }

    private static Task DeniedAsync<T>(AsyncUnaryCall<T> call) => FailsAsync(StatusCode.PermissionDenied, AuthHost.Denied, call);

    /// <summary>A request that passes the checks that come before permissions.</summary>
    private static IMessage RequestOf(MessageParser parser) => parser.ParseFrom([]) switch
    {
        RangeRequest => new RangeRequest { Key = B("k") },
        PutRequest => new PutRequest { Key = B("k") },
        DeleteRangeRequest => new DeleteRangeRequest { Key = B("k") },
        var other => other,
    };

    private static byte[] Framed(IMessage message)
    {
        var bytes = message.ToByteArray();
        return [0, 0, 0, 0, (byte)bytes.Length, .. bytes];
    }
}
