using Kv.Gateway.Commands.ImportZooKeeper.Files;
using Xunit;

namespace Kv.Gateway.Tests.Commands.ImportZooKeeper;

/// <summary>A temporary data directory of ZooKeeper. <c>Fixtures/MakeFixtures.java</c> describes the files that it can begin with.</summary>
internal sealed class SampleDirectory : IDisposable
{
    private static readonly string _fixtures = Path.Combine(Repository.Root, "tests/Kv.Gateway.Tests/Commands/ImportZooKeeper/Fixtures");

    public SampleDirectory(bool isEmpty = false)
    {
        Directory.CreateDirectory(this[""]);
        foreach (var file in isEmpty ? [] : Directory.GetFiles(Path.Combine(_fixtures, "version-2")))
        {
            File.Copy(file, this[Path.GetFileName(file)]);
        }
    }

    /// <summary>The fixture's tree as the real ZooKeeper showed it, a line for each node.</summary>
    public static string[] Expected { get; } = File.ReadAllLines(Path.Combine(_fixtures, "tree.txt"));

    public string Root { get; } = Directory.CreateTempSubdirectory("kv-zookeeper-").FullName;

    /// <summary>The path of a file in <c>version-2</c>.</summary>
    public string this[string name] => Path.Combine(Root, "version-2", name);

    public static byte[] Fixture(string path) => File.ReadAllBytes(Path.Combine(_fixtures, path));

    /// <summary>Formats a node: path, data, ACL, and the fields of its Stat in ZooKeeper's order.</summary>
    public static string Line(string path, byte[]? data, IEnumerable<SavedAcl> acl, params long[] stat) => string.Join(
        '|', path, data is null ? "null" : Convert.ToHexStringLower(data), string.Join(',', acl.Select(static one => $"{one.Rights}:{one.Scheme}:{one.Id}")),
        string.Join(',', stat));

    public static string Line(string path, SavedNode node, int children) => Line(
        path, node.Data, node.Acl ?? [], node.Czxid, node.Mzxid, node.Ctime, node.Mtime, node.Version, (2 * node.Creations) - children, node.Aversion,
        node.Session, node.Data?.Length ?? 0, children, node.Pzxid);

    /// <summary>Formats a tree. ZooKeeper counts the two children of <c>/zookeeper</c> that are not imported.</summary>
    public static string[] Lines(SavedTree tree) =>
        [.. tree.Walk().Select(static one => Line(one.Path, one.Node, (one.Node.Children?.Count ?? 0) + (one.Path == "/zookeeper" ? 2 : 0)))];

    public LoadedTree Load(bool isSnapshotOnly = false) => TreeLoader.Load(SavedFiles.Find(Root, null), isSnapshotOnly);

    public void Change(string name, Func<byte[], byte[]> change) => File.WriteAllBytes(this[name], change(File.ReadAllBytes(this[name])));

    public void Flip(string name, int offset) => Change(name, bytes => [.. bytes[..offset], (byte)(bytes[offset] ^ 1), .. bytes[(offset + 1)..]]);

    /// <summary>Runs <c>import-zookeeper</c>, with this directory in place of <c>DIR</c>, and checks its exit code and a part of its output.</summary>
    public async Task AssertImportEndsAsync(int code, string text, params string[] arguments)
    {
        var run = await CommandRun.OfAsync(["import-zookeeper", .. arguments.Select(argument => argument.Replace("DIR", Root, StringComparison.Ordinal))]);
        var output = run.Output + run.Error;
        Assert.True(run.ExitCode == code && output.Contains(text, StringComparison.Ordinal), $"exit code {run.ExitCode}:\n{output}");
    }

    public void Dispose() => Directory.Delete(Root, recursive: true);
}
