using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Authpb;
using dotnet_etcd;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>.NET's dotnet-etcd over TLS, as administrator and as a user.</summary>
[SystemTier(Suite.Core)]
public sealed class DotnetEtcdTests : IDisposable
{
    private const string Denied = "etcdserver: permission denied";
    private readonly Certificates _known = new();

    public void Dispose() => _known.Dispose();

    [Fact]
    public async Task It_works_over_tls_as_administrator_and_as_a_user()
    {
        var (cert, key) = _known.Make("server", "127.0.0.1");
        await using var server = await KvServer.StartAsync(
            $"--cert-file={cert}", $"--key-file={key}", $"--trusted-ca-file={_known.AuthorityFile}", "--client-cert-auth", "--bcrypt-cost=4");
        using (var nobody = Connect(server))
        {
            await nobody.PutAsync("secret", "s");
            await nobody.UserAddAsync(new AuthUserAddRequest { Name = "root", Password = "root" });
            await nobody.UserGrantRoleAsync(new AuthUserGrantRoleRequest { User = "root", Role = "root" });
            await nobody.AuthEnableAsync(new AuthEnableRequest());
        }

        using var root = Connect(server, "root");
        await root.RoleAddAsync(new AuthRoleAddRequest { Name = "own" });
        await root.RoleGrantPermissionAsync(new AuthRoleGrantPermissionRequest
        {
            Name = "own",
            Perm = new Permission
            {
                Key = ByteString.CopyFromUtf8("own/"),
                RangeEnd = ByteString.CopyFromUtf8("own0"),
                PermType = Permission.Types.Type.Readwrite,
            },
        });
        await root.UserAddAsync(new AuthUserAddRequest { Name = "alice", Password = "alice" });
        await root.UserGrantRoleAsync(new AuthUserGrantRoleRequest { User = "alice", Role = "own" });
        Assert.Equal("s", await root.GetValAsync("secret"));

        using var alice = Connect(server, "alice");
        var seen = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        var watch = await alice.WatchRangeAsync("own/", (WatchResponse response) =>
        {
            foreach (var told in response.Events)
            {
                seen.TrySetResult(told.Kv.Value.ToStringUtf8());
            }
        });
        await alice.PutAsync("own/a", "1");
        Assert.Equal("1", await seen.Task.WaitAsync(TimeSpan.FromSeconds(30)));
        alice.CancelWatch(watch);
        Assert.Equal(["own/a"], (await alice.GetRangeValAsync("own/")).Keys);
        var lease = await alice.LeaseGrantAsync(new LeaseGrantRequest { TTL = 60 });
        var held = await alice.LockAsync("own/lock", lease.ID);
        var other = await alice.LeaseGrantAsync(new LeaseGrantRequest { TTL = 60 });
        var late = await Assert.ThrowsAsync<RpcException>(() => alice.LockAsync("own/lock", other.ID, deadline: DateTime.UtcNow.AddSeconds(0.5)));
        Assert.Equal(StatusCode.DeadlineExceeded, late.StatusCode);
        await alice.UnlockAsync(held.Key.ToStringUtf8());
        Assert.Equal(Denied, (await Assert.ThrowsAsync<RpcException>(() => alice.GetValAsync("secret"))).Status.Detail);
        Assert.Equal(Denied, (await Assert.ThrowsAsync<RpcException>(() => alice.PutAsync("secret", "x"))).Status.Detail);
        using var guessing = Connect(server, "alice", "wrong");
        await Assert.ThrowsAnyAsync<Exception>(() => guessing.GetValAsync("own/a"));
    }

    /// <remarks>By default, a missed deadline throws a different exception if the client's timer fires before the server's.</remarks>
    private EtcdClient Connect(KvServer server, string? user = null, string? password = null)
    {
        var (cert, key) = _known.Make("dotnet");
        var client = new EtcdClient(server.Url, (SslClientAuthenticationOptions tls) =>
        {
            tls.TargetHost = "127.0.0.1";
            tls.ClientCertificateContext = SslStreamCertificateContext.Create(X509Certificate2.CreateFromPemFile(cert, key), null, offline: true);
            tls.CertificateChainPolicy = new X509ChainPolicy
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                CustomTrustStore = { X509CertificateLoader.LoadCertificateFromFile(_known.AuthorityFile) },
                RevocationMode = X509RevocationMode.NoCheck,
            };
        }, configureChannelOptions: static channel => channel.ThrowOperationCanceledOnCancellation = false);
        if (user is not null)
        {
            client.SetCredentials(user, password ?? user);
        }

        return client;
    }
}
