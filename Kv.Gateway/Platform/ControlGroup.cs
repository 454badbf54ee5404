using System.Globalization;

namespace Kv.Gateway.Platform;

/// <summary>Reads the limit of cgroup v2 that .NET ignores.</summary>
internal static class ControlGroup
{
    private const string Version2 = "0::";

    /// <summary>Returns the lowest <c>memory.high</c> of this process's group and its parents; null if none is set. Above it, Linux throttles.</summary>
    /// <param name="root">The root of the file system.</param>
    public static long? ReadMemoryHigh(string root = "")
    {
        var own = Array.Find(ReadLines($"{root}/proc/self/cgroup"), static line => line.StartsWith(Version2, StringComparison.Ordinal));
        long? lowest = null;
        for (var group = own?[Version2.Length..]; group is not null; group = Path.GetDirectoryName(group))
        {
            if (ReadLines($"{root}/sys/fs/cgroup{group}/memory.high") is [var text] && long.TryParse(text, CultureInfo.InvariantCulture, out var bytes))
            {
                lowest = Math.Min(bytes, lowest ?? bytes);
            }
        }

        return lowest;
    }

    private static string[] ReadLines(string path)
    {
        try
        {
            return File.Exists(path) ? File.ReadAllLines(path) : [];
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return [];                                         // a sandbox may hide the group
        }
    }
}
