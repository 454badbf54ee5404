using System.Net;
using System.Text.Json;
using Kv.Actors.Adapters.ZooKeeper.Tree;
using Kv.Gateway.ZooKeeper.Import;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Gateway.Tests.ZooKeeper.Import;

/// <summary>Tests the command line, and the command's calls to a member and to a stand-in that loses responses.</summary>
public sealed class ImportCommandTests : IDisposable
{
    private readonly SampleDirectory _sample = new();
    private readonly AppliedTree _tree = new();
    private int _calls;

    public void Dispose() => _sample.Dispose();

    [Theory]
    [InlineData(0, "Usage: kvactors import-zookeeper", "--help")]
    [InlineData(0, "24 nodes", "DIR", "--dry-run", "--user=ann")]
    [InlineData(2, "the directory is missing")]
    [InlineData(2, "--log-dir", "DIR", "DIR")]
    [InlineData(2, "takes no directory", "DIR", "--abandon")]
    [InlineData(2, "exclude each other", "DIR", "--snapshot-only", "--log-dir=a")]
    [InlineData(2, "needs a password", "DIR", "--user=ann")]
    [InlineData(1, "missing\\x1b does not exist", "DIR/missing\u001b", "--dry-run")]
    [InlineData(1, "is a file", "DIR/version-2/log.1", "--dry-run")]
    public async Task The_command_line_is_checked(int code, string text, params string[] arguments) => await AssertEndsAsync(code, text, arguments);

    [Fact]
    public async Task An_import_survives_lost_responses_and_continues_after_an_interruption()
    {
        var url = $"http://127.0.0.1:{FreePorts.Next()}/";
        using var member = new HttpListener { Prefixes = { url } };
        member.Start();
        var serving = ServeAsync(member);
        var endpoints = $"--endpoints={url},{url}";

        await AssertEndsAsync(1, "interrupted", "DIR", endpoints);
        Assert.Equal(TreeRefusal.Importing, _tree.OpenSession());
        await AssertEndsAsync(1, "other files is unfinished", "DIR", "--snapshot-only", endpoints);
        await AssertEndsAsync(0, "Continuing after", "DIR", endpoints);
        Assert.Equal(SampleDirectory.Expected, _tree.Lines());
        await AssertEndsAsync(0, "already been imported", "DIR", endpoints);
        await AssertEndsAsync(0, "no unfinished import", "--abandon", endpoints);

        member.Stop();
        await serving.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
    }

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

        await AssertEndsAsync(1, "log in with --user", "DIR", endpoint);
        await AssertEndsAsync(1, "needs the role root", "DIR", endpoint, "--user=ann:secret");
        File.WriteAllBytes(_sample["log.38"], SampleFiles.Log(SampleFiles.Create(0x38, "/large", data: new byte[1000])));
        await AssertEndsAsync(1, "/large is too large: raise --max-request-bytes", "DIR", endpoint, root);
        File.WriteAllBytes(_sample["log.38"], SampleFiles.Log(Enumerable.Range(0x38, 2000).Select(static zxid => SampleFiles.Create(zxid, $"/n{zxid}"))));
        await AssertEndsAsync(1, "raise --quota-backend-bytes", "DIR", endpoint, root);
        File.Delete(_sample["log.38"]);
        await AssertEndsAsync(0, "Complete: 24 nodes", "DIR", endpoint, root);
        await AssertEndsAsync(1, "tree is not empty", "DIR", "--snapshot-only", endpoint, root);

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

    private async Task ServeAsync(HttpListener member)
    {
        while (member.IsListening)
        {
            var call = await member.GetContextAsync();
            var request = (await JsonSerializer.DeserializeAsync(call.Request.InputStream, ImportWire.Default.ImportRequest))!;
            var answer = _tree.Apply(call.Request.Url!.AbsolutePath switch
            {
                ImportWire.Begin => AppliedTree.Begin(request.Plan!),
                ImportWire.Nodes => TreeImport.Nodes(request.Id, request.First, request.Nodes),
                ImportWire.Finish => TreeImport.Finish(request.Id),
                _ => TreeImport.Abandon(),
            });
            var (status, json) = (++_calls, answer) switch
            {
                (5, _) => (400, """{"code":9,"message":"interrupted"}"""),
                _ when _calls % 3 == 0 => (503, """{"code":14,"message":"timed out"}"""),
                (_, ImportRefusal error) => (400, $$"""{"code":9,"message":"{{error.Message}}"}"""),
                _ => (200, JsonSerializer.Serialize((ImportProgress)answer with { BatchBytes = 300 }, ImportWire.Default.ImportProgress)),
            };
            call.Response.StatusCode = status;
            call.Response.Close(System.Text.Encoding.UTF8.GetBytes(json), willBlock: false);
        }
    }

    private async Task AssertEndsAsync(int code, string text, params string[] arguments)
    {
        using var output = new StringWriter();
        var actual = await new ImportCommand(output, output, TimeProvider.System)
            .RunAsync([.. arguments.Select(argument => argument.Replace("DIR", _sample.Root, StringComparison.Ordinal))], new Dictionary<string, string>());
        Assert.True(actual == code && output.ToString().Contains(text, StringComparison.Ordinal), $"exit code {actual}:\n{output}");
    }
}
