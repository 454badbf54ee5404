using System.Net.WebSockets;
using Kv.Gateway.Http;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Xunit;

namespace Kv.Gateway.Tests.Http;

/// <summary><c>--cors</c> and <c>--host-whitelist</c> as etcd 3.5.30 has them.</summary>
public sealed class HttpAccessTests
{
    [Theory]
    [InlineData("*", null, "*")]
    [InlineData("*", "http://any.example", "*")]
    [InlineData("http://app.example:80", "http://app.example:80", "http://app.example:80")]
    [InlineData("http://app.example:80", "http://app.example", null)]
    [InlineData("http://app.example:80", null, null)]
    public async Task CORS_headers_name_the_allowed_origins_and_the_call_is_still_served(string allowed, string? origin, string? told)
    {
        var (http, isServed) = await AskAsync(new HttpAccess([allowed], ["*"]), "localhost:2379", "http", origin);
        Assert.True(isServed);
        Assert.Equal(told, (string?)http.Response.Headers.AccessControlAllowOrigin);
        Assert.Equal(told is null, http.Response.Headers.AccessControlAllowHeaders.Count == 0);
    }

    [Theory]
    [InlineData("good.example", "http", true)]
    [InlineData("good.example:2379", "http", true)]
    [InlineData("localhost:2379", "http", false)]
    [InlineData("127.0.0.1", "http", false)]
    [InlineData("bad.example", "https", true)]
    public async Task Without_tls_only_listed_names_are_served(string host, string scheme, bool isServed)
    {
        var (http, wasServed) = await AskAsync(new HttpAccess(["*"], ["good.example"]), host, scheme, null);
        Assert.Equal((isServed, isServed ? 200 : 421), (wasServed, http.Response.StatusCode));
    }

    /// <summary>Browsers let any page open a WebSocket, and show it what comes back.</summary>
    [Theory]
    [InlineData("*", "http://any.example", true)]
    [InlineData("http://app.example:80", null, true)]
    [InlineData("http://app.example:80", "http://app.example", true)]
    [InlineData("http://app.example:80", "http://localhost:2379", true)]
    [InlineData("http://app.example:80", "http://localhost", false)]
    [InlineData("http://app.example:80", "https://app.example", false)]
    [InlineData("http://app.example:80", "http://any.example", false)]
    [InlineData("http://app.example:80", "null", false)]
    public async Task Only_allowed_origins_may_open_a_websocket(string allowed, string? origin, bool isServed)
    {
        var (http, wasServed) = await AskAsync(new HttpAccess([allowed], ["*"]), "localhost:2379", "http", origin, new Upgrade());
        Assert.Equal((isServed, isServed ? 200 : 403), (wasServed, http.Response.StatusCode));
    }

    private sealed class Upgrade : IHttpWebSocketFeature
    {
        public bool IsWebSocketRequest => true;

        public Task<WebSocket> AcceptAsync(WebSocketAcceptContext context) => throw new NotSupportedException("Nobody gets so far.");
    }

    private static async Task<(HttpContext Http, bool IsServed)> AskAsync(
        HttpAccess access, string host, string scheme, string? origin, IHttpWebSocketFeature? upgrade = null)
    {
        var http = new DefaultHttpContext();
        (http.Request.Host, http.Request.Scheme, http.Request.Method) = (new HostString(host), scheme, HttpMethods.Get);
        if (origin is not null)
        {
            http.Request.Headers.Origin = origin;
        }

        http.Features.Set(upgrade);
        var isServed = false;
        await access.Guard(_ =>
        {
            isServed = true;
            return Task.CompletedTask;
        })(http);
        return (http, isServed);
    }
}
