using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Net.WebSockets;
using System.Security.Cryptography.X509Certificates;
using Grpc.Core;
using Grpc.Net.Client;
using Kv.Actors.Protos.Authpb;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Tests.Services;
using Kv.Testing;
using Xunit;
using static Kv.Gateway.Tests.Http2.RawHttp2;
using static Kv.Gateway.Tests.Services.NodeHost;
using Api = Kv.Gateway.Protos.Etcdserverpb;

namespace Kv.Gateway.Tests.Tls;

/// <summary>Tests clients over TLS: which are served, by which protocol, and how the others are refused.</summary>
[Collection(Alone.Name)]
public sealed class ClientTlsTests(TlsHost host) : IClassFixture<TlsHost>
{
    [Fact]
    public async Task Calls_and_pages_are_served_on_one_port_by_either_protocol()
    {
        var friend = host.Known.Make("friend");
        using var channel = host.Connect(friend);
        await PutAsync(channel);
        using var http = new HttpClient(host.Client(friend));
        foreach (var (port, page) in ((int, string)[])[(host.Port, "version"), (host.Port, "metrics"), (host.MetricsPort, "health")])
        {
            foreach (var version in (Version[])[HttpVersion.Version11, HttpVersion.Version20])
            {
                using var request = new HttpRequestMessage(HttpMethod.Get, $"https://127.0.0.1:{port}/{page}")
                {
                    Version = version,
                    VersionPolicy = HttpVersionPolicy.RequestVersionExact,
                };
                using var response = await http.SendAsync(request);
                Assert.Equal((HttpStatusCode.OK, version), (response.StatusCode, response.Version));
            }
        }
    }

    /// <summary>The server gathers records of 16 KiB until it has 64 KiB. It must also send the rest.</summary>
    [Theory]
    [InlineData(16 * 1024)]
    [InlineData(64 * 1024)]
    [InlineData(1024 * 1024)]
    public async Task A_response_that_ends_near_the_end_of_a_record_arrives_whole(int boundary)
    {
        using var channel = host.Connect(host.Known.Make("reader"));
        var client = new Api.KV.KVClient(channel);
        for (var length = boundary - 256; length <= boundary; length += 32)
        {
            var deadline = DateTime.UtcNow + ServiceHost.Patience;
            var value = B($"{length}".PadLeft(length, 'v'));
            await client.PutAsync(new PutRequest { Key = B("long"), Value = value }, deadline: deadline);
            var response = await client.RangeAsync(new RangeRequest { Key = B("long") }, deadline: deadline);
            Assert.Equal(value, Assert.Single(response.Kvs).Value);
        }
    }

    [Fact]
    public async Task A_port_with_two_urls_serves_with_tls_and_without()
    {
        using var http = new HttpClient(host.Client(host.Known.Make("either")));
        foreach (var scheme in (string[])["http", "https"])
        {
            Assert.Contains("etcdserver", await http.GetStringAsync(new Uri($"{scheme}://127.0.0.1:{host.OpenPort}/version")), StringComparison.Ordinal);
        }

        using var channel = GrpcChannel.ForAddress($"http://127.0.0.1:{host.OpenPort}");
        await PutAsync(channel);
    }

    /// <summary>Java clients and browsers use this list to choose a certificate.</summary>
    [Fact]
    [OnlyOn(Systems.Unix)]
    public async Task The_handshake_lists_the_accepted_CAs()
    {
        string[] told = [];
        var handler = host.Client(null);
        handler.SslOptions.LocalCertificateSelectionCallback = (_, _, _, _, issuers) =>
        {
            told = issuers;
            return null!;
        };
        using var http = new HttpClient(handler);
        await Assert.ThrowsAsync<HttpRequestException>(() => http.GetStringAsync(new Uri($"https://{host.Endpoint}/version")));
        Assert.Equal(["CN=authority"], told);
    }

    /// <summary>Kestrel would close the connection for each of these. Over TLS, too, they are answered before Kestrel sees them.</summary>
    [Fact]
    public async Task Unusual_headers_are_answered_as_without_TLS()
    {
        var (cert, key) = host.Known.Make("odd");
        using var certificate = Certificates.Load(cert, key);
        using var connection = await ConnectAsync(host.Endpoint, certificate);
        byte[] Head(byte[] more) =>
            [0x83, 0x87, .. Field(":path", "/etcdserverpb.KV/Range"), .. more, .. Field("content-type", "application/grpc"), .. Field("te", "trailers")];
        Assert.Equal("200 0", await connection.CallAsync(Head(Field(":authority", "10.0.0.1:2379,10.0.0.2:2379"))));
        Assert.Equal(
            "200 0", await connection.CallAsync([.. Head([]), .. Enumerable.Range(0, 15).SelectMany(static i => Field($"m{i}", new string('v', 1_000_000)))]));
        Assert.Equal("reset 1", await connection.CallAsync(Head(Field(":authority", "a\0b"))));
        Assert.Equal("200 0", await connection.CallAsync(Head(Field(":authority", ""))));
    }

    [Fact]
    public async Task A_wrong_certificate_is_refused_and_the_log_says_which_and_why()
    {
        using var strangers = new Certificates();
        foreach (var (files, text) in (((string, string) Files, string Text)[])
        [
            (strangers.Make("stranger"), "certificate=CN=stranger"),
            (host.Known.Make("old", DateTimeOffset.UnixEpoch.AddYears(40)), "x509: certificate has expired or is not yet valid"),
        ])
        {
            using var channel = host.Connect(files);
            await Assert.ThrowsAsync<RpcException>(() => PutAsync(channel));
            await host.LoggedAsync(text);
        }

        using var nameless = host.Connect(null);
        await Assert.ThrowsAsync<RpcException>(() => PutAsync(nameless));
        await host.LoggedAsync("tls: client didn't provide a certificate");
    }

    /// <summary>.NET parses names lazily and throws then. Regression: such a certificate put a stack trace into the log.</summary>
    [Fact]
    [OnlyOn(Systems.Linux)]
    public async Task A_certificate_whose_names_cannot_be_read_is_refused_by_one_plain_line()
    {
        using var strangers = new Certificates();
        byte[] subject = [0x30, 14, 0x31, 12, 0x30, 10, 0x06, 3, 0x55, 4, 3, 0x13, 3, .. "a_b"u8];           // CN=a_b, as a printable string, which has no _
        foreach (var authority in new[] { host.Known, strangers })
        {
            // OpenSSL itself refuses a one-byte address, but not a text with invalid characters.
            using var misplaced = host.Connect(
                authority.Make("misplaced", new X500DistinguishedName("CN=root"), new X509Extension("2.5.29.17", [0x30, 3, 0x87, 4, 1], critical: false)));
            await Assert.ThrowsAsync<RpcException>(() => PutAsync(misplaced));
            using var illegible = host.Connect(authority.Make("illegible", new X500DistinguishedName(subject)));
            await Assert.ThrowsAsync<RpcException>(() => PutAsync(illegible));
        }

        await host.LoggedAsync("tls: failed to parse client certificate: x509: invalid PrintableString");
        Assert.Equal(0, host.Count("   at "));
    }

    [Fact]
    public async Task A_client_without_TLS_is_logged_with_the_message_of_etcd()
    {
        using var http = new HttpClient();
        await Assert.ThrowsAsync<HttpRequestException>(() => http.GetStringAsync(new Uri($"http://127.0.0.1:{host.Port}/version")));
        await host.LoggedAsync("tls: first record does not look like a TLS handshake");
    }

    /// <summary>Load balancers check ports so, every few seconds.</summary>
    [Fact]
    public async Task A_client_that_connects_and_sends_nothing_is_not_logged()
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPAddress.Loopback, host.Port);
        var silent = $"{socket.LocalEndPoint}";
        var earlierLines = host.Count(silent);                 // a refused client of another test may have had the same port
        socket.Shutdown(SocketShutdown.Send);
        Assert.Equal(0, await socket.ReceiveAsync(new byte[1]));

        // A later refusal shows that the log has caught up. It is a certificate refusal, because lines about invalid bytes are rate-limited.
        using var strangers = new Certificates();
        using var later = host.Connect(strangers.Make("later"));
        await Assert.ThrowsAsync<RpcException>(() => PutAsync(later));
        await host.LoggedAsync("certificate=CN=later");
        Assert.Equal(earlierLines, host.Count(silent));
    }

    [Fact]
    public async Task Renewed_files_apply_to_new_connections_and_open_connections_continue()
    {
        var friend = host.Known.Make("renewing");
        using var before = host.Connect(friend);
        await PutAsync(before);
        using var shown = X509CertificateLoader.LoadCertificateFromFile(friend.Cert);
        host.Known.Revoke(host.Files.Crl, pem: true, shown);
        using var revoked = host.Connect(friend);
        await Assert.ThrowsAsync<RpcException>(() => PutAsync(revoked));
        await host.LoggedAsync("transport: certificate serial");

        var other = host.Known.Make("another", "127.0.0.1");
        File.Copy(other.Cert, host.Files.Cert, overwrite: true);
        File.Copy(other.Key, host.Files.Key, overwrite: true);
        var seen = "";
        var handler = host.Client(host.Known.Make("looking"));
        handler.SslOptions.RemoteCertificateValidationCallback = (_, certificate, _, errors) =>
        {
            seen = certificate!.Subject;
            return errors == SslPolicyErrors.None;
        };
        using var http = new HttpClient(handler);
        Assert.Equal(HttpStatusCode.OK, (await http.GetAsync(new Uri($"https://{host.Endpoint}/version"))).StatusCode);
        Assert.Equal("CN=another", seen);

        using var strangers = new Certificates();
        File.Copy(strangers.AuthorityFile, host.Files.Ca, overwrite: true);
        using var unknown = host.Connect(host.Known.Make("late"));
        await Assert.ThrowsAsync<RpcException>(() => PutAsync(unknown));
        using var known = host.Connect(strangers.Make("new"));
        await PutAsync(known);
        await PutAsync(before);
        File.Copy(host.Known.AuthorityFile, host.Files.Ca, overwrite: true);
    }

    /// <summary>
    /// JSON calls are refused: they come from the gateway, not from the certificate's owner (CVE-2018-16886). Calls of the web UI come from its user.
    /// </summary>
    [Fact]
    public async Task The_common_name_of_the_certificate_is_the_user()
    {
        using var root = host.Connect(host.Known.Make("root"));
        using var alice = host.Connect(host.Known.Make("alice"));
        var auth = new Api.Auth.AuthClient(root);
        await auth.UserAddAsync(new AuthUserAddRequest { Name = "root", Options = new UserAddOptions { NoPassword = true } });
        await auth.UserGrantRoleAsync(new AuthUserGrantRoleRequest { User = "root", Role = "root" });
        await auth.AuthEnableAsync(new AuthEnableRequest());
        try
        {
            await PutAsync(root);
            Assert.Equal("etcdserver: permission denied", (await Assert.ThrowsAsync<RpcException>(() => PutAsync(alice))).Status.Detail);
            using var json = new HttpClient(host.Client(host.Known.Make("bob")));
            using var refused = await json.PostAsync(new Uri($"https://{host.Endpoint}/v3/kv/range"), new StringContent("{}"));
            Assert.Equal(
                "CommonName of client sending a request against gateway will be ignored and not used as expected\n", await refused.Content.ReadAsStringAsync());

            using var visitor = new HttpClient(host.Client(host.Known.Make("root")));
            visitor.DefaultRequestHeaders.Add("kv-page", "1");
            Assert.Contains(
                "\"name\":\"root\",\"isRoot\":true", await visitor.GetStringAsync(new Uri($"https://{host.Endpoint}/ui/api/overview")),
                StringComparison.Ordinal);
            using var read = await visitor.PostAsync(new Uri($"https://{host.Endpoint}/ui/v3/kv/range"), new StringContent("""{"key":"YQ=="}"""));
            Assert.Equal(HttpStatusCode.OK, read.StatusCode);

            // etcd does not have these calls, so the certificate cannot be that of a gateway.
            foreach (var (user, answer) in new[] { ("alice", "etcdserver: permission denied"), ("root", "kvactors: this cluster follows no etcd") })
            {
                using var own = new HttpClient(host.Client(host.Known.Make(user)));
                using var switched = await own.PostAsync(new Uri($"https://{host.Endpoint}/v3/takeover/switch"), new StringContent("{}"));
                Assert.Contains(answer, await switched.Content.ReadAsStringAsync(), StringComparison.Ordinal);
            }
        }
        finally
        {
            await auth.AuthDisableAsync(new AuthDisableRequest());
        }
    }

    /// <summary>A browser presents its user's certificate for any page that calls the server (CVE-2018-1098), whether auth is on or off.</summary>
    [Fact]
    public async Task A_foreign_page_cannot_use_the_certificate_of_its_visitor()
    {
        var reader = host.Known.Make("reader");
        foreach (var (origin, status) in new[]
        {
            ("https://elsewhere.example", HttpStatusCode.Forbidden), ("null", HttpStatusCode.Forbidden), ($"https://{host.Endpoint}", HttpStatusCode.OK),
        })
        {
            using var page = new HttpClient(host.Client(reader));
            page.DefaultRequestHeaders.Add("Origin", origin);
            using var answered = await page.PostAsync(new Uri($"https://{host.Endpoint}/v3/kv/put"), new StringContent("""{ "key": "cGFnZQ==" }"""));
            Assert.Equal(status, answered.StatusCode);
            using var invoker = new HttpMessageInvoker(host.Client(reader));
            using var socket = new ClientWebSocket();
            socket.Options.SetRequestHeader("Origin", origin);
            socket.Options.CollectHttpResponseDetails = true;
            var connecting = socket.ConnectAsync(new Uri($"wss://{host.Endpoint}/v3/watch"), invoker, CancellationToken.None).WaitAsync(ServiceHost.Patience);
            if (status == HttpStatusCode.OK)
            {
                await connecting;
            }
            else
            {
                await Assert.ThrowsAsync<WebSocketException>(() => connecting);
                Assert.Equal(status, socket.HttpStatusCode);
            }
        }
    }

    [Fact]
    public async Task Only_monitoring_clients_have_their_address_checked_against_their_certificate()
    {
        var elsewhere = host.Known.Make("elsewhere", "10.9.9.9");
        using var http = new HttpClient(host.Client(elsewhere));
        Assert.Equal(HttpStatusCode.OK, (await http.GetAsync(new Uri($"https://{host.Endpoint}/health"))).StatusCode);
        await Assert.ThrowsAsync<HttpRequestException>(() => http.GetAsync(new Uri($"https://127.0.0.1:{host.MetricsPort}/health")));
        await host.LoggedAsync("x509: certificate is valid for 10.9.9.9, not 127.0.0.1");
    }

    [Fact]
    public async Task Strangers_are_dropped_and_leave_nothing_behind()
    {
        using var channel = host.Connect(host.Known.Make("patient"));
        await Strangers.ComeAndGoAsync(host.Port, () => PutAsync(channel));
    }

    private static async Task PutAsync(ChannelBase channel) =>
        await new Api.KV.KVClient(channel).PutAsync(new PutRequest { Key = B("k"), Value = B("v") }, deadline: DateTime.UtcNow + ServiceHost.Patience);
}
