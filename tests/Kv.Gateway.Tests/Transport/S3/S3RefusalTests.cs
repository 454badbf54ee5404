using Kv.Gateway.S3;
using Kv.Persistence.Objects;
using Kv.Persistence.Threading;
using Kv.Testing.Network;
using Xunit;

namespace Kv.Gateway.Tests.S3;

/// <summary>The exception and the cause that the store reports for the errors of providers.</summary>
public sealed class S3RefusalTests : IAsyncLifetime
{
    private FakeBucket _bucket = null!;
    private S3ObjectStore _store = null!;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _bucket = await FakeBucket.StartAsync();
        var account = new S3Account(_bucket.Url, "key", "secret");
        _store = new S3ObjectStore(new S3Location(FakeBucket.Name, ""), BackgroundExecutor.Threads, TimeProvider.System, account);
    }

    public ValueTask DisposeAsync()
    {
        _store.Dispose();
        return _bucket.DisposeAsync();
    }

    [Theory]
    [InlineData(403, "SecondLevelDomainForbidden", "Please use virtual hosted style to access.", "AWS_S3_ADDRESSING_STYLE=virtual")]
    [InlineData(403, "PathStyleDomainForbidden", "", "AWS_S3_ADDRESSING_STYLE=virtual")]
    [InlineData(403, "AccessDenied", "Please use virtual-hosted style", "AWS_S3_ADDRESSING_STYLE=virtual")]
    [InlineData(403, "AccessDenied", "User: backup is not authorized to perform: kms:Decrypt", "KMS key")]
    [InlineData(400, "KMS.DisabledException", "", "KMS key")]
    [InlineData(400, "CloudKmsDisabledKey", "", "KMS key")]
    [InlineData(403, "AccessDenied", "Access Denied because object protected by object lock.", "Object Lock")]
    [InlineData(400, "InvalidRequest", "Object is WORM protected and cannot be overwritten", "Object Lock")]
    [InlineData(403, "ObjectLockedByBucketPolicy", "", "Object Lock")]
    [InlineData(403, "RetentionPolicyNotMet", "", "retention policy")]
    [InlineData(403, "AccessDenied", "Cannot upload files, storage cap exceeded.", "a cap of the account")]
    [InlineData(403, "AccessDenied", "Cannot download file, download bandwidth or transaction (Class B) cap exceeded.", "a cap of the account")]
    [InlineData(403, "UserProjectAccountProblem", "", "billing")]
    [InlineData(403, "AllAccessDisabled", "", "billing")]
    [InlineData(403, "NotEntitled", "", "billing")]
    [InlineData(403, "RequestTimeTooSkewed", "", "clock")]
    [InlineData(403, "", "<!DOCTYPE html><html><body>Blocked<br></body></html>", "a proxy or firewall")]
    [InlineData(403, "", "Blocked", "a proxy or firewall")]
    [InlineData(403, "", "", "a proxy or firewall")]
    [InlineData(407, "", "", "a proxy or firewall")]
    [InlineData(403, "SomethingNew", "", "answered with an error (HTTP 403, SomethingNew")]
    [InlineData(501, "NotImplemented", "", "answered with an error (HTTP 501")]
    public async Task A_refusal_names_its_cause_and_not_the_credentials(int status, string code, string message, string expected)
    {
        _bucket.Refuse = _ => new BucketError(status, code) { Message = message };

        var failure = await Assert.ThrowsAsync<IOException>(() => _store.GetAsync("a/x", Cancel));

        Assert.True(failure.Message.Contains(expected, StringComparison.Ordinal), failure.Message);
        Assert.DoesNotContain("credentials", failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(403, "InvalidAccessKeyId", "refuses the credentials")]
    [InlineData(403, "SignatureDoesNotMatch", "refuses the credentials")]
    [InlineData(401, "Unauthorized", "refuses the credentials")]
    [InlineData(400, "ExpiredToken", "the temporary credentials have expired")]
    public async Task Wrong_credentials_are_no_outage(int status, string code, string expected)
    {
        _bucket.Refuse = _ => new BucketError(status, code);

        var failure = await Assert.ThrowsAsync<IOException>(() => _store.ListFoldersAsync(Cancel));

        Assert.Contains(expected, failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_missing_permission_is_named()
    {
        _bucket.Refuse = static _ => new BucketError(403, "AccessDenied");
        Dictionary<string, Func<Task>> calls = new()
        {
            ["s3:PutObject"] = () => _store.PutAsync("a/x", new byte[1], Cancel),
            ["s3:GetObject"] = () => _store.GetAsync("a/x", Cancel),
            ["s3:ListBucket"] = () => _store.ListAsync("a/", "", Cancel),
            ["s3:DeleteObject"] = () => _store.DeleteAsync(["a/x"], Cancel),
        };
        foreach (var (action, call) in calls)
        {
            var failure = await Assert.ThrowsAsync<IOException>(call);
            Assert.Contains($"does not permit {action}", failure.Message, StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData(503, "SlowDown", "limits the rate of requests")]
    [InlineData(429, "TooManyRequests", "limits the rate of requests")]
    [InlineData(400, "KMS.ThrottlingException", "limits the rate of requests")]
    [InlineData(500, "InternalError", "is temporarily unavailable")]
    [InlineData(502, "", "is temporarily unavailable")]
    [InlineData(400, "RequestTimeout", "did not receive the whole request")]
    public async Task Throttling_and_server_errors_are_outages(int status, string code, string expected)
    {
        _bucket.Refuse = _ => new BucketError(status, code);

        var failure = await Assert.ThrowsAsync<StoreUnavailableException>(() => _store.GetAsync("a/x", Cancel));

        Assert.Contains(expected, failure.Message, StringComparison.Ordinal);
    }
}
