using Kv.Actors.Node;
using Kv.Gateway.Config;
using Kv.Gateway.Logging;
using Kv.Persistence.Io;
using Kv.Persistence.Platform;
using Kv.Persistence.Wal;

namespace Kv.Gateway.Hosting;

/// <summary>Which of a stopped member's files are read, and where they are copied to.</summary>
/// <param name="Path">The directory for the copy. It is deleted before and after use.</param>
/// <param name="Suffix">The suffix of a set of files that were set aside; empty for the current files.</param>
/// <param name="SalvagesLog">Whether a damaged log is read up to the damage, and damaged values are accepted.</param>
internal sealed record MemberCopy(string Path, string Suffix = "", bool SalvagesLog = false);

/// <summary>Reads a stopped member's data, even if the member refuses to start.</summary>
/// <remarks>
/// It starts a node without a network on a copy, so that the directory stays unchanged. All log entries are applied, committed or not.
/// Checkpoints are immutable, so they are linked instead of copied.
/// </remarks>
internal static class StoppedMember
{
    /// <summary>Starts a node on a copy of the data and reads from it.</summary>
    /// <param name="options">The member's directories.</param>
    /// <param name="copy">The files to read.</param>
    /// <param name="read">Reads the member that has been started on the copy.</param>
    /// <exception cref="IOException">The member runs, has no data, or there is no room for the copy.</exception>
    /// <exception cref="InvalidDataException">The data cannot be read; the message says why.</exception>
    public static async Task<T> ReadAsync<T>(KvServerOptions options, MemberCopy copy, Func<KvNode, Task<T>> read)
    {
        using var unused = Lock(options.DataDir);
        try
        {
            Delete(copy.Path);
            Copy(options.DataDir, options.WalDir ?? Path.Combine(options.DataDir, "member", "wal"), copy);
            return await StartAsync(options, copy, read).ConfigureAwait(false);
        }
        catch (DamagedFileException refusal) when (refusal.InnerException is DamagedFileException damage)
        {
            // The refusal names the copy, and its advice is for a member's start.
            var original = Path.Combine(options.DataDir, "member", "snap", Path.GetFileName(damage.File)) + copy.Suffix;
            throw new DamagedFileException(original, damage.Offset, damage.Reason);
        }
        finally
        {
            Delete(copy.Path);
        }
    }

    private static void Delete(string copy)
    {
        if (Directory.Exists(copy))
        {
            HeldFiles.OfSystem.Retry(() => Directory.Delete(copy, recursive: true));
        }
    }

    /// <summary>Locks the directory, so that no member can start on it meanwhile.</summary>
    private static IDisposable Lock(string dataDir)
    {
        if (!Directory.Exists(Path.Combine(dataDir, "member")))
        {
            throw new DirectoryNotFoundException($"{dataDir} holds no data");
        }

        try
        {
            return PhysicalDisk.Instance.Lock($"{dataDir}/member/lock");
        }
        catch (DiskLockedException running)
        {
            throw new IOException($"{running.Message}; stop the member first. To snapshot a running member, use etcdctl snapshot save", running);
        }
    }

    private static void Copy(string dataDir, string walDir, MemberCopy copy)
    {
        var (member, target) = (Path.GetFullPath(Path.Combine(dataDir, "member")), Path.Combine(copy.Path, "member"));
        var checkpoints = Files(Path.Combine(member, "snap"), copy.Suffix);
        var segments = Files(walDir, copy.Suffix).FindAll(static file => file.Name.EndsWith(".kvwal", StringComparison.Ordinal));
        if (segments.Count == 0 && !checkpoints.Exists(static file => Path.GetExtension(file.Name) is ".db" or ".gz" or ".manifest"))
        {
            throw new DirectoryNotFoundException($"{dataDir} holds neither a checkpoint nor a log in {walDir}");
        }

        PhysicalDisk.Instance.CreateDirectory(Path.Combine(target, "snap"));
        PhysicalDisk.Instance.CreateDirectory(Path.Combine(target, "wal"));
        var records = Files(member, copy.Suffix).Concat(Files(member, "").Where(static file => file.Name == DataDirectory.FormatName)).Distinct();
        foreach (var (path, name) in records.Where(static file => file.Name is DataLayout.Format or DataLayout.Identity or DataLayout.Release))
        {
            FileLinks.Copy(path, Path.Combine(target, name));
        }

        foreach (var (path, name) in checkpoints)
        {
            FileLinks.LinkOrCopy(Path.Combine(target, "snap", name), path);
        }

        foreach (var (path, name) in segments)
        {
            FileLinks.Copy(path, Path.Combine(target, "wal", name));
        }

        // A plain copy would not count after a crash.
        var synced = SyncedEnd.Read(PhysicalDisk.Instance, SyncedEnd.PathIn(walDir) + copy.Suffix);
        synced?.WriteClosed(PhysicalDisk.Instance, Path.Combine(target, "wal"));
    }

    /// <summary>Lists the files of one set in a folder, each with its name without the suffix.</summary>
    private static List<(string Path, string Name)> Files(string folder, string suffix) =>
    [
        .. (Directory.Exists(folder) ? PhysicalDisk.Instance.List(folder) : []).Select(name => Path.Combine(folder, name))
            .Where(path => File.Exists(path) && path.EndsWith(suffix, StringComparison.Ordinal))
            .Select(path => (Path: path, Name: Path.GetFileName(path)[..^suffix.Length]))
            .Where(static file => !file.Name.Contains(WalDirectory.AsideSuffix, StringComparison.Ordinal)),
    ];

    private static async Task<T> StartAsync<T>(KvServerOptions options, MemberCopy copy, Func<KvNode, Task<T>> read)
    {
        using var sink = LogSink.Open(KvLogLevel.Warn, LogFormat.PlainPrompt, ["stderr"]);
        KvLoggerActor.Use(KvNode.SystemName, sink);
        try
        {
            var own = HoconOverlay.Text("kv.data-dir", copy.Path)
                + "kv { wal-dir = \"\", peer.listen-urls = [], backup.directory = \"\", akka.cluster = off, cluster { manage = off, size = 0 } }\n"
                + "kv.log.warning-apply-duration = 0s\n";
            await using var node = await MemberRecovery.OpenCopyAsync(
                [own, options.HoconOverlay, KvLoggerActor.Hocon(KvLogLevel.Warn)], copy.SalvagesLog).ConfigureAwait(false);
            return await read(node).ConfigureAwait(false);
        }
        finally
        {
            sink.Flush();
            KvLoggerActor.Forget(KvNode.SystemName);
        }
    }
}
