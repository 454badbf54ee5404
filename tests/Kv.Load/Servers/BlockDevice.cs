using System.Globalization;

namespace Kv.Load.Servers;

/// <summary>Reads the kernel's counters of the disk below a directory, which do not depend on what a server reports.</summary>
/// <remarks>The counters cover the whole machine, so they are exact only if it is otherwise idle. File systems add their own writes and flushes.</remarks>
internal static class BlockDevice
{
    // /sys/dev/block/MAJ:MIN/stat, kernel's Documentation/block/stat.rst: the 1st number is "read I/Os", the 7th "write sectors", the 16th "flush I/Os".
    private const int ReadsField = 0, WrittenField = 6, FlushField = 15, SectorBytes = 512;

    /// <summary>Bytes written to the disk since boot; NaN if the folder is not on a block device.</summary>
    public static double BytesWritten(string? folder) => Number(folder, WrittenField) * SectorBytes;

    /// <summary>Reads that the disk has completed since boot; NaN if the folder is not on a block device.</summary>
    public static double Reads(string? folder) => Number(folder, ReadsField);

    /// <summary>Flushes that the disk has completed since boot; NaN if the folder is not on a block device.</summary>
    public static double Flushes(string? folder) => Number(folder, FlushField);

    private static double Number(string? folder, int field)
    {
        if (folder is null || DeviceOf(folder) is not { } device)
        {
            return double.NaN;
        }

        var path = $"/sys/dev/block/{device}/stat";
        if (!File.Exists(path))
        {
            return double.NaN;
        }

        var numbers = File.ReadAllText(path).Split(' ', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        return numbers.Length > field ? double.Parse(numbers[field], CultureInfo.InvariantCulture) : double.NaN;
    }

    /// <summary><c>MAJ:MIN</c> of the mount with the longest path that is a parent of the folder (proc(5), mountinfo).</summary>
    private static string? DeviceOf(string folder)
    {
        var (device, longest) = ((string?)null, -1);
        foreach (var line in File.ReadLines("/proc/self/mountinfo"))
        {
            var fields = line.Split(' ');
            var mount = fields[4];
            var inside = mount == "/" || folder == mount || folder.StartsWith(mount + "/", StringComparison.Ordinal);
            if (inside && mount.Length >= longest)
            {
                (device, longest) = (fields[2], mount.Length);
            }
        }

        return device;
    }
}
