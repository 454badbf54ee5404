using System.Globalization;

namespace Kv.Testing.Processes;

/// <summary>Gives each process that it launches a control group with a CPU quota, as a container has. It needs root.</summary>
internal sealed class CpuLimit : IDisposable
{
    private const string Root = "/sys/fs/cgroup";

    private readonly string _folder;
    private readonly string _quotaFile;
    private readonly int _millicores;

    public CpuLimit(int millicores)
    {
        var groups = File.ReadLines("/proc/self/cgroup").Select(static line => line.Split(':', 3));
        var version1 = groups.FirstOrDefault(static fields => fields[1].Split(',').Contains("cpu"));
        var parent = version1 is null ? Root : $"{Root}/cpu{version1[2]}";
        _folder = Directory.CreateDirectory($"{parent}/kv-test-{Guid.NewGuid():N}").FullName;
        _quotaFile = version1 is null ? "cpu.max" : "cpu.cfs_quota_us";
        _millicores = millicores;
        if (version1 is null)
        {
            File.WriteAllText($"{_folder}/cgroup.subtree_control", "+cpu");
        }
    }

    /// <summary>The command prefix that runs a program in a new group. The quota is for the default period of 100 ms.</summary>
    public string[] Launcher =>
    [
        "sh", "-c",
        string.Create(
            CultureInfo.InvariantCulture,
            $"mkdir \"$0/$$\" && echo {_millicores * 100} > \"$0/$$/{_quotaFile}\" && echo $$ > \"$0/$$/cgroup.procs\" && exec \"$@\""),
        _folder,
    ];

    /// <summary>Removes the groups, whose processes must have exited.</summary>
    public void Dispose()
    {
        foreach (var group in Directory.GetDirectories(_folder))
        {
            Directory.Delete(group);
        }

        Directory.Delete(_folder);
    }
}
