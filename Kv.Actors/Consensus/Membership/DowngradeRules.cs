using System.Globalization;
using Kv.Actors.Model;

namespace Kv.Actors.Membership;

/// <summary>Decides which version a cluster may be downgraded to: the previous minor version, as in etcd.</summary>
public static class DowngradeRules
{
    /// <summary>Checks a downgrade to a version.</summary>
    /// <param name="version"><c>major.minor</c>; a patch version is allowed and ignored.</param>
    /// <param name="clusterVersion">The agreed version; null before there is one.</param>
    /// <param name="running">The target of the downgrade that is already enabled; null if there is none.</param>
    /// <param name="target">The version as <c>major.minor.0</c>.</param>
    public static KvError Check(string version, string? clusterVersion, string? running, out string target)
    {
        target = "";
        if (clusterVersion is null)
        {
            return KvError.ClusterVersionUnavailable;
        }

        if (!TryRead(version, out var major, out var minor))
        {
            return KvError.WrongDowngradeVersionFormat;
        }

        TryRead(clusterVersion, out var ownMajor, out var ownMinor);
        target = string.Create(CultureInfo.InvariantCulture, $"{major}.{minor}.0");
        if (major != ownMajor || minor != ownMinor - 1)
        {
            return KvError.InvalidDowngradeTargetVersion;
        }

        return running is not null ? KvError.DowngradeInProcess : KvError.None;
    }

    private static bool TryRead(string version, out int major, out int minor)
    {
        (major, minor) = (0, 0);
        var parts = version.Split('.');
        return parts.Length is 2 or 3
            && int.TryParse(parts[0], NumberStyles.None, CultureInfo.InvariantCulture, out major)
            && int.TryParse(parts[1], NumberStyles.None, CultureInfo.InvariantCulture, out minor)
            && (parts.Length == 2 || int.TryParse(parts[2], NumberStyles.None, CultureInfo.InvariantCulture, out _));
    }
}
