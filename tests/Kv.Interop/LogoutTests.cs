using System.Text.Json.Nodes;
using Kv.Interop.ClusterStatus;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>Logs out through one member, as the web UI does, and presents the token to all.</summary>
[SystemTier(Suite.Core)]
public sealed class LogoutTests : IDisposable
{
    private readonly string _secret = Path.GetTempFileName();

    public void Dispose() => File.Delete(_secret);

    [InteropFact("etcdctl", "curl")]
    public async Task A_simple_token_ends_on_all_members()
    {
        await using var cluster = await ProcessCluster.StartAsync(3, "--bcrypt-cost=4");
        await AssertEndsAsync(cluster);
    }

    [InteropFact("etcdctl", "curl")]
    public async Task A_token_ends_also_on_a_member_without_logouts()
    {
        var released = await ReleasedBuild.AssemblyAsync("51836c7d");
        await using var cluster = new ProcessCluster(3, configure: static member => member.UseFlags("--bcrypt-cost=4"));
        cluster[2].Build = released;
        await cluster.LaunchAsync();
        await AssertEndsAsync(cluster);
    }

    [InteropFact("etcdctl", "curl")]
    public async Task A_jwt_stays_ended_on_a_member_that_was_down_and_after_restarts()
    {
        await File.WriteAllTextAsync(_secret, "a secret for the test");
        await using var cluster = await ProcessCluster.StartAsync(3, "--bcrypt-cost=4", $"--auth-token=jwt,sign-method=HS256,priv-key={_secret},ttl=1h");
        await new OperatorShell(cluster[0]).EnableAuthAsync();
        var (ended, other) = (await LogInAsync(cluster[0]), await LogInAsync(cluster[0]));
        await cluster[2].TerminateAsync();

        Assert.Equal("200", await PostAsync(cluster[0], "ui/api/logout", ended));

        await new OperatorShell(cluster[0]).DoAsync("etcdctl --user root:secret-word defrag");
        await cluster.KillAsync();
        await cluster.LaunchAsync();
        foreach (var member in cluster)
        {
            Assert.Equal(("401", "200"), (await PostAsync(member, "v3/kv/range", ended), await PostAsync(member, "v3/kv/range", other)));
        }
    }

    private static async Task AssertEndsAsync(ProcessCluster cluster)
    {
        await new OperatorShell(cluster[0]).EnableAuthAsync();
        var token = await LogInAsync(cluster[0]);
        Assert.Equal("200", await PostAsync(cluster[2], "v3/kv/put", token));

        Assert.Equal("200", await PostAsync(cluster[1], "ui/api/logout", token));

        foreach (var member in cluster)
        {
            Assert.Equal(("401", "401"), (await PostAsync(member, "v3/kv/put", token), await PostAsync(member, "v3/kv/range", token)));
        }

        Assert.Equal("200", await PostAsync(cluster[2], "v3/kv/range", await LogInAsync(cluster[2])));
    }

    private static async Task<string> LogInAsync(KvServer member)
    {
        var answer = await new OperatorShell(member).DoAsync(
            $$"""curl -sS {{member.Url}}/v3/auth/authenticate -d '{"name":"root","password":"secret-word"}'""");
        return (string)JsonNode.Parse(answer)!["token"]!;
    }

    /// <summary>Returns the HTTP status.</summary>
    private static Task<string> PostAsync(KvServer member, string path, string token) => new OperatorShell(member).DoAsync(
        $$"""curl -sS -o /dev/null -w '%{http_code}' -H 'kv-page: 1' -H 'Authorization: {{token}}' {{member.Url}}/{{path}} -d '{"key":"aw=="}'""");
}
