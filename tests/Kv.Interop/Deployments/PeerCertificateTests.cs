using Kv.Testing;
using Xunit;

namespace Kv.Interop.Deployments;

/// <summary>Runs members with peer certificates that are unusual or wrong.</summary>
[SystemTier(Suite.Operations)]
public sealed class PeerCertificateTests : IDisposable
{
    private readonly Certificates _authority = new();

    public void Dispose() => _authority.Dispose();

    [InteropFact("network-namespaces", "etcdctl", "dnsmasq")]
    public async Task A_wildcard_certificate_matches_any_name_of_the_address()
    {
        await using var cluster = await HostCluster.CreateAsync();

        // dnsmasq answers in the reverse order of its options, and the members differ in that order.
        var records = Enumerable.Range(1, 3).SelectMany(static host => (string[])
        [
            $"--ptr-record={host}.2.0.192.in-addr.arpa,first.clients.test", $"--ptr-record={host}.2.0.192.in-addr.arpa,m{host}.peers.test",
            $"--ptr-record={host}.2.0.192.in-addr.arpa,last.clients.test", $"--address=/m{host}.peers.test/192.0.2.{host}",
        ]);
        await using var dns = cluster.StartNameServer(HostCluster.OperatorHost, records);
        var files = _authority.Make("peer", "*.peers.test");
        cluster.PeerUrlOf = static host => $"https://m{host}.peers.test:2380";

        await cluster.StartAllAsync(_ => FlagsOf(files), await cluster.UseNameServerAsync($"192.0.2.{HostCluster.OperatorHost}"));

        await cluster.AssertReplicatesAsync(from: 1, to: 3);
    }

    [InteropFact("network-namespaces", "etcdctl", "dnsmasq")]
    public async Task The_names_of_an_address_are_also_found_on_a_host_with_only_the_loopback_interface()
    {
        await using var cluster = await HostCluster.CreateAsync();
        await cluster.Network.RemoveHostAsync(1);
        string[] records = [.. ((string[])["first.test", "m.peers.test", "last.test"]).Select(static name => $"--ptr-record=9.0.0.127.in-addr.arpa,{name}")];
        await using var dns = cluster.StartNameServer(1, records);
        var files = _authority.Make("peer", "*.peers.test");
        const string Url = "https://127.0.0.1:2380";
        cluster.PeerUrlOf = static _ => Url;
        await cluster.StartAsync(1, [.. FlagsOf(files), $"--initial-cluster=m1={Url}"], await cluster.UseNameServerAsync("127.0.0.1"));

        var call = $"curl -sfk --interface 127.0.0.9 --cert {files.Cert} --key {files.Key} {Url}/version";
        await cluster.Network.RunAsync(1, call);
    }

    [InteropFact("network-namespaces", "etcdctl")]
    public async Task A_member_that_restarts_with_an_expired_certificate_remains_a_failure()
    {
        await using var cluster = await StartAsync();
        _authority.Make("m3", DateTimeOffset.UtcNow.AddMinutes(-1), "192.0.2.3");
        await cluster.StartAsync(3, FlagsOf(FilesOf(3)));

        var shell = cluster.ShellFor(1);
        await shell.FindingAsync("peer-lost", $"m1 to m3 at {cluster.PeerUrlOf(3)}: tls: failed to verify certificate: x509: certificate has expired");
        var status = await Eventually.ReturnsAsync(() => shell.RunAsync("kvactors status"), static run => run.Output.Contains("member-cut-off: m3"));
        Assert.Equal(4, status.ExitCode);
        await cluster.ShellFor(1, 3).FindingAsync("peer-certificate", "of m3 expired");
        Assert.DoesNotContain("recover", await cluster.ShellFor(3).FindingAsync("no-leader"), StringComparison.Ordinal);

        _authority.Make("m3", "192.0.2.3");
        await cluster.AssertReplicatesAsync(from: 3, to: 1);
        await shell.GoneAsync("peer-lost");
    }

    [InteropFact("network-namespaces", "etcdctl")]
    public async Task Certificates_that_the_next_connection_will_reject_are_reported_while_the_cluster_serves()
    {
        await using var cluster = await StartAsync();
        var shell = cluster.ShellFor(1);
        using var other = new Certificates();
        foreach (var host in (int[])[1, 2, 3])
        {
            var (cert, key) = other.Make("renewed", $"192.0.2.{host}");
            File.Copy(cert, FilesOf(host).Cert, overwrite: true);
            File.Copy(key, FilesOf(host).Key, overwrite: true);
        }

        await shell.FindingAsync("peer-certificate", $"File: {FilesOf(3).Cert}. Error: tls: failed to verify certificate: x509: certificate signed by unknown");
        await shell.FindingAsync("peer-lost", "a restart may end that");
        await cluster.AssertReplicatesAsync(from: 1, to: 3);

        // Only the called member knows why it rejects this one.
        _authority.Make("m1", "192.0.2.1");
        _authority.Make("m2", "192.0.2.2");
        _authority.MakeForServers("m3", "192.0.2.3");
        await shell.FindingAsync("peer-lost", "that m1 has rejected was with");
        await shell.FindingAsync("peer-certificate", "incompatible key usage");

        Array.ForEach([1, 2, 3], host => _authority.Make($"m{host}", DateTimeOffset.UtcNow.AddDays(20), $"192.0.2.{host}"));
        await shell.GoneAsync("peer-certificate");
        await shell.GoneAsync("peer-lost");
        File.Copy(FilesOf(1).Key, FilesOf(2).Key, overwrite: true);
        await shell.FindingAsync("peer-certificate", "of m2 fails");
    }

    [InteropFact("network-namespaces", "etcdctl", "mkfifo")]
    public async Task A_certificate_whose_read_hangs_is_a_finding_beside_the_others()
    {
        await using var cluster = await StartAsync();
        var shell = cluster.ShellFor(1);
        await shell.DoAsync($"mkfifo {FilesOf(1).Cert}.new && mv {FilesOf(1).Cert}.new {FilesOf(1).Cert}");

        await shell.FindingAsync("check-hangs", "WARNING check-hangs: m1 has been reading its certificates");

        await cluster[2].KillAsync();
        await shell.FindingAsync("member-down", "m2 cannot be reached: the connection is refused");
        await cluster.StartAsync(2, FlagsOf(FilesOf(2)));
        await cluster.AssertReplicatesAsync(from: 2, to: 1);
    }

    [InteropFact("network-namespaces", "etcdctl")]
    public async Task A_member_names_its_own_certificate_if_that_is_for_another_address()
    {
        await using var cluster = await StartAsync();

        await cluster.StartAsync(3, FlagsOf(FilesOf(1)));

        var shell = cluster.ShellFor(3);
        await shell.FindingAsync("peer-certificate", "certificate is valid for 192.0.2.1, not 192.0.2.3");
        await shell.FindingAsync("no-leader");
        Assert.DoesNotContain("m1 is running, but is cut off", await shell.DoAsync("kvactors status || true"), StringComparison.Ordinal);
    }

    [InteropFact("network-namespaces", "etcdctl")]
    public async Task Cipher_suites_that_do_not_suit_the_key_are_named()
    {
        await using var cluster = await StartAsync();

        await cluster.StartAsync(3, [.. FlagsOf(FilesOf(3)), "--tls-max-version=TLS1.2", "--cipher-suites=TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"]);

        Assert.Contains("--cipher-suites", await cluster.ShellFor(1).FindingAsync("peer-lost", "the TLS handshake fails"), StringComparison.Ordinal);
    }

    [InteropFact("network-namespaces", "etcdctl")]
    public async Task A_member_gives_the_reason_for_its_exit_over_TLS()
    {
        await using var cluster = await StartAsync();
        await cluster[3].TerminateAsync();
        await File.WriteAllTextAsync(Path.Combine(cluster[3].DataDir, "member", "kvactors-member"), "damaged");

        cluster[3].EnsureStarted();

        Assert.Equal(1, await cluster[3].EndAsync());
        await cluster.ShellFor(1).FindingAsync("member-down", "kvactors-member");
    }

    private (string Cert, string Key) FilesOf(int host) => ($"{_authority.Folder}/m{host}.pem", $"{_authority.Folder}/m{host}-key.pem");

    private string[] FlagsOf((string Cert, string Key) files) =>
        [$"--peer-cert-file={files.Cert}", $"--peer-key-file={files.Key}", $"--peer-trusted-ca-file={_authority.AuthorityFile}", "--peer-client-cert-auth"];

    private async Task<HostCluster> StartAsync()
    {
        var cluster = await HostCluster.CreateAsync();
        cluster.PeerUrlOf = static host => $"https://192.0.2.{host}:2380";
        await cluster.StartAllAsync(host => FlagsOf(_authority.Make($"m{host}", $"192.0.2.{host}")));
        await cluster.AssertReplicatesAsync(from: 1, to: 3);
        return cluster;
    }
}
