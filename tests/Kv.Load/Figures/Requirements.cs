using System.ComponentModel;
using Kv.Testing.Processes;

namespace Kv.Load.Figures;

/// <summary>Checks that the programs are the ones that the published figures name.</summary>
internal static class Requirements
{
    private const string HowToGet = "tests/Kv.Load/README.md says how to get it.";

    /// <summary>Returns why the parts cannot be measured, or null if they can.</summary>
    public static async Task<string?> ObstacleAsync(string program, IReadOnlyList<string> parts)
    {
        try
        {
            return await ProgramObstacleAsync(program) ?? await EtcdObstacleAsync() ?? PartsObstacle(parts);
        }
        catch (Exception failure) when (failure is Win32Exception or TimeoutException or IOException or UnauthorizedAccessException)
        {
            return failure.Message;
        }
    }

    /// <summary>Judges the output of <c>etcd --version</c>; null for etcd 3.5.</summary>
    public static string? EtcdVersionObstacle(string version) => version.StartsWith("etcd Version: 3.5.", StringComparison.Ordinal)
        ? null
        : $"The figures need etcd 3.5, but the etcd on the path says '{version.Split('\n')[0]}'. {HowToGet}";

    /// <summary>Returns null if the etcd on the path is 3.5, or else the reason.</summary>
    public static async Task<string?> EtcdObstacleAsync() =>
        Command.Exists("etcd") ? EtcdVersionObstacle(await VersionAsync("etcd")) : $"There is no etcd on the path. {HowToGet}";

    private static string? PartsObstacle(IReadOnlyList<string> parts)
    {
        if (parts.Contains(Parts.Throughput) && !Command.Exists(EtcdBenchmark.Program))
        {
            return $"etcd's load program '{EtcdBenchmark.Program}' is not on the path. {HowToGet}";
        }

        return parts.Contains(Parts.Latency) ? SlowSyncs.Obstacle() : null;
    }

    private static async Task<string?> ProgramObstacleAsync(string program) => File.Exists(program) && await IsNativeAsync(Path.GetFullPath(program))
        ? null
        : $"There is no native program of KvActors at {program}. Build it with 'dotnet publish Kv.Gateway -p:PublishProfile=native'.";

    private static async Task<bool> IsNativeAsync(string program)
    {
        // The other builds have a launcher of the same name, which needs the assembly beside it.
        var file = File.ResolveLinkTarget(program, returnFinalTarget: true)?.FullName ?? program;
        if (!IsElf(file) || File.Exists($"{file}.dll"))
        {
            return false;
        }

        var version = await VersionAsync(file);
        return version.Contains("KvActors Version:", StringComparison.Ordinal);
    }

    private static bool IsElf(string file)
    {
        using var reader = new BinaryReader(File.OpenRead(file));
        return "\u007fELF"u8.SequenceEqual(reader.ReadBytes(4));
    }

    private static async Task<string> VersionAsync(string program)
    {
        var result = await Command.RunAsync(program, ["--version"], limit: TimeSpan.FromSeconds(10));
        return result.Output;
    }
}
