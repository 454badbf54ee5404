using System.Text.RegularExpressions;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>Tests real clients over TLS with certificates, and the manual's commands for setting up TLS.</summary>
[SystemTier(Suite.Core)]
public sealed partial class TlsTests : IDisposable
{
    private static readonly Dictionary<string, string> _api3 = new() { ["ETCDCTL_API"] = "3" };
    private readonly Certificates _known = new();

    public void Dispose() => _known.Dispose();

    [InteropFact("etcdctl")]
    public async Task Etcdctl_works_with_a_certificate_and_not_without()
    {
        await using var server = await StartAsync();
        var (cert, key) = _known.Make("somebody");
        string[] at = ["--endpoints", server.Url, "--cacert", _known.AuthorityFile, "--insecure-transport=false", "--dial-timeout=5s", "--command-timeout=5s"];
        string[] known = [.. at, "--cert", cert, "--key", key];
        Assert.Equal("OK\n", (await Command.RunAsync("etcdctl", [.. known, "put", "greeting", "hello"], variables: _api3)).Succeeded());
        Assert.Equal("greeting\nhello\n", (await Command.RunAsync("etcdctl", [.. known, "get", "greeting"], variables: _api3)).Succeeded());
        (await Command.RunAsync("etcdctl", [.. known, "endpoint", "health"], variables: _api3)).Succeeded();
        Assert.NotEqual(0, (await Command.RunAsync("etcdctl", [.. at, "get", "greeting"], variables: _api3)).ExitCode);
        Assert.Contains("tls: client didn't provide a certificate", server.Log, StringComparison.Ordinal);
        Assert.Contains("serving client traffic securely", server.Log, StringComparison.Ordinal);
    }

    [InteropFact("python:etcd3")]
    public async Task Pythons_etcd3_works_with_a_certificate()
    {
        await using var server = await StartAsync();
        var (cert, key) = _known.Make("python");
        var printed = (await Command.RunAsync(
            Prerequisites.Python, [Script("client.py"), server.Endpoint, Path.Combine(server.Scratch, "py.db"), _known.AuthorityFile, cert, key])).Succeeded();
        Assert.EndsWith("status, members, snapshot\n", printed, StringComparison.Ordinal);
    }

    [InteropFact("node:etcd3")]
    public async Task Nodes_etcd3_works_with_a_certificate()
    {
        await using var server = await StartAsync();
        var (cert, key) = _known.Make("node");

        // Its gRPC library sends the host as the TLS server name, and Node.js refuses an IP address there.
        var endpoint = server.Endpoint.Replace("127.0.0.1", "localhost", StringComparison.Ordinal);
        var printed = (await Command.RunAsync("node", [Script("client.js"), endpoint, _known.AuthorityFile, cert, key])).Succeeded();
        Assert.EndsWith("status, snapshot\n", printed, StringComparison.Ordinal);
    }

    /// <summary>Runs the commands in docs/operating/security.md with local addresses, free ports and the program that was built.</summary>
    [InteropFact("etcdctl", "openssl")]
    public async Task The_manual_s_commands_set_up_three_members_with_tls_and_users()
    {
        var (client, peer) = (FreePorts.Next(), FreePorts.Next());
        var page = await File.ReadAllTextAsync(Path.Combine(AppContext.BaseDirectory, "Docs", "security.md"));
        var section = page[page.IndexOf("\n## TLS\n", StringComparison.Ordinal)..];
        var blocks = Block.Matches(section[..section.IndexOf("\n## ", 4, StringComparison.Ordinal)])
            .Select(match => match.Groups["text"].Value
                .Replace("10.0.0.", "127.0.0.", StringComparison.Ordinal)
                .Replace("DNS:$1$2", "DNS:$1$2,IP:127.0.0.1", StringComparison.Ordinal)         // all local connections come from this address
                .Replace(":2379", $":{client}", StringComparison.Ordinal)
                .Replace(":2380", $":{peer}", StringComparison.Ordinal)
                .Replace("\nkvactors --name", $"\nexec {KvServer.Host} {KvServer.Assembly()} --name", StringComparison.Ordinal)
                .Replace("/var/lib/kvactors", "data-$me", StringComparison.Ordinal))
            .ToList();
        Assert.Equal(3, blocks.Count);
        var folder = Directory.CreateTempSubdirectory("kv-manual-").FullName;
        var members = new List<System.Diagnostics.Process>();
        try
        {
            await ShellAsync(folder, blocks[0]);
            foreach (var member in (string[])["1", "2", "3"])
            {
                var start = blocks[1].Replace("me=kv-1 address=127.0.0.1", $"me=kv-{member} address=127.0.0.{member}", StringComparison.Ordinal);
                members.Add(Command.Start("bash", ["-c", $"cd {folder}/certs && {{ {start}\n}} > {folder}/{member}.log 2>&1"]));
            }

            var printed = await ShellAsync(Path.Combine(folder, "certs"), blocks[2]);
            Assert.Contains("Authentication Enabled", printed, StringComparison.Ordinal);
            Assert.EndsWith("app/greeting\nhello\n", printed, StringComparison.Ordinal);
        }
        finally
        {
            foreach (var member in members)
            {
                member.Kill(entireProcessTree: true);
                await member.WaitForExitAsync();
                member.Dispose();
            }

            Directory.Delete(folder, recursive: true);
        }
    }

    [GeneratedRegex(@"```bash\n(?<text>.*?)```", RegexOptions.Singleline)]
    private static partial Regex Block { get; }

    private static async Task<string> ShellAsync(string folder, string commands) =>
        (await Command.RunAsync("bash", ["-e", "-c", $"cd {folder}\n{commands}"], variables: _api3)).Succeeded();

    private static string Script(string name) => Path.Combine(AppContext.BaseDirectory, "Clients", name);

    private Task<KvServer> StartAsync()
    {
        var (cert, key) = _known.Make("server", "127.0.0.1", "localhost");
        return KvServer.StartAsync($"--cert-file={cert}", $"--key-file={key}", $"--trusted-ca-file={_known.AuthorityFile}", "--client-cert-auth");
    }
}
