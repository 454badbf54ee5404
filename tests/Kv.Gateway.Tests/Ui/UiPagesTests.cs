using System.Net;
using Kv.Gateway.Tests.Services;
using Xunit;
using static Kv.Gateway.Tests.Ui.UiClient;

namespace Kv.Gateway.Tests.Ui;

/// <summary>Tests the web UI's files, its access rules and its calls.</summary>
public sealed class UiPagesTests(NodeHost node) : IClassFixture<NodeHost>, IDisposable
{
    private readonly UiClient _page = new(node.Endpoint);

    public void Dispose() => _page.Dispose();

    [Fact]
    public async Task The_web_UI_is_compressed_once_and_runs_only_its_own_scripts()
    {
        using var first = await _page.SendAsync("", static request => request.Headers.AcceptEncoding.ParseAdd("gzip"));
        Assert.Equal(("text/html", "gzip"), (first.Content.Headers.ContentType!.MediaType, first.Content.Headers.ContentEncoding.Single()));
        Assert.Contains("default-src 'none'; script-src 'self';", first.Headers.GetValues("Content-Security-Policy").Single(), StringComparison.Ordinal);
        using var again = await _page.SendAsync("", request => request.Headers.IfNoneMatch.Add(first.Headers.ETag!));
        Assert.Equal(HttpStatusCode.NotModified, again.StatusCode);
        using var moved = await _page.SendAsync("../ui", static _ => { });
        Assert.Equal("/ui/", moved.Headers.Location!.ToString());
        using var none = await _page.SendAsync("none.js", static _ => { });
        Assert.Equal(HttpStatusCode.NotFound, none.StatusCode);
    }

    [Theory]
    [InlineData("kv-page", null, 403)]
    [InlineData("Origin", "http://other.example", 403)]
    [InlineData("Origin", "null", 403)]
    [InlineData("Sec-Fetch-Site", "cross-site", 403)]
    [InlineData("Sec-Fetch-Site", "same-origin", 200)]
    [InlineData("Host", "pages.example", 421)]
    [InlineData("Host", "kv-1:2379", 200)]
    [InlineData("Host", "kv.default.svc", 200)]
    public async Task Pages_of_other_origins_neither_read_nor_write(string header, string? value, int status)
    {
        foreach (var (path, body) in new[] { ("api/overview", null), ("v3/kv/range", $$"""{"key":"{{Convert.ToBase64String("k"u8)}}"}""") })
        {
            foreach (var version in new[] { HttpVersion.Version11, HttpVersion.Version20 })
            {
                using var response = await _page.SendAsync(path, Change(version), body);
                Assert.Equal((status, false), ((int)response.StatusCode, response.Headers.Contains("Access-Control-Allow-Origin")));
            }
        }

        Action<HttpRequestMessage> Change(Version version) => request =>
        {
            (request.Version, request.VersionPolicy) = (version, HttpVersionPolicy.RequestVersionExact);
            request.Headers.Remove(header);
            if (value is not null)
            {
                request.Headers.TryAddWithoutValidation(header, value);
            }
        };
    }

    [Fact]
    public async Task A_key_is_saved_if_nobody_else_has_changed_it()
    {
        var (key, value) = (Convert.ToBase64String("saved"u8), Convert.ToBase64String("1"u8));
        var save =
            $$$"""{"compare":[{"key":"{{{key}}}","target":"MOD","modRevision":"0"}],"success":[{"requestPut":{"key":"{{{key}}}","value":"{{{value}}}"}}]}""";
        Assert.True((bool)(await _page.AskAsync("v3/kv/txn", save)).Answer!["succeeded"]!);
        Assert.Null((await _page.AskAsync("v3/kv/txn", save)).Answer!["succeeded"]);
        var shown = await _page.GetAsync($"api/key?key={Q("saved")}");
        Assert.Equal(("1", 1, false), (Text(shown["value"]), (int)shown["version"]!, (bool)shown["cut"]!));
    }

    [Theory]
    [InlineData("api/none", 404)]
    [InlineData("api/key", 400)]
    [InlineData("api/key?key=***", 400)]
    [InlineData("api/key?key=bm9uZQ", 404)]
    [InlineData("api/key?key=bm9uZQ&revision=1000000", 400)]
    [InlineData("api/tree?limit=0", 400)]
    public async Task An_invalid_query_gets_a_readable_error(string question, int status)
    {
        var (found, answer) = await _page.AskAsync(question);
        Assert.Equal((status, true), ((int)found, ((string)answer!["error"]!).Length > 5 && (int)answer["code"]! > 0));
    }

    /// <summary>Members serve the web UI by default. It can be disabled or made read-only.</summary>
    [Fact]
    public async Task The_web_UI_can_be_made_read_only_or_disabled()
    {
        await using (var reading = new Settings("kv.ui.write = off"))
        {
            await reading.InitializeAsync();
            using var page = new UiClient(reading.Endpoint);
            Assert.False((bool)(await page.GetAsync("api/overview"))["write"]!);
            Assert.Equal(HttpStatusCode.Forbidden, (await page.AskAsync("v3/kv/put", """{"key":"YQ=="}""")).Status);
            Assert.Equal(HttpStatusCode.OK, (await page.AskAsync("v3/kv/range", """{"key":"YQ=="}""")).Status);
        }

        await using var off = new Settings("", "--enable-ui=false");
        await off.InitializeAsync();
        Assert.Equal(404, (await off.GetAsync("/ui/")).Http);
    }

    private sealed class Settings(string hocon, params string[] flags) : NodeHost(hocon, flags);
}
