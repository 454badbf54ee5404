using System.Globalization;

namespace Kv.Persistence.Platform;

/// <summary>Finds the process that has locked a file, as far as Linux reveals it to this process.</summary>
/// <remarks><code>
///  /proc/locks:  1: FLOCK  ADVISORY  WRITE 4711 fe:00:131 0 EOF        process, device and inode
/// </code></remarks>
internal static class LockHolder
{
    private const string Locks = "/proc/locks";

    /// <summary>Returns the process id; 0 if that process is not visible to this one.</summary>
    public static int Find(string path)
    {
        if (!OperatingSystem.IsLinux() || !File.Exists(Locks))
        {
            return 0;
        }

        var (major, minor, inode) = Statx.ReadPlace(path);
        var place = string.Create(CultureInfo.InvariantCulture, $"{major:x2}:{minor:x2}:{inode}");
        foreach (var line in File.ReadLines(Locks))
        {
            if (line.Split(' ', StringSplitOptions.RemoveEmptyEntries) is [_, "FLOCK", _, _, var process, var at, ..] && at == place
                && int.TryParse(process, NumberStyles.None, CultureInfo.InvariantCulture, out var id))
            {
                return id;
            }
        }

        return 0;
    }
}
