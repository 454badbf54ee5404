using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>Runs the programs of <c>docs/guides/other-languages.md</c>. Only their port is replaced.</summary>
[SystemTier(Suite.Programs)]
public sealed class OtherLanguagesTests : IDisposable
{
    private const string PortOnPage = "2379";
    private const string DebianGoPath = "/usr/share/gocode";

    private readonly string _folder = Directory.CreateTempSubdirectory("kv-languages-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [InteropFact("go", $"{DebianGoPath}/src/go.etcd.io/etcd/clientv3/client.go")]
    public Task The_Go_program_puts_watches_and_locks() =>
        AssertRunsAsync("go", "main.go", $"GO111MODULE=off CGO_ENABLED=0 GOPATH={DebianGoPath} go run");

    [InteropFact("python:etcd3")]
    public Task The_Python_program_puts_watches_and_locks() => AssertRunsAsync("python", "main.py", $"'{Prerequisites.Python}'");

    [InteropFact("node:etcd3")]
    public Task The_JavaScript_program_puts_watches_and_locks() => AssertRunsAsync("javascript", "main.js", "NODE_PATH=$KV_INTEROP_NODE_MODULES node");

    private async Task AssertRunsAsync(string language, string file, string command)
    {
        var page = await File.ReadAllTextAsync(Path.Combine(KvServer.Repository(), "docs", "guides", "other-languages.md"));
        var block = Assert.Single(page.Split("```"), part => part.StartsWith($"{language}\n", StringComparison.Ordinal));
        Assert.Contains(PortOnPage, block, StringComparison.Ordinal);

        await using var server = await KvServer.StartAsync();
        var port = server.Endpoint.Split(':')[^1];
        var program = block[language.Length..].Replace(PortOnPage, port, StringComparison.Ordinal);
        await File.WriteAllTextAsync(Path.Combine(_folder, file), program);

        Assert.Equal("hello\nlocked\n", await Manual.RunAsync($"{command} {file}", _folder));
    }
}
