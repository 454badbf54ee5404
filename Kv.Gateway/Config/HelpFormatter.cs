using System.Reflection;
using System.Runtime.InteropServices;
using System.Text;
using Kv.Actors.Node;

namespace Kv.Gateway.Config;

/// <summary>The texts of <c>--help</c> and <c>--version</c>.</summary>
public static class HelpFormatter
{
    /// <summary>The etcd release whose API is served, as plain numbers that clients parse.</summary>
    public const string EtcdVersion = KvNode.ServerVersion;

    /// <summary>This program's own version.</summary>
    public static string OwnVersion =>
        typeof(HelpFormatter).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion ?? "0.0.0";

    /// <summary>The output of <c>--version</c>; tools read the first line.</summary>
    public static string Version() => $"""
        etcd Version: {EtcdVersion}
        KvActors Version: {OwnVersion}
        .NET Version: {Environment.Version}
        OS/Arch: {SystemName}/{Architecture}
        """;

    /// <summary>The operating system in Go's terms.</summary>
    private static string SystemName =>
        OperatingSystem.IsLinux() ? "linux" : OperatingSystem.IsMacOS() ? "darwin" : OperatingSystem.IsWindows() ? "windows" : "other";

    /// <summary>The processor architecture in Go's terms: amd64, arm64.</summary>
    public static string Architecture => RuntimeInformation.ProcessArchitecture switch
    {
        System.Runtime.InteropServices.Architecture.X64 => "amd64",
        System.Runtime.InteropServices.Architecture.X86 => "386",
        var other => other.ToString().ToLowerInvariant(),
    };

    /// <summary>The server's part of <c>--help</c>: supported flags by group, then the others.</summary>
    public static string Help()
    {
        var text = new StringBuilder("""
            Usage: kvactors [flags]
              Starts a KvActors server, which any etcd v3 client can use.

            Examples:
              kvactors
                One member on http://localhost:2379, with its data in default.etcd.
              kvactors --name=a --data-dir=/var/lib/kv --listen-client-urls=http://0.0.0.0:2379 --advertise-client-urls=http://10.0.0.1:2379
                One member that other machines can reach.
              kvactors --try-cluster=3
                Three members on this machine, to try things out.

            Flags work as in etcd: --flag=value or --flag value, with one dash or two. Each also has an environment variable:
            --listen-client-urls is ETCD_LISTEN_CLIENT_URLS. A flag overrides a variable, a variable overrides the HOCON file (--hocon),
            and the file overrides the default. With --config-file FILE (etcd's YAML), other flags and ETCD_ variables are ignored.

            """);
        foreach (var group in EtcdFlags.All.Where(f => f.Support == FlagSupport.Yes && f.AliasOf is null).GroupBy(f => f.Group))
        {
            text.Append('\n').Append(group.Key).Append(":\n");
            foreach (var flag in group)
            {
                Write(text, flag);
            }
        }

        foreach (var (title, support) in new[]
        {
            ("Not supported (only the default is accepted)", FlagSupport.Later), ("Accepted with a warning, but ignored", FlagSupport.Never),
        })
        {
            text.Append('\n').Append(title).Append(":\n");
            foreach (var flag in EtcdFlags.All.Where(flag => flag.Support == support && flag.AliasOf is null))
            {
                text.Append("  --").Append(flag.Name).Append("\n    ").Append(flag.Help).Append('\n');
            }
        }

        text.Append("\nOld names that still work (--experimental-X for --X):\n");
        Wrap(text, EtcdFlags.All.Where(static flag => flag.AliasOf is not null and not "help"));
        return text.ToString();
    }

    private static void Write(StringBuilder text, EtcdFlag flag)
    {
        text.Append("  --").Append(flag.Name).Append(" '").Append(flag.Default).Append('\'');
        if (flag.EnvironmentName is not null)
        {
            text.Append("  [").Append(flag.EnvironmentName).Append(']');
        }

        text.Append("\n    ").Append(flag.Help).Append('\n');
        if (flag.Choices.Count > 1 && flag.Name is not ("auto-compaction-mode" or "initial-cluster-state" or "log-level" or "log-format" or "metrics"))
        {
            text.Append("    One of ").AppendJoin(", ", flag.Choices).Append(".\n");
        }
    }

    private static void Wrap(StringBuilder text, IEnumerable<EtcdFlag> flags)
    {
        var column = 0;
        foreach (var flag in flags)
        {
            if (column == 0 || column + flag.Name.Length > 110)
            {
                text.Append(column == 0 ? " " : "\n ");
                column = 1;
            }

            text.Append(" --").Append(flag.Name);
            column += flag.Name.Length + 3;
        }

        text.Append('\n');
    }
}
