using System.Globalization;

namespace Kv.Testing.Processes;

/// <summary>A control group with a memory limit and no swap, as a container has. It needs root.</summary>
internal sealed class MemoryLimit : IDisposable
{
    private const string Root = "/sys/fs/cgroup", Version1 = ":memory:";

    private readonly string _folder;

    public MemoryLimit(int mebibytes)
    {
        var bytes = ((long)mebibytes << 20).ToString(CultureInfo.InvariantCulture);
        var own = File.ReadLines("/proc/self/cgroup").FirstOrDefault(static line => line.Contains(Version1, StringComparison.Ordinal));

        // In version 2, a group with processes cannot limit its children.
        var parent = own is null ? Root : $"{Root}/memory{own.Split(Version1)[1]}";
        _folder = Directory.CreateDirectory($"{parent}/kv-test-{Guid.NewGuid():N}").FullName;
        var (limit, swap) = own is null ? ("memory.max", "memory.swap.max") : ("memory.limit_in_bytes", "memory.swappiness");
        File.WriteAllText(Path.Combine(_folder, limit), bytes);
        if (File.Exists(Path.Combine(_folder, swap)))
        {
            File.WriteAllText(Path.Combine(_folder, swap), "0");
        }
    }

    /// <summary>The folder with the group's counters.</summary>
    public string Folder => _folder;

    /// <summary>The command prefix that runs a program in the group.</summary>
    public string[] Launcher => ["sh", "-c", "echo $$ > \"$0/cgroup.procs\" && exec \"$@\"", _folder];

    /// <summary>The reason why this machine cannot limit memory; null if it can.</summary>
    public static string? Obstacle()
    {
        try
        {
            using var probe = new MemoryLimit(256);
            return null;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return $"a control group with a memory limit cannot be created, which needs root: {failure.Message}";
        }
    }

    /// <summary>Removes the group, whose processes must have exited.</summary>
    public void Dispose() => Directory.Delete(_folder);
}
