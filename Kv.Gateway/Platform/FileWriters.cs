using System.Globalization;

namespace Kv.Gateway.Platform;

/// <summary>Finds a process that has a file open for writing. ZooKeeper locks nothing, but keeps its newest log open even while it is idle.</summary>
internal static class FileWriters
{
    /// <summary>Returns the process id; null if there is none among the processes that this user may inspect, or on other systems than Linux.</summary>
    public static int? Find(string path)
    {
        if (!OperatingSystem.IsLinux() || !Directory.Exists("/proc/self/fd"))
        {
            return null;
        }

        // The kernel shows paths without symbolic links, so the name to compare comes from a handle too.
        using var own = File.OpenHandle(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
        var target = new FileInfo($"/proc/self/fd/{own.DangerousGetHandle()}").LinkTarget;
        foreach (var folder in Directory.EnumerateDirectories("/proc"))
        {
            if (int.TryParse(Path.GetFileName(folder), NumberStyles.None, CultureInfo.InvariantCulture, out var process) && Writes(folder, target))
            {
                return process;
            }
        }

        return null;
    }

    private static bool Writes(string process, string? target)
    {
        try
        {
            // The last octal digit of the flags has the access mode, which is 0 for reading only.
            return Directory.EnumerateFiles($"{process}/fd")
                .Where(handle => target is not null && new FileInfo(handle).LinkTarget == target)
                .SelectMany(handle => File.ReadLines($"{process}/fdinfo/{Path.GetFileName(handle)}"))
                .Any(static line => line.StartsWith("flags:", StringComparison.Ordinal) && line[^1] != '0');
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return false;                                      // it has ended, or belongs to another user
        }
    }
}
