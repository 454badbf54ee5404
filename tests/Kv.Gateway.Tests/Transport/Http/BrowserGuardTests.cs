using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Kv.Gateway.Http;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Xunit;

namespace Kv.Gateway.Tests.Http;

/// <summary>Tests how origins and names are compared. <see cref="BrowserTests"/> has the requests of real browsers.</summary>
public sealed class BrowserGuardTests
{
    [Theory]
    [InlineData("*", null, 200, "*")]
    [InlineData("*", "http://any.example", 200, "*")]
    [InlineData("http://app.example:80", "http://app.example:80", 200, "http://app.example:80")]
    [InlineData("http://APP.example:80", "http://app.example", 200, "http://app.example")]
    [InlineData("http://app.example:80", null, 200, null)]
    [InlineData("http://app.example:80", "http://localhost:2379", 200, null)]
    [InlineData("http://app.example:80", "http://localhost", 403, null)]
    [InlineData("http://app.example:80", "https://app.example", 403, null)]
    [InlineData("http://app.example:80", "http://app.example.other.example", 403, null)]
    [InlineData("http://app.example:80", "null", 403, null)]
    public async Task Only_allowed_origins_are_served_and_get_CORS_headers(string allowed, string? origin, int status, string? told)
    {
        var response = await AskAsync(new BrowserGuard([allowed], [], static () => []), Request("http", "localhost:2379", origin));
        Assert.Equal((status, told), (response.StatusCode, (string?)response.Headers.AccessControlAllowOrigin));
        Assert.Equal(told is null, response.Headers.AccessControlAllowHeaders.Count == 0);
    }

    [Theory]
    [InlineData("http", "good.example", 200)]
    [InlineData("http", "good.example.:2379", 200)]
    [InlineData("http", "localhost:2379", 200)]
    [InlineData("http", "127.0.0.1", 200)]
    [InlineData("http", "[::ffff:10.0.0.1]:2379", 200)]
    [InlineData("http", "kv.default.svc", 200)]
    [InlineData("http", "sub.good.example", 421)]
    [InlineData("http", "127.0.0.1.bad.example", 421)]
    [InlineData("http", "xn--a.example", 421)]
    [InlineData("https", "bad.example", 200)]
    public async Task Without_TLS_a_browser_needs_a_listed_or_local_name(string scheme, string host, int status)
    {
        var response = await AskAsync(new BrowserGuard([], ["good.example"], static () => []), Request(scheme, host, origin: null));
        Assert.Equal(status, response.StatusCode);
    }

    [Fact]
    public async Task A_plain_page_is_foreign_to_the_same_host_with_TLS()
    {
        var response = await AskAsync(new BrowserGuard([], [], static () => []), Request("https", "kv.example", "http://kv.example"));
        Assert.Equal(403, response.StatusCode);
    }

    [Theory]
    [InlineData("*", 403)]
    [InlineData("https://app.example:443", 200)]
    public async Task A_star_does_not_cover_client_certificates(string allowed, int status)
    {
        using var key = ECDsa.Create();
        var now = DateTimeOffset.UtcNow;
        using var certificate = new CertificateRequest("CN=visitor", key, HashAlgorithmName.SHA256).CreateSelfSigned(now, now.AddDays(1));
        var http = Request("https", "kv.example", "https://app.example");
        http.Features.Set<ITlsConnectionFeature>(new TlsConnectionFeature { ClientCertificate = certificate });
        Assert.Equal(status, (await AskAsync(new BrowserGuard([allowed], [], static () => []), http)).StatusCode);
    }

    private static DefaultHttpContext Request(string scheme, string host, string? origin)
    {
        var http = new DefaultHttpContext();
        (http.Request.Scheme, http.Request.Method) = (scheme, HttpMethods.Get);
        (http.Request.Headers.Host, http.Request.Headers.Origin, http.Request.Headers.UserAgent) = (host, origin, "Mozilla/5.0");
        return http;
    }

    private static async Task<HttpResponse> AskAsync(BrowserGuard guard, HttpContext http)
    {
        var isServed = false;
        await guard.Use(_ =>
        {
            isServed = true;
            return Task.CompletedTask;
        })(http);
        Assert.Equal(http.Response.StatusCode == StatusCodes.Status200OK, isServed);
        return http.Response;
    }
}
