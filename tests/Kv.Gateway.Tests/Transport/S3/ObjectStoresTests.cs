using Kv.Gateway.S3;
using Kv.Persistence.Objects;
using Xunit;

namespace Kv.Gateway.Tests.S3;

public sealed class ObjectStoresTests
{
    [Theory]
    [InlineData("s3://bucket", "s3://bucket")]
    [InlineData("S3://bucket/", "s3://bucket")]
    [InlineData("s3://my.bucket//a b//c%20+/", "s3://my.bucket/a b/c%20+")]
    public void An_S3_URL_opens_a_bucket(string location, string expected)
    {
        using var store = ObjectStores.Open(location);

        Assert.Equal(expected, Assert.IsType<S3ObjectStore>(store).Location);
    }

    [Theory]
    [InlineData("/no/such/directory/", "/no/such/directory")]
    [InlineData("/mnt/a://b", "/mnt/a:/b")]
    [InlineData("s3-backups", "s3-backups")]
    public void A_path_opens_a_directory(string location, string expected)
    {
        using var store = ObjectStores.Open(location);

        Assert.Equal(Path.GetFullPath(expected), Assert.IsType<DirectoryObjectStore>(store).Location);
    }

    [Theory]
    [InlineData("", "is empty")]
    [InlineData("gs://bucket", "gs:// is not supported")]
    [InlineData("https://user:secret@host/bucket", "https:// is not supported")]
    [InlineData("s3:/bucket", "must begin with s3://")]
    [InlineData("s3://", "bucket's name")]
    [InlineData("s3:///prefix", "bucket's name")]
    [InlineData("s3://user:secret@host:9000/bucket", "AWS_ENDPOINT_URL")]
    [InlineData("s3://bucket/a/../b", "'..'")]
    [InlineData("s3://bucket/a\n", "control characters")]
    public void A_malformed_location_is_refused_without_repeating_a_password(string location, string expected)
    {
        var message = Assert.Throws<InvalidDataException>(() => ObjectStores.Open(location)).Message;

        Assert.Contains(expected, message, StringComparison.Ordinal);
        Assert.Contains("s3://BUCKET/PREFIX", message, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", message, StringComparison.Ordinal);
    }
}
