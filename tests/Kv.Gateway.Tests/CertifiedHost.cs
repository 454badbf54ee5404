using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using Kv.Gateway.Tests.Commands;
using Kv.Gateway.Tests.Services;
using Kv.Gateway.Tests.ZooKeeper;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Gateway.Tests;

/// <summary>A member whose listeners for Consul and ZooKeeper identify users by certificates. Auth is off until the first use of root.</summary>
internal sealed class CertifiedHost : IAsyncDisposable
{
    private readonly Certificates _certificates = new();
    private readonly int _consulPort = FreePorts.Next(), _zooKeeperPort = FreePorts.Next();

    private CertifiedHost(string hocon)
    {
        var (cert, key) = _certificates.Make("member", "127.0.0.1");
        Member = new AuthHost(
            $"kv.auth.bcrypt-cost = 4, kv.zookeeper.max-session-timeout = 10m\n{hocon}",
            $"--cert-file={cert}", $"--key-file={key}", $"--trusted-ca-file={_certificates.AuthorityFile}", "--client-cert-auth",
            "--enable-consul", $"--listen-consul-urls=https://127.0.0.1:{_consulPort}", $"--listen-consul-dns={Dns}",
            "--enable-zookeeper", $"--listen-zookeeper-urls=https://127.0.0.1:{_zooKeeperPort}");
    }

    public AuthHost Member { get; }

    public IPEndPoint Dns { get; } = new(IPAddress.Loopback, FreePorts.Next());

    public static async Task<CertifiedHost> StartAsync(string hocon = "")
    {
        var host = new CertifiedHost(hocon);
        await host.Member.InitializeAsync();
        return host;
    }

    /// <summary>Adds a tenant with a user of the same name.</summary>
    public async Task AddTenantAsync(string name, string subtree)
    {
        await Member.AddUserAsync(name, $"{name}/");
        var added = await CommandRun.OfAsync(
            ["tenant", "add", name, "--subtree", subtree, "--users", name, $"--endpoints={Member.Endpoint}", "--user=root:root"]);
        Assert.Equal(0, added.ExitCode);
    }

    public async Task<TreeClient> OpenSessionAsync(string user)
    {
        var client = new TreeClient(await ConnectToZooKeeperAsync(user));
        await client.OpenSessionAsync();
        return client;
    }

    public async Task<string> SendWordAsync(string user, string word)
    {
        await using var stream = await ConnectToZooKeeperAsync(user);
        await stream.WriteAsync(Encoding.ASCII.GetBytes(word));
        using var reader = new StreamReader(stream);
        return await reader.ReadToEndAsync();
    }

    public async Task<HttpStatusCode> GetFromConsulAsync(string user, string path)
    {
        using var http = new HttpClient(new SocketsHttpHandler { SslOptions = OptionsOf(user) });
        using var response = await http.GetAsync(new Uri($"https://127.0.0.1:{_consulPort}/v1/{path}"));
        return response.StatusCode;
    }

    public async ValueTask DisposeAsync()
    {
        await Member.DisposeAsync();
        _certificates.Dispose();
    }

    private SslClientAuthenticationOptions OptionsOf(string user)
    {
        var options = _certificates.ForClient(_certificates.Make(user));
        options.TargetHost = "127.0.0.1";
        return options;
    }

    private async Task<SslStream> ConnectToZooKeeperAsync(string user)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await socket.ConnectAsync(IPAddress.Loopback, _zooKeeperPort);
        var stream = new SslStream(new NetworkStream(socket, ownsSocket: true));
        await stream.AuthenticateAsClientAsync(OptionsOf(user));
        return stream;
    }
}
