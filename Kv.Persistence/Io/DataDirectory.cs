using System.Globalization;
using System.Text;

namespace Kv.Persistence.Io;

/// <summary>A node's data directory, locked against other processes, with a checked format.</summary>
/// <remarks><code>
///  member/kvactors-*        the format, the identity and marker files: see <see cref="DataLayout"/>
///  member/lock              locked while the node runs
///  member/wal/              the log, unless it has a directory of its own
///  member/snap/             checkpoints
/// </code>
/// etcd's own directory has the same layout without <c>kvactors-*</c>; it has <c>member/snap/db</c> and <c>member/wal/*.wal</c>.
/// After such a directory is taken over (<see cref="Claim"/>), etcd's files stay in place unchanged, with the suffix <c>.etcd-taken-over</c>.
/// </remarks>
public sealed class DataDirectory : IDisposable
{
    /// <summary>Format of a new directory, which all releases read. It is raised when the member stores its first incremental checkpoint.</summary>
    public const int CurrentFormat = 1;

    /// <summary>The format with incremental checkpoints: the newest that this program reads.</summary>
    internal const int IncrementalFormat = 2;

    /// <summary>Name of the file that says which format the directory has.</summary>
    public const string FormatName = DataLayout.Format;

    /// <summary>Suffix of the names of etcd's files in a directory that was taken over.</summary>
    public const string AsideSuffix = ".etcd-taken-over";

    private const string Magic = "kvactors-data ";
    private readonly IDisposable _lock;

    private DataDirectory(string path, string walPath, IDisposable held, bool isNew, long madeAt)
    {
        MadeAt = madeAt;
        Root = path;
        WalPath = walPath;
        SnapPath = $"{path}/member/snap";
        IsNew = isNew;
        _lock = held;
    }

    /// <summary>Path of the directory.</summary>
    public string Root { get; }

    /// <summary>Path of the log's directory.</summary>
    public string WalPath { get; }

    /// <summary>Path of the checkpoints' directory.</summary>
    public string SnapPath { get; }

    /// <summary>Whether the directory was created just now.</summary>
    public bool IsNew { get; }

    /// <summary>
    /// Creation time of the first format file according to <see cref="IDisk.CreatedAt"/>. A different time means a copy of the
    /// directory; the same time proves nothing on Linux.
    /// </summary>
    public long MadeAt { get; }

    /// <summary>Creates or opens a data directory and locks it.</summary>
    /// <param name="path">The directory.</param>
    /// <param name="walPath">A directory for the log elsewhere; null for <c>member/wal</c>.</param>
    /// <param name="isForced">Whether to accept a log without a format file as having the current format.</param>
    /// <exception cref="DiskLockedException">Another process has locked it.</exception>
    /// <exception cref="LostStateException">There is a log, and the format file is missing.</exception>
    /// <exception cref="ForeignDirectoryException">It belongs to etcd, or has another format.</exception>
    public static DataDirectory Open(IDisk disk, string path, string? walPath = null, bool isForced = false)
    {
        ArgumentNullException.ThrowIfNull(disk);
        path = RootOf(path);
        var member = $"{path}/member";
        var wal = walPath ?? $"{member}/wal";
        var format = $"{member}/{FormatName}";
        RefuseForeign(disk, path, wal, format, isForced);
        disk.CreateDirectory(member);
        var held = disk.Lock($"{member}/lock");
        try
        {
            var isNew = !disk.FileExists(format);
            disk.CreateDirectory(wal);
            disk.CreateDirectory($"{member}/snap");
            if (isNew)
            {
                WriteFormat(disk, format);
            }
            else
            {
                disk.SyncDirectory(member);            // the run that wrote it may have exited because this sync failed
                SetEtcdAside(disk, path, wal);
            }

            return new DataDirectory(path, wal, held, isNew, ReadMadeAt(disk, member));
        }
        catch
        {
            held.Dispose();
            throw;
        }
    }

    /// <summary>Whether the directory was created by etcd and is not taken over yet.</summary>
    public static bool IsEtcds(IDisk disk, string path)
    {
        ArgumentNullException.ThrowIfNull(disk);
        return !disk.FileExists($"{path}/member/{FormatName}") && disk.FileExists($"{path}/member/snap/db");
    }

    /// <summary>Takes over an etcd data directory: from now on it opens as this service's, and etcd's files are renamed.</summary>
    /// <remarks>
    /// Call it once everything that the service needs from etcd's files is stored durably next to them. After an earlier crash, the directory is still etcd's.
    /// </remarks>
    public static void Claim(IDisk disk, string path)
    {
        ArgumentNullException.ThrowIfNull(disk);
        WriteFormat(disk, $"{path}/member/{FormatName}");
    }

    /// <summary>Raises a directory to <see cref="IncrementalFormat"/>, which older releases refuse. It is durable when this returns.</summary>
    /// <param name="disk">The disk.</param>
    /// <param name="member">The directory's folder <c>member</c>, which has a format file.</param>
    internal static void RaiseFormat(IDisk disk, string member)
    {
        var (format, line) = ($"{member}/{FormatName}", Encoding.ASCII.GetBytes($"{Magic}{IncrementalFormat}\n"));
        if (!SmallFile.Read(disk, format).AsSpan().SequenceEqual(line))
        {
            var next = $"{format}-next.tmp";
            SmallFile.Write(disk, next, line);
            var times = string.Create(CultureInfo.InvariantCulture, $"{disk.CreatedAt(next)} {ReadMadeAt(disk, member)}\n");
            SmallFile.Write(disk, $"{member}/{DataLayout.Created}", Encoding.ASCII.GetBytes(times));
            disk.Rename(next, format);
        }

        disk.SyncDirectory(member);
    }

    /// <summary>Releases the lock.</summary>
    public void Dispose() => _lock.Dispose();

    /// <summary>Returns the <see cref="Root"/> of the directory at a path: the path without trailing slashes.</summary>
    internal static string RootOf(string path) => path.Length > 1 ? path.TrimEnd('/') : path;

    private static long ReadMadeAt(IDisk disk, string member)
    {
        var (created, path) = (disk.CreatedAt($"{member}/{FormatName}"), $"{member}/{DataLayout.Created}");
        return disk.FileExists(path) && Encoding.ASCII.GetString(SmallFile.Read(disk, path)).Trim().Split(' ') is [var current, var first]
            && current == created.ToString(CultureInfo.InvariantCulture) && long.TryParse(first, CultureInfo.InvariantCulture, out var madeAt)
            ? madeAt
            : created;
    }

    private static void RefuseForeign(IDisk disk, string path, string wal, string format, bool isForced)
    {
        if (disk.FileExists(format))
        {
            var text = Encoding.ASCII.GetString(SmallFile.Read(disk, format)).Trim();
            if (text == $"{Magic}{CurrentFormat}" || text == $"{Magic}{IncrementalFormat}")
            {
                return;
            }

            throw new ForeignDirectoryException(
                path,
                text.StartsWith(Magic, StringComparison.Ordinal)
                    ? $"its format is {text[Magic.Length..]}, this program reads 1 and 2. {RecoveryAdvice.LaterRelease}; nothing in it was changed"
                    : $"{format} does not name a format");
        }

        if (disk.FileExists($"{path}/member/snap/db"))
        {
            throw new ForeignDirectoryException(path, "it was created by etcd (it has member/snap/db)");
        }

        if (!disk.DirectoryExists(wal))
        {
            return;
        }

        foreach (var name in disk.List(wal))
        {
            if (DataLayout.IsEtcdSegment(name))
            {
                throw new ForeignDirectoryException(path, $"it was created by etcd ({wal} holds {name})");
            }

            if (!isForced && name.EndsWith(".kvwal", StringComparison.Ordinal))
            {
                throw new LostStateException($"{wal} holds a log, but {format} is missing", path, wal);
            }
        }
    }

    /// <summary>Renames etcd's files. A renaming that a crash interrupted is completed at the next start.</summary>
    private static void SetEtcdAside(IDisk disk, string path, string wal)
    {
        SetAside(disk, $"{path}/member/snap", static name =>
            name == "db" || name.EndsWith(".snap", StringComparison.Ordinal) || name.EndsWith(".snap.db", StringComparison.Ordinal));
        SetAside(disk, wal, static name => DataLayout.IsEtcdSegment(name) || name is "0.tmp" or "1.tmp");
    }

    private static void SetAside(IDisk disk, string directory, Func<string, bool> isEtcds)
    {
        var names = disk.List(directory).Where(isEtcds).ToList();
        if (names.Count == 0)
        {
            return;
        }

        foreach (var name in names)
        {
            disk.Rename($"{directory}/{name}", $"{directory}/{name}{AsideSuffix}");
        }

        disk.SyncDirectory(directory);
    }

    private static void WriteFormat(IDisk disk, string format) => SmallFile.Write(disk, format, Encoding.ASCII.GetBytes($"{Magic}{CurrentFormat}\n"));
}
