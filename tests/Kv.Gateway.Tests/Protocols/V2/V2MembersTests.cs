using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json.Nodes;
using Kv.Gateway.Tests.Services;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Gateway.Tests.V2;

/// <summary>Tests the v2 members API with the answers that an etcd 3.5.30 gave.</summary>
public sealed class V2MembersTests(V2EndpointsTests.Host node) : IClassFixture<V2EndpointsTests.Host>
{
    [Theory]
    [InlineData("GET", "/zz", 404, "Not found")]
    [InlineData("PUT", "/zz", 404, "No such member: zz")]
    [InlineData("DELETE", "/zz", 404, "No such member: zz")]
    [InlineData("DELETE", "/5", 404, "No such member: 5")]
    [InlineData("PUT", "/5", 404, "No such member: 5", "{\"peerURLs\":[\"http://127.0.0.1:9\"]}")]
    [InlineData("POST", "", 400, "URL scheme must be http, https, unix, or unixs: x", "{\"peerURLs\":[\"x\"]}")]
    [InlineData("POST", "", 415, "Bad Content-Type text/plain, accept application/json", "{}", "text/plain")]
    public async Task Refusals_have_the_status_and_text_of_etcd(
        string method, string path, int status, string message, string body = "", string type = "application/json")
    {
        var answer = await SendAsync(method, path, body, type);
        Assert.Equal((status, message), (answer.Status, (string)JsonNode.Parse(answer.Body)!["message"]!));
    }

    [Fact]
    public async Task Members_are_listed_added_moved_and_removed_for_good()
    {
        var self = JsonNode.Parse((await SendAsync("GET", "/leader")).Body)!;
        Assert.Equal([node.Endpoint], self["clientURLs"]!.AsArray().Select(static url => new Uri((string)url!).Authority));
        Assert.True(JsonNode.DeepEquals(self, JsonNode.Parse((await SendAsync("GET", "/")).Body)!["members"]![0]));
        Assert.Equal(409, (await SendAsync("POST", "", $"{{\"peerURLs\":{self["peerURLs"]!.ToJsonString()}}}")).Status);

        // A second voter that never starts would break the quorum, so the rest of the test uses a learner.
        var learner = await node.Cluster.MemberAddAsync(new() { PeerURLs = { Url() }, IsLearner = true });
        var (id, moved) = ($"/{learner.Member.ID:x}", Url());
        Assert.Equal((204, ""), await SendAsync("PUT", id, $"{{\"peerURLs\":[\"{moved}\"]}}"));
        Assert.Contains(moved, (await SendAsync("GET", "")).Body, StringComparison.Ordinal);
        Assert.Equal((204, ""), await SendAsync("DELETE", id));
        Assert.Equal(410, (await SendAsync("DELETE", id)).Status);
    }

    [Fact]
    public async Task A_body_that_no_member_needs_is_not_read_into_memory() =>
        Assert.Equal(413, (await SendAsync("POST", "", $"{{\"peerURLs\":[\"{new string('a', 70_000)}\"]}}")).Status);

    /// <summary>The server asks for the body once it has admitted the request.</summary>
    [Fact]
    public async Task A_change_that_was_begun_before_auth_was_enabled_is_refused()
    {
        await using var closing = new AuthHost("kv.auth.bcrypt-cost = 4", "--enable-v2");
        await closing.InitializeAsync();
        using var http = new HttpClient(new SocketsHttpHandler { Expect100ContinueTimeout = ServiceHost.Patience }) { Timeout = ServiceHost.Patience };
        using var request = new HttpRequestMessage(HttpMethod.Post, $"http://{closing.Endpoint}/v2/members")
        {
            Content = new LateContent(closing.RootAsync, $"{{\"peerURLs\":[\"{Url()}\"]}}"),
        };
        request.Headers.ExpectContinue = true;
        using var response = await http.SendAsync(request);
        Assert.Equal(HttpStatusCode.Unauthorized, response.StatusCode);
        using var machines = await http.GetAsync(new Uri($"http://{closing.Endpoint}/v2/machines"));
        Assert.Equal(HttpStatusCode.Unauthorized, machines.StatusCode);
    }

    private static string Url() => $"http://127.0.0.1:{FreePorts.Next()}";

    private async Task<(int Status, string Body)> SendAsync(string method, string path, string body = "", string type = "application/json")
    {
        using var http = new HttpClient { Timeout = ServiceHost.Patience };
        using var request = new HttpRequestMessage(new HttpMethod(method), $"http://{node.Endpoint}/v2/members{path}");
        request.Content = body.Length > 0 ? new StringContent(body, Encoding.UTF8, new MediaTypeHeaderValue(type)) : null;
        using var response = await http.SendAsync(request);
        return ((int)response.StatusCode, await response.Content.ReadAsStringAsync());
    }

    /// <summary>A body that is sent after something else was done.</summary>
    private sealed class LateContent : HttpContent
    {
        private readonly Func<Task> _before;
        private readonly byte[] _body;

        public LateContent(Func<Task> before, string json)
        {
            (_before, _body) = (before, Encoding.UTF8.GetBytes(json));
            Headers.ContentType = new MediaTypeHeaderValue("application/json");
        }

        protected override async Task SerializeToStreamAsync(Stream stream, TransportContext? context)
        {
            await _before();
            await stream.WriteAsync(_body);
        }

        protected override bool TryComputeLength(out long length)
        {
            length = _body.Length;
            return true;
        }
    }
}
