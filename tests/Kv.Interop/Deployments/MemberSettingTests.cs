using System.Net;
using System.Net.Sockets;
using Kv.Interop.ClusterStatus;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop.Deployments;

/// <summary>Starts members as installers and operators do, with their mistakes.</summary>
[SystemTier(Suite.Operations)]
public sealed class MemberSettingTests
{
    [InteropFact("network-namespaces", "etcdctl", "faketime")]
    public async Task A_wrong_clock_is_named_on_every_member()
    {
        await using var cluster = await HostCluster.CreateAsync();
        var library = (await Command.RunAsync("faketime", ["-m", "-f", "+0", "printenv", "LD_PRELOAD"])).Succeeded().Trim();
        string[] ahead = ["env", $"LD_PRELOAD={library}", "FAKETIME=+3h", "FAKETIME_DONT_FAKE_MONOTONIC=1", "FAKETIME_FORCE_MONOTONIC_FIX=0"];
        await Task.WhenAll(cluster.StartAsync(1), cluster.StartAsync(2), cluster.StartAsync(3, launcher: ahead));

        await cluster.ShellFor(1).FindingAsync("clock-differs", "WARNING clock-differs: The clock of m3 is 3 hours ahead of");
        await cluster.ShellFor(3).FindingAsync("clock-differs", "WARNING clock-differs: The clock of m3 is 3 hours ahead of");
    }

    [InteropFact("network-namespaces", "etcdctl")]
    public async Task A_wrong_advertised_client_url_is_named()
    {
        await using var cluster = await HostCluster.CreateAsync();
        await cluster.StartAllAsync();
        var shell = cluster.ShellFor(1);
        (string Url, string Finding)[] mistakes =
        [
            ("http://192.0.2.3:4001", "Connection refused"),
            ("https://192.0.2.3:2379", "the member listens there with http"),
            ("http://192.0.2.3:2380", "port for peers"),
            ("http://192.0.2.2:2379", "is that of m2"),
            ("http://localhost:2379", "NOTICE client-url"),
        ];
        foreach (var (url, finding) in mistakes)
        {
            await cluster.StartAsync(3, [$"--advertise-client-urls={url}"]);
            Assert.Contains($"of m3 does not lead to it.\n    {url}", await shell.FindingAsync("client-url", finding), StringComparison.Ordinal);
        }

        await cluster.StartAsync(3, ["--listen-client-urls=http://127.0.0.1:2379"]);
        await shell.FindingAsync("client-url", "--listen-client-urls has only http://127.0.0.1:2379");

        await cluster.StartAsync(3);
        await shell.GoneAsync("client-url");
    }

    [InteropFact("etcdctl")]
    public async Task A_member_with_another_key_for_tokens_is_named()
    {
        await using var cluster = new ProcessCluster(3);
        foreach (var member in cluster)
        {
            var secret = Path.Combine(member.Scratch, "secret");
            await File.WriteAllTextAsync(secret, member == cluster[2] ? "new" : "shared");
            member.UseFlags($"--initial-cluster={cluster.InitialCluster}", $"--auth-token=jwt,sign-method=HS256,priv-key={secret}");
        }

        await cluster.LaunchAsync();

        await new OperatorShell(cluster[0]).FindingAsync("settings-differ", "the key of --auth-token");
    }

    [InteropFact("etcdctl")]
    public async Task Files_that_were_moved_away_from_a_running_member_are_a_failure()
    {
        await using var member = await KvServer.StartAsync();
        var shell = new OperatorShell(member);
        await shell.DoAsync("etcdctl put key value && etcdctl defrag");
        var aside = Directory.CreateDirectory(Path.Combine(member.Scratch, "aside")).FullName;
        foreach (var (folder, files) in ((string, string)[])[("snap", "*.kvseg"), ("wal", "*.kvwal"), (".", "kvactors-member")])
        {
            await shell.DoAsync($"mv {member.DataDir}/member/{folder}/{files} {aside}");
            await shell.FindingAsync("files-missing", files.TrimStart('*'));

            await shell.DoAsync($"mv {aside}/* {member.DataDir}/member/{folder}");
            await shell.GoneAsync("files-missing");
        }
    }

    [InteropFact("etcdctl", "setpriv")]
    public async Task A_data_directory_that_the_member_may_no_longer_read_is_not_called_lost()
    {
        string[] withoutOverride = Environment.IsPrivilegedProcess ? ["setpriv", "--bounding-set=-dac_override,-dac_read_search"] : [];
        await using var member = await KvServer.StartUnderAsync(withoutOverride);
        var shell = new OperatorShell(member);

        await shell.DoAsync($"chmod 000 {member.DataDir}");
        Assert.Contains("chown", await shell.FindingAsync("files-missing", "is denied permission"), StringComparison.Ordinal);

        await shell.DoAsync($"chmod 700 {member.DataDir}");
        await shell.GoneAsync("files-missing");
    }

    [InteropFact("etcdctl", "prlimit")]
    public async Task A_member_that_turns_clients_away_for_lack_of_file_handles_is_a_failure()
    {
        await using var cluster = new ProcessCluster(3);
        cluster[2].Launcher = ["prlimit", "--nofile=400"];
        await cluster.LaunchAsync();
        List<TcpClient> clients = [];
        try
        {
            await Eventually.ReturnsAsync(ConnectAndAskAsync, static text => text.Contains("FAILURE files-limit", StringComparison.Ordinal));
        }
        finally
        {
            clients.ForEach(static client => client.Dispose());
        }

        // The member closes connections that stay silent, so each attempt opens new ones.
        async Task<string> ConnectAndAskAsync()
        {
            clients.RemoveAll(static client => IsClosed(client));
            while (clients.Count < 450)
            {
                clients.Add(new TcpClient());
                await clients[^1].ConnectAsync(IPAddress.Loopback, cluster[2].Port);
            }

            return await new OperatorShell(cluster[0]).DoAsync("kvactors status || true");
        }

        static bool IsClosed(TcpClient client)
        {
            var isClosed = client.Client.Poll(TimeSpan.Zero, SelectMode.SelectRead);
            if (isClosed)
            {
                client.Dispose();
            }

            return isClosed;
        }
    }

    [InteropFact("etcdctl", "curl")]
    public async Task A_client_with_an_expired_certificate_is_named()
    {
        using var authority = new Certificates();
        var (cert, key) = authority.Make("member", "127.0.0.1");
        var expired = authority.Make("shop", DateTimeOffset.UtcNow.AddMinutes(-1));
        await using var member = KvServer.Prepare("one");
        var plain = member.Url;
        var secure = $"https://127.0.0.1:{FreePorts.Next()}";
        member.UseFlags(
            $"--listen-client-urls={plain},{secure}", $"--advertise-client-urls={plain}",
            $"--cert-file={cert}", $"--key-file={key}", $"--trusted-ca-file={authority.AuthorityFile}");
        await member.LaunchAsync();
        var shell = new OperatorShell { Variables = { ["ETCDCTL_ENDPOINTS"] = plain } };

        await shell.DoAsync($"! curl -sfk --cert {expired.Cert} --key {expired.Key} {secure}/version");

        Assert.Contains("has expired", await shell.FindingAsync("client-rejected", "CN=shop from 127.0.0.1"), StringComparison.Ordinal);
    }

    [InteropFact("etcdctl")]
    public async Task A_member_joins_with_the_printed_list_while_others_have_not_started()
    {
        await using var first = await KvServer.StartAsync("--max-learners=3", "--strict-reconfig-check=false");
        await using var joining = KvServer.Prepare("new");
        var shell = new OperatorShell(first);
        foreach (var port in (int[])[FreePorts.Next(), FreePorts.Next()])
        {
            await shell.DoAsync($"etcdctl member add late{port} --learner --peer-urls=http://127.0.0.1:{port}");
        }

        var printed = await shell.DoAsync($"etcdctl member add new --learner --peer-urls={joining.PeerUrl}");
        var list = printed.Split("ETCD_INITIAL_CLUSTER=\"")[1].Split('"')[0];
        Assert.Equal(2, list.Split(',').Count(static item => item.StartsWith('=')));
        joining.UseFlags($"--initial-cluster={list}", "--initial-cluster-state=existing", "--max-learners=3");
        await joining.LaunchAsync();

        await Eventually.ReturnsAsync(() => shell.DoAsync("etcdctl member list"), static members => members.Contains(", started, new,"));
    }

    [InteropFact("etcdctl", "slow-syncs")]
    public async Task The_first_log_file_of_members_with_slow_disks_fills_without_an_election()
    {
        await using var cluster = new ProcessCluster(3, configure: static member => member.Syncs = new SlowSyncs(TimeSpan.Zero));
        await cluster.LaunchAsync();
        var leader = await cluster.LeaderAsync();
        var shell = new OperatorShell(leader);
        const string Term = "etcdctl endpoint status -w fields | grep RaftTerm | tail -1";
        var term = await shell.DoAsync(Term);
        foreach (var member in cluster)
        {
            member.Syncs!.Delay = TimeSpan.FromMilliseconds(200);
        }

        await shell.DoAsync("set -e; for i in $(seq 14); do head -c 100000 /dev/zero | etcdctl put key$i; done");

        Assert.Equal(term, await shell.DoAsync(Term));
    }
}
