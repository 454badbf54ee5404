using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Kv.Client.Administration;
using Kv.Client.Locks;
using Kv.Client.Recipes;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Client.Tests;

/// <summary>Tests users and certificates.</summary>
[SystemTier(Suite.Core)]
public sealed class AccessTests
{
    [Theory, EachServer]
    public async Task A_user_gets_a_token_and_logs_in_again_when_the_server_no_longer_knows_it(ServerKind kind)
    {
        await using var server = await Server.StartAsync(kind, "--bcrypt-cost=4");
        await using var alice = Connect(server, "alice", "secret");
        await alice.PutAsync("own/1", "before");                 // credentials are harmless while auth is off
        await using (var anybody = new KvClient(server.Url))
        {
            Assert.False((await anybody.Auth.GetStatusAsync()).IsEnabled);
            await anybody.Auth.AddUserAsync("root", "root");
            await anybody.Auth.GrantRoleAsync("root", "root");
            await anybody.Auth.AddUserAsync("alice", "secret");
            await anybody.Auth.AddRoleAsync("r");
            await anybody.Auth.GrantPermissionAsync("r", KvRange.Prefix("own/"), KvAccess.ReadWrite);
            await anybody.Auth.GrantRoleAsync("alice", "r");
            await anybody.Auth.EnableAsync();
        }

        await alice.PutAsync("own/1", "1");
        await using var watch = alice.WatchAsync(KvRange.Prefix("own/"), new KvWatchOptions { IncludeExisting = true }).GetAsyncEnumerator();
        await ExpectAsync(watch, KvEventKind.Reset);
        await ExpectAsync(watch, KvEventKind.Put);
        for (var i = 0; i < 2; i++)
        {
            await server.KillAsync();
            await server.LaunchAsync();                          // a restart invalidates the token
            var next = ExpectAsync(watch, KvEventKind.Put);
            await alice.PutAsync("own/1", "again");
            await next;
        }

        var denied = await Assert.ThrowsAsync<KvAccessDeniedException>(() => alice.GetAsync("others"));
        Assert.StartsWith("etcdserver: permission denied. The user \"alice\" lacks permission to: read \"others\". ", denied.Message, StringComparison.Ordinal);
        await using var forbidden = alice.WatchAsync("others").GetAsyncEnumerator();
        Assert.Equal(denied.Message, (await Assert.ThrowsAsync<KvAccessDeniedException>(async () => await forbidden.MoveNextAsync())).Message);
        var once = await Assert.ThrowsAsync<KvAccessDeniedException>(() => alice.Transaction().Then(KvOperation.Put("own/1", "2")).CommitOnceAsync());
        Assert.Contains(
            "read and write the keys with prefix \"kv-client/\" (markers of CommitOnceAsync: KvClientOptions.MarkerPrefix), write \"own/1\". ",
            once.Message, StringComparison.Ordinal);
        Assert.Contains(
            "\"alice\" needs the role root", (await Assert.ThrowsAsync<KvAccessDeniedException>(() => alice.Auth.ListUsersAsync())).Message,
            StringComparison.Ordinal);
        await using var nobody = new KvClient(server.Url);
        await Assert.ThrowsAsync<KvAccessDeniedException>(() => nobody.GetAsync("own/1"));
        await using var stranger = Connect(server, "alice", "wrong");
        Assert.Contains(
            "authentication failed", (await Assert.ThrowsAsync<KvAccessDeniedException>(() => stranger.GetAsync("own/1"))).Message, StringComparison.Ordinal);
        await AdministerAsync(server);
    }

    /// <summary>A published Aspire application passes such a connection string.</summary>
    [Fact]
    public async Task The_user_in_an_endpoint_logs_in_unless_the_options_name_one()
    {
        const string Password = "p@ss, w:rd/%";
        await using var server = await Server.StartAsync(ServerKind.KvActors, "--bcrypt-cost=4");
        await using (var anybody = new KvClient(server.Url))
        {
            await anybody.Auth.AddUserAsync("root", Password);
            await anybody.Auth.GrantRoleAsync("root", "root");
            await anybody.Auth.AddUserAsync("alice", "secret");
            await anybody.Auth.EnableAsync();
        }

        var endpoint = server.Url.Replace("://", $"://root:{Uri.EscapeDataString(Password)}@", StringComparison.Ordinal);
        await using var root = new KvClient(endpoint);
        await using var alice = new KvClient(new KvClientOptions { Endpoints = [endpoint], User = "alice", Password = "secret" });

        await root.PutAsync("greeting", "hello");
        var denied = await Assert.ThrowsAsync<KvAccessDeniedException>(() => alice.GetAsync("greeting"));
        Assert.Contains("\"alice\"", denied.Message, StringComparison.Ordinal);
    }

    /// <summary>Revokes the granted permissions, as root.</summary>
    private static async Task AdministerAsync(KvServer server)
    {
        await using var root = Connect(server, "root", "root");
        Assert.True((await root.Auth.GetStatusAsync()).IsEnabled);
        Assert.Equal(["alice", "root"], await root.Auth.ListUsersAsync());
        Assert.Equal(
            [new KvPermission { Keys = KvRange.Prefix("own/"), Access = KvAccess.ReadWrite }],
            await root.Auth.GetPermissionsAsync(Assert.Single(await root.Auth.ListRolesAsync())));
        await root.Auth.AddUserWithoutPasswordAsync("bob");
        await root.Auth.ChangePasswordAsync("alice", "another");
        await using (var alice = Connect(server, "alice", "another"))
        {
            Assert.Equal(["r"], await alice.Auth.GetRolesAsync("alice"));
            await new KvBarrier(alice, "own/closed").CloseAsync();               // needs no permission for markers
            Assert.NotNull(await alice.GetAsync("own/closed"));
            await root.Auth.GrantPermissionAsync("r", KvRange.Prefix("kv-client/"), KvAccess.ReadWrite);
            await UseRecipesAsync(alice);
        }

        await root.Auth.RevokePermissionAsync("r", KvRange.Prefix("kv-client/"));
        await root.Auth.RevokePermissionAsync("r", KvRange.Prefix("own/"));
        Assert.Empty(await root.Auth.GetPermissionsAsync("r"));
        await root.Auth.RevokeRoleAsync("alice", "r");
        Assert.Empty(await root.Auth.GetRolesAsync("alice"));
        await root.Auth.DeleteRoleAsync("r");
        await root.Auth.DeleteUserAsync("bob");
        Assert.Contains("already exists", (await Assert.ThrowsAsync<KvException>(() => root.Auth.AddUserAsync("alice", ""))).Message, StringComparison.Ordinal);
        await root.Auth.DisableAsync();
        Assert.False((await root.Auth.GetStatusAsync()).IsEnabled);
    }

    /// <summary>Needs only the permissions that the client's README lists: for the keys under the recipe's name, and for the client's markers.</summary>
    private static async Task UseRecipesAsync(KvClient alice)
    {
        var queue = new KvQueue(alice, "own/queue");
        await queue.EnqueueAsync("item");
        Assert.Equal("item", await queue.DequeueAsync());
        var barrier = new KvBarrier(alice, "own/barrier");
        await barrier.CloseAsync();
        await barrier.OpenAsync();
        await barrier.WaitAsync();
        await using var held = await new KvLockProvider(alice).CreateLock("own/lock").AcquireAsync();
        await using var joined = await new KvGroup(alice, "own/group").JoinAsync("alice");
        Assert.Single(await new KvGroup(alice, "own/group").ListAsync());
    }

    /// <summary>The server trusts the root CA. Its certificate and the client's are issued by an intermediate CA.</summary>
    [Fact]
    public async Task Certificates_are_presented_and_verified()
    {
        using var root = new Certificates();
        using var known = new Certificates(root);
        var (cert, key) = known.Make("server", "127.0.0.1");
        await using var server = await KvServer.StartAsync(
            $"--cert-file={known.WithAuthority(cert)}", $"--key-file={key}", $"--trusted-ca-file={root.AuthorityFile}", "--client-cert-auth");
        var (mine, myKey) = known.Make("client");
        var chain = known.WithAuthority(mine);
        var store = Path.Combine(known.Folder, "client.pfx");
        using var own = X509Certificate2.CreateFromPemFile(mine, myKey);
        using var authority = X509CertificateLoader.LoadCertificateFromFile(known.AuthorityFile);
        File.WriteAllBytes(store, new X509Certificate2Collection { own, authority }.Export(X509ContentType.Pkcs12, "secret")!);
        foreach (var options in (KvClientOptions[])
        [
            new() { CertificateAuthorityFile = root.AuthorityFile, CertificateFile = chain, KeyFile = myKey },
            new() { CertificateAuthorityFile = known.AuthorityFile, CertificateFile = store, CertificatePassword = "secret" },
            new()
            {
                CertificateAuthorityFile = root.AuthorityFile,
                ConfigureTls = tls => tls.ClientCertificateContext = SslStreamCertificateContext.Create(own, [authority], offline: true),
            },
        ])
        {
            (options.Endpoints, options.Timeout) = ([server.Endpoint], TimeSpan.FromSeconds(10));
            await using var kv = new KvClient(options);
            await kv.PutAsync("tls", "works");
        }

        await using var plain = new KvClient(
            new KvClientOptions { Endpoints = [server.Url.Replace("https:", "http:", StringComparison.Ordinal)], Timeout = TimeSpan.FromSeconds(10) });
        var unsent = await Assert.ThrowsAsync<KvUnavailableException>(() => plain.PutAsync("tls", "plain"));
        Assert.Contains($"speaks TLS: write https://{server.Endpoint}", unsent.Message, StringComparison.Ordinal);
        Assert.False(unsent.MayBeApplied);

        using var others = new Certificates();
        const string Rejected = "Does it require a client certificate, and does it trust the one in CertificateFile?";
        await Task.WhenAll(
            FailsAsync(new() { CertificateAuthorityFile = others.AuthorityFile }, "x509: certificate signed by unknown authority"),
            FailsAsync(new() { CertificateAuthorityFile = root.AuthorityFile }, Rejected),
            FailsAsync(new() { CertificateAuthorityFile = root.AuthorityFile, CertificateFile = mine, KeyFile = myKey }, Rejected),
            FailsAsync(new() { CertificateAuthorityFile = root.AuthorityFile, CertificateFile = mine, KeyFile = key }, "the private key does not match"));

        async Task FailsAsync(KvClientOptions options, string text)
        {
            options.Endpoints = [server.Url];
            options.Timeout = TimeSpan.FromSeconds(10);
            await using var strict = new KvClient(options);
            Assert.Contains(text, (await Assert.ThrowsAsync<KvUnavailableException>(() => strict.GetAsync("tls"))).Message, StringComparison.Ordinal);
        }
    }

    private static KvClient Connect(KvServer server, string user, string password) =>
        new(new KvClientOptions { Endpoints = [server.Url], User = user, Password = password });

    private static async Task ExpectAsync(IAsyncEnumerator<KvEvent> watch, KvEventKind kind)
    {
        Assert.True(await watch.MoveNextAsync().AsTask().WaitAsync(TimeSpan.FromMinutes(1)));
        Assert.Equal(kind, watch.Current.Kind);
    }
}
