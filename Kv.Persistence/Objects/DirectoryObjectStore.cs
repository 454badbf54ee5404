using System.IO.Enumeration;
using System.Runtime.InteropServices;
using Kv.Persistence.Io;
using Kv.Persistence.Platform;
using Kv.Persistence.Threading;

namespace Kv.Persistence.Objects;

/// <summary>Stores each object as a file below an existing directory, which several processes may share, also over NFS.</summary>
/// <remarks>
/// An object is written to a temporary file in the root, whose name is not valid for an object, and then renamed. Once an hour, a put deletes temporary files
/// that have not changed for an hour. The root is never created, so that a missing volume is an error.
/// </remarks>
internal sealed class DirectoryObjectStore : IObjectStore
{
    /// <summary>The longest time that one file operation may take.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    /// <summary>The age at which a temporary file counts as left by a crash.</summary>
    public static readonly TimeSpan TemporaryLifetime = TimeSpan.FromHours(1);

    private const string TemporaryPattern = "kvactors_*.tmp";
    private const int PieceBytes = 1 << 20;
    private const int MaxRenameAttempts = 100;
    private const int NoEntry = 2, AlreadyExists = 17;         // ENOENT, EEXIST
    private static readonly EnumerationOptions AllEntries = new() { AttributesToSkip = 0, IgnoreInaccessible = false };

    private readonly PhysicalDisk _disk = PhysicalDisk.Instance;
    private readonly TimeProvider _clock;
    private readonly ObjectCalls _calls;
    private long _nextCleanupTicks;

    /// <summary>Opens the store without touching the directory.</summary>
    /// <param name="directory">An absolute path, or one relative to the current directory.</param>
    public DirectoryObjectStore(string directory, BackgroundExecutor executor, TimeProvider clock)
    {
        Location = Path.TrimEndingDirectorySeparator(Path.GetFullPath(directory));
        _clock = clock;
        _calls = new ObjectCalls(executor, clock, Timeout);
    }

    /// <inheritdoc/>
    public string Location { get; }

    /// <inheritdoc/>
    public Task PutAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancel) =>
        RunAsync($"write {Location}/{name}", call => Put(ObjectNames.Checked(name), content.Span, call), cancel);

    /// <inheritdoc/>
    public Task<byte[]?> GetAsync(string name, CancellationToken cancel) =>
        RunAsync($"read {Location}/{name}", call => Get(PathOf(ObjectNames.Checked(name)), call), cancel);

    /// <inheritdoc/>
    public Task<IReadOnlyList<ObjectEntry>> ListAsync(string folder, string after, CancellationToken cancel) => RunAsync<IReadOnlyList<ObjectEntry>>(
        $"list {Location}/{folder}", call => List(ObjectNames.CheckedFolder(folder), after, [], call), cancel);

    /// <inheritdoc/>
    public Task<IReadOnlyList<string>> ListFoldersAsync(CancellationToken cancel) => RunAsync<IReadOnlyList<string>>(
        $"list {Location}", _ => [.. Children("").Where(IsFolder).Select(static folder => folder[..^1]).Order(StringComparer.Ordinal)], cancel);

    /// <inheritdoc/>
    public Task DeleteAsync(IReadOnlyList<string> names, CancellationToken cancel) =>
        RunAsync($"delete from {Location}", call => Delete([.. names.Select(ObjectNames.Checked)], call), cancel);

    /// <summary>Does nothing: no file stays open between calls.</summary>
    public void Dispose()
    {
    }

    private static bool IsFolder(string name) => name[^1] == '/';

    private static bool IsMissing(IOException e) => e is FileNotFoundException or DirectoryNotFoundException || e.HResult == NoEntry;

    private static bool IsUnreachable(Exception e) => e is IOException && DiskErrors.Here.IsUnreachable(e.HResult);

    /// <summary>The folders above an object, from the top: <c>a</c> and <c>a/b</c> for <c>a/b/c</c>.</summary>
    private static IEnumerable<string> FoldersOf(string name) => Enumerable.Range(0, name.Length).Where(at => name[at] == '/').Select(at => name[..at]);

    private string PathOf(string name) => Path.Join(Location, name);

    /// <summary>Checks the root before the work, and again after it, because the work takes a missing file or folder for an empty result.</summary>
    private Task<T> RunAsync<T>(string action, Func<ObjectCall, T> work, CancellationToken cancel) => _calls.RunAsync(
        action,
        call =>
        {
            CheckRoot();
            var result = work(call);
            CheckRoot();
            return Task.FromResult(result);
        },
        static failure => IsUnreachable(failure) ? ObjectFailure.Unavailable(failure.Message) : ObjectFailure.Permanent(failure.Message),
        cancel);

    private void CheckRoot()
    {
        if (!RootExists())
        {
            throw new DirectoryNotFoundException($"the directory {Location} does not exist or is not accessible; create it, or mount its volume");
        }
    }

    /// <summary>Throws if a network file system cannot tell, which <see cref="Directory.Exists"/> would report as a missing directory.</summary>
    private bool RootExists()
    {
        try
        {
            return File.GetAttributes(Location).HasFlag(FileAttributes.Directory);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException && !IsUnreachable(e))
        {
            return false;
        }
    }

    private bool Put(string name, ReadOnlySpan<byte> content, ObjectCall call)
    {
        DeleteOldTemporaryFiles();
        var temporary = PathOf(TemporaryPattern.Replace("*", Guid.NewGuid().ToString("N"), StringComparison.Ordinal));
        try
        {
            using (var file = _disk.Open(temporary, DiskOpen.Create))
            {
                for (var at = 0; at < content.Length; at += PieceBytes)
                {
                    file.Write(content.Slice(at, Math.Min(PieceBytes, content.Length - at)), at);
                    call.Continue();                           // the caller of an abandoned put may have changed the content, so it must not be published
                }

                file.Sync();
            }

            call.Continue();
            Publish(temporary, name);
        }
        catch
        {
            TryRemove(() => File.Delete(temporary));
            throw;
        }

        // Another process may have created a folder without syncing its parent yet, so all of them are synced.
        foreach (var folder in FoldersOf(name).Reverse().Append(""))
        {
            call.Continue();
            UnlessMissing(() => _disk.SyncDirectory(PathOf(folder)));
        }

        return true;
    }

    private void Publish(string temporary, string name)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                foreach (var folder in FoldersOf(name))
                {
                    CreateFolder(PathOf(folder));
                }

                _disk.Rename(temporary, PathOf(name));
                return;
            }
            catch (IOException e) when (IsMissing(e) && attempt < MaxRenameAttempts && File.Exists(temporary))
            {
                continue;                                      // a concurrent delete has removed a folder while it was empty
            }
            catch (UnauthorizedAccessException) when (OperatingSystem.IsWindows() && attempt < MaxRenameAttempts)
            {
                continue;                                      // such a removal is still pending
            }
        }
    }

    /// <summary>Creates one folder. .NET would also create missing parents, including the root, and with the default mode.</summary>
    private static void CreateFolder(string path)
    {
        const UnixFileMode Mode = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;
        if (OperatingSystem.IsWindows())
        {
            Directory.CreateDirectory(path);
        }
        else if (UnixCalls.MakeDirectory(path, (int)Mode) != 0 && Marshal.GetLastPInvokeError() is var error and not AlreadyExists)
        {
            throw new IOException($"mkdir of {path} failed: {Marshal.GetPInvokeErrorMessage(error)}", error);
        }
    }

    private void DeleteOldTemporaryFiles()
    {
        var now = _clock.GetUtcNow();
        if (now.UtcTicks < Volatile.Read(ref _nextCleanupTicks))
        {
            return;
        }

        Volatile.Write(ref _nextCleanupTicks, (now + TemporaryLifetime).UtcTicks);
        foreach (var file in new DirectoryInfo(Location).GetFiles(TemporaryPattern).Where(file => now - file.LastWriteTimeUtc > TemporaryLifetime))
        {
            TryRemove(file.Delete);
        }
    }

    private byte[]? Get(string path, ObjectCall call)
    {
        try
        {
            using var file = _disk.Open(path, DiskOpen.Read);
            var content = ObjectCall.Allocate(file.Length);
            for (var at = 0; at < content.Length; at += PieceBytes)
            {
                call.Continue();
                var piece = content.AsSpan(at, Math.Min(PieceBytes, content.Length - at));
                if (file.Read(piece, at) < piece.Length)
                {
                    throw new IOException("the file was truncated while it was read");
                }
            }

            return content;
        }
        catch (Exception e) when ((e is IOException io && IsMissing(io)) || (e is UnauthorizedAccessException && Directory.Exists(path)))
        {
            return null;
        }
    }

    private List<ObjectEntry> List(string folder, string after, List<ObjectEntry> found, ObjectCall call)
    {
        // With their slashes, folders sort like the names in them. A folder that sorts before `after` has later names only if it contains `after`.
        var children = Children(folder)
            .Where(name => string.CompareOrdinal(name, after) > 0 || (IsFolder(name) && after.StartsWith(name, StringComparison.Ordinal)))
            .Order(StringComparer.Ordinal);
        foreach (var name in children)
        {
            call.Continue();
            if (IsFolder(name))
            {
                List(name, after, found, call);
            }
            else
            {
                UnlessMissing(() => found.Add(new ObjectEntry(name, new FileInfo(PathOf(name)).Length)));
            }
        }

        return found;
    }

    /// <summary>The full names of a folder's files and folders, the latter with a slash, in any order and without foreign ones.</summary>
    private List<string> Children(string folder)
    {
        List<string> names = [];
        UnlessMissing(() => names.AddRange(
            new FileSystemEnumerable<string>(PathOf(folder), (ref entry) => string.Concat(folder, entry.FileName, entry.IsDirectory ? "/" : ""), AllEntries)
            {
                ShouldIncludePredicate = static (ref entry) => ObjectNames.IsValid(entry.FileName),
            }));
        return names;
    }

    private bool Delete(List<string> names, ObjectCall call)
    {
        foreach (var name in names)
        {
            call.Continue();
            UnlessMissing(() => HeldFiles.OfSystem.Retry(() => File.Delete(PathOf(name))));
        }

        foreach (var folder in names.SelectMany(FoldersOf).Distinct().OrderByDescending(static folder => folder.Length))
        {
            call.Continue();
            if (new DirectoryInfo(PathOf(folder)).LinkTarget is null)      // .NET would remove a link, whatever its target contains
            {
                TryRemove(() => Directory.Delete(PathOf(folder)));         // fails unless the folder is empty
            }
        }

        return true;
    }

    /// <summary>Runs an operation on a file or folder that another process may have deleted; returns false if so.</summary>
    private static bool UnlessMissing(Action operation)
    {
        try
        {
            operation();
            return true;
        }
        catch (IOException e) when (IsMissing(e))
        {
            return false;
        }
    }

    /// <summary>Runs a removal that only tidies up; returns false if it failed.</summary>
    private static bool TryRemove(Action remove)
    {
        try
        {
            remove();
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }
}
