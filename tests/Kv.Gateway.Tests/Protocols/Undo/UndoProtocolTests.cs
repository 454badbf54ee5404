using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Tests.Services;
using Kv.Gateway.Tests.Ui;
using Xunit;

namespace Kv.Gateway.Tests.Undo;

/// <summary>Tests which requests the undo endpoints refuse, on a member whose web UI is read-only.</summary>
public sealed class UndoProtocolTests(UndoProtocolTests.ReadOnlyUi node) : IClassFixture<UndoProtocolTests.ReadOnlyUi>
{
    private const string Valid = """{"all":true,"to":"1"}""";

    [Theory]
    [InlineData("preview", "Accept", "*/*", "application/json", 200)]
    [InlineData("preview", "Origin", "http://other.test", "application/json", 403)]
    [InlineData("apply", "Origin", "null", "application/json", 403)]
    [InlineData("login", "Sec-Fetch-Site", "same-origin", "application/json", 403)]
    [InlineData("preview", "Accept", "*/*", "text/plain", 400)]
    public async Task A_request_that_a_browser_could_have_sent_is_refused(string step, string header, string value, string type, int status) =>
        Assert.Equal(status, (await PostAsync(step, Valid, type, (header, value))).Status);

    [Theory]
    [InlineData("preview", "", "not valid")]
    [InlineData("preview", "null", "is null")]
    [InlineData("preview", """{"prefixes":["*"],"to":"1"}""", "not valid at $.prefixes[0]")]
    [InlineData("preview", """{"prefixes":[null],"to":"1"}""", "is null")]
    [InlineData("preview", """{"prefixes":[""],"to":"1"}""", "is empty")]
    [InlineData("preview", """{"prefix":"YQ==","all":true,"to":"1"}""", "not valid")]
    [InlineData("preview", """{"to":"1"}""", "no keys are selected")]
    [InlineData("preview", """{"all":true}""", "is not a revision")]
    [InlineData("preview", """{"all":true,"to":"1","limit":1001}""", "the limit must be")]
    [InlineData("apply", Valid, "lacks the plan")]
    [InlineData("apply", """{"all":true,"plan":{}}""", "not valid|lacks the plan")]
    public async Task A_malformed_request_gets_an_error_that_names_the_cause(string step, string body, string causes)
    {
        var (status, text) = await PostAsync(step, body);
        Assert.Equal(400, status);
        Assert.Contains(causes.Split('|'), cause => ((string)JsonNode.Parse(text)!["message"]!).Contains(cause, StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_read_only_web_UI_can_preview_but_not_apply()
    {
        using var page = new UiClient(node.Endpoint);
        using var preview = await page.SendAsync("v3/undo/preview", static _ => { }, Valid);
        Assert.Equal(HttpStatusCode.OK, preview.StatusCode);
        Assert.Equal(HttpStatusCode.Forbidden, (await page.AskAsync("v3/undo/apply", Valid)).Status);
        using var foreign = await page.SendAsync("v3/undo/preview", static request => request.Headers.Add("Sec-Fetch-Site", "cross-site"), Valid);
        Assert.Equal(HttpStatusCode.Forbidden, foreign.StatusCode);
    }

    [Fact]
    public async Task An_undo_that_does_not_fit_has_a_note_in_its_preview_and_is_refused_with_the_same_text()
    {
        await using var small = new SmallStore();
        await small.InitializeAsync();
        var key = NodeHost.B(new string('k', 700));
        await small.Kv.PutAsync(new PutRequest { Key = key });
        await small.Kv.DeleteRangeAsync(new DeleteRangeRequest { Key = key });

        var preview = LastLine((await PostAsync("preview", """{"all":true,"to":"2"}""", to: small)).Text)["result"]!;
        var refusal = LastLine((await PostAsync("apply", $$"""{"all":true,"plan":{{preview["plan"]}}}""", to: small)).Text);

        Assert.Equal((true, false), ((bool)preview["permitted"]!, (bool)preview["fits"]!));
        Assert.Equal(
            $"etcdserver: mvcc: database space exceeded (NOSPACE): {preview["notes"]![0]}", (string?)(refusal["error"] ?? refusal)["message"]);

        static JsonNode LastLine(string text) => JsonNode.Parse(text.TrimEnd().Split('\n')[^1])!;
    }

    private async Task<(int Status, string Text)> PostAsync(
        string step, string body, string type = "application/json", (string, string)? header = null, NodeHost? to = null)
    {
        using var http = new HttpClient { Timeout = ServiceHost.Patience };
        if (header is var (name, value))
        {
            http.DefaultRequestHeaders.Add(name, value);
        }

        using var content = new StringContent(body, Encoding.UTF8, type);
        using var response = await http.PostAsync(new Uri($"http://{(to ?? node).Endpoint}/v3/undo/{step}"), content);
        return ((int)response.StatusCode, await response.Content.ReadAsStringAsync());
    }

    public sealed class ReadOnlyUi() : NodeHost("kv.ui.write = off");

    private sealed class SmallStore() : NodeHost("kv.store.key-memory-bytes = 1000");
}
