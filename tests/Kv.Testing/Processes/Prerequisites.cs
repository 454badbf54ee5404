using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using Xunit;

namespace Kv.Testing.Processes;

/// <summary>Checks that the programs a test needs are installed and usable. A partly installed client counts as missing.</summary>
/// <remarks>
/// A need is a program on the path or an absolute path, <c>python:MODULE</c>, <c>node:MODULE</c>, <c>jar:NAME</c>, or a name in
/// <see cref="ProbesOf"/>. Each is checked once per process.
/// <c>KV_INTEROP=required</c> makes a missing need a failure, unless <c>KV_INTEROP_OPTIONAL</c> names it.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class Prerequisites
{
    private const string InstallAdvice = "`.ci/run system` installs the clients and runs these tests";
    private const string PostgresFolder = "/usr/lib/postgresql";

    private static readonly ConcurrentDictionary<string, Lazy<string?>> _obstacles = new();

    /// <summary>The Python that has the client libraries: <c>KV_INTEROP_PYTHON</c>, or the system's.</summary>
    public static string Python => Environment.GetEnvironmentVariable("KV_INTEROP_PYTHON") is { Length: > 0 } given ? given : "/usr/bin/python3";

    /// <summary>The folder with the server programs of the newest PostgreSQL; null if no server is installed.</summary>
    public static string? PostgresPrograms => !Directory.Exists(PostgresFolder) ? null : Directory.GetDirectories(PostgresFolder)
        .Order(StringComparer.Ordinal)
        .Select(static version => Path.Combine(version, "bin"))
        .LastOrDefault(static programs => File.Exists(Path.Combine(programs, "initdb")) && File.Exists(Path.Combine(programs, "postgres")));

    /// <summary>The reason to report a test as not run; null if it must run, because its needs are met or required.</summary>
    public static string? SkipReason(params string[] needs)
    {
        var optional = (Environment.GetEnvironmentVariable("KV_INTEROP_OPTIONAL") ?? "").Split(' ');
        var isRequired = Environment.GetEnvironmentVariable("KV_INTEROP") == "required";
        return Obstacle([.. needs.Where(need => !isRequired || optional.Contains(need))]) is { } obstacle
            ? $"not run: {obstacle}; {InstallAdvice}"
            : null;
    }

    /// <summary>Skips the calling test if a need is not met, or fails it if the need is required.</summary>
    public static void Require(params string[] needs)
    {
        if (SkipReason(needs) is { } reason)
        {
            Assert.Skip(reason);
        }

        if (Obstacle(needs) is { } obstacle)
        {
            Assert.Fail($"KV_INTEROP=required, but {obstacle}");
        }
    }

    /// <summary>Like <see cref="Require"/>, for a need that the test has itself found unmet.</summary>
    [DoesNotReturn]
    internal static void Lacks(string need, string obstacle)
    {
        _obstacles[need] = new Lazy<string?>(obstacle);
        Require(need);
        throw new UnreachableException();
    }

    /// <summary>Describes the first unmet need; null if all are met.</summary>
    public static string? Obstacle(params string[] needs) => needs
        .Select(static need => _obstacles.GetOrAdd(need, static need => new Lazy<string?>(() => ProbesOf(need).OfType<string>().FirstOrDefault())).Value)
        .OfType<string>()
        .FirstOrDefault();

    /// <summary>Runs the checks of a need lazily, so that each may rely on the earlier checks. A check that passes yields null.</summary>
    private static IEnumerable<string?> ProbesOf(string need)
    {
        switch (need.Split(':', 2))
        {
            case ["python", var module]:
                yield return Try($"Python's {module} cannot be imported", "\"$0\" -c \"import $1\"", Python, module);
                break;
            case ["node", var module]:
                yield return OnPath("node");
                yield return Environment.GetEnvironmentVariable("KV_INTEROP_NODE_MODULES") is { Length: > 0 } ? null : "KV_INTEROP_NODE_MODULES is not set";
                yield return Try($"Node's {module} cannot be loaded", "node -e 'require(process.argv[1])' \"$KV_INTEROP_NODE_MODULES/$0\"", module);
                break;
            case ["slow-syncs"]:
                yield return SlowSyncs.Obstacle();
                break;
            case ["memory-limit"]:
                yield return MemoryLimit.Obstacle();
                break;
            case ["small-disk"]:
                yield return SmallDisk.Obstacle();
                break;
            case ["freezable-disk"]:
                yield return Wait(FreezableDisk.ObstacleAsync);
                break;
            case ["throwaway-machine"]:
                yield return Wait(ThrowawayMachine.ObstacleAsync);
                break;
            case ["pods"]:
                yield return Wait(KubeNodes.ObstacleAsync);
                break;
            case ["network-namespaces"]:
                yield return Obstacle("ip", "nsenter");
                yield return Try(
                    "network namespaces cannot be connected, which needs root",
                    "unshare --net sh -c 'ip link add name hub type bridge && ip link add name one type veth peer name two'");
                break;
            case ["history"]:
                yield return Try(
                    "this clone lacks the released commits, which `git fetch --unshallow` brings", "git -C \"$0\" cat-file -e \"$1\"",
                    KvServer.Repository(), ReleasedBuild.First);
                break;
            case ["etcd-3.4"]:
                yield return OnPath("etcd");
                yield return Try("etcd is not version 3.4", "etcd --version | grep -q 'Version: 3[.]4[.]'");
                break;
            case ["consul"]:
                yield return OnPath("consul");
                yield return Try("consul is not version 1.7", "consul version | grep -q 'Consul v\\?1[.]7[.]'");
                break;
            case ["jar", var name]:
                yield return OnPath("java");
                yield return File.Exists($"/usr/share/java/{name}.jar") ? null : $"{name}.jar is not installed";
                break;
            case ["zookeeper"]:
                yield return Obstacle("jar:zookeeper");
                yield return File.Exists("/usr/share/java/zookeeper-3.8.0.jar") ? null : "ZooKeeper is not version 3.8.0";
                break;
            case ["curator"]:
                yield return Obstacle("javac", "jar:zookeeper", "jar:curator-recipes", "jar:curator-x-discovery");
                break;
            case ["chromium"]:
                yield return OnPath("chromium");
                yield return Obstacle("node:playwright-core", "node:axe-core");
                // As in Kv.Interop/Ui/visitor.js: only root runs it without its sandbox, which needs user namespaces.
                yield return Try("Chromium does not start", """
                    node -e 'require(process.env.KV_INTEROP_NODE_MODULES + "/playwright-core").chromium
                      .launch({ executablePath: process.argv[1], args: ["--disable-gpu", "--disable-quic"], chromiumSandbox: process.getuid() !== 0 })
                      .then((browser) => browser.close(), (error) => { console.error(error.message.split("\n")[0]); process.exit(1); })' \
                      "$(command -v chromium)"
                    """);
                break;
            case ["postgres"]:
                yield return OnPath("setpriv");
                yield return PostgresPrograms is null ? "the PostgreSQL server is not installed" : null;
                break;
            case ["old-glibc"]:
                yield return Obstacle("gcc", "readelf");
                yield return Try("KV_INTEROP_SYSROOTS is not a folder of build/packaging/sysroot", "ls \"$KV_INTEROP_SYSROOTS\"/glibc-*/installed");
                break;
            case ["patroni-4"]:
                yield return Try("KV_INTEROP_PATRONI_4 is not a folder with Patroni 4", "grep -q \"'4[.]\" \"$KV_INTEROP_PATRONI_4/patroni/version.py\"");
                break;
            case ["patroni"]:
                yield return OnPath("patroni");
                yield return Obstacle("psql", "curl", "unshare", "setpriv");
                yield return PostgresPrograms is null ? "the PostgreSQL server is not installed" : null;
                // Debian's package accepts python3-consul instead of python3-etcd. The script's first line names its Python interpreter.
                yield return Try(
                    "Patroni lacks its modules for etcd or PostgreSQL",
                    "$(sed -n '1s/^#!//p' \"$(command -v patroni)\") -c 'import patroni.dcs.etcd3, patroni.psycopg'");
                yield return Environment.IsPrivilegedProcess
                    ? Try("Patroni cannot run as the user postgres in a PID namespace", "unshare --pid --fork --mount-proc setpriv --reuid=postgres true")
                    : Try("user namespaces are not allowed", "unshare --map-current-user --pid --fork --mount-proc true");
                break;
            default:
                yield return OnPath(need);
                break;
        }
    }

    /// <summary>Blocks, because test attributes check their needs in methods that cannot await.</summary>
    private static T Wait<T>(Func<Task<T>> probe) => Task.Run(probe).GetAwaiter().GetResult();

    private static string? OnPath(string program) => Command.Exists(program) ? null : $"{program} is not installed";

    /// <summary>Runs a shell command with arguments from <c>$0</c> on. If it fails, returns the problem and the command's own error.</summary>
    private static string? Try(string problem, string command, params string[] arguments)
    {
        var result = Wait(() => Command.RunAsync("sh", ["-c", command, .. arguments]));
        var lines = result.Error.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        var detail = lines.LastOrDefault(static line => line.Contains("Error: ", StringComparison.Ordinal)) ?? lines.LastOrDefault();
        return result.ExitCode == 0 ? null : detail is null ? problem : $"{problem} ({detail})";
    }
}
