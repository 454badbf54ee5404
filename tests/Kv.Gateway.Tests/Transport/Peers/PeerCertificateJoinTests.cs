using Kv.Testing;
using Xunit;
using static Kv.Gateway.Tests.Peers.ProtectedCluster;

namespace Kv.Gateway.Tests.Peers;

/// <summary>Tests which certificates admit a process to a protected cluster.</summary>
public sealed class PeerCertificateJoinTests : IDisposable
{
    private static readonly string[] _growing = ["--manage-members", "--cluster-size=3"];

    private readonly Certificates _authority = new();

    public void Dispose() => _authority.Dispose();

    [Fact]
    public async Task A_certificate_that_only_members_can_have_admits_a_replica()
    {
        await using var cluster = new PeerCluster(_authority);
        await cluster.ProtectAsync([.. _growing, $"--trusted-ca-file={_authority.AuthorityFile}", "--peer-cert-allowed-cn=member"]);

        var replica = await cluster.StartAsync("d", [.. _growing, "--replica"]);

        await cluster.HasNewWriteAsync(await PublishAsync(replica));
    }

    [Fact]
    public async Task A_users_certificate_admits_no_replica()
    {
        await using var cluster = new PeerCluster(_authority);
        await cluster.ProtectAsync([.. _growing, $"--trusted-ca-file={_authority.AuthorityFile}"]);
        var (cert, key) = _authority.Make("alice", "127.0.0.1");

        await AssertNeedsCredentialAsync(cluster.StartAsync("d", [.. _growing, "--replica", $"--peer-cert-file={cert}", $"--peer-key-file={key}"]));
    }

    [Fact]
    public async Task Client_certificates_alone_close_a_plain_peer_port()
    {
        await using var cluster = new PeerCluster();
        string[] flags = [.. _growing, "--client-cert-auth", $"--trusted-ca-file={_authority.AuthorityFile}"];
        string[] names = ["a", "b", "c"];
        await Task.WhenAll(names.Select(async name => await PublishAsync(await cluster.StartAsync(name, flags))));

        await AssertNeedsCredentialAsync(cluster.StartAsync("d", [.. _growing, "--replica"]));
    }
}
