using System.IO.MemoryMappedFiles;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Kv.Persistence.Io;
using Kv.Testing;

namespace Kv.Persistence.Tests.Io;

public sealed partial class PhysicalDiskTests : IDisposable
{
    private const int LargeFile = 9 << 20;
    private readonly string _directory = Directory.CreateTempSubdirectory("kv-disk-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    /// <summary>Changing the mode after creation would leave a window in which another user could open the file.</summary>
    [Fact]
    [OnlyOn(Systems.Linux)]
    [SupportedOSPlatform("linux")]
    public async Task A_new_file_is_private_from_its_creation()
    {
        var changes = new List<string>();
        var hasSeenAll = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var watcher = new FileSystemWatcher(_directory) { NotifyFilter = NotifyFilters.Attributes | NotifyFilters.FileName };
        watcher.Changed += (_, change) => changes.Add(change.Name!);
        watcher.Created += (_, change) =>
        {
            if (change.Name == "last")
            {
                hasSeenAll.TrySetResult();
            }
        };
        watcher.EnableRaisingEvents = true;
        var path = Path.Combine(_directory, "private");
        PhysicalDisk.Instance.Open(path, DiskOpen.Create).Dispose();
        await File.WriteAllTextAsync(Path.Combine(_directory, "last"), "");
        await hasSeenAll.Task.WaitAsync(TimeSpan.FromMinutes(1));

        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(path));
        Assert.DoesNotContain("private", changes);
    }

    [Theory]
    [InlineData(10)]
    [InlineData(LargeFile)]
    public void A_removed_file_stays_readable_through_an_open_handle(int bytes)
    {
        var (path, content) = Create(bytes);
        using var reader = PhysicalDisk.Instance.Open(path, DiskOpen.Read);

        PhysicalDisk.Instance.Delete(path);

        Assert.False(File.Exists(path));
        var read = new byte[bytes + 1];
        Assert.Equal(bytes, reader.Read(read, 0));
        Assert.Equal(content, read[..bytes]);
    }

    [Fact]
    [OnlyOn(Systems.Linux)]
    [SupportedOSPlatform("linux")]
    public async Task A_large_removed_file_frees_its_blocks()
    {
        var (path, _) = Create(LargeFile);
        var reader = PhysicalDisk.Instance.Open(path, DiskOpen.Read);
        PhysicalDisk.Instance.Delete(path);
        Assert.False(RemovedFiles.Freed.IsCompleted);

        reader.Dispose();
        await RemovedFiles.Freed;

        Assert.DoesNotContain(
            Directory.EnumerateFiles("/proc/self/fd"), file => new FileInfo(file).LinkTarget?.StartsWith(path, StringComparison.Ordinal) == true);
    }

    [Fact]
    [OnlyOn(Systems.Linux)]
    [SupportedOSPlatform("linux")]
    public async Task A_hard_link_to_a_large_removed_file_keeps_its_content()
    {
        var (path, content) = Create(LargeFile);
        var backup = path + ".backup";
        Assert.Equal(0, Link(path, backup));

        PhysicalDisk.Instance.Delete(path);
        await RemovedFiles.Freed;

        Assert.Equal(content, await File.ReadAllBytesAsync(backup, TestContext.Current.CancellationToken));
    }

    [Fact]
    public void An_open_file_can_be_replaced_and_stays_readable()
    {
        var (path, _) = Create(10);
        using var reader = PhysicalDisk.Instance.Open(path, DiskOpen.Read);
        File.WriteAllText($"{path}.new", "new");

        PhysicalDisk.Instance.Rename($"{path}.new", path);

        Assert.Equal("new", File.ReadAllText(path));
        Assert.Equal(10, reader.Read(new byte[11], 0));
        Assert.Equal(["file"], PhysicalDisk.Instance.List(_directory));
    }

    [Theory]
    [InlineData("file")]
    [InlineData("target")]
    public void A_rename_succeeds_although_a_scanner_holds_one_of_its_files_for_a_while(string held)
    {
        var (path, content) = Create(10);
        var target = Path.Combine(_directory, "target");
        File.WriteAllText(target, "old");
        using var scanner = File.OpenRead(Path.Combine(_directory, held));
        using var release = new Timer(_ => scanner.Dispose(), null, dueTime: 500, Timeout.Infinite);

        PhysicalDisk.Instance.Rename(path, target);

        Assert.Equal(content, File.ReadAllBytes(target));
    }

    /// <summary>Otherwise a list queues gigabytes of reads, and the log's syncs wait behind them.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(LargeFile - 12_345)]
    [OnlyOn(Systems.Linux)]
    public void A_prefetch_returns_when_the_disk_has_read_the_part(long offset)
    {
        const int PartBytes = 1 << 20;
        var (path, _) = Create(LargeFile);
        using var handle = File.OpenHandle(path, share: FileShare.ReadWrite);
        using var mapping = MemoryMappedFile.CreateFromFile(handle, null, 0, MemoryMappedFileAccess.Read, HandleInheritability.None, leaveOpen: true);
        using var view = mapping.CreateViewAccessor(0, 0, MemoryMappedFileAccess.Read);
        var lastPage = (Math.Min(offset + PartBytes, LargeFile) - 1) & -Environment.SystemPageSize;
        var address = view.SafeMemoryMappedViewHandle.DangerousGetHandle() + (nint)lastPage;
        using var file = PhysicalDisk.Instance.Open(path, DiskOpen.Read);
        file.Sync();
        for (var round = 0; round < 20; round++)
        {
            file.DropCache();

            file.Prefetch(offset, PartBytes);

            Assert.Equal(0, IsCached(address, 1, out var cached));
            Assert.Equal(1, cached & 1);
        }
    }

    [LibraryImport("libc", EntryPoint = "mincore")]
    private static partial int IsCached(nint address, nuint bytes, out byte pages);

    [LibraryImport("libc", EntryPoint = "link", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Link(string existing, string added);

    private (string Path, byte[] Content) Create(int bytes)
    {
        var path = Path.Combine(_directory, "file");
        var content = new byte[bytes];
        new Random(bytes).NextBytes(content);
        File.WriteAllBytes(path, content);
        return (path, content);
    }
}
