using System.Text.RegularExpressions;
using Kv.Testing;
using Kv.Testing.Processes;
using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Interop.Tenants;

/// <summary>Runs the manual's set-up: two Kubernetes API servers, a Consul client and a ZooKeeper client on three members with TLS.</summary>
[Heavy]
[SystemTier(Suite.Kubernetes)]
public sealed class FourTenantsTests : IDisposable
{
    private const string Page = "operating/tenants.md";

    private readonly Certificates _certificates = new();
    private readonly List<int> _consulPorts = [], _zooKeeperPorts = [];

    public void Dispose() => _certificates.Dispose();

    [InteropFact("kube-apiserver", "etcdctl", "python:kazoo", "python:consul")]
    public async Task While_each_tenant_fills_its_quota_compacts_and_floods_the_others_see_no_error()
    {
        Array.ForEach(["member", "root", "east", "west", "web", "jobs"], name => _certificates.Make(name, "127.0.0.1"));
        await using var members = await new ProcessCluster(3, configure: Configure).StartAsync();
        await RunAsRootAsync("etcdctl user add root --no-password; etcdctl auth enable");
        Assert.Matches(@"\njobs +0B +256MiB", await RunAsRootAsync(Manual.Commands(Page, "Set up four tenants").Single()));

        await using var east = await StartKubernetesAsync("east", members);
        await using var west = await StartKubernetesAsync("west", members);
        await File.WriteAllTextAsync(In("east-ca.pem"), east.Authority);
        await File.WriteAllTextAsync(In("west-ca.pem"), west.Authority);
        var script = Path.Combine(AppContext.BaseDirectory, "Clients", "tenants.py");
        var arguments = $"{_certificates.Folder} {east.Url} {west.Url} {_consulPorts[1]} {_zooKeeperPorts[2]}";
        Assert.EndsWith("east\nwest\nweb\njobs\nusers\n", await RunAsRootAsync($"{Prerequisites.Python} {script} {arguments}"), StringComparison.Ordinal);

        var logs = east.Log.Concat(west.Log).ToList();
        Assert.Contains(logs, static line => line.Contains("compacted rev", StringComparison.Ordinal));
        Assert.DoesNotContain(logs, static line => Regex.IsMatch(line, "compact failed|permission denied|has been compacted"));
        Assert.Contains("Removed the tenant jobs", await RunAsRootAsync(Manual.Commands(Page, "Change and remove tenants").Single()), StringComparison.Ordinal);

        Task<string> RunAsRootAsync(string commands) =>
            members[0].RunAsync($"export ETCDCTL_CACERT={In("ca.pem")} ETCDCTL_CERT={In("root.pem")} ETCDCTL_KEY={In("root-key.pem")}\n{commands}");
    }

    private string In(string file) => Path.Combine(_certificates.Folder, file);

    private void Configure(KvServer member)
    {
        _consulPorts.Add(FreePorts.Next());
        _zooKeeperPorts.Add(FreePorts.Next());
        member.UseFlags(
            $"--cert-file={In("member.pem")}", $"--key-file={In("member-key.pem")}", $"--trusted-ca-file={In("ca.pem")}", "--client-cert-auth",
            "--election-timeout=3000",                         // other tests share the processors
            "--enable-consul", $"--listen-consul-urls=https://127.0.0.1:{_consulPorts[^1]}", "--listen-consul-dns=",
            "--enable-zookeeper", $"--listen-zookeeper-urls=https://127.0.0.1:{_zooKeeperPorts[^1]}");
    }

    private Task<KubeApiServer> StartKubernetesAsync(string tenant, ProcessCluster members) => KubeApiServer.StartAsync(
        $"--etcd-servers={string.Join(',', members.Urls)}", $"--etcd-prefix=/{tenant}", $"--etcd-cafile={In("ca.pem")}",
        $"--etcd-certfile={In($"{tenant}.pem")}", $"--etcd-keyfile={In($"{tenant}-key.pem")}", "--etcd-compaction-interval=1s", "--vmodule=compact=4");
}
