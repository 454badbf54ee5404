using Kv.Gateway.S3;
using Kv.Persistence.Objects;
using Kv.Persistence.Tests.Objects;
using Kv.Persistence.Threading;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Gateway.Tests.S3;

/// <summary>The store against a real S3 server.</summary>
[SystemTier(Suite.Core)]
public sealed class S3ObjectStoreTests(S3ObjectStoreTests.SharedServer shared) : ObjectStoreSpec, IClassFixture<S3ObjectStoreTests.SharedServer>
{
    private readonly string _location = $"s3://{S3Server.Bucket}/{Guid.NewGuid():N}";

    [Theory]
    [InlineData("with space/größe/備份")]
    [InlineData("a+b/100%25/x&y=z?#<'>")]
    [InlineData("/doubled//slashes/")]
    public async Task A_prefix_may_contain_any_text(string prefix)
    {
        using var store = await OpenAsync($"{_location}/{prefix}");
        using var parent = await OpenAsync();
        await PutAsync(store, "a/x", "a/y", "a/z");

        await store.DeleteAsync(["a/z"], Cancel);

        Assert.Equal([1], await store.GetAsync("a/x", Cancel));
        Assert.Equal(["a"], await store.ListFoldersAsync(Cancel));
        Assert.Equal(["a/y"], await NamesAsync(store, "a/", "a/x"));
        Assert.Equal(prefix.StartsWith('/') ? ["doubled"] : [], await parent.ListFoldersAsync(Cancel));
    }

    [Fact]
    public async Task The_prefix_may_be_empty()
    {
        using var store = await OpenAsync($"s3://{S3Server.Bucket}");
        await PutAsync(store, "top/x");

        Assert.Contains("top", await store.ListFoldersAsync(Cancel));
        Assert.Equal(["top/x"], await NamesAsync(store, "top/"));
    }

    [Theory]
    [InlineData("unknown", S3Server.SecretKey)]
    [InlineData(S3Server.AccessKey, "wrong-secret")]
    public async Task Refused_credentials_are_reported_without_the_secret(string accessKey, string secretKey)
    {
        using var store = await OpenAsync(_location, accessKey, secretKey);

        Func<Task>[] calls = [() => store.PutAsync("a/x", new byte[4 << 20], Cancel), () => store.GetAsync("a/x", Cancel)];
        foreach (var call in calls)
        {
            var failure = await Assert.ThrowsAsync<IOException>(call);
            Assert.Contains("refuses the credentials", failure.Message, StringComparison.Ordinal);
            Assert.DoesNotContain(secretKey, failure.ToString(), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task The_store_works_again_after_an_outage()
    {
        var server = await shared.Server;
        using var store = await OpenAsync();
        await PutAsync(store, "a/x");
        try
        {
            server.Refuse();
            await Assert.ThrowsAsync<StoreUnavailableException>(() => PutAsync(store, "a/y"));
            server.Resume();

            server.Hang();
            using var cancel = new CancellationTokenSource(TimeSpan.FromMilliseconds(100));
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => store.GetAsync("a/x", cancel.Token));
        }
        finally
        {
            server.Resume();
        }

        Assert.Equal(["a/x"], await NamesAsync(store, "a/"));
    }

    private protected override Task<IObjectStore> OpenAsync() => OpenAsync(_location);

    private protected override Task<IObjectStore> OpenMissingAsync() => OpenAsync("s3://missing/prefix");

    private protected override Task PutEmptyAsync(IObjectStore store, string[] names) => Parallel.ForEachAsync(
        names, new ParallelOptions { MaxDegreeOfParallelism = 4 }, async (name, _) => await store.PutAsync(name, default, Cancel));

    private async Task<IObjectStore> OpenAsync(string location, string accessKey = S3Server.AccessKey, string secretKey = S3Server.SecretKey)
    {
        Prerequisites.Require(S3Server.Program);
        var account = new S3Account((await shared.Server).Url, accessKey, secretKey);
        return new S3ObjectStore(S3Location.Parse(location), BackgroundExecutor.Threads, TimeProvider.System, account);
    }

    /// <summary>Starts the server for the first test that runs.</summary>
    public sealed class SharedServer : IAsyncDisposable
    {
        private readonly Lazy<Task<S3Server>> _server = new(S3Server.StartAsync);

        public Task<S3Server> Server => _server.Value;

        public async ValueTask DisposeAsync()
        {
            if (_server.IsValueCreated && Server.IsCompletedSuccessfully)
            {
                await (await Server).DisposeAsync();
            }
        }
    }
}
