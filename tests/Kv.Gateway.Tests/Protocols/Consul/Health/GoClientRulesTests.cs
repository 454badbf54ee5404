using System.Collections.Concurrent;
using System.Net;
using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Actors.Adapters.Consul.Health;
using Kv.Gateway.Consul.Catalog;
using Kv.Gateway.Consul.Health;
using Kv.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Xunit;

namespace Kv.Gateway.Tests.Consul.Health;

/// <summary>Tests that checks accept the targets and follow the rules of Go's clients. Every call goes to the test's own listeners.</summary>
public sealed class GoClientRulesTests(GoClientRulesTests.Target target) : IClassFixture<GoClientRulesTests.Target>
{
    [Theory]
    [InlineData("http://guest:se%40cret@127.0.0.1:PLAIN/", "GET / Basic Z3Vlc3Q6c2VAY3JldA==")]
    [InlineData("http://guest@127.0.0.1:PLAIN?a", "GET /?a Basic Z3Vlc3Q6")]
    [InlineData("HTTP://:PLAIN/a/../b//%2f c#d", "GET /a/../b//%2f%20c")]
    [InlineData("http://0.0.0.0:PLAIN", "GET /")]
    [InlineData("https://127.0.0.1:SECURE/302?to=http://127.0.0.1:PLAIN/down", "GET /down")]
    [InlineData("http://guest@127.0.0.1:PLAIN/301?to=next", "GET /next Basic Z3Vlc3Q6")]
    [InlineData("http://guest@127.0.0.1:PLAIN/301?to=//127.0.0.1:PLAIN/next", "GET /next")]
    public async Task A_url_is_read_as_go_reads_it(string url, string received)
    {
        var result = await CallAsync(Check(url) with { SkipVerify = true });
        Assert.Equal(CheckDefinition.Passing, result.Status);
        Assert.EndsWith($"Output: {received}", result.Output, StringComparison.Ordinal);
        Assert.DoesNotContain("cret@", result.Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/307?to=/a", "PUT /a secret body")]
    [InlineData("/303?to=/a", "GET /a secret")]
    [InlineData("/302?to=/a", "GET /a secret")]
    [InlineData("/308?to=http://localhost:PLAIN/a", "PUT /a  body")]
    public async Task A_redirect_keeps_the_method_the_body_and_the_credentials_by_gos_rules(string path, string received)
    {
        var check = Check("http://127.0.0.1:PLAIN" + path) with { Method = "PUT", Body = "body", Header = new() { ["authorization"] = ["secret"] } };
        Assert.EndsWith($"Output: {received}", (await CallAsync(check)).Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("http://127.0.0.1:PLAIN/loop", "critical", "stopped after 10 redirects")]
    [InlineData("http://127.0.0.1:PLAIN/302", "critical", "302 Found")]
    [InlineData("http://127.0.0.1:PLAIN/302?to=ftp://127.0.0.1:PLAIN/", "critical", "unsupported protocol scheme \"ftp\"")]
    [InlineData("http://127.0.0.1:PLAIN/cut", "passing", "200 OK")]
    [InlineData("https://a:secret@127.0.0.1:SECURE/", "critical", "https://a:***@127.0.0.1")]
    public async Task Unusual_responses_give_consuls_status(string url, string status, string output)
    {
        var result = await CallAsync(Check(url));
        Assert.Equal(status, result.Status);
        Assert.Contains(output, result.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Options_limit_redirects_and_output_and_a_header_cannot_add_lines()
    {
        var check = Check("http://127.0.0.1:PLAIN/302?to=/a");
        Assert.Equal(new CallResult(CheckDefinition.Critical, "HTTP GET"), await CallAsync(check with { DisableRedirects = true, MaxOutputBytes = 8 }));
        Assert.Equal(CheckDefinition.Passing, (await CallAsync(check with { Header = new() { ["A"] = ["é"], ["Content-Length"] = ["5"] } })).Status);
        Assert.Contains(
            "invalid header field value", (await CallAsync(check with { Header = new() { ["A"] = ["1\r\nB: 2"] } })).Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(CheckDefinition.HttpType, "https://localhost:SECURE/", null, "localhost")]
    [InlineData(CheckDefinition.HttpType, "https://127.0.0.1:SECURE/", "shop", "shop")]
    [InlineData(CheckDefinition.TcpType, ":SECURE", "db", "db")]
    public async Task The_name_in_the_handshake_is_the_targets_or_the_given_one(string type, string address, string? name, string sent)
    {
        var check = Check(address, type) with { UseTls = true, ServerName = name, Header = new() { ["Host"] = ["virtual"] } };
        Assert.Equal(CheckDefinition.Passing, (await CallAsync(check with { SkipVerify = true })).Status);
        Assert.Equal(sent, target.ServerNames.Last());
        Assert.Equal(CheckDefinition.Critical, (await CallAsync(check)).Status);
    }

    [Theory]
    [InlineData(":PLAIN")]
    [InlineData("0.0.0.0:PLAIN")]
    [InlineData("[::]:PLAIN")]
    public async Task A_missing_or_unspecified_host_is_this_machine(string address) =>
        Assert.Equal(CheckDefinition.Passing, (await CallAsync(Check(address, CheckDefinition.TcpType))).Status);

    /// <summary>Nothing is sent. The parsers may fail only with the exception that makes a check critical.</summary>
    [Theory]
    [InlineData(1)]
    public void Any_target_is_read_or_refused(int seed)
    {
        var random = new Random(seed);
        string[] parts = ["http://", "https://", "//", "/", ":", "@", "a", "80", "[", "]", "::1", "%", "?", "#", "..", " ", "é", "\\", "\n"];
        for (var i = 0; i < 5000; i++)
        {
            var (text, location) = (Text(), Text());
            CheckUrl.Redact(text);
            foreach (var read in (Action[])
                [() => CheckUrl.SplitHostPort(text), () => HttpCheckRequest.Of(Check("http://a" + text)).Follow(302, location)?.ToMessage().Dispose()])
            {
                var failure = Record.Exception(read);
                Assert.True(failure is null or FormatException, $"\"{text}\", \"{location}\": {failure}");
            }
        }

        string Text() => string.Concat(Enumerable.Range(0, random.Next(7)).Select(_ => parts[random.Next(parts.Length)]));
    }

    private static async Task<CallResult> CallAsync(CheckDefinition check)
    {
        using var caller = new CheckCaller(CallableAddresses.Of(["0.0.0.0/0", "::/0"], ["127.0.0.1"]), TimeProvider.System);
        return await caller.CallAsync(check, default);
    }

    private CheckDefinition Check(string address, string type = CheckDefinition.HttpType) => new(
        "c", "c", type, Interval: TimeSpan.FromSeconds(1),
        Target: address.Replace("PLAIN", $"{target.Port("http")}", StringComparison.Ordinal)
            .Replace("SECURE", $"{target.Port("https")}", StringComparison.Ordinal));

    /// <summary>A server with and without TLS. <c>/STATUS?to=LOCATION</c> redirects, and other paths return the request.</summary>
    public sealed class Target : IAsyncLifetime
    {
        private WebApplication _server = null!;

        /// <summary>The names that clients have sent in TLS handshakes.</summary>
        public ConcurrentQueue<string?> ServerNames { get; } = new();

        public int Port(string scheme) => _server.Urls.Select(static url => new Uri(url)).Single(url => url.Scheme == scheme).Port;

        public async ValueTask InitializeAsync()
        {
            using var authority = new Certificates();
            var files = authority.Make("target", "localhost");
            var certificate = Certificates.Load(files.Cert, files.Key);
            var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
            builder.WebHost.UseKestrel(options =>
            {
                options.Listen(IPAddress.Loopback, 0);
                options.Listen(IPAddress.Loopback, 0, listener => listener.UseHttps(https => https.ServerCertificateSelector = (_, name) =>
                {
                    ServerNames.Enqueue(name);
                    return certificate;
                }));
            });
            _server = builder.Build();
            _server.Run(AnswerAsync);
            await _server.StartAsync();
        }

        public ValueTask DisposeAsync() => _server.DisposeAsync();

        private static async Task AnswerAsync(HttpContext http)
        {
            var (request, response) = (http.Request, http.Response);
            if (request.Path == "/loop")
            {
                response.Redirect("/loop");
            }
            else if (int.TryParse(request.Path.Value.AsSpan(1), out var status))
            {
                (response.StatusCode, response.Headers.Location) = (status, request.Query["to"]);
            }
            else
            {
                using var body = new StreamReader(request.Body);
                var raw = http.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;
                response.ContentLength = request.Path == "/cut" ? 1000 : null;
                await response.WriteAsync($"{request.Method} {raw} {request.Headers.Authorization} {await body.ReadToEndAsync()}".TrimEnd());
            }
        }
    }
}
