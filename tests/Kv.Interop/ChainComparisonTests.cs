using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>Shows generated certificate chains to this server and to the etcd on the path.</summary>
[SystemTier(Suite.Programs)]
public sealed class ChainComparisonTests : IDisposable
{
    private readonly Certificates _certificates = new();

    public void Dispose() => _certificates.Dispose();

    [InteropFact("etcd", "curl")]
    public async Task Both_servers_accept_the_same_chains()
    {
        var chains = TestSeeds.Of(brief: 300, full: 1500).Select(static seed => new RandomChain(seed)).ToList();
        var ours = await FindAcceptedAsync(build: null, chains);
        var etcds = await FindAcceptedAsync(KvServer.Etcd, chains);

        var differences = ours.Except(etcds).Select(static chain => $"only etcd refuses {chain}")
            .Concat(etcds.Except(ours).Select(static chain => $"only etcd accepts {chain}")).ToList();
        Assert.True(differences.Count == 0, string.Join('\n', differences));
        Assert.InRange(ours.Count, chains.Count / 5, chains.Count * 4 / 5);
    }

    private async Task<List<RandomChain>> FindAcceptedAsync(string? build, List<RandomChain> chains)
    {
        await using var server = KvServer.PrepareAlone();
        var trusted = Path.Combine(server.Scratch, "trusted.pem");
        var sent = Path.Combine(server.Scratch, "sent.pem");
        await File.WriteAllLinesAsync(trusted, chains.Select(static chain => chain.Trusted));
        var (cert, key) = _certificates.Make("server", "127.0.0.1");
        var url = $"https://127.0.0.1:{FreePorts.Next()}";     // beside the plain URL, at which the test waits for the start
        server.Build = build;
        server.UseFlags($"--listen-client-urls={server.Url},{url}", "--cert-file", cert, "--key-file", key, "--trusted-ca-file", trusted, "--client-cert-auth");
        await server.LaunchAsync();

        List<RandomChain> accepted = [];
        foreach (var chain in chains)
        {
            await File.WriteAllTextAsync(sent, chain.Sent);
            var result = await Command.RunAsync("curl", ["-fsS", "--http1.1", "--cacert", _certificates.AuthorityFile, "--cert", sent, $"{url}/version"]);
            if (result.ExitCode == 0)
            {
                accepted.Add(chain);
            }
        }

        return accepted;
    }
}
