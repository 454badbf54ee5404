using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop.ZooKeeper;

/// <summary>Members of the service under test, with ZooKeeper's protocol enabled.</summary>
internal sealed class ZooKeeperApiCluster : IAsyncDisposable
{
    private readonly ProcessCluster _members;

    private ZooKeeperApiCluster(int members)
    {
        _members = new ProcessCluster(members);
        Ports = [.. _members.Select(static _ => FreePorts.Next())];
    }

    public ProcessCluster Members => _members;

    /// <summary>The ZooKeeper port of each member.</summary>
    public IReadOnlyList<int> Ports { get; }

    /// <summary>The URL of each member's etcd API.</summary>
    public IReadOnlyList<string> Urls => _members.Urls;

    /// <summary>The connection string.</summary>
    public string Hosts => string.Join(',', Ports.Select(static port => $"127.0.0.1:{port}"));

    /// <summary>A folder that is removed with the cluster.</summary>
    public string Scratch => _members[0].Scratch;

    /// <summary>The logs of all members.</summary>
    public string Log => _members.LogTails(int.MaxValue);

    /// <summary>Starts a new cluster.</summary>
    /// <param name="settings">HOCON under <c>kv.zookeeper</c>.</param>
    /// <param name="scheme"><c>https</c> for TLS.</param>
    public static async Task<ZooKeeperApiCluster> StartAsync(int members = 1, string settings = "", string scheme = "http", params string[] flags)
    {
        var cluster = new ZooKeeperApiCluster(members);
        var hocon = Path.Combine(cluster.Scratch, "zookeeper.conf");
        await File.WriteAllTextAsync(hocon, $"kv.zookeeper {{\n{settings}\n}}\n");
        foreach (var (member, port) in cluster._members.Zip(cluster.Ports))
        {
            member.UseFlags(["--enable-zookeeper", $"--listen-zookeeper-urls={scheme}://127.0.0.1:{port}", $"--hocon={hocon}", .. flags]);
        }

        await cluster._members.StartAsync();
        return cluster;
    }

    /// <summary>Causes a fault and ends it.</summary>
    /// <param name="sessionTimeout">The clients' session timeout, which determines the length of a pause.</param>
    /// <param name="work">
    /// Lets the clients do some work. It is called while a member is down, and has to finish before that member returns. A short pause ends regardless.
    /// </param>
    public async Task SufferAsync(Fault fault, TimeSpan sessionTimeout, Func<Task> work)
    {
        var leader = await LeaderAsync(except: null);
        switch (fault)
        {
            case Fault.Kill:
                await leader.KillAsync();
                await work();
                await leader.LaunchAsync();
                break;
            case Fault.ShortPause:
                leader.Pause();
                var working = work();
                await Task.WhenAll(Task.Delay(sessionTimeout / 3), LeaderAsync(except: leader));
                leader.Resume();
                await working;
                break;
            case Fault.LongPause:
                leader.Pause();
                await Task.WhenAll(Task.Delay(sessionTimeout * 1.5), work());
                leader.Resume();
                break;
            default:
                foreach (var member in _members)
                {
                    Assert.Equal(KvServer.EndedByTerm, await member.TerminateAsync());
                    await work();
                    await member.LaunchAsync();
                }

                break;
        }
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _members.DisposeAsync();

    /// <summary>Waits until exactly one member reports that it leads.</summary>
    /// <param name="except">A member that cannot answer.</param>
    private async Task<KvServer> LeaderAsync(KvServer? except)
    {
        var leaders = new List<KvServer>();
        await Eventually.HoldsAsync(HasOneLeaderAsync, () => Log);
        return leaders[0];

        async Task<bool> HasOneLeaderAsync()
        {
            leaders.Clear();
            foreach (var (member, port) in _members.Zip(Ports).Where(one => one.First != except))
            {
                if ((await WireConnection.AskAsync(port, "srvr")).Contains("Mode: leader", StringComparison.Ordinal))
                {
                    leaders.Add(member);
                }
            }

            return leaders.Count == 1;
        }
    }
}
