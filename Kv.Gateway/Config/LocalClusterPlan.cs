namespace Kv.Gateway.Config;

/// <summary>One member of a trial cluster.</summary>
/// <param name="Name">A letter.</param>
/// <param name="ClientPort">Port for clients on 127.0.0.1.</param>
/// <param name="PeerPort">Port for the other members.</param>
/// <param name="LogFile">File for the log lines.</param>
/// <param name="Flags">Flags of the process.</param>
public sealed record LocalClusterMember(string Name, int ClientPort, int PeerPort, string LogFile, IReadOnlyList<string> Flags)
{
    /// <summary>The client address: <c>127.0.0.1:PORT</c>.</summary>
    public string Endpoint => $"127.0.0.1:{ClientPort}";
}

/// <summary>The members, ports and directories of a trial cluster on this machine: <c>--try-cluster 3</c>.</summary>
/// <remarks><code>
///  --try-cluster 3                         a 2379/2380   b 2389/2390   c 2399/2400     data in kv-cluster/a, b, c
///  --try-cluster 3 --try-cluster-port 5000 a 5000/5001   b 5010/5011   c 5020/5021
///  --try-cluster 3 --enable-consul         the same, and Consul's API on 8500, 8510 and 8520, its DNS on 8600 and so on
/// </code></remarks>
public sealed record LocalClusterPlan(IReadOnlyList<LocalClusterMember> Members, string Folder)
{
    /// <summary>Largest number of members; etcd recommends no more than 7 in production.</summary>
    public const int MaxMembers = 9;

    /// <summary>Whether the members serve the web UI under <c>/ui/</c>.</summary>
    public bool HasPage { get; init; } = true;

    /// <summary>Flags that the plan sets itself.</summary>
    public static readonly IReadOnlyList<string> Chosen =
    [
        "name", "wal-dir", "listen-client-urls", "advertise-client-urls", "listen-peer-urls", "initial-advertise-peer-urls",
        "initial-cluster", "initial-cluster-state", "initial-cluster-token", "discovery-srv", "log-outputs", "listen-consul-urls", "listen-consul-dns",
        "listen-zookeeper-urls",
    ];

    /// <summary>Plans a cluster.</summary>
    /// <param name="count">Members, 1 to <see cref="MaxMembers"/>.</param>
    /// <param name="firstPort">Client port of the first member. Each member uses two adjacent ports, and each further member adds ten.</param>
    /// <param name="folder">Directory for data and logs.</param>
    /// <param name="others">Flags for every member, as they were given.</param>
    public static LocalClusterPlan For(int count, int firstPort, string folder, IReadOnlyList<string> others)
    {
        var names = Enumerable.Range(0, count).Select(static i => ((char)('a' + i)).ToString()).ToList();
        var cluster = string.Join(',', names.Select((name, i) => $"{name}=http://127.0.0.1:{firstPort + (10 * i) + 1}"));
        return new LocalClusterPlan([.. names.Select((name, i) => Member(name, firstPort + (10 * i), 10 * i))], folder);

        LocalClusterMember Member(string name, int port, int apart)
        {
            var log = Path.Combine(folder, $"{name}.log");
            var (client, peer) = ($"http://127.0.0.1:{port}", $"http://127.0.0.1:{port + 1}");
            return new LocalClusterMember(name, port, port + 1, log,
            [
                .. others, $"--name={name}", $"--data-dir={Path.Combine(folder, name)}", $"--listen-client-urls={client}", $"--advertise-client-urls={client}",
                $"--listen-peer-urls={peer}", $"--initial-advertise-peer-urls={peer}", $"--initial-cluster={cluster}",
                $"--initial-cluster-token={Path.GetFileName(folder)}",
                "--initial-cluster-state=new", $"--log-outputs={log}", $"--listen-consul-urls=http://127.0.0.1:{ConsulOptions.FirstPort + apart}",
                $"--listen-consul-dns=127.0.0.1:{ConsulOptions.FirstDnsPort + apart}",
                $"--listen-zookeeper-urls=http://127.0.0.1:{ZooKeeperOptions.FirstPort + apart}",
            ]);
        }
    }
}
