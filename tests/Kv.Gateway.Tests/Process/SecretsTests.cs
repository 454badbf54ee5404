using System.Text;
using Grpc.Core;
using Grpc.Net.Client;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;
using Api = Kv.Gateway.Protos.Etcdserverpb;

namespace Kv.Gateway.Tests.Process;

/// <summary>
/// Tests that passwords and tokens appear in none of a real process's files, pages, or logs at any level (CVE-2021-28235, GHSA-528j-9r78-wffx).
/// </summary>
[SystemTier(Suite.Core)]
public sealed class SecretsTests
{
    [Fact]
    public async Task Passwords_and_tokens_are_written_nowhere()
    {
        await using var server = await KvServer.StartAsync(
            "--log-level=debug", "--metrics=extensive", "--warning-unary-request-duration=1ns", "--bcrypt-cost=4",
            "--discovery-user=peter:discoverysPassword", "--discovery-password", "discoverysOther");
        using var channel = GrpcChannel.ForAddress($"http://{server.Endpoint}");
        var (auth, kv) = (new Api.Auth.AuthClient(channel), new Api.KV.KVClient(channel));
        string[] passwords = ["rootsPassword", "firstPassword", "secondPassword", "wrongPassword"];
        await auth.UserAddAsync(new AuthUserAddRequest { Name = "root", Password = passwords[0] });
        await auth.UserGrantRoleAsync(new AuthUserGrantRoleRequest { User = "root", Role = "root" });
        await auth.AuthEnableAsync(new AuthEnableRequest());
        var token = (await auth.AuthenticateAsync(new AuthenticateRequest { Name = "root", Password = passwords[0] })).Token;
        var root = new Metadata { { "token", token } };
        await auth.UserAddAsync(new AuthUserAddRequest { Name = "user", Password = passwords[1] }, root);
        await auth.UserChangePasswordAsync(new AuthUserChangePasswordRequest { Name = "user", Password = passwords[2] }, root);
        await Assert.ThrowsAsync<RpcException>(() => auth.AuthenticateAsync(new AuthenticateRequest { Name = "user", Password = passwords[3] }).ResponseAsync);
        await Assert.ThrowsAsync<RpcException>(() => kv.PutAsync(new PutRequest(), new Metadata { { "token", "aFalseTokenOfSomebody.1" } }).ResponseAsync);
        await kv.PutAsync(new PutRequest { Key = Google.Protobuf.ByteString.CopyFromUtf8("k") }, root);
        using var http = new HttpClient { DefaultRequestHeaders = { Authorization = new("Bearer", token) } };
        var pages = await http.GetStringAsync(new Uri($"http://{server.Endpoint}/metrics"))
            + await http.GetStringAsync(new Uri($"http://{server.Endpoint}/debug/vars"));
        Assert.Equal(KvServer.EndedByTerm, await server.TerminateAsync());

        Assert.Contains("invalid authentication request", server.Log, StringComparison.Ordinal);
        string[] secrets = [.. passwords, token, "aFalseTokenOfSomebody", "discoverysPassword", "discoverysOther"];
        Assert.All(secrets, secret =>
        {
            Assert.DoesNotContain(secret, server.Log, StringComparison.Ordinal);
            Assert.DoesNotContain(secret, pages, StringComparison.Ordinal);
            Assert.All(Directory.GetFiles(server.DataDir, "*", SearchOption.AllDirectories), file =>
                Assert.True(File.ReadAllBytes(file).AsSpan().IndexOf(Encoding.UTF8.GetBytes(secret)) < 0, $"{file} has {secret}"));
        });
        Assert.DoesNotContain("$2a$", server.Log, StringComparison.Ordinal);
    }
}
