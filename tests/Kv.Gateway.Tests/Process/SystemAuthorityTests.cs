using Kv.Gateway.Tests.Tls;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Gateway.Tests.Process;

/// <summary>Tests outgoing connections that have no CA file of their own. It takes a process, because the system's bundle is read only once.</summary>
[SystemTier(Suite.Core)]
public sealed class SystemAuthorityTests
{
    [Fact]
    public async Task An_intermediate_authority_in_the_system_s_bundle_is_trusted_for_its_own_hosts_only()
    {
        using var root = new Certificates();
        using var intermediate = new Certificates(root);
        var consul = $"http://127.0.0.1:{FreePorts.Next()}";
        await using var member = await KvServer.StartUnderAsync(
            ["env", $"SSL_CERT_FILE={intermediate.AuthorityFile}"], "--enable-consul", $"--listen-consul-urls={consul}", "--listen-consul-dns=");
        using var right = new OneAnswerServer(intermediate.Make("right", "127.0.0.1"));
        using var misnamed = new OneAnswerServer(intermediate.Make("misnamed", "127.0.0.2"));
        using var untrusted = new OneAnswerServer(root.Make("untrusted", "127.0.0.1"));
        using var http = new HttpClient();
        var requests = await Task.WhenAll(new[] { right, misnamed, untrusted }.Select(async server =>
        {
            using var check = new StringContent($$"""{ "Name": "{{server.Port}}", "HTTP": "https://127.0.0.1:{{server.Port}}/", "Interval": "1s" }""");
            (await http.PutAsync($"{consul}/v1/agent/check/register", check)).EnsureSuccessStatusCode();
            return await server.AnswerAsync("ok") ?? "refused";
        }));
        Assert.Equal(["GET / HTTP/1.1", "refused", "refused"], requests);
    }
}
