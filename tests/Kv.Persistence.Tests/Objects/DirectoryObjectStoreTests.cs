using System.Buffers;
using System.Runtime.Versioning;
using Kv.Persistence.Objects;
using Kv.Persistence.Threading;
using Kv.Testing;

namespace Kv.Persistence.Tests.Objects;

public sealed class DirectoryObjectStoreTests : ObjectStoreSpec, IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("kv-objects-").FullName;

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    [OnlyOn(Systems.Unix)]
    [UnsupportedOSPlatform("windows")]
    public async Task Only_the_owner_can_read_files_and_folders()
    {
        using var store = Open(_root + "/");
        await PutAsync(store, "a/b/x");

        const UnixFileMode ReadWrite = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        Assert.Equal(_root, store.Location);
        Assert.Equal(ReadWrite, File.GetUnixFileMode($"{_root}/a/b/x"));
        Assert.Equal(ReadWrite | UnixFileMode.UserExecute, File.GetUnixFileMode($"{_root}/a/b"));
        Assert.Equal(ReadWrite | UnixFileMode.UserExecute, File.GetUnixFileMode($"{_root}/a"));
    }

    [Fact]
    public async Task Foreign_files_are_neither_listed_nor_deleted()
    {
        using var store = Open(_root);
        string[] foreign = ["lost+found/x", ".DS_Store", "a/.DS_Store", "a/Copy/x", "a/x copy", "kvactors_1.tmp"];
        await PutEmptyAsync(store, [.. foreign, "a/x", "readme"]);

        Assert.Equal(["a"], await store.ListFoldersAsync(Cancel));
        Assert.Equal(["a/x"], await NamesAsync(store, "a/"));
        await store.DeleteAsync(["a/x"], Cancel);
        Assert.All(foreign, name => Assert.True(File.Exists($"{_root}/{name}"), name));
    }

    [Fact]
    public async Task A_put_deletes_only_old_temporary_files()
    {
        using var store = Open(_root);
        await PutEmptyAsync(store, ["kvactors_old.tmp", "kvactors_new.tmp", "other.tmp"]);
        var old = DateTime.UtcNow - (2 * DirectoryObjectStore.TemporaryLifetime);
        File.SetLastWriteTimeUtc($"{_root}/kvactors_old.tmp", old);
        File.SetLastWriteTimeUtc($"{_root}/other.tmp", old);

        await PutAsync(store, "a/x");

        Assert.Equal(["kvactors_new.tmp", "other.tmp"], Directory.GetFiles(_root).Select(Path.GetFileName).Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task A_failed_put_leaves_no_temporary_file()
    {
        using var store = Open(_root);
        await PutAsync(store, "a/x");

        await Assert.ThrowsAsync<IOException>(() => PutAsync(store, "a/x/y"));

        Assert.Empty(Directory.GetFiles(_root));
    }

    [Fact]
    [OnlyOn(Systems.Unix)]
    public async Task A_delete_removes_empty_folders_but_not_the_root_or_a_link()
    {
        using var store = Open(_root);
        Directory.CreateSymbolicLink($"{_root}/link", Directory.CreateDirectory($"{_root}/Target").FullName);
        await PutAsync(store, "a/b/c/x", "a/d/x", "e/x", "link/x", "link/y");

        await store.DeleteAsync(["a/b/c/x", "e/x", "link/x"], Cancel);

        Assert.Equal(["a", "link"], await store.ListFoldersAsync(Cancel));
        Assert.Equal([$"{_root}/a/d"], Directory.GetDirectories($"{_root}/a"));
        Assert.Equal(["link/y"], await NamesAsync(store, "link/"));
    }

    [Fact]
    public async Task Puts_and_listings_succeed_while_another_store_removes_their_folders()
    {
        async Task ChurnAsync(string name)
        {
            using var store = Open(_root);
            for (var i = 0; i < 40; i++)
            {
                await PutAsync(store, name);
                Assert.Contains(name, await NamesAsync(store, "a/"));
                await store.DeleteAsync([name], Cancel);
            }
        }

        await Task.WhenAll(ChurnAsync("a/b/c/x"), ChurnAsync("a/b/c/y"), ChurnAsync("a/b/d/z"));

        Assert.Empty(Directory.GetFiles(_root, "*", SearchOption.AllDirectories));
    }

    [Fact]
    [OnlyOn(Systems.Unix)]
    public async Task A_listing_does_not_read_folders_before_its_start()
    {
        using var store = Open(_root);
        await PutAsync(store, "a/1/x", "a/2/x", "a/2/y");

        // Two links back to their own folder make a tree of 2^40 folders.
        Directory.CreateSymbolicLink($"{_root}/a/1/left", ".");
        Directory.CreateSymbolicLink($"{_root}/a/1/right", ".");

        Assert.Equal(["a/2/y"], await NamesAsync(store, "a/", "a/2/x").WaitAsync(PatientTestKit.Patience, Cancel));
    }

    [Fact]
    public async Task A_put_that_hangs_releases_its_cancelled_caller_and_is_never_published()
    {
        var executor = new RecordingExecutor();
        using var store = new DirectoryObjectStore(_root, executor, TimeProvider.System);
        using var content = new HangingMemory();
        using var cancel = new CancellationTokenSource();
        var put = store.PutAsync("a/x", content.Content, cancel.Token);
        await content.IsRead.Task;

        await cancel.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => put);
        content.Release.SetResult();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => executor.Last);
        Assert.Empty(Directory.GetFileSystemEntries(_root));
    }

    [Theory]
    [InlineData(116, 70, typeof(StoreUnavailableException))]   // ESTALE
    [InlineData(110, 60, typeof(StoreUnavailableException))]   // ETIMEDOUT
    [InlineData(30, 30, typeof(IOException))]                  // EROFS
    [OnlyOn(Systems.Unix)]
    public async Task Only_the_errors_of_a_network_file_system_are_outages(int errorOnLinux, int errorOnBsd, Type expected)
    {
        using var store = Open(_root);
        using var content = new HangingMemory();
        content.Release.SetException(new IOException("failed", OperatingSystem.IsLinux() ? errorOnLinux : errorOnBsd));

        await Assert.ThrowsAsync(expected, () => store.PutAsync("a/x", content.Content, Cancel));
    }

    private protected override Task<IObjectStore> OpenAsync() => Task.FromResult<IObjectStore>(Open(_root));

    private protected override Task<IObjectStore> OpenMissingAsync() => Task.FromResult<IObjectStore>(Open($"{_root}/unmounted"));

    private protected override async Task PutEmptyAsync(IObjectStore store, string[] names)
    {
        foreach (var path in names.Select(name => $"{_root}/{name}"))
        {
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            await File.WriteAllTextAsync(path, "", Cancel);
        }
    }

    private static DirectoryObjectStore Open(string directory) => new(directory, BackgroundExecutor.Threads, TimeProvider.System);

    private sealed class RecordingExecutor : BackgroundExecutor
    {
        public Task Last { get; private set; } = Task.CompletedTask;

        public override Task<T> Run<T>(string name, Func<T> work, CancellationToken cancel)
        {
            var task = base.Run(name, work, cancel);
            Last = task;
            return task;
        }
    }

    /// <summary>Blocks the thread that reads it, as a hung file system would, and then fails if <see cref="Release"/> does.</summary>
    private sealed class HangingMemory : MemoryManager<byte>
    {
        public TaskCompletionSource IsRead { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Release { get; } = new();

        public Memory<byte> Content => CreateMemory(1);

        public override Span<byte> GetSpan()
        {
            IsRead.TrySetResult();
            Release.Task.GetAwaiter().GetResult();
            return new byte[1];
        }

        public override MemoryHandle Pin(int elementIndex = 0) => throw new NotSupportedException();

        public override void Unpin() => throw new NotSupportedException();

        protected override void Dispose(bool disposing) => Release.TrySetResult();
    }
}
