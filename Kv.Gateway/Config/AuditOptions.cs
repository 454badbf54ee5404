namespace Kv.Gateway.Config;

/// <summary>Settings of the audit log: <c>--audit-log-path</c> and related flags, named as in the Kubernetes API server.</summary>
/// <param name="Path">A file, <c>stdout</c> or <c>stderr</c>.</param>
/// <param name="Rotation">When the file is rotated; null for never.</param>
public sealed record AuditOptions(string Path, LogRotation? Rotation)
{
    /// <summary>Reads the flags.</summary>
    /// <param name="flags">All flags.</param>
    /// <returns>Null when the audit log is off.</returns>
    internal static AuditOptions? Read(FlagValues flags)
    {
        var path = flags.Text("audit-log-path");
        var (megabytes, days, backups) =
            ((int)flags.Number("audit-log-maxsize"), (int)flags.Number("audit-log-maxage"), (int)flags.Number("audit-log-maxbackup"));
        return path.Length == 0 ? null : new AuditOptions(
            path == "-" ? "stdout" : path, megabytes == 0 ? null : new LogRotation(megabytes, days, backups, HasLocalTime: false, Compresses: false));
    }
}
