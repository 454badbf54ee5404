using Kv.Gateway.Config;

namespace Kv.Gateway.Commands.ImportZooKeeper;

/// <summary>The command line of <c>kvactors import-zookeeper</c>.</summary>
/// <param name="DataDirectory">ZooKeeper's <c>dataDir</c>; null to abandon an import.</param>
/// <param name="Endpoints">The members, in the order in which they are tried.</param>
/// <param name="Connection">The credentials and timeouts.</param>
internal sealed record ImportArguments(string? DataDirectory, IReadOnlyList<Uri> Endpoints, EtcdClientOptions Connection)
{
    /// <summary>The output of <c>--help</c>.</summary>
    public const string Usage = $"""
        Usage: kvactors import-zookeeper DIR [flags]
               kvactors import-zookeeper --abandon [flags]
          Loads the data of a stopped ZooKeeper 3.4 to 3.9 into a running cluster whose ZooKeeper tree is empty. DIR is ZooKeeper's dataDir.
          Sessions, ephemeral nodes and quotas are not imported. If the command is interrupted, run it again to continue.

          --log-dir DIR     ZooKeeper's dataLogDir, if it has one.
          --snapshot-only   Ignores the transaction logs. The changes after the newest valid snapshot are lost.
          --dry-run         Only reads the files and prints a summary. It needs no cluster.
          --abandon         Deletes the nodes of an unfinished import, so that clients can connect or other files can be imported.

        {CommandArguments.ConnectionUsage}
        The endpoints are the members' client URLs, not their ZooKeeper ports. With authentication, the user needs the role root.

        Exit codes: 0 complete, 1 failed, 2 wrong command line.
        """;

    /// <summary>ZooKeeper's <c>dataLogDir</c>; null if the logs are with the snapshots.</summary>
    public string? LogDirectory { get; private init; }

    /// <summary>Whether the logs are ignored.</summary>
    public bool IsSnapshotOnly { get; private init; }

    /// <summary>Whether only the summary is wanted.</summary>
    public bool IsDryRun { get; private init; }

    /// <summary>Reads the arguments after the command's name.</summary>
    /// <exception cref="FormatException">They are wrong; the message says why.</exception>
    public static ImportArguments Parse(IReadOnlyList<string> arguments, IReadOnlyDictionary<string, string> environment)
    {
        var line = CommandArguments.Parse(arguments, environment, ["log-dir"], ["snapshot-only", "dry-run", "abandon"]);
        var connection = line.ReadConnection();
        var parsed = new ImportArguments(line.Operands.FirstOrDefault(), line.ReadEndpoints(connection), connection)
        {
            LogDirectory = line["log-dir"],
            IsSnapshotOnly = line.IsOn("snapshot-only"),
            IsDryRun = line.IsOn("dry-run"),
        };
        var problem = (line.IsOn("abandon"), parsed) switch
        {
            (true, { DataDirectory: null, LogDirectory: null, IsSnapshotOnly: false, IsDryRun: false }) => null,
            (true, _) => "--abandon takes no directory, and only connection flags",
            (_, { DataDirectory: null or "" }) => "the directory is missing: give ZooKeeper's dataDir",
            _ when line.Operands.Count > 1 => "there is more than one directory: give ZooKeeper's dataLogDir with --log-dir",
            (_, { LogDirectory: "" }) => "--log-dir needs a value",
            (_, { LogDirectory: not null, IsSnapshotOnly: true }) => "--snapshot-only and --log-dir exclude each other",
            _ => null,
        };
        return problem is null ? parsed : throw new FormatException(problem);
    }
}
