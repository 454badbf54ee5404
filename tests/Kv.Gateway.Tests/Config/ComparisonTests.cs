using System.Text.RegularExpressions;
using Google.Protobuf.Reflection;
using Kv.Gateway.Config;
using Kv.Gateway.Protos.Etcdserverpb;
using Xunit;

namespace Kv.Gateway.Tests.Config;

/// <summary>Tests that the tables of docs/reference/etcd.md, which compare this service with etcd, have a true row for each flag and call.</summary>
public sealed partial class ComparisonTests
{
    private static readonly string[] _own =
    [
        "grpc-server", "akka-cluster", "cluster-size", "enable-ui", "enable-consul", "listen-consul-dns", "listen-consul-urls", "restore-from",
        "restore-to", "restore-members", "restore-bump-revision", "manage-members", EtcdFlags.HoconFlag, EtcdFlags.TryClusterFlag,
        EtcdFlags.TryClusterPortFlag, EtcdFlags.SaveSnapshotFlag, "config-file", "version", "help", "h", "enable-zookeeper", "listen-zookeeper-urls",
        "replica", "leader-priority", "auto-compaction-default",
    ];

    [GeneratedRegex(@"^\| (?:`--(?<name>[^`]+)`|(?<name>[A-Z]\w+\.\w+)) \| (?<level>[a-z ]+) \| ?(?<note>.*)\|$", RegexOptions.Multiline)]
    private static partial Regex Row { get; }

    [GeneratedRegex(@"(?<=^- .*)`(?:--)?(?<name>[\w.-]+)`", RegexOptions.Multiline)]
    private static partial Regex ListedName { get; }

    [Fact]
    public void Every_flag_has_a_row_that_says_whether_it_works()
    {
        var rows = Rows().Where(static row => !row.Key.Contains('.', StringComparison.Ordinal)).ToDictionary(static row => row.Key, static row => row.Value);
        var flags = EtcdFlags.All.Where(static flag =>
            !_own.Contains(flag.Name) && !flag.Name.StartsWith("take-over-", StringComparison.Ordinal)
                && !flag.Name.StartsWith("audit-log-", StringComparison.Ordinal) && !flag.Name.StartsWith("backup-", StringComparison.Ordinal)).ToList();
        Assert.Equal(flags.Select(static flag => flag.Name).Order(StringComparer.Ordinal), rows.Keys.Order(StringComparer.Ordinal));
        Assert.All(flags, flag =>
        {
            var (level, note) = rows[flag.Name];
            Assert.Contains(
                level, flag.Support switch { FlagSupport.Yes => (string[])["same", "differs"], FlagSupport.Never => ["no effect"], _ => ["refused"] });
            Assert.True(level == "same" || note.Length > 0, $"--{flag.Name} gives no reason");
        });
    }

    [Fact]
    public void Every_call_has_a_row()
    {
        var files = (FileDescriptor[])
        [
            ServicesReflection.Descriptor, Protos.V3Lockpb.LockserviceReflection.Descriptor,
            Protos.V3Electionpb.ElectionserviceReflection.Descriptor, Protos.GrpcHealthV1.HealthReflection.Descriptor,
        ];
        Assert.Equal(
            files.SelectMany(static file => file.Services).SelectMany(static service => service.Methods.Select(method => $"{service.Name}.{method.Name}"))
                .Order(StringComparer.Ordinal),
            Rows().Keys.Where(static name => name.Contains('.', StringComparison.Ordinal)).Order(StringComparer.Ordinal));
    }

    /// <summary>Reads the tables' rows, and a row for each name in the lists of the last section. A name that occurs twice is an error.</summary>
    private static Dictionary<string, (string Level, string Note)> Rows()
    {
        var page = File.ReadAllText(Path.Combine(Repository.Root, "docs", "reference", "etcd.md"));
        var rows = Row.Matches(page)
            .ToDictionary(static row => row.Groups["name"].Value, static row => (row.Groups["level"].Value, row.Groups["note"].Value.Trim()));
        var lastSection = page.IndexOf("## The same as in etcd", StringComparison.Ordinal);
        foreach (Match listed in ListedName.Matches(page, lastSection))
        {
            rows.Add(listed.Groups["name"].Value, ("same", ""));
        }

        return rows;
    }
}
