using Kv.Gateway.S3;
using Kv.Persistence.Objects;
using Kv.Persistence.Tests.Objects;
using Kv.Persistence.Threading;
using Kv.Testing.Network;
using Xunit;

namespace Kv.Gateway.Tests.S3;

/// <summary>The store against a bucket that behaves as providers do. The inherited tests also check the bucket itself.</summary>
public sealed class S3ProviderTests : ObjectStoreSpec, IAsyncLifetime
{
    private FakeBucket _bucket = null!;

    public async ValueTask InitializeAsync() => _bucket = await FakeBucket.StartAsync();

    public ValueTask DisposeAsync() => _bucket.DisposeAsync();

    [Theory]
    [InlineData("InvalidRequest", "Content-MD5 OR x-amz-checksum- HTTP header is required for Put Object requests with Object Lock parameters")]
    [InlineData("MissingContentMD5", "Missing required header for this request")]
    public async Task A_bucket_with_Object_Lock_gets_a_checksum_and_refuses_only_the_first_put(string code, string message)
    {
        using var store = await OpenAsync();
        _bucket.Refuse = request => request.Headers.ContainsKey("Content-MD5") ? null : new BucketError(400, code) { Message = message };

        await store.PutAsync("a/x", new byte[1 << 20], Cancel);
        await store.PutAsync("a/y", default, Cancel);

        Assert.Equal(2, _bucket.Objects.Count);
        Assert.Equal(3, _bucket.Count(BucketRequestKind.Put));
    }

    /// <summary>MD5 would be a second pass over every upload, and not every provider has the newer checksums.</summary>
    [Theory]
    [InlineData("RequestTimeout")]
    [InlineData("ExpiredToken")]
    public async Task Another_bad_request_does_not_turn_checksums_on(string code)
    {
        using var store = await OpenAsync();
        _bucket.Refuse = _ => new BucketError(400, code);
        await Assert.ThrowsAnyAsync<IOException>(() => PutAsync(store, "a/x"));
        List<string> headers = [];
        _bucket.Refuse = request =>
        {
            headers.AddRange(request.Headers.Keys);
            return null;
        };

        await PutAsync(store, "a/x");

        Assert.DoesNotMatch("(?i)md5|checksum", string.Join(' ', headers));
    }

    [Theory]
    [InlineData(400, "InvalidArgument")]                       // Google Cloud Storage
    [InlineData(400, "NotImplemented")]                        // Google Cloud Storage
    [InlineData(405, "MethodNotAllowed")]
    [InlineData(501, "NotImplemented")]
    public async Task Objects_are_deleted_singly_once_the_server_has_refused_a_batch(int status, string code)
    {
        using var store = await OpenAsync();
        await PutAsync(store, "a/x", "a/y", "a/z");
        _bucket.Refuse = request => request switch
        {
            { Kind: BucketRequestKind.DeleteMany } => new BucketError(status, code),
            { Key: "p/a/missing" } => new BucketError(404, "NoSuchKey"),
            _ => null,
        };

        await store.DeleteAsync(["a/x", "a/missing", "a/y"], Cancel);
        var batches = _bucket.Count(BucketRequestKind.DeleteMany);
        await store.DeleteAsync(["a/z"], Cancel);

        Assert.Empty(_bucket.Objects);
        Assert.Equal(batches, _bucket.Count(BucketRequestKind.DeleteMany));
    }

    [Theory]
    [InlineData("RequestTimeout")]
    [InlineData("ExpiredToken")]
    public async Task Another_bad_request_does_not_turn_batches_off(string code)
    {
        using var store = await OpenAsync();
        _bucket.Refuse = _ => new BucketError(400, code);
        await Assert.ThrowsAnyAsync<IOException>(() => store.DeleteAsync(["a/x"], Cancel));
        _bucket.Refuse = static request => request.Kind == BucketRequestKind.Delete ? new BucketError(403, "AccessDenied") : null;

        await store.DeleteAsync(["a/x"], Cancel);
    }

    [Fact]
    public async Task A_single_delete_names_the_retention_policy_that_refuses_it()
    {
        using var store = await OpenAsync();
        _bucket.Refuse = static request =>
            request.Kind == BucketRequestKind.DeleteMany ? new BucketError(400, "InvalidArgument") : new BucketError(403, "RetentionPolicyNotMet");

        var failure = await Assert.ThrowsAsync<IOException>(() => store.DeleteAsync(["a/x", "a/y"], Cancel));

        Assert.Contains("Object Lock or a retention policy", failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("GLACIER", true)]
    [InlineData("DEEP_ARCHIVE", true)]
    [InlineData("ColdArchive", true)]
    [InlineData("STANDARD_IA", false)]
    [InlineData("GLACIER_IR", false)]
    [InlineData("INTELLIGENT_TIERING", false)]
    [InlineData("ARCHIVE", false)]                             // Google Cloud Storage
    [InlineData("", false)]
    public async Task A_listing_marks_the_classes_that_cannot_be_read(string storageClass, bool isArchived)
    {
        using var store = await OpenAsync();
        await PutAsync(store, "a/x");
        _bucket.SetStorageClass("p/a/x", storageClass);

        var listed = Assert.Single(await store.ListAsync("a/", "", Cancel));

        Assert.Equal(isArchived, listed.IsArchived);
    }

    [Fact]
    public async Task An_archived_object_cannot_be_read_until_it_is_written_again()
    {
        using var store = await OpenAsync();
        await PutAsync(store, "a/x");
        _bucket.Archive("p/a/x");

        var failure = await Assert.ThrowsAsync<ArchivedObjectException>(() => store.GetAsync("a/x", Cancel));
        await PutAsync(store, "a/x");

        Assert.StartsWith("cannot read s3://backups/p/a/x: the object is in an archive storage class", failure.Message, StringComparison.Ordinal);
        Assert.Equal([1], await store.GetAsync("a/x", Cancel));
    }

    [Fact]
    public async Task Folders_are_listed_across_short_pages()
    {
        using var store = await OpenAsync();
        await PutAsync(store, "a/x", "a/y", "b/x", "c/x");
        _bucket.PageSize = 1;

        Assert.Equal(["a", "b", "c"], await store.ListFoldersAsync(Cancel));
    }

    private protected override Task<IObjectStore> OpenAsync() => OpenAsync(FakeBucket.Name);

    private protected override Task<IObjectStore> OpenMissingAsync() => OpenAsync("missing");

    private protected override Task PutEmptyAsync(IObjectStore store, string[] names)
    {
        foreach (var name in names)
        {
            _bucket.Objects[$"p/{name}"] = [];
        }

        return Task.CompletedTask;
    }

    private Task<IObjectStore> OpenAsync(string bucket) => Task.FromResult<IObjectStore>(
        new S3ObjectStore(new S3Location(bucket, "p/"), BackgroundExecutor.Threads, TimeProvider.System, new S3Account(_bucket.Url, "key", "secret")));
}
