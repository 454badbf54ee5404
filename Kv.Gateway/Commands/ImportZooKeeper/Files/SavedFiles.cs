using System.Globalization;
using System.Text.RegularExpressions;
using Kv.Gateway.Platform;

namespace Kv.Gateway.Commands.ImportZooKeeper.Files;

/// <summary>A snapshot or log file, with the zxid in its name and the facts that reveal a change.</summary>
internal sealed record SavedFile(string Path, long Zxid, long Length, DateTime Written)
{
    public Stream Open() => new FileStream(Path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0);
}

/// <summary>The snapshots and logs in ZooKeeper's directories at one moment.</summary>
internal sealed partial class SavedFiles
{
    private const string VersionFolder = "version-2";

    private SavedFiles(string snapshotFolder, string logFolder)
    {
        SnapshotFolder = snapshotFolder;
        LogFolder = logFolder;
        Snapshots = List(snapshotFolder, "snapshot.");
        Logs = List(logFolder, "log.");
    }

    public string SnapshotFolder { get; }

    public string LogFolder { get; }

    /// <summary>From oldest to newest.</summary>
    public IReadOnlyList<SavedFile> Snapshots { get; }

    /// <summary>From oldest to newest.</summary>
    public IReadOnlyList<SavedFile> Logs { get; }

    /// <summary>The files that begin like a snapshot or log, but do not have ZooKeeper's names.</summary>
    public List<string> Ignored { get; } = [];

    [GeneratedRegex(@"\A(?:log\.(?<zxid>[0-9a-f]{1,16})|snapshot\.(?<zxid>[0-9a-f]{1,16})(?:\.gz|\.snappy)?)\z")]
    private static partial Regex Name { get; }

    /// <summary>Lists the files. Each directory may be the configured one or its folder <c>version-2</c>.</summary>
    /// <exception cref="IOException">A directory does not exist.</exception>
    public static SavedFiles Find(string dataDirectory, string? logDirectory) => new(FolderOf(dataDirectory), FolderOf(logDirectory ?? dataDirectory));

    /// <summary>Checks that ZooKeeper is stopped, as far as that can be seen: no file has changed since the listing, and none is open for writing.</summary>
    /// <exception cref="IOException">ZooKeeper is running.</exception>
    public void CheckStopped()
    {
        var now = new SavedFiles(SnapshotFolder, LogFolder);
        var changed = Snapshots.Concat(Logs).ToHashSet();
        changed.SymmetricExceptWith(now.Snapshots.Concat(now.Logs));
        if (changed.Count > 0)
        {
            throw new IOException($"{changed.First().Path} has changed since the command started: stop ZooKeeper first");
        }

        if (Logs is [.., var newest] && FileWriters.Find(newest.Path) is { } process)
        {
            throw new IOException($"process {process} has {newest.Path} open for writing: stop ZooKeeper first");
        }
    }

    private static string FolderOf(string directory)
    {
        var inner = Path.Combine(directory, VersionFolder);
        if (Directory.Exists(inner))
        {
            return inner;
        }

        if (File.Exists(directory))
        {
            throw new IOException($"{directory} is a file: give ZooKeeper's directory, because the snapshot and the logs are needed");
        }

        if (!Directory.Exists(directory))
        {
            throw new DirectoryNotFoundException($"the directory {directory} does not exist, or this user may not read it");
        }

        return directory;
    }

    private List<SavedFile> List(string folder, string prefix)
    {
        var files = new List<SavedFile>();
        foreach (var path in Directory.EnumerateFiles(folder, prefix + "*").Order(StringComparer.Ordinal))
        {
            if (Name.Match(Path.GetFileName(path)) is { Success: true } name
                && long.Parse(name.Groups["zxid"].ValueSpan, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture) is >= 0 and var zxid)
            {
                var file = new FileInfo(path);
                files.Add(new SavedFile(path, zxid, file.Length, file.LastWriteTimeUtc));
            }
            else if (Path.GetFileName(path).StartsWith(prefix, StringComparison.Ordinal))
            {
                Ignored.Add(path);
            }
        }

        return [.. files.OrderBy(static file => file.Zxid)];
    }
}
