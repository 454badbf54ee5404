using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Gateway.Tests.Commands.ImportZooKeeper;

/// <summary>Tests the command's calls to a real member.</summary>
[SystemTier(Suite.Core)]
public sealed class ImportIntoMemberTests : IDisposable
{
    private readonly SampleDirectory _sample = new();

    public void Dispose() => _sample.Dispose();

    [Fact]
    public async Task A_member_takes_the_import_only_from_an_administrator_and_within_its_limits()
    {
        await using var member = KvServer.Prepare("a");
        var audit = Path.Combine(member.Scratch, "audit.log");
        member.UseFlags(
            "--enable-zookeeper", $"--listen-zookeeper-urls=http://127.0.0.1:{FreePorts.Next()}", "--bcrypt-cost=4", $"--audit-log-path={audit}",
            "--max-request-bytes=1000", "--quota-backend-bytes=200000");
        await member.LaunchAsync();
        await PostAsync(member, "user/add", """{"name":"root","password":"secret"}""");
        await PostAsync(member, "user/add", """{"name":"ann","password":"secret"}""");
        await PostAsync(member, "user/grant", """{"user":"root","role":"root"}""");
        await PostAsync(member, "enable", "{}");
        var (endpoint, root) = ($"--endpoints={member.Endpoint}", "--user=root:secret");

        await _sample.AssertImportEndsAsync(1, "log in with --user", "DIR", endpoint);
        await _sample.AssertImportEndsAsync(1, "needs the role root", "DIR", endpoint, "--user=ann:secret");
        File.WriteAllBytes(_sample["log.38"], SampleFiles.Log(SampleFiles.Create(0x38, "/large", data: new byte[1000])));
        await _sample.AssertImportEndsAsync(1, "/large is too large: raise --max-request-bytes", "DIR", endpoint, root);
        File.WriteAllBytes(_sample["log.38"], SampleFiles.Log(Enumerable.Range(0x38, 2000).Select(static zxid => SampleFiles.Create(zxid, $"/n{zxid}"))));
        await _sample.AssertImportEndsAsync(1, "raise --quota-backend-bytes", "DIR", endpoint, root);
        File.Delete(_sample["log.38"]);
        await _sample.AssertImportEndsAsync(0, "Complete: 24 nodes", "DIR", endpoint, root);
        await _sample.AssertImportEndsAsync(1, "tree is not empty", "DIR", "--snapshot-only", endpoint, root);

        await member.TerminateAsync();
        Assert.Collection(
            File.ReadLines(audit).Where(static line => line.Contains("zookeeper-import", StringComparison.Ordinal)),
            static line => Assert.Matches("/begin.*401", line),
            static line => Assert.Matches("\"ann\".*/begin.*403", line),
            static line => Assert.Matches("\"root\".*/finish.*200", line));
    }

    private static async Task PostAsync(KvServer member, string call, string json)
    {
        using var http = new HttpClient();
        using var body = new StringContent(json);
        using var response = await http.PostAsync(new Uri($"{member.Url}/v3/auth/{call}"), body);
        response.EnsureSuccessStatusCode();
    }
}
