using System.Net;
using System.Net.Sockets;
using System.Text;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Protos.Etcdserverpb;
using Kv.Gateway.Tests.Config;
using Kv.Gateway.Tests.Http2;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Gateway.Tests.Process;

/// <summary>Tests starts of the real process: a failed one gives its reason in one line, with exit code 1 or 2.</summary>
[SystemTier(Suite.Core)]
public sealed class StartTests : IDisposable
{
    private readonly string _scratch = Directory.CreateTempSubdirectory("kv-start-").FullName;

    public void Dispose() => Directory.Delete(_scratch, recursive: true);

    [Fact]
    public async Task A_data_directory_in_use_is_waited_for_as_long_as_the_settings_say()
    {
        await using var first = await KvServer.StartAsync();
        var impatient = Path.Combine(_scratch, "impatient.conf");
        await File.WriteAllTextAsync(impatient, "kv.data-dir-wait = 0s");
        Assert.Contains(
            $"another process is using this directory (process {first.Id})",
            await RefusedAsync("--data-dir", first.DataDir, "--hocon", impatient), StringComparison.Ordinal);
        await PutAsync(first.Endpoint, "still", "here");

        await using var next = KvServer.Prepare("default", "--data-dir", first.DataDir);
        var serving = next.LaunchAsync();
        await next.LogHasAsync("waiting for another process to release the data directory");
        await first.TerminateAsync();
        await serving;
        Assert.Equal("here", await GetAsync(next.Endpoint, "still"));
    }

    [Fact]
    public async Task A_port_in_use_is_refused()
    {
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        var url = $"http://127.0.0.1:{((IPEndPoint)taken.LocalEndpoint).Port}";
        var text = await RefusedAsync($"--listen-client-urls={url}", $"--advertise-client-urls={url}");
        Assert.Contains($"listen tcp {url[7..]}: bind: address already in use (choose another with --listen-client-urls)", text, StringComparison.Ordinal);
        Assert.Contains(
            "already in use (choose another with --listen-metrics-urls)", await RefusedAsync($"--listen-metrics-urls={url}"), StringComparison.Ordinal);
        Assert.False(File.Exists(Path.Combine(_scratch, "data", "member", "kvactors-member")), "it has an identity, which the next start would keep");
    }

    [Fact]
    public async Task A_client_certificate_that_cannot_be_read_leaves_no_identity()
    {
        var url = $"https://127.0.0.1:{FreePorts.Next()}";
        var text = await RefusedAsync($"--listen-client-urls={url}", $"--advertise-client-urls={url}", "--cert-file=none.pem", "--key-file=none-key.pem");
        Assert.Contains("cannot read the certificate none.pem", text, StringComparison.Ordinal);
        Assert.False(File.Exists(Path.Combine(_scratch, "data", "member", "kvactors-member")), "it has an identity, which the next start would keep");
    }

    [Fact]
    public async Task A_data_directory_that_is_a_file_is_refused()
    {
        var file = Path.Combine(_scratch, "file");
        await File.WriteAllTextAsync(file, "");
        Assert.Contains(
            $"{file} is a file, and a directory is needed: choose another with --data-dir", await RefusedAsync("--data-dir", file), StringComparison.Ordinal);
    }

    [Fact]
    public void The_owner_of_a_directory_is_reported_by_name() => Assert.Equal("root", Gateway.Platform.FileOwner.Find("/"));

    [Theory]
    [InlineData("unix://kv.sock")]
    [InlineData("unix://./kv.sock")]
    [InlineData("unix://localhost:1234")]
    [InlineData("unix://FOLDER/kv.sock")]
    [InlineData("http://127.0.0.1:PORT,http://127.0.0.1:PORT")]
    [InlineData("http://localhost:PORT")]
    [InlineData("http://localhost:0")]
    [InlineData("http://[::1]:PORT")]
    [InlineData("http://:PORT")]
    [InlineData("http://0.0.0.0:PORT,unix://kv.sock")]
    public async Task Every_form_of_address_is_listened_on(string form)
    {
        var url = form.Replace("FOLDER", _scratch, StringComparison.Ordinal).Replace("PORT", $"{FreePorts.Next()}", StringComparison.Ordinal);
        await using var server = await KvServer.StartAsync($"--listen-metrics-urls={url}");
    }

    [Fact]
    public async Task An_https_peer_url_needs_a_certificate_that_can_be_read()
    {
        var peer = $"https://127.0.0.1:{FreePorts.Next()}";
        string[] urls = [$"--listen-peer-urls={peer}", $"--initial-advertise-peer-urls={peer}", $"--initial-cluster=default={peer}"];
        Assert.Contains($"cannot listen on TLS for {peer}: KeyFile and CertFile are not presented", await RefusedAsync(urls), StringComparison.Ordinal);
        Assert.Contains(
            "cannot read the certificate none.pem", await RefusedAsync([.. urls, "--peer-cert-file=none.pem", "--peer-key-file=none-key.pem"]),
            StringComparison.Ordinal);
    }

    /// <summary>Starts with the flags of kubeadm's control plane manifests, for etcd 3.5 and 3.6, and answers their probes.</summary>
    [Theory]
    [InlineData("--experimental-initial-corrupt-check=true", "--experimental-watch-progress-notify-interval=5s")]
    [InlineData("--feature-gates=InitialCorruptCheck=true", "--watch-progress-notify-interval=5s")]
    public async Task The_flags_of_a_kubernetes_control_plane_start_a_member(string corruptCheck, string progress)
    {
        using var pki = new Certificates();
        var (serverCert, serverKey) = pki.Make("server", "127.0.0.1", "127.0.0.2", "localhost");
        var (peerCert, peerKey) = pki.Make("peer", "127.0.0.1", "127.0.0.2", "localhost");
        var (client, peer, metrics) = (FreePorts.Next(), $"https://127.0.0.2:{FreePorts.Next()}", $"http://127.0.0.1:{FreePorts.Next()}");
        await using var server = await KvServer.StartAsync(
            $"--advertise-client-urls=https://127.0.0.2:{client}", $"--cert-file={serverCert}", "--client-cert-auth=true", corruptCheck, progress,
            $"--initial-advertise-peer-urls={peer}", $"--initial-cluster=default={peer}", $"--key-file={serverKey}",
            $"--listen-client-urls=https://127.0.0.1:{client},https://127.0.0.2:{client}", $"--listen-metrics-urls={metrics}", $"--listen-peer-urls={peer}",
            $"--peer-cert-file={peerCert}", "--peer-client-cert-auth=true", $"--peer-key-file={peerKey}", $"--peer-trusted-ca-file={pki.AuthorityFile}",
            "--snapshot-count=10000", $"--trusted-ca-file={pki.AuthorityFile}");
        using var http = new HttpClient();
        foreach (var probe in (string[])["health?exclude=NOSPACE&serializable=true", "health?serializable=false", "livez", "readyz"])
        {
            using var answer = await http.GetAsync(new Uri($"{metrics}/{probe}"));
            Assert.Equal(HttpStatusCode.OK, answer.StatusCode);
        }

        // kubeadm uses one CA for members and clients; etcd does not warn about it.
        var warning = Assert.Single(server.Log.Split('\n'), static line => line.Contains("\"level\":\"warn\"", StringComparison.Ordinal)
            && !line.Contains("\"took\":", StringComparison.Ordinal));            // a busy machine may be slow at something
        Assert.Contains("--peer-cert-allowed-cn", warning, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_peer_port_in_use_is_refused()
    {
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        var peer = $"http://127.0.0.1:{((IPEndPoint)taken.LocalEndpoint).Port}";
        var text = await RefusedAsync($"--listen-peer-urls={peer}", $"--initial-advertise-peer-urls={peer}", $"--initial-cluster=default={peer}");
        Assert.Contains("address already in use (choose another with --listen-peer-urls)", text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_dns_port_in_use_is_refused()
    {
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        var text = await RefusedAsync(
            "--enable-consul", $"--listen-consul-urls=http://127.0.0.1:{FreePorts.Next()}", $"--listen-consul-dns={taken.LocalEndpoint}");
        Assert.Contains($"listen for DNS on {taken.LocalEndpoint}: Address already in use; --listen-consul-dns", text, StringComparison.Ordinal);
        Assert.DoesNotContain("choose another with --listen-peer-urls", text, StringComparison.Ordinal);
    }

    /// <summary>The member list is checked at the first start only: see the next test.</summary>
    [Theory]
    [InlineData("--initial-cluster=x=http://127.0.0.1:1", "couldn't find local name \\\"default\\\" in the initial cluster configuration")]
    [InlineData(
        "--initial-cluster=default=http://127.0.0.1:1", "--initial-cluster has default=http://127.0.0.1:1 but missing from --initial-advertise-peer-urls=")]
    [InlineData(
        "--initial-cluster=default=http://127.0.0.1:1,x=http://127.0.0.1:1 --initial-advertise-peer-urls=http://127.0.0.1:1",
        "initial cluster default=http://127.0.0.1:1,x=http://127.0.0.1:1 has duplicate url")]
    [InlineData(
        "--initial-cluster=default=http://127.0.0.1:1,default=http://127.0.0.1:2 --initial-advertise-peer-urls=http://127.0.0.1:1",
        "--initial-cluster has default=http://127.0.0.1:2 but missing from --initial-advertise-peer-urls=http://127.0.0.1:1")]
    public async Task A_first_start_with_a_mismatched_member_list_is_refused_as_in_etcd(string flags, string text)
    {
        Assert.Contains(text, await RefusedAsync(flags.Split(' ')), StringComparison.Ordinal);
        Assert.False(File.Exists(Path.Combine(_scratch, "data", "member", "kvactors-member")), "it has an identity, which the next start would keep");
    }

    [Fact]
    public async Task A_restart_ignores_the_initial_cluster_flags()
    {
        await using var server = await KvServer.StartAsync();
        await PutAsync(server.Endpoint, "still", "here");
        await server.KillAsync();
        server.UseFlags("--initial-cluster=someone=http://127.0.0.1:1", "--initial-cluster-state=existing");
        await server.LaunchAsync();
        Assert.Equal("here", await GetAsync(server.Endpoint, "still"));
    }

    [Fact]
    public async Task A_member_starts_if_DNS_lists_it_and_reports_an_error_otherwise()
    {
        var server = KvServer.Prepare("me");
        await using var dns = new DnsResponder().Service("_etcd-server._tcp.example.test", "localhost", server.PeerPort).Start();
        var hocon = Path.Combine(_scratch, "dns.conf");
        await File.WriteAllTextAsync(hocon, $"kv.cluster.dns-server = \"{dns.EndPoint}\"");
        server.UseFlags("--discovery-srv=example.test", $"--hocon={hocon}");
        await using (server)
        {
            await server.LaunchAsync();
            Assert.Contains("got bootstrap from DNS", server.Log, StringComparison.Ordinal);
            await PutAsync(server.Endpoint, "found", "by name");
        }

        Assert.Contains(
            "error querying DNS SRV records for _etcd-server no such host",
            await RefusedAsync("--initial-cluster=", "--discovery-srv=none.test", $"--hocon={hocon}"), StringComparison.Ordinal);
    }

    /// <summary>etcd's force-new-cluster keeps the data and removes all other members.</summary>
    [Fact]
    public async Task A_member_that_lost_its_peers_can_be_forced_to_continue_alone()
    {
        var lost = $"http://127.0.0.1:{FreePorts.Next()}";
        await using var server = await KvServer.StartAsync();
        await PutAsync(server.Endpoint, "still", "here");
        using (var channel = GrpcChannel.ForAddress($"http://{server.Endpoint}"))
        {
            await new Protos.Etcdserverpb.Cluster.ClusterClient(channel).MemberAddAsync(new MemberAddRequest { PeerURLs = { lost } });
            var without = await Assert.ThrowsAsync<RpcException>(() => new Protos.Etcdserverpb.KV.KVClient(channel).PutAsync(
                new PutRequest { Key = ByteString.CopyFromUtf8("no"), Value = ByteString.CopyFromUtf8("quorum") },
                deadline: DateTime.UtcNow.AddSeconds(2)).ResponseAsync);
            Assert.Equal(StatusCode.DeadlineExceeded, without.StatusCode);
        }

        await server.KillAsync();
        server.UseFlags("--force-new-cluster");
        await server.LaunchAsync();
        Assert.Equal("here", await GetAsync(server.Endpoint, "still"));
        await PutAsync(server.Endpoint, "and", "on");
        using var alone = GrpcChannel.ForAddress($"http://{server.Endpoint}");
        var cluster = new Protos.Etcdserverpb.Cluster.ClusterClient(alone);
        Assert.Single((await cluster.MemberListAsync(new MemberListRequest())).Members);

        // A leftover flag must not remove members that joined since. After a start without the flag, it takes effect again.
        await cluster.MemberAddAsync(new MemberAddRequest { PeerURLs = { lost }, IsLearner = true });
        await server.TerminateAsync();
        await server.LaunchAsync();
        await server.LogHasAsync("--force-new-cluster is ignored");
        Assert.Equal(2, (await cluster.MemberListAsync(new MemberListRequest())).Members.Count);
        Assert.Equal("on", await GetAsync(server.Endpoint, "and"));
        await server.TerminateAsync();
        server.UseFlags();
        await server.LaunchAsync();
        await server.TerminateAsync();
        server.UseFlags("--force-new-cluster");
        await server.LaunchAsync();
        Assert.Single((await cluster.MemberListAsync(new MemberListRequest())).Members);
    }

    /// <summary>The log's disk may not be mounted at the next boot. The checkpoint alone would be stale data under the same identity.</summary>
    [Fact]
    public async Task A_member_whose_log_directory_is_gone_does_not_start_until_it_is_back()
    {
        var wal = Path.Combine(_scratch, "wal");
        await using var server = await KvServer.StartAsync("--wal-dir", wal);
        await PutAsync(server.Endpoint, "still", "here");
        Assert.Equal(KvServer.EndedByTerm, await server.TerminateAsync());
        Directory.Move(wal, $"{wal}.away");
        var refused = await RefusedAsync("--data-dir", server.DataDir, "--wal-dir", wal);
        Assert.Contains($"{wal} does not hold this member's log", refused, StringComparison.Ordinal);
        Assert.Contains("--force-new-cluster", refused, StringComparison.Ordinal);
        Directory.Delete(wal, recursive: true);
        Directory.Move($"{wal}.away", wal);
        await server.LaunchAsync();
        Assert.Equal("here", await GetAsync(server.Endpoint, "still"));
    }

    [Fact]
    public async Task A_file_in_the_place_of_the_data_directory_is_refused()
    {
        var file = Path.Combine(_scratch, "file");
        await File.WriteAllTextAsync(file, "not a directory");
        Assert.Contains(file, await RefusedAsync("--data-dir", file), StringComparison.Ordinal);
        Assert.Equal("not a directory", await File.ReadAllTextAsync(file));
    }

    [Fact]
    public async Task A_read_only_data_directory_is_refused()
    {
        var data = Path.Combine(_scratch, "ro");
        Directory.CreateDirectory(data);
        if (!await MountAsync(data, "ro,size=1m"))
        {
            (await Command.RunAsync("chmod", ["u=rx", data])).Succeeded();     // sufficient unless the test runs as root
        }

        try
        {
            Assert.Contains(data, await RefusedAsync("--data-dir", data), StringComparison.Ordinal);
        }
        finally
        {
            await UnmountAsync(data);
            (await Command.RunAsync("chmod", ["u=rwx", data])).Succeeded();
        }
    }

    [Fact]
    public async Task An_etcd_data_directory_is_refused_and_left_unchanged()
    {
        var data = Path.Combine(_scratch, "etcd");
        Directory.CreateDirectory(Path.Combine(data, "member", "snap"));
        Directory.CreateDirectory(Path.Combine(data, "member", "wal"));
        await File.WriteAllBytesAsync(Path.Combine(data, "member", "snap", "db"), new byte[64]);
        await File.WriteAllBytesAsync(Path.Combine(data, "member", "wal", "0000000000000000-0000000000000000.wal"), new byte[64]);
        var before = Directory.GetFileSystemEntries(data, "*", SearchOption.AllDirectories).Order().ToArray();
        Assert.Contains("it was created by etcd", await RefusedAsync("--data-dir", data), StringComparison.Ordinal);
        Assert.Equal(before, Directory.GetFileSystemEntries(data, "*", SearchOption.AllDirectories).Order());
    }

    /// <summary>The native program cannot load code that was not compiled into it.</summary>
    [Fact]
    public async Task An_extension_without_its_file_is_refused_and_the_native_program_names_the_build_that_could_load_it()
    {
        var hocon = Path.Combine(_scratch, "extension.conf");
        await File.WriteAllTextAsync(hocon, "kv.extensions = [\"No.Such, Thing\"]");
        var refusal = await RefusedAsync("--hocon", hocon);
        Assert.Contains("A setting cannot be used: kv.extensions ", refusal, StringComparison.Ordinal);
        Assert.Contains(
            KvServer.Host == "dotnet" ? "there is no Thing.dll" : "use the build for the .NET runtime (`dotnet publish -c Release Kv.Gateway`)",
            refusal, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_directory_of_another_format_is_refused()
    {
        var data = Path.Combine(_scratch, "later");
        Directory.CreateDirectory(Path.Combine(data, "member"));
        await File.WriteAllTextAsync(Path.Combine(data, "member", "kvactors-format"), "kvactors-data 3\n");
        Assert.Contains("its format is 3, this program reads 1 and 2", await RefusedAsync("--data-dir", data), StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_unknown_flag_names_the_nearest_and_exits_with_2()
    {
        var result = await RunAsync("--data-dri", _scratch);
        Assert.Equal(2, result.ExitCode);
        Assert.Contains("data-dir", result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Version_and_help_print_and_exit_with_0()
    {
        var version = await RunAsync("--version");
        Assert.Equal(0, version.ExitCode);
        Assert.Matches(@"^etcd Version: \d+\.\d+\.\d+\n", version.Output);
        var help = await RunAsync("--help");
        Assert.Equal(0, help.ExitCode);
        Assert.StartsWith("Usage: kvactors COMMAND", help.Output, StringComparison.Ordinal);
        Assert.Contains("--listen-client-urls", help.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Unix_sockets_and_IPv6_are_listened_on_too()
    {
        var socket = Path.Combine(_scratch, "kv.sock");
        var port = FreePorts.Next();
        await using var server = await KvServer.StartAsync(
            $"--listen-client-urls=unix://{socket},http://[::1]:{port}", $"--advertise-client-urls=http://[::1]:{port}");
        using var overUnix = GrpcChannel.ForAddress("http://localhost", new GrpcChannelOptions
        {
            HttpHandler = new SocketsHttpHandler
            {
                ConnectCallback = async (_, cancel) =>
                {
                    var connection = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
                    await connection.ConnectAsync(new UnixDomainSocketEndPoint(socket), cancel);
                    return new NetworkStream(connection, ownsSocket: true);
                },
            },
        });
        await new KV.KVClient(overUnix).PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8("k"), Value = ByteString.CopyFromUtf8("over the socket") });
        Assert.Equal("over the socket", await GetAsync($"[::1]:{port}", "k"));

        // A crash leaves the socket file behind; the next start takes it over.
        await server.KillAsync();
        Assert.True(File.Exists(socket));
        await server.LaunchAsync();
        Assert.Equal("over the socket", await GetAsync($"[::1]:{port}", "k"));
    }

    /// <summary>The test with a time limit.</summary>
    [SystemTier(Suite.Timing)]
    public sealed class Timed
    {
        private static readonly TimeLimit _limit = new(seconds: 2, checksMaximum: TestLength.IsLong);

        [Fact]
        public Task SIGTERM_ends_it_within_two_seconds_though_a_watch_is_open() => _limit.CheckAsync("stops", TimeStopAsync);
    }

    /// <summary>Reads frames itself, because .NET's client drops the trailers of an open request if it notices the closed connection first.</summary>
    private static async Task<TimeSpan> TimeStopAsync()
    {
        await using var server = await KvServer.StartAsync();
        await PutAsync(server.Endpoint, "kept", "v");
        using var watch = await RawHttp2.ConnectAsync(server.Endpoint);
        var create = new WatchRequest { CreateRequest = new WatchCreateRequest { Key = ByteString.CopyFromUtf8("k") } };
        await watch.OpenAsync("/etcdserverpb.Watch/Watch", create.ToByteArray());
        using var keeper = await RawHttp2.ConnectAsync(server.Endpoint);
        await keeper.OpenAsync("/etcdserverpb.Lease/LeaseKeepAlive", new LeaseKeepAliveRequest { ID = 1 }.ToByteArray());

        var started = TimeProvider.System.GetTimestamp();
        Assert.Equal(KvServer.EndedByTerm, await server.TerminateAsync());
        var took = TimeProvider.System.GetElapsedTime(started);

        var stopped = $"{(int)StatusCode.Unavailable} etcdserver: server stopped";
        Assert.Equal((stopped, stopped), (await watch.EndAsync(), await keeper.EndAsync()));
        await server.LaunchAsync();
        Assert.Equal("v", await GetAsync(server.Endpoint, "kept"));
        return took;
    }

    /// <summary>On a full disk the node stops rather than continue without its log, and restarts with every acknowledged write.</summary>
    [Fact]
    public async Task A_full_disk_ends_the_node_and_loses_nothing_acknowledged()
    {
        Prerequisites.Require("small-disk");
        var folder = Path.Combine(_scratch, "small");
        Directory.CreateDirectory(folder);
        await using var disk = await SmallDisk.MountAsync(folder, megabytes: 160);
        await using var server = await KvServer.StartUnderAsync(disk.Launcher, "--data-dir", $"{folder}/data");
        Assert.False(Directory.Exists($"{folder}/data"));     // the disk is mounted only for the server, not for the test
        await disk.ShellAsync($"cd {folder} && head -c $(( $(df --output=avail -B1 . | tail -1) - 6291456 )) /dev/zero > ballast");
        var acknowledged = 0;
        using (var channel = GrpcChannel.ForAddress($"http://{server.Endpoint}"))
        {
            var value = ByteString.CopyFrom(new byte[256 * 1024]);
            var failure = await Assert.ThrowsAsync<RpcException>(async () =>
            {
                for (; acknowledged < 2000; acknowledged++)
                {
                    await new KV.KVClient(channel).PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8($"k{acknowledged}"), Value = value });
                }
            });
            Assert.Equal(StatusCode.Unavailable, failure.StatusCode);
        }

        Assert.True(acknowledged > 0);
        Assert.NotEqual(0, await server.EndAsync());
        Assert.Contains("no space left on the device", server.Log.Split('\n')[^1], StringComparison.Ordinal);   // where an operator looks first
        Assert.DoesNotContain("a part of it ended", server.Log, StringComparison.Ordinal);
        Assert.DoesNotContain("the disk has not answered", server.Log, StringComparison.Ordinal);

        await disk.ShellAsync($"rm {folder}/ballast");
        await server.LaunchAsync();
        for (var i = 0; i < acknowledged; i++)
        {
            Assert.Equal(256 * 1024, (await GetAsync(server.Endpoint, $"k{i}"))?.Length);
        }

        await PutAsync(server.Endpoint, "after", "v");
    }

    private static async Task<bool> MountAsync(string folder, string options) =>
        Command.Exists("mount") && (await Command.RunAsync("mount", ["-t", "tmpfs", "-o", options, "tmpfs", folder])).ExitCode == 0;

    private static async Task UnmountAsync(string folder)
    {
        if ((await File.ReadAllTextAsync("/proc/mounts")).Contains($" {folder} ", StringComparison.Ordinal))
        {
            (await Command.RunAsync("umount", [folder])).Succeeded();
        }
    }

    /// <summary>Runs a start that must fail with exit code 1; gives what it printed.</summary>
    private async Task<string> RefusedAsync(params string[] flags)
    {
        var result = await RunAsync(flags);
        Assert.True(result.ExitCode == 1, $"exit code {result.ExitCode}\n{result.Output}\n{result.Error}");
        Assert.DoesNotContain("   at ", result.Error, StringComparison.Ordinal);
        return result.Output + result.Error;
    }

    /// <summary>Runs the server on its own ports until it exits.</summary>
    private Task<CommandResult> RunAsync(params string[] flags)
    {
        var (client, peer) = ($"http://127.0.0.1:{FreePorts.Next()}", $"http://127.0.0.1:{FreePorts.Next()}");
        return Command.RunAsync(KvServer.Host,
        [
            KvServer.Assembly(), "--data-dir", Path.Combine(_scratch, "data"), $"--listen-client-urls={client}", $"--advertise-client-urls={client}",
            $"--listen-peer-urls={peer}", $"--initial-advertise-peer-urls={peer}", $"--initial-cluster=default={peer}", .. flags,
        ]);
    }

    private static async Task PutAsync(string endpoint, string key, string value)
    {
        using var channel = GrpcChannel.ForAddress($"http://{endpoint}");
        await new KV.KVClient(channel).PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFromUtf8(value) });
    }

    private static async Task<string?> GetAsync(string endpoint, string key)
    {
        using var channel = GrpcChannel.ForAddress($"http://{endpoint}");
        var read = await new KV.KVClient(channel).RangeAsync(new RangeRequest { Key = ByteString.CopyFromUtf8(key) });
        return read.Kvs.Count == 0 ? null : Encoding.UTF8.GetString(read.Kvs[0].Value.Span);
    }
}
