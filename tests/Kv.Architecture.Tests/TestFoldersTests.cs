using Xunit;

namespace Kv.Architecture.Tests;

/// <summary>Checks that test folders mirror product folders.</summary>
public class TestFoldersTests
{
    // Folders of suites that answer a question of their own rather than mirror one folder.
    private static readonly Dictionary<string, string[]> _extra = new()
    {
        ["Kv.Actors"] = ["Consensus/Raft/Scripts"],
        ["Kv.Gateway"] = ["Process", "Reference"],
        ["Kv.Persistence"] = [],
        ["Kv.Client"] = ["Akka", "Aspire", "Testing"],
    };

    /// <summary>Folders that only group others, and are left out of namespaces. The longer of two that overlap comes first.</summary>
    private static readonly string[] _groups = ["/Protocols/Etcd/", "/Protocols/", "/Transport/", "/Frontend/"];

    /// <summary>Files and folders with released types, which keep their namespace when they move.</summary>
    private static readonly (string Path, string Namespace)[] _released =
    [
        ("Kv.Actors/Common/Dispatch/", "Kv.Actors.Node"),
        ("Kv.Actors/Node/Requests/", "Kv.Actors.Node"),
        ("Kv.Actors/Applications/AkkaCluster/", "Kv.Actors.Node"),
        ("Kv.Actors/Applications/Persistence/", "Kv.Actors.Node"),
        ("Kv.Actors/Backup/Scheduled/", "Kv.Actors.Node"),
        ("Kv.Actors/Maintenance/Takeover/", "Kv.Actors.Node"),
        ("Kv.Persistence/Journal/Log/", "Kv.Persistence.Journal"),
        ("Kv.Persistence/Journal/", "Kv.Persistence.Plugins"),
        ("Kv.Persistence/SnapshotStore/", "Kv.Persistence.Plugins"),
        ("Kv.Gateway/Protocols/Status/", "Kv.Gateway.Http"),
        ("tests/Kv.Gateway.Tests/Protocols/Status/", "Kv.Gateway.Tests.Http"),
        ("Kv.Gateway/Diagnosis/Log.Findings.cs", "Kv.Gateway.Logging"),
        ("Kv.Gateway/Protocols/Consul/Requests/Log.Consul.cs", "Kv.Gateway.Logging"),
        ("Kv.Gateway/Protocols/ZooKeeper/Log.ZooKeeper.cs", "Kv.Gateway.Logging"),
    ];

    [Theory]
    [InlineData("Kv.Actors")]
    [InlineData("Kv.Persistence")]
    [InlineData("Kv.Gateway")]
    [InlineData("clients/Kv.Client")]
    public void Test_folders_mirror_product_folders(string path)
    {
        var project = Path.GetFileName(path);
        var product = SourceTree.Of(path).Select(static file => file.Folder).ToHashSet();
        var strange = SourceTree.Of($"tests/{project}.Tests")
            .Select(static file => string.Join('/', file.Path.Split('/')[2..^1]))
            .Distinct()
            .Where(folder => folder.Length > 0 && !product.Contains(folder) && !_extra[project].Contains(folder))
            .ToList();
        Assert.True(strange.Count == 0, SourceTree.Report(
            $"tests/{project}.Tests has folders that {project} has not. Move the tests beside what they test, or list a suite of its own here:", strange));
    }

    [Theory]
    [InlineData("Kv.Actors")]
    [InlineData("Kv.Persistence")]
    [InlineData("Kv.Gateway")]
    [InlineData("clients/Kv.Client")]
    public void Namespaces_follow_folders(string path)
    {
        var wrong = SourceTree.Of(path)
            .Concat(SourceTree.Of($"tests/{Path.GetFileName(path)}.Tests"))
            .Where(static file => !KeepsReleasedName(file))
            .Select(static file => (file.Path, Declared: Declared(file.Code), Expected: NamespaceOf(file.Path)))
            .Where(static file => file.Declared is not null && file.Declared != file.Expected)
            // Extension methods stand where their callers look already, as .NET's own do, or look before they find Akka's of the same names.
            .Where(static file =>
                !(file.Path.EndsWith("Extensions.cs", StringComparison.Ordinal)
                    && file.Declared!.StartsWith("Microsoft.Extensions.", StringComparison.Ordinal)))
            .Where(static file => !(file.Path.StartsWith("Kv.Persistence/Logging/", StringComparison.Ordinal) && file.Declared == "Kv"))
            .Select(static file => $"{file.Path} declares {file.Declared}, its folder says {file.Expected}")
            .ToList();
        Assert.True(wrong.Count == 0, SourceTree.Report("A namespace is the path to its file:", wrong));
    }

    private static bool KeepsReleasedName(SourceFile file) =>
        _released.Any(released => file.Path.StartsWith(released.Path, StringComparison.Ordinal) && Declared(file.Code) == released.Namespace);

    private static string NamespaceOf(string path)
    {
        var parts = path.Split('/').SkipWhile(static part => part == "tests").ToArray();
        if (parts is ["Kv.Actors" or "Kv.Actors.Tests", _, _, ..])
        {
            return $"{parts[0]}.{ActorFolders.NamespaceOf(string.Join('/', parts[1..^1]))}";
        }

        var folder = _groups.Aggregate(path[..(path.LastIndexOf('/') + 1)], static (rest, group) => rest.Replace(group, "/", StringComparison.Ordinal));
        return string.Join('.', folder.TrimEnd('/').Split('/').SkipWhile(static part => part is "tests" or "clients"));
    }

    private static string? Declared(string code)
    {
        const string keyword = "\nnamespace ";
        var at = ("\n" + code).IndexOf(keyword, StringComparison.Ordinal);
        return at < 0 ? null : code[(at + keyword.Length - 1)..code.IndexOf(';', at)].Trim();
    }
}
