using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Akka.Configuration;
using Kv.Actors.Model;
using Kv.Actors.Remoting;
using Kv.Actors.Settings;
using Kv.Gateway.Config;
using Kv.Gateway.Http;
using Kv.Gateway.Kestrel;
using Kv.Gateway.Peers;
using Kv.Gateway.Tests.Kestrel;
using Kv.Gateway.Tests.Services;
using Kv.Gateway.Tests.Tls;
using Kv.Testing;
using Kv.Testing.Processes;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Kv.Gateway.Tests.Peers;

/// <summary>Tests streams between members over Kestrel: changing certificates, and connections of strangers.</summary>
[Collection(Alone.Name)]
public sealed class PeerNetworkTests : IDisposable
{
    private static readonly PeerStreamHead _head = new(PeerStreamKind.Prompt, new ClusterId(9), new NodeId(1), new NodeId(2));
    private readonly Certificates _known = new();
    private readonly Certificates _strangers = new();

    public void Dispose()
    {
        _known.Dispose();
        _strangers.Dispose();
    }

    [Fact]
    public async Task Every_url_of_a_member_is_listened_on()
    {
        var socket = Path.Combine(_known.Folder, "peer.sock");
        await File.WriteAllTextAsync(socket, "left by a run before");
        string[] urls =
            [.. Loopbacks.All.Select(static address => $"http://{new IPEndPoint(address, FreePorts.Next())}"),
                $"http://localhost:{FreePorts.Next()}", $"unix://{socket}"];
        await using var network = await ListenAsync(urls);
        foreach (var url in urls)
        {
            await using var stream = await network.ConnectAsync(url, _head, CancellationToken.None);
            await EchoAsync(stream);
        }
    }

    [Fact]
    public async Task A_wildcard_url_accepts_streams_of_both_families()
    {
        var port = FreePorts.Next();
        await using var network = await ListenAsync([$"http://0.0.0.0:{port}"]);
        foreach (var address in Loopbacks.All)
        {
            await using var stream = await network.ConnectAsync($"http://{new IPEndPoint(address, port)}", _head, CancellationToken.None);
            await EchoAsync(stream);
        }
    }

    [Theory]
    [InlineData("certificate files")]
    [InlineData("auto-tls")]
    [InlineData("only an authority")]
    public async Task A_member_that_listens_on_http_connects_to_one_that_has_moved_to_https(string setup)
    {
        var (cert, key) = _known.Make("member", "127.0.0.1");
        var auto = $"kv.peer.tls.auto-tls = on, kv.data-dir = {HoconText.Quote(_known.Folder)}";
        var (ofMoved, ofPlain) = setup switch
        {
            "certificate files" => (Tls(cert, key, _known.AuthorityFile), Tls(cert, key, _known.AuthorityFile)),
            "auto-tls" => (auto, auto),
            _ => (Tls(cert, key, ""), Tls("", "", _known.AuthorityFile)),
        };
        var (movedUrl, plainUrl) = ($"https://127.0.0.1:{FreePorts.Next()}", $"http://127.0.0.1:{FreePorts.Next()}");
        await using var moved = await ListenAsync([movedUrl], ofMoved);
        await using var plain = await ListenAsync([plainUrl], ofPlain);
        await using var there = await plain.ConnectAsync(movedUrl, _head, CancellationToken.None);
        await EchoAsync(there);
        await using var back = await moved.ConnectAsync(plainUrl, _head, CancellationToken.None);
        await EchoAsync(back);
    }

    [Fact]
    public async Task A_member_on_http_starts_without_usable_certificates_and_names_them_when_it_needs_them()
    {
        var (cert, key) = _known.Make("member", "127.0.0.1");
        var (url, late) = ($"https://127.0.0.1:{FreePorts.Next()}", Path.Combine(_known.Folder, "late.pem"));
        await using var moved = await ListenAsync([url], Tls(cert, key, _known.AuthorityFile));
        await using var without = Network(["http://127.0.0.1:1"]);
        var refused = await Assert.ThrowsAsync<IOException>(() => without.ConnectAsync(url, _head, CancellationToken.None));
        Assert.Contains("signed by unknown authority (this member has no peer certificate: set --peer-cert-file", refused.Message, StringComparison.Ordinal);

        await using var plain = Network(["http://127.0.0.1:1"], Tls(late, key, _known.AuthorityFile));
        refused = await Assert.ThrowsAsync<IOException>(() => plain.ConnectAsync(url, _head, CancellationToken.None));
        Assert.Contains($"cannot read the certificate {late}", refused.Message, StringComparison.Ordinal);
        File.Copy(cert, late);
        await using var stream = await plain.ConnectAsync(url, _head, CancellationToken.None);
        await EchoAsync(stream);
    }

    [Fact]
    public async Task A_url_that_is_taken_is_named()
    {
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        var url = $"http://127.0.0.1:{((IPEndPoint)taken.LocalEndpoint).Port}";
        var failure = await Assert.ThrowsAsync<IOException>(() => ListenAsync([url]));
        Assert.Equal($"listen {url}: bind: address already in use", failure.Message);
    }

    [Fact]
    public async Task A_refused_stream_gets_the_reason_and_pages_are_still_served()
    {
        var url = $"http://127.0.0.1:{FreePorts.Next()}";
        await using var network = await ListenAsync([url]);
        var refused = await Assert.ThrowsAsync<IOException>(() => network.ConnectAsync(url, _head with { Cluster = new ClusterId(8) }, CancellationToken.None));
        Assert.Equal($"{url}: 412 cluster ID mismatch", refused.Message);
        using var http = new HttpClient();
        Assert.Equal("404 page not found\n", await (await http.GetAsync(new Uri($"{url}/else"))).Content.ReadAsStringAsync());
    }

    /// <summary>Regression: the sender did not expect the stream to end inside a refusal, and never retried.</summary>
    [Fact]
    public async Task A_refusal_that_breaks_off_is_a_failed_attempt_like_any_other()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        await using var network = Network(["http://127.0.0.1:1"]);
        var connecting = network.ConnectAsync($"http://{listener.LocalEndpoint}", _head, CancellationToken.None);
        using (var proxy = await listener.AcceptTcpClientAsync().WaitAsync(PatientTestKit.Patience))
        {
            var request = new StreamReader(proxy.GetStream());
            while (await request.ReadLineAsync().WaitAsync(PatientTestKit.Patience) is { Length: > 0 })
            {
                // read to the end: closing with unread data resets the connection
            }

            await proxy.GetStream().WriteAsync("HTTP/1.1 503 Service Unavailable\r\nContent-Length: 100\r\n\r\nno mem"u8.ToArray());
        }

        await Assert.ThrowsAsync<IOException>(() => connecting.WaitAsync(PatientTestKit.Patience));
    }

    [Fact]
    public async Task A_renewed_certificate_and_a_new_CA_apply_from_the_next_connection()
    {
        var (cert, key) = _known.Make("member", "127.0.0.1");
        var ca = Path.Combine(_known.Folder, "current-ca.pem");
        File.Copy(_known.AuthorityFile, ca);
        var url = $"https://127.0.0.1:{FreePorts.Next()}";
        await using var network = await ListenAsync([url], Tls(cert, key, ca));
        await using var before = await network.ConnectAsync(url, _head, CancellationToken.None);
        await EchoAsync(before);
        var first = await ShownAsync(url);

        Renew(_known.Make("renewed", "127.0.0.1"), cert, key);
        Assert.NotEqual(first, await ShownAsync(url));
        await using (var after = await network.ConnectAsync(url, _head, CancellationToken.None))
        {
            await EchoAsync(after);
        }

        File.Copy(_strangers.AuthorityFile, ca, overwrite: true);
        await Assert.ThrowsAsync<IOException>(() => network.ConnectAsync(url, _head, CancellationToken.None));
        Renew(_strangers.Make("member", "127.0.0.1"), cert, key);
        await using (var renewed = await network.ConnectAsync(url, _head, CancellationToken.None))
        {
            await EchoAsync(renewed);
        }

        await EchoAsync(before);                                   // an open one goes on
    }

    [Fact]
    public async Task A_member_without_a_certificate_from_the_trusted_CA_gets_no_stream()
    {
        var url = $"https://127.0.0.1:{FreePorts.Next()}";
        var (cert, key) = _known.Make("member", "127.0.0.1");
        await using var network = await ListenAsync([url], Tls(cert, key, _known.AuthorityFile));
        var (foreignCert, foreignKey) = _strangers.Make("member", "127.0.0.1");
        await using var stranger = Network([$"https://127.0.0.1:{FreePorts.Next()}"], Tls(foreignCert, foreignKey, _known.AuthorityFile));
        await Assert.ThrowsAsync<IOException>(() => stranger.ConnectAsync(url, _head, CancellationToken.None));
        await using var plain = Network(["http://127.0.0.1:1"]);
        await Assert.ThrowsAsync<IOException>(() => plain.ConnectAsync(url, _head, CancellationToken.None));
        await Assert.ThrowsAsync<IOException>(() => plain.ConnectAsync(url.Replace("https", "http", StringComparison.Ordinal), _head, CancellationToken.None));
        await using var friend = await network.ConnectAsync(url, _head, CancellationToken.None);
        await EchoAsync(friend);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Strangers_are_dropped_and_leave_nothing_behind(bool tls)
    {
        var (cert, key) = _known.Make("member", "127.0.0.1");
        var url = $"{(tls ? "https" : "http")}://127.0.0.1:{FreePorts.Next()}";
        await using var network = await ListenAsync([url], tls ? Tls(cert, key, _known.AuthorityFile) : "");
        await using var member = await network.ConnectAsync(url, _head, CancellationToken.None);
        await Strangers.ComeAndGoAsync(new Uri(url).Port, () => EchoAsync(member));
    }

    private static async Task EchoAsync(Stream stream)
    {
        var sent = "are you there?"u8.ToArray();
        await stream.WriteAsync(sent);
        var back = new byte[sent.Length];
        await stream.ReadExactlyAsync(back).AsTask().WaitAsync(PatientTestKit.Patience);
        Assert.Equal(sent, back);
    }

    /// <summary>Returns the certificate that a server presents, even if it refuses this client.</summary>
    private static async Task<string> ShownAsync(string url)
    {
        using var client = new TcpClient("127.0.0.1", new Uri(url).Port);
        var shown = "";
        await using var stream = new SslStream(client.GetStream(), leaveInnerStreamOpen: false, (_, certificate, _, _) =>
        {
            shown = ((X509Certificate2)certificate!).Thumbprint;
            return shown.Length > 0;
        });
        try
        {
            await stream.AuthenticateAsClientAsync("127.0.0.1");
        }
        catch (Exception refused) when (refused is IOException or System.Security.Authentication.AuthenticationException)
        {
            // The server requires a client certificate; its own has been seen by now.
        }

        return shown;
    }

    private static void Renew((string Cert, string Key) by, string cert, string key)
    {
        foreach (var (from, to) in ((string, string)[])[(by.Cert, cert), (by.Key, key)])
        {
            if (from != to)
            {
                File.Copy(from, to, overwrite: true);
            }
        }
    }

    private static string Tls(string cert, string key, string ca) =>
        $"kv.peer.tls {{ cert-file = {HoconText.Quote(cert)}, key-file = {HoconText.Quote(key)}, trusted-ca-file = {HoconText.Quote(ca)} }}";

    private static async Task<PeerNetwork> ListenAsync(string[] urls, string hocon = "")
    {
        var network = Network(urls, hocon);
        try
        {
            await network.ListenAsync(new Echo());
            return network;
        }
        catch
        {
            await network.DisposeAsync();
            throw;
        }
    }

    private static PeerNetwork Network(string[] urls, string hocon = "")
    {
        var settings = KvSettings.Read(ConfigurationFactory.ParseString(hocon)
            .WithFallback(ConfigurationFactory.ParseString(HoconOverlay.Lists(("kv.peer.listen-urls", urls), ("kv.peer.advertise-urls", urls))))
            .WithFallback(ReferenceConfig.Load()));
        return new PeerNetwork(settings, new ListenSockets(false, false), TextResponses.NotFound, NullLogger.Instance, TimeProvider.System);
    }

    /// <summary>Accepts streams of one cluster, and sends back what it receives.</summary>
    private sealed class Echo : IPeerStreamServer
    {
        public string? WhyNot(PeerStreamHead head) => head.Cluster == _head.Cluster ? null : "cluster ID mismatch";

        public async Task ServeAsync(PeerStreamHead head, Stream stream, string remote, CancellationToken ended)
        {
            var buffer = new byte[256];
            try
            {
                while (await stream.ReadAsync(buffer, ended) is > 0 and var count)
                {
                    await stream.WriteAsync(buffer.AsMemory(0, count), ended);
                }
            }
            catch (Exception over) when (over is IOException or OperationCanceledException)
            {
                // The other side went away.
            }
        }
    }
}
