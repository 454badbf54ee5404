using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using Amazon.Runtime;
using Kv.Gateway.S3;
using Kv.Persistence.Objects;
using Kv.Testing.Network;
using Xunit;

namespace Kv.Gateway.Tests.S3;

/// <summary>Failures that happen before a request reaches the bucket.</summary>
public sealed class S3ErrorsTests
{
    private static readonly S3Target Target = new("https://storage.invalid", "bucket", "s3:GetObject");

    [Theory]
    [InlineData(403, false)]
    [InlineData(503, true)]
    public async Task A_proxy_that_refuses_the_tunnel_is_named_without_its_password(int status, bool isOutage)
    {
        await using var proxy = new LoopbackHttpServer(_ => new HttpAnswer(status, []));
        var address = new UriBuilder(proxy.Url) { UserName = "user", Password = "secret" };
        using var http = new HttpClient(new SocketsHttpHandler { Proxy = new WebProxy(address.Uri) });
        var refused = await Assert.ThrowsAsync<HttpRequestException>(() => http.GetAsync(Target.Endpoint));

        var failure = S3Errors.Describe(refused, Target);

        Assert.Equal($"the proxy does not connect to {Target.Endpoint} (HTTP {status}); check HTTPS_PROXY and NO_PROXY", failure.Cause);
        Assert.Equal(isOutage, failure.Kind == ObjectFailureKind.Unavailable);
    }

    [Fact]
    public void A_name_without_an_address_and_an_interrupted_handshake_are_outages_but_an_untrusted_certificate_is_not()
    {
        Assert.Equal(ObjectFailureKind.Unavailable, KindOf(HttpRequestError.NameResolutionError, new SocketException((int)SocketError.HostNotFound)));
        Assert.Equal(ObjectFailureKind.Unavailable, KindOf(HttpRequestError.SecureConnectionError, new IOException("unexpected EOF")));
        Assert.Equal(ObjectFailureKind.Permanent, KindOf(HttpRequestError.SecureConnectionError, new AuthenticationException("untrusted root")));

        static ObjectFailureKind KindOf(HttpRequestError error, Exception inner) => S3Errors.Describe(new HttpRequestException(error, "", inner), Target).Kind;
    }

    [Theory]
    [InlineData(HttpStatusCode.ServiceUnavailable, true)]
    [InlineData(HttpStatusCode.Forbidden, false)]
    public void A_role_that_cannot_be_assumed_is_an_outage_only_if_its_service_is_down(HttpStatusCode status, bool isOutage)
    {
        var refused = new AmazonClientException("Error calling AssumeRole", new AmazonServiceException("refused") { StatusCode = status });

        var failure = S3Errors.Describe(S3Errors.WithoutCredentials(refused), Target);

        Assert.StartsWith("the AWS credentials could not be loaded", failure.Cause, StringComparison.Ordinal);
        Assert.Equal(isOutage, failure.Kind == ObjectFailureKind.Unavailable);
    }
}
