using System.Net;
using System.Text.Json;
using Kv.Interop.ZooKeeper;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>Every port that takes a password logs a wrong one in the same way.</summary>
[SystemTier(Suite.Core)]
public sealed class FailedLoginTests
{
    [Fact]
    public async Task A_wrong_password_is_logged_with_its_user_and_address_on_every_port()
    {
        var consul = $"http://127.0.0.1:{FreePorts.Next()}";
        await using var cluster = await ZooKeeperApiCluster.StartAsync(
            settings: $"sasl-users = [\"solr:right\"], super-digest = \"{Acl.Digest("admin:right")}\"",
            flags: ["--bcrypt-cost=4", "--enable-consul", $"--listen-consul-urls={consul}", "--listen-consul-dns="]);
        using var http = new HttpClient();
        await CallEtcdAsync("user/add", """{"name":"root","password":"right"}""", HttpStatusCode.OK);
        await CallEtcdAsync("user/grant", """{"user":"root","role":"root"}""", HttpStatusCode.OK);
        await CallEtcdAsync("enable", "{}", HttpStatusCode.OK);

        await CallEtcdAsync("authenticate", """{"name":"bob","password":"hunter2"}""", HttpStatusCode.BadRequest);
        await CallConsulAsync(HttpMethod.Put, "root:right", HttpStatusCode.OK);
        await CallConsulAsync(HttpMethod.Get, "root:hunter2", HttpStatusCode.Forbidden);
        await CallConsulAsync(HttpMethod.Put, "root:hunter2", HttpStatusCode.Forbidden);
        await CallConsulAsync(HttpMethod.Get, "hunter2:rest", HttpStatusCode.Forbidden);
        using var session = await PlainSession.OpenAsync(cluster.Ports[0]);
        await session.CallAsync(ServerPair.Login("application:any"));
        await session.CallAsync(ServerPair.Login("admin:hunter2"));
        await session.CallAsync(ServerPair.Login("admin:right"));
        await session.CallAsync(new Request(Opcode.Sasl, ""));
        await session.CallAsync(new Request(Opcode.Sasl, "username=\"so\nlr\",response=hunter2"));
        using var other = await PlainSession.OpenAsync(cluster.Ports[0]);
        await other.CallAsync(new Request(Opcode.Auth, 0, "unknown", "hunter2"));
        await CallEtcdAsync("authenticate", """{"name":"the-last","password":"hunter2"}""", HttpStatusCode.BadRequest);

        await Eventually.HoldsAsync(() => cluster.Log.Contains("the-last", StringComparison.Ordinal), () => cluster.Log);
        var lines = cluster.Log.Split('\n')
            .Where(static line => line.Contains("invalid authentication request", StringComparison.Ordinal))
            .Select(static line => JsonElement.Parse(line))
            .ToList();
        Assert.Equal(["bob", "root", "root", "", "admin", "so\nlr", "", "the-last"], lines.Select(static line => line.GetProperty("user").GetString()));
        Assert.All(lines, static line => Assert.StartsWith("ipv4:127.0.0.1:", line.GetProperty("remote-addr").GetString(), StringComparison.Ordinal));
        Assert.DoesNotContain("hunter2", cluster.Log, StringComparison.Ordinal);

        async Task CallEtcdAsync(string path, string json, HttpStatusCode expected)
        {
            using var body = new StringContent(json);
            using var response = await http.PostAsync(new Uri($"{cluster.Urls[0]}/v3/auth/{path}"), body);
            Assert.Equal(expected, response.StatusCode);
        }

        async Task CallConsulAsync(HttpMethod method, string token, HttpStatusCode expected)
        {
            using var request = new HttpRequestMessage(method, $"{consul}/v1/kv/a") { Headers = { { "X-Consul-Token", token } } };
            using var response = await http.SendAsync(request);
            Assert.Equal(expected, response.StatusCode);
        }
    }
}
