using System.Text.RegularExpressions;

namespace Kv.Persistence.Io;

/// <summary>
/// Builds the commands suggested to an operator when a member cannot continue with its data, using the member's own paths. None of them deletes anything.
/// </summary>
public static partial class RecoveryAdvice
{
    /// <summary>The advice for data that a later release has written.</summary>
    public const string LaterRelease = "Start the release that wrote it, or a later one";

    /// <summary>The command that saves what a stopped member's directory holds, which may be the only copy of acknowledged writes.</summary>
    /// <param name="walDir">The log's directory; null where it is in the data directory.</param>
    public static string Save(string dataDir, string? walDir) =>
        $"kvactors --data-dir={Quote(dataDir)}{(IsApart(dataDir, walDir) ? $" --wal-dir={Quote(walDir!)}" : "")} "
        + $"--save-snapshot={Quote(SavedFile(dataDir))}";

    /// <summary>The commands that replace a member with a new one that starts without data and fetches it from the others.</summary>
    /// <param name="walDir">The log's directory; null where it is in the data directory.</param>
    /// <param name="member">The member's id.</param>
    public static string Replace(string dataDir, string? walDir, string member = "ID", string name = "NAME", IEnumerable<string>? peerUrls = null) =>
        $"etcdctl member remove {member}; {SetAside(dataDir, walDir, "replaced")}; {Join(name, peerUrls)}";

    /// <summary>The commands that add a member that is not, or is no longer, part of the cluster.</summary>
    public static string Join(string name = "NAME", IEnumerable<string>? peerUrls = null) => Join(name, peerUrls, isLearner: false);

    /// <summary>The commands that add a voter or a learner.</summary>
    internal static string Join(string name, IEnumerable<string>? peerUrls, bool isLearner) =>
        $"etcdctl member add {Quote(name)}{(isLearner ? " --learner" : "")} --peer-urls={Quote(string.Join(',', peerUrls ?? ["URL"]))}; "
        + "and start it with the flags that this prints, including --initial-cluster-state=existing";

    /// <summary>The command that moves a data directory's content aside, leaving the directory empty.</summary>
    /// <param name="walDir">The log's directory; null where it is in the data directory.</param>
    /// <param name="suffix">The suffix of the new name.</param>
    public static string SetAside(string dataDir, string? walDir, string suffix) =>
        $"mv {Quote($"{dataDir}/member")} {Quote($"{dataDir}/member.{suffix}")}"
        + (IsApart(dataDir, walDir) ? $"; mkdir {Quote($"{walDir}.{suffix}")}; mv {Quote(walDir!)}/* {Quote($"{walDir}.{suffix}")}" : "");

    /// <summary>The command that starts a new cluster from the newest backup.</summary>
    /// <param name="walDir">The log's directory; null where it is in the data directory.</param>
    /// <param name="backups">The backup directory; empty if the member has none.</param>
    internal static string Restore(string dataDir, string? walDir, string backups) =>
        $"kvactors recover --data-dir={Quote(dataDir)}{(IsApart(dataDir, walDir) ? $" --wal-dir={Quote(walDir!)}" : "")} "
        + $"--restore-from={(backups.Length > 0 ? Quote(backups) : "BACKUP")}, with this member's other flags";

    /// <summary>The command that restores the file of <see cref="Save"/>.</summary>
    internal static string RestoreSaved(string dataDir, string? walDir) => Restore(dataDir, walDir, SavedFile(dataDir));

    private static string SavedFile(string dataDir) => $"{dataDir}/saved.db";

    private static bool IsApart(string dataDir, string? walDir) => walDir is not null && walDir != $"{dataDir}/member/wal";

    /// <summary>Quotes a path for a shell if necessary.</summary>
    internal static string Quote(string path)
    {
        if (OperatingSystem.IsWindows())
        {
            // cmd knows only double quotes, and a final backslash would escape the closing one.
            return Plain().IsMatch(path.Replace('\\', '/').Replace('~', '-')) ? path : $"\"{Path.TrimEndingDirectorySeparator(path)}\"";
        }

        return Plain().IsMatch(path) ? path : $"'{path.Replace("'", @"'\''", StringComparison.Ordinal)}'";
    }

    [GeneratedRegex(@"\A[\w./:@%+,-]+\z", RegexOptions.ECMAScript)]
    private static partial Regex Plain();
}
