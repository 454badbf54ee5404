using Xunit;

namespace Kv.Architecture.Tests;

/// <summary>Checks which folders of a project may use each other.</summary>
public sealed class FolderOrderTests
{
    /// <summary>
    /// The layers of each project, from the lowest. An entry includes its subfolders, unless they have entries of their own; <c>X/*</c> makes each
    /// subfolder of X an entry, and "" is the project's root. An entry may use only lower layers, so entries of one layer do not use each other.
    /// </summary>
    private static readonly Dictionary<string, string[][]> _layers = new()
    {
        ["Kv.Persistence"] =
        [
            ["Platform"],
            ["Threading", "GarbageCollection", "Logging"],
            ["Io"],
            ["Wal", "Objects"],
            ["Bolt", "Etcd", "Journal/Log"],
            ["Checkpoint"],
            ["Incremental"],
            ["SnapshotStore"],
            ["Journal"],
            [""],
        ],
        ["Kv.Actors"] =
        [
            ["Common/Protos"],
            ["Common/Model", "Common/Metrics", "Common/Messaging"],
            ["Store/Mvcc", "Lease", "Store/Auth", "Consensus/Membership", "Consensus/Raft", "Applications/Persistence/Events"],
            ["Tenants/Records", "Tenants/Scheduling", "Applications/Consumers"],
            ["Watch", "Store/State"],
            ["Store/ZooKeeperTree/Wire"],
            ["Store/ZooKeeperTree"],
            ["Store/Apply"],
            ["Store/Checkpoints", "Tenants/Admission", "Tenants/Definitions"],
            ["Store/Retention"],
            ["Tenants/Claims"],
            ["Consensus"],
            ["Store", "Consensus/Peers"],
            ["Node/Settings", "Consensus/Remoting"],
            ["Common/Dispatch", "Backup/Encryption"],
            ["Applications/AkkaCluster/Clustering", "Backup/Scheduled/Files"],
            ["Backup/Continuous/Timelines"],
            ["Node/Bootstrap"],
            ["Node/Requests", "Node/Overload"],
            ["Node/Admission"],
            ["Applications/Extensions"],
            ["Maintenance/*", "Applications/AkkaCluster", "Applications/Persistence", "Backup/Scheduled", "Backup/Continuous", "Tenants"],
            ["Node"],
            ["Adapters/Shared"],
            ["Adapters/*", "Backup/Undo"],
        ],
        ["Kv.Gateway"] =
        [
            ["Common"],
            ["Platform", "Config"],
            ["Logging"],
            ["Transport"],
            ["Frontend"],
            ["Protocols/*"],
            ["Diagnosis/Findings"],
            ["Diagnosis"],
            ["Ui"],
            ["Hosting"],
            ["Commands"],
            ["Commands/*"],
            [""],
        ],
        ["clients/Kv.Client"] =
        [
            ["", "Connections"],
            ["Watching", "Sessions", "Recipes", "Administration"],
            ["Locks", "Discovery", "Configuration"],
            ["Hosting"],
        ],
    };

    [Theory]
    [InlineData("Kv.Persistence")]
    [InlineData("Kv.Actors")]
    [InlineData("Kv.Gateway")]
    [InlineData("clients/Kv.Client")]
    public void A_folder_uses_only_lower_layers_and_is_in_no_cycle(string project)
    {
        var layers = _layers[project];
        var unplaced = SourceTree.Of(project).Select(static file => file.Folder).Distinct().Where(folder => PlaceOf(folder, layers) is null).ToList();
        Assert.True(unplaced.Count == 0, SourceTree.Report($"Give these folders of {project} a layer in {nameof(FolderOrderTests)}:", unplaced));

        // The client's root is its public API. It has both the entry points and the values that all folders use, so it is outside the order.
        var isClient = project.StartsWith(SourceTree.Clients, StringComparison.Ordinal);
        var uses = FolderGraph.Of(project).Where(use => !isClient || (use.File.Folder.Length > 0 && use.Target.Length > 0)).ToList();
        Assert.NotEmpty(uses);
        var findings = uses
            .Where(use => (PlaceOf(use.File.Folder, layers), PlaceOf(use.Target, layers)) is var (from, to) && from != to && to?.Layer >= from?.Layer)
            .Select(static use => $"{use}, which is not a lower layer")
            .Concat(FolderGraph.InCycles(uses).Select(static use => $"{use}, in a cycle"))
            .ToList();
        Assert.True(findings.Count == 0, SourceTree.Report(
            "Move the code that both folders need to the lower one, or pass it in as a delegate or as an interface of the lower one:", findings));
    }

    [Theory]
    [InlineData("Consul", "Config/", "ProtocolList.cs")]
    [InlineData("ZooKeeper", "Config/", "ProtocolList.cs", "Commands/ImportZooKeeper/", "CommandList.cs")]
    [InlineData("V2", "Config/", "ProtocolList.cs", "Transport/S3/")]        // S3 has a request named ListObjectsV2
    public void Only_its_folder_the_flags_and_the_protocol_list_name_an_optional_protocol(string protocol, params string[] others)
    {
        var findings = SourceTree.Of("Kv.Gateway")
            .Where(file => !others.Append($"Protocols/{protocol}/").Any(allowed => file.Path.StartsWith($"Kv.Gateway/{allowed}", StringComparison.Ordinal)))
            .Where(file => file.Code.Contains(protocol, StringComparison.Ordinal))
            .Select(static file => file.Path)
            .ToList();
        Assert.True(findings.Count == 0, SourceTree.Report($"Move the code for {protocol} into its folder, behind IProtocol:", findings));
    }

    [Fact]
    public void Adapters_reach_the_node_s_setup_and_actors_only_through_the_store_client()
    {
        string[] internals = ["NodeSetup", "Node.Setup", "Node.Actors"];
        var findings = SourceTree.Of("Kv.Actors")
            .Where(static file => file.Folder.StartsWith("Adapters/", StringComparison.Ordinal) || file.Folder == "Backup/Undo")
            .Where(file => internals.Any(name => file.Code.Contains(name, StringComparison.OrdinalIgnoreCase)))
            .Select(static file => file.Path)
            .ToList();
        Assert.True(findings.Count == 0, SourceTree.Report("Add what these files need to StoreClient:", findings));
    }

    [Fact]
    public void Only_the_request_gate_takes_turns_and_proposes_for_clients()
    {
        string[] calls = [".ProposeAdmitted", "Scheduler.EnterAsync", "Scheduler.TryEnter", "Quotas.Reserve"];
        var findings = SourceTree.Of("Kv.Actors").Concat(SourceTree.Of("Kv.Gateway"))
            .Where(file => file.Folder != "Node/Admission" && calls.Any(call => file.Code.Contains(call, StringComparison.OrdinalIgnoreCase)))
            .Select(static file => file.Path)
            .ToList();
        Assert.True(findings.Count == 0, SourceTree.Report("Pass these files' requests to RequestGate:", findings));
    }

    /// <summary>Finds the most specific entry for a folder.</summary>
    private static (string Entry, int Layer)? PlaceOf(string folder, string[][] layers)
    {
        var parts = folder.Split('/');
        for (var depth = parts.Length; depth > 0; depth--)
        {
            var entry = string.Join('/', parts[..depth]);
            foreach (var name in new[] { entry, string.Join('/', parts[..(depth - 1)].Append("*")) })
            {
                if (Array.FindIndex(layers, layer => layer.Contains(name)) is var layer and >= 0)
                {
                    return (entry, layer);
                }
            }
        }

        return null;
    }
}
