using System.Net;
using System.Text.Json;
using Kv.Actors.ZooKeeperTree;
using Kv.Gateway.ZooKeeper.Import;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Gateway.Tests.Commands.ImportZooKeeper;

/// <summary>Tests the command line, and the command's calls to a stand-in for a member that loses responses.</summary>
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
    public async Task The_command_line_is_checked(int code, string text, params string[] arguments) =>
        await _sample.AssertImportEndsAsync(code, text, arguments);

    [Fact]
    public async Task An_import_survives_lost_responses_and_continues_after_an_interruption()
    {
        var url = $"http://127.0.0.1:{FreePorts.Next()}/";
        using var member = new HttpListener { Prefixes = { url } };
        member.Start();
        var serving = ServeAsync(member);
        var endpoints = $"--endpoints={url},{url}";

        await _sample.AssertImportEndsAsync(1, "interrupted", "DIR", endpoints);
        Assert.Equal(TreeRefusal.Importing, _tree.OpenSession());
        await _sample.AssertImportEndsAsync(1, "other files is unfinished", "DIR", "--snapshot-only", endpoints);
        await _sample.AssertImportEndsAsync(0, "Continuing after", "DIR", endpoints);
        Assert.Equal(SampleDirectory.Expected, _tree.Lines());
        await _sample.AssertImportEndsAsync(0, "already been imported", "DIR", endpoints);
        await _sample.AssertImportEndsAsync(0, "no unfinished import", "--abandon", endpoints);

        member.Stop();
        await serving.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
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
}
