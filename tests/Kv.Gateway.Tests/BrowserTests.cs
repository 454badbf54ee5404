using System.Net;
using System.Net.Sockets;
using System.Net.WebSockets;
using System.Text;
using Grpc.Core;
using Kv.Actors.Metrics;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Tests.Config;
using Kv.Gateway.Tests.Services;
using Kv.Testing.Processes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Logging;
using Xunit;

namespace Kv.Gateway.Tests;

/// <summary>Sends the headers that browsers and programs really send to members without authentication.</summary>
public sealed class BrowserTests(BrowserTests.Member member) : IClassFixture<BrowserTests.Member>
{
    private const string Firefox = "User-Agent: Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0|Accept-Language: en-US,en;q=0.5";
    private const string PowerShell = "User-Agent: Mozilla/5.0 (Windows NT 10.0; Microsoft Windows 10.0.26100; en-US) PowerShell/7.5.0";
    private const string Link = Firefox + "|Sec-Fetch-Site: cross-site|Sec-Fetch-Mode: navigate|Referer: https://wiki.example/";
    private const string Foreign = "Origin: https://other.example", Rebound = "Host: rebound.example:2379";
    private const string Range = "POST /v3/kv/range", Read = "GET /v2/keys/";

    private static readonly HttpClient _http = new(new SocketsHttpHandler { AllowAutoRedirect = false }) { Timeout = ServiceHost.Patience };

    [Theory]
    [InlineData]
    [InlineData("--cors=https://app.example:443")]
    public async Task A_foreign_page_neither_reads_nor_deletes(params string[] flags)
    {
        await using var own = await Member.StartAsync(flags);
        await own.Kv.PutAsync(new PutRequest { Key = NodeHost.B("k"), Value = NodeHost.B("v") });
        foreach (var request in new[] { Range, "POST /v3/kv/deleterange", "OPTIONS /v3/kv/deleterange" })
        {
            using var response = await SendAsync(own.Endpoint, request, Foreign);
            Assert.Equal(HttpStatusCode.Forbidden, response.StatusCode);
            Assert.Contains("add https://other.example:443 to --cors", await response.Content.ReadAsStringAsync(), StringComparison.Ordinal);
            Assert.False(response.Headers.Contains("Access-Control-Allow-Origin"));
        }

        Assert.Single((await own.Kv.RangeAsync(new RangeRequest { Key = NodeHost.B("k") })).Kvs);
    }

    [Theory]
    [InlineData("a sandboxed frame or a file", Range, "Origin: null", 403)]
    [InlineData("another port", Range, "Host: localhost:2379|Origin: http://localhost:3000", 403)]
    [InlineData("an extension", Range, "Origin: chrome-extension://abc|Sec-Fetch-Site: none", 403)]
    [InlineData("a form", "POST /v2/keys/form", Foreign + "|Sec-Fetch-Site: cross-site|Sec-Fetch-Mode: navigate", 403)]
    [InlineData("an image from loopback", Read, "Sec-Fetch-Site: cross-site|Sec-Fetch-Mode: no-cors", 403)]
    [InlineData("an image of a sibling", Read, "Sec-Fetch-Site: same-site|Sec-Fetch-Mode: no-cors", 403)]
    [InlineData("an image over plain http", Read, Firefox + "|Referer: http://other.example/", 403)]
    [InlineData("a fetch of a status page", "GET /metrics", Foreign, 403)]
    [InlineData("a link to keys", Read, Link, 403)]
    [InlineData("a link to the web UI", "GET /ui/", Link, 200)]
    [InlineData("a link to the web UI over plain http", "GET /ui/", Firefox + "|Referer: http://wiki.example/", 200)]
    [InlineData("a link to the metrics", "GET /metrics", Link, 200)]
    [InlineData("the address bar", Read, Firefox + "|Sec-Fetch-Site: none|Sec-Fetch-Mode: navigate", 200)]
    [InlineData("its own page", Range, "Host: [::1]:2379|Origin: http://[::1]:2379", 200)]
    [InlineData("a proxy that ends TLS", Range, "Host: kv.internal|Origin: https://kv.internal", 200)]
    [InlineData("a proxy that replaces the host", Range, "Origin: https://kv.example|Sec-Fetch-Site: same-origin", 200)]
    [InlineData("a rebound POST", Range, Rebound + "|Origin: http://rebound.example:2379", 421)]
    [InlineData("a rebound GET", Read, Rebound + "|" + Firefox, 421)]
    [InlineData("a rebound name with a final dot", Read, "Host: rebound.example.|" + Firefox, 421)]
    [InlineData("a rebound GET with the headers that a script may set", Read, Rebound + "|User-Agent: node|Accept-Language: *", 421)]
    [InlineData("a rebound GET that claims a proxy", Read, Rebound + "|X-Forwarded-Host: localhost|X-Forwarded-Proto: https|" + Firefox, 421)]
    [InlineData("a name in the client URLs", Read, "Host: KV-1.example:2379|" + Firefox, 200)]
    [InlineData("curl", Read, Rebound + "|User-Agent: curl/8.14.1", 200)]
    [InlineData("Go after a redirect", Read, Rebound + "|User-Agent: Go-http-client/1.1|Referer: http://other.example/", 200)]
    [InlineData("Node's fetch", Read, Rebound + "|User-Agent: node|Accept-Language: *|Sec-Fetch-Mode: cors", 200)]
    [InlineData("PowerShell", Read, Rebound + "|" + PowerShell, 200)]
    [InlineData("a monitor", "GET /health", Rebound + "|User-Agent: Mozilla/5.0 (compatible; Monitor/2.0)", 200)]
    [InlineData("HAProxy's check", "OPTIONS /", Rebound, 200)]
    public async Task By_default_only_programs_and_the_member_s_own_pages_are_served(string sender, string request, string headers, int status)
    {
        foreach (var version in new[] { HttpVersion.Version11, HttpVersion.Version20 })
        {
            using var response = await SendAsync(member.Endpoint, request, headers, version);
            Assert.Equal((sender, status), (sender, (int)response.StatusCode));
        }
    }

    [Fact]
    public async Task Listed_origins_and_names_are_served()
    {
        await using var own = await Member.StartAsync("--cors=https://app.example:443", "--host-whitelist=kv.example");
        foreach (var request in new[] { Range, "OPTIONS /v3/kv/range" })
        {
            using var response = await SendAsync(own.Endpoint, request, "Origin: https://app.example|Sec-Fetch-Site: cross-site");
            Assert.Equal(HttpStatusCode.OK, response.StatusCode);
            Assert.Equal("https://app.example", response.Headers.GetValues("Access-Control-Allow-Origin").Single());
        }

        Assert.Equal(403, await StatusAsync(own.Endpoint, Range, "Origin: http://app.example"));
        Assert.Equal(200, await StatusAsync(own.Endpoint, Read, "Host: KV.example:2379|" + Firefox));
        Assert.Equal(200, await StatusAsync(own.Endpoint, Read, Firefox));
        Assert.Equal(200, await StatusAsync(own.Endpoint, Read, Rebound));
        using var refused = await SendAsync(own.Endpoint, Read, Rebound + "|" + Firefox);
        Assert.Equal(HttpStatusCode.MisdirectedRequest, refused.StatusCode);
        Assert.Contains("add rebound.example to --host-whitelist", await refused.Content.ReadAsStringAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_explicit_star_allows_all_as_in_etcd()
    {
        await using var own = await Member.StartAsync("--cors=*", "--host-whitelist=*");
        foreach (var headers in new[] { Foreign, "Origin: null", Rebound + "|" + Firefox, PowerShell })
        {
            using var response = await SendAsync(own.Endpoint, Range, headers);
            Assert.Equal((HttpStatusCode.OK, "*"), (response.StatusCode, response.Headers.GetValues("Access-Control-Allow-Origin").Single()));
        }

        // The web UI's API needs a header that no preflight allows.
        using var preflight = await SendAsync(own.Endpoint, "OPTIONS /ui/api/tree", Foreign + "|Access-Control-Request-Headers: kv-page");
        Assert.DoesNotContain("kv-page", preflight.Headers.ToString(), StringComparison.Ordinal);
        Assert.Equal(403, await StatusAsync(own.Endpoint, "GET /ui/api/tree", Foreign));
    }

    [Fact]
    public async Task A_foreign_page_cannot_open_a_websocket()
    {
        var watch = new Uri($"ws://{member.Endpoint}/v3/watch");
        using var foreign = new ClientWebSocket { Options = { CollectHttpResponseDetails = true } };
        foreign.Options.SetRequestHeader("Origin", "https://other.example");
        await Assert.ThrowsAsync<WebSocketException>(() => foreign.ConnectAsync(watch, CancellationToken.None));
        Assert.Equal(HttpStatusCode.Forbidden, foreign.HttpStatusCode);

        using var own = new ClientWebSocket();
        own.Options.SetRequestHeader("Origin", $"http://{member.Endpoint}");
        await own.ConnectAsync(watch, CancellationToken.None);
        Assert.Equal(WebSocketState.Open, own.State);
    }

    [Theory]
    [InlineData("built-in")]
    [InlineData("aspnetcore")]
    public async Task Both_gRPC_servers_check_the_origin(string server)
    {
        await using var own = await Member.StartAsync($"--grpc-server={server}", "--cors=https://app.example:443");
        var put = new PutRequest { Key = NodeHost.B("k") };
        var refused = await Assert.ThrowsAsync<RpcException>(() => own.Kv.PutAsync(put, [new("origin", "https://other.example")]).ResponseAsync);
        Assert.Equal(StatusCode.PermissionDenied, refused.StatusCode);
        await own.Kv.PutAsync(put, [new("origin", "https://app.example")]);
        Assert.Equal(1, (await own.Kv.RangeAsync(new RangeRequest { Key = put.Key })).Kvs.Single().Version);
    }

    /// <summary>The built-in HTTP/2 server drops the end of a long list of headers, and a browser sends each cookie as a header.</summary>
    [Fact]
    public async Task Many_headers_do_not_hide_the_origin()
    {
        var many = string.Join('|', Enumerable.Range(0, 80).Select(static i => $"x-{i}: 1"));
        using var response = await SendAsync(member.Endpoint, Range, $"{many}|{Foreign}", HttpVersion.Version20);
        Assert.Equal(HttpStatusCode.Forbidden, response.StatusCode);
    }

    [Fact]
    public async Task The_other_HTTP_listeners_have_the_same_rule()
    {
        foreach (var (endpoint, request) in new[] { (member.Consul, "GET /v1/status/leader"), (member.Metrics, "GET /metrics") })
        {
            Assert.Equal(200, await StatusAsync(endpoint, request, Rebound));
            Assert.Equal(403, await StatusAsync(endpoint, request, Foreign));
            Assert.Equal(421, await StatusAsync(endpoint, request, Rebound + "|" + Firefox));
        }
    }

    [Fact]
    public async Task So_has_a_member_that_an_application_maps()
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        await using var app = builder.Build();
        var node = new NodeHandle();
        node.Set(member.Node);
        await using var gateway = new MappedGateway(Configured.Options(""), node, new NodeMetrics(new MetricsRegistry()), app.Services);
        gateway.Map(app);
        gateway.Protocols.Context.Listening.SetResult();       // the fixture's gateway already does the background work
        await app.StartAsync();

        var endpoint = new Uri(app.Urls.Single()).Authority;
        Assert.Equal(200, await StatusAsync(endpoint, Range, Rebound));
        Assert.Equal(403, await StatusAsync(endpoint, Range, Foreign));
        Assert.Equal(403, await StatusAsync(endpoint, "POST /etcdserverpb.KV/Range", Foreign));
        Assert.Equal(421, await StatusAsync(endpoint, "GET /version", Rebound + "|" + Firefox));
    }

    /// <summary>An image without a referrer is requested over plain http with no sign of its page.</summary>
    [Theory]
    [InlineData(Firefox, 405)]
    [InlineData(PowerShell, 500)]                              // the answer for an unknown check, as in Consul
    public async Task Only_programs_change_Consul_s_catalog_with_a_GET(string headers, int status) =>
        Assert.Equal(status, await StatusAsync(member.Consul, "GET /v1/agent/check/pass/none", headers));

    /// <summary>The method is read as the length of a frame, which is too large.</summary>
    [Theory]
    [InlineData("GET")]
    [InlineData("POST")]
    [InlineData("OPTIONS")]
    public async Task ZooKeeper_s_port_closes_the_connection_of_an_HTTP_request(string method)
    {
        using var client = new TcpClient();
        await client.ConnectAsync(IPEndPoint.Parse(member.ZooKeeper));
        await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes($"{method} / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 4\r\n\r\nsrvr"));
        Assert.Equal(0, await client.GetStream().ReadAsync(new byte[1]).AsTask().WaitAsync(ServiceHost.Patience));
    }

    private static async Task<int> StatusAsync(string endpoint, string request, string headers)
    {
        using var response = await SendAsync(endpoint, request, headers);
        return (int)response.StatusCode;
    }

    /// <param name="line">The method and the path. A POST has a body that names the key <c>k</c>.</param>
    /// <param name="headers">Separated by <c>|</c>.</param>
    private static async Task<HttpResponseMessage> SendAsync(string endpoint, string line, string headers, Version? version = null)
    {
        var parts = line.Split(' ');
        using var request = new HttpRequestMessage(new HttpMethod(parts[0]), $"http://{endpoint}{parts[1]}")
        {
            Content = parts[0] == "POST" ? new StringContent("""{"key":"aw=="}""") : null,
            Version = version ?? HttpVersion.Version11,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
        foreach (var header in headers.Split('|').Select(static header => header.Split(": ", 2)))
        {
            Assert.True(request.Headers.TryAddWithoutValidation(header[0], header[1]));
        }

        return await _http.SendAsync(request);
    }

    /// <summary>A member with all listeners.</summary>
    public sealed class Member : NodeHost
    {
        public Member()
            : this(Free(), Free(), Free(), [])
        {
        }

        private Member(string consul, string metrics, string zooKeeper, string[] flags)
            : base(
                "",
                [
                    "--enable-v2", "--enable-consul", $"--listen-consul-urls=http://{consul}", "--listen-consul-dns=",
                    $"--listen-metrics-urls=http://{metrics}", "--enable-zookeeper", $"--listen-zookeeper-urls=http://{zooKeeper}",
                    "--advertise-client-urls=http://kv-1.example:2379", .. flags,
                ]) => (Consul, Metrics, ZooKeeper) = (consul, metrics, zooKeeper);

        public string Consul { get; }

        public string Metrics { get; }

        public string ZooKeeper { get; }

        public static async Task<Member> StartAsync(params string[] flags)
        {
            var member = new Member(Free(), Free(), Free(), flags);
            await member.InitializeAsync();
            return member;
        }

        private static string Free() => $"127.0.0.1:{FreePorts.Next()}";
    }
}
