using System.Runtime.InteropServices;
using Kv.Gateway.Config;
using static Kv.Gateway.ZooKeeper.Words.ReportText;

namespace Kv.Gateway.ZooKeeper.Words;

/// <summary>The reply to <c>envi</c>, without the properties of a Java runtime.</summary>
internal static class EnvironmentReport
{
    /// <summary>Clients choose features by the three numbers. Tools expect a build date after them.</summary>
    public static string Version { get; } = $"3.9.0-kvactors-{HelpFormatter.OwnVersion.Split('+')[0]}, built on 1970-01-01 00:00 UTC";

    public static IEnumerable<string> Lines()
    {
        var heap = GC.GetGCMemoryInfo();
        var used = GC.GetTotalMemory(forceFullCollection: false);
        var total = Math.Max(used, heap.TotalCommittedBytes);
        return
        [
            "Environment:\n",
            Line($"zookeeper.version={Version}"),
            Line($"host.name={Environment.MachineName}"),
            Line($"os.name={RuntimeInformation.OSDescription}"),
            Line($"os.arch={JavaNameOf(RuntimeInformation.OSArchitecture)}"),
            Line($"os.version={Environment.OSVersion.Version.ToString(3)}"),
            Line($"user.name={Printable(Environment.UserName)}"),
            Line($"user.home={Printable(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile))}"),
            Line($"user.dir={Printable(Environment.CurrentDirectory)}"),
            Line($"os.memory.free={(total - used) >> 20}MB"),
            Line($"os.memory.max={heap.TotalAvailableMemoryBytes >> 20}MB"),
            Line($"os.memory.total={total >> 20}MB"),
        ];
    }

    private static string JavaNameOf(Architecture architecture) => architecture switch
    {
        Architecture.X64 => "amd64",
        Architecture.Arm64 => "aarch64",
        _ => architecture.ToString().ToLowerInvariant(),
    };
}
