using Kv.Persistence.Objects;
#pragma warning disable IDE0005 // Only one of the two projects that compile this file has it as a global using.
using Xunit;
#pragma warning restore IDE0005

namespace Kv.Persistence.Tests.Objects;

/// <summary>The contract of <see cref="IObjectStore"/>. Kv.Gateway.Tests compiles this file too, for S3.</summary>
public abstract class ObjectStoreSpec
{
    protected static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData((8 << 20) + 1)]
    public async Task An_object_is_read_as_it_was_written(int bytes)
    {
        using var store = await OpenAsync();
        var buffer = new byte[bytes + 10];
        new Random(bytes).NextBytes(buffer);

        await store.PutAsync("a/b/object.bin", buffer.AsMemory(3, bytes), Cancel);

        var read = await store.GetAsync("a/b/object.bin", Cancel);
        Assert.NotNull(read);
        Assert.True(buffer.AsSpan(3, bytes).SequenceEqual(read));
        Assert.Equal([new ObjectEntry("a/b/object.bin", bytes)], await store.ListAsync("a/", "", Cancel));
    }

    [Fact]
    public async Task Missing_objects_and_folders_are_no_errors()
    {
        using var store = await OpenAsync();
        Assert.Empty(await store.ListFoldersAsync(Cancel));
        await PutAsync(store, "a/x");

        Assert.Null(await store.GetAsync("a/y", Cancel));
        Assert.Null(await store.GetAsync("b/c/y", Cancel));
        Assert.Empty(await store.ListAsync("b/c/", "", Cancel));
        await store.DeleteAsync(["a/y", "b/c/y"], Cancel);
        await store.DeleteAsync([], Cancel);
        Assert.Equal(["a/x"], await NamesAsync(store, "a/"));
    }

    [Fact]
    public async Task Concurrent_puts_of_one_name_leave_one_whole_object()
    {
        using var store = await OpenAsync();
        await store.PutAsync("a/x", new byte[5], Cancel);

        await Task.WhenAll(Enumerable.Range(1, 4).Select(n => store.PutAsync("a/x", Enumerable.Repeat((byte)n, n * 50_000).ToArray(), Cancel)));

        var read = (await store.GetAsync("a/x", Cancel))!;
        Assert.Equal(read[0] * 50_000, read.Length);
        Assert.False(read.AsSpan().ContainsAnyExcept(read[0]));
        Assert.Equal(["a/x"], await NamesAsync(store, "a/"));
    }

    [Fact]
    public async Task A_listing_has_the_ordinal_order_of_full_names()
    {
        using var store = await OpenAsync();
        string[] names = ["t/a-b/x", "t/a.b", "t/a/b/c", "t/a/x", "t/a0", "t/b"];
        await PutAsync(store, [.. names.Reverse(), "t-other/x", "t0/x"]);

        Assert.Equal(names, await NamesAsync(store, "t/"));
        Assert.Equal(["t", "t-other", "t0"], await store.ListFoldersAsync(Cancel));
    }

    [Fact]
    public async Task A_listing_continues_after_any_name()
    {
        using var store = await OpenAsync();
        string[] names = ["c/log/00/0/001-a.kvlog", "c/log/00/0/002-a.kvlog", "c/log/00/2/021-a.kvlog", "c/log/01/0/101-a.kvlog", "c/log/01/0/101-b.kvlog"];
        await PutAsync(store, [.. names, "c/base/x", "c/segments/x"]);

        string[] absent = ["a", "c/log/", "c/log/00/0/002", "c/log/00/0/003", "c/log/00/1/011", "c/log/00/3/031", "c/log/01/", "c/log/02/0/201", "c/m", "d/x"];
        foreach (var after in names.Concat(absent))
        {
            var expected = names.Where(name => string.CompareOrdinal(name, after) > 0);
            Assert.Equal($"{after}: {string.Join(' ', expected)}", $"{after}: {string.Join(' ', await NamesAsync(store, "c/log/", after))}");
        }
    }

    [Fact]
    public async Task More_than_a_thousand_objects_are_listed_and_deleted()
    {
        using var store = await OpenAsync();
        string[] names = [.. Enumerable.Range(0, 1030).Select(static n => $"a/{n / 400}/{n:d4}")];
        await PutEmptyAsync(store, names);

        Assert.Equal(names, await NamesAsync(store, "a/"));
        Assert.Equal(names[11..], await NamesAsync(store, "a/", names[10]));
        await store.DeleteAsync(names[..^1], Cancel);
        Assert.Equal([names[^1]], await NamesAsync(store, "a/"));
        Assert.Null(await store.GetAsync(names[0], Cancel));
    }

    [Theory]
    [InlineData("../x")]
    [InlineData("/x")]
    [InlineData("a//x")]
    [InlineData("a/X")]
    [InlineData("")]
    public async Task An_invalid_name_is_refused(string name)
    {
        using var store = await OpenAsync();
        Func<Task>[] calls =
        [
            () => store.PutAsync(name, new byte[1], Cancel), () => store.GetAsync(name, Cancel), () => store.ListAsync($"{name}/", "", Cancel),
            () => store.DeleteAsync([name], Cancel),
        ];
        foreach (var call in calls)
        {
            Assert.Contains("not a valid name", (await Assert.ThrowsAsync<IOException>(call)).Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Every_call_fails_and_names_the_location_if_the_bucket_or_directory_is_missing()
    {
        using var store = await OpenMissingAsync();
        Func<Task>[] calls =
        [
            () => store.GetAsync("a/x", Cancel), () => store.ListAsync("a/", "", Cancel), () => store.ListFoldersAsync(Cancel),
            () => store.DeleteAsync(["a/x"], Cancel),
        ];

        // SeaweedFS takes this put for an attempt to create the bucket, and denies access.
        Assert.Contains(store.Location, (await Assert.ThrowsAsync<IOException>(() => PutAsync(store, "a/x"))).Message, StringComparison.Ordinal);
        foreach (var call in calls)
        {
            var failure = await Assert.ThrowsAsync<IOException>(call);
            Assert.Contains(store.Location, failure.Message, StringComparison.Ordinal);
            Assert.True(failure.Message.Contains("does not exist", StringComparison.Ordinal), failure.Message);
        }
    }

    [Fact]
    public async Task A_cancelled_put_writes_nothing()
    {
        using var store = await OpenAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => store.PutAsync("a/x", new byte[1], new CancellationToken(canceled: true)));

        Assert.Null(await store.GetAsync("a/x", Cancel));
    }

    private protected static Task PutAsync(IObjectStore store, params string[] names) =>
        Task.WhenAll(names.Select(name => store.PutAsync(name, new byte[] { 1 }, Cancel)));

    private protected static async Task<string[]> NamesAsync(IObjectStore store, string folder, string after = "") =>
        [.. (await store.ListAsync(folder, after, Cancel)).Select(static entry => entry.Name)];

    /// <summary>Opens an empty store.</summary>
    private protected abstract Task<IObjectStore> OpenAsync();

    /// <summary>Opens a store whose bucket or directory does not exist.</summary>
    private protected abstract Task<IObjectStore> OpenMissingAsync();

    /// <summary>Creates many empty objects, in the cheapest way.</summary>
    private protected abstract Task PutEmptyAsync(IObjectStore store, string[] names);
}
