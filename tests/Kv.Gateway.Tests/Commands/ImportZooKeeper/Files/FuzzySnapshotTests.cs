using Kv.Gateway.Commands.ImportZooKeeper.Files;
using Kv.Testing;
using Xunit;
using static Kv.Gateway.Tests.Commands.ImportZooKeeper.SampleFiles;

namespace Kv.Gateway.Tests.Commands.ImportZooKeeper.Files;

/// <summary>Writes snapshots as ZooKeeper does, node by node while the tree changes, and compares their replay with the final tree.</summary>
public sealed class FuzzySnapshotTests
{
    [Fact]
    public void A_fuzzy_snapshot_and_the_log_give_the_exact_tree()
    {
        foreach (var seed in TestSeeds.Of(300, 50_000))
        {
            var server = new Model(new Random(seed));
            server.Change(60);
            var start = server.Log.Count;
            var snapshot = Snapshot([], server.Serialize("/").ToList());
            server.Change(seed % 3);

            var tree = SnapshotReader.Read(new MemoryStream(snapshot), "snapshot");
            LogReader.Read(new MemoryStream(Log(server.Log)), "log", new LogReplay(tree, start).Apply);
            var (expected, actual) = (string.Join('\n', server.Lines()), string.Join('\n', SampleDirectory.Lines(tree)));
            Assert.True(expected == actual, $"seed {seed}: expected\n{expected}\nbut got\n{actual}");
        }
    }

    /// <summary>A ZooKeeper with few names, so that nodes are often deleted and created again.</summary>
    private sealed class Model(Random random)
    {
        private readonly SortedDictionary<string, SavedNode> _nodes = new(StringComparer.Ordinal) { ["/"] = new SavedNode { Acl = SavedNode.OpenAcl } };

        public List<byte[]> Log { get; } = [];

        public IEnumerable<string> Lines() => _nodes.Select(node => SampleDirectory.Line(node.Key, node.Value, ChildrenOf(node.Key).Count));

        public IEnumerable<byte[]> Serialize(string path)
        {
            Change(random.Next(12));
            if (!_nodes.TryGetValue(path, out var node))
            {
                return [];
            }

            // An ACL that has been set since the snapshot began is missing from its table.
            var (own, children) = (Node(path, node, acl: node.Acl == SavedNode.OpenAcl ? -1 : 9), ChildrenOf(path));
            return children.SelectMany(Serialize).Prepend(own);
        }

        public void Change(int count)
        {
            for (var end = Log.Count + count; Log.Count < end;)
            {
                var (path, node) = _nodes.ElementAt(random.Next(_nodes.Count));
                if (Change(Log.Count + 1, path, node) is { } transaction)
                {
                    Log.Add(transaction);
                }
            }
        }

        private static string ParentOf(string path) => path[..Math.Max(1, path.LastIndexOf('/'))];

        private List<string> ChildrenOf(string path) => [.. _nodes.Keys.Where(other => other != "/" && ParentOf(other) == path)];

        private byte[]? Change(long zxid, string path, SavedNode node)
        {
            var child = $"{path.TrimEnd('/')}/{(char)('a' + random.Next(2))}";
            switch (random.Next(12))
            {
                case < 5 when node.Session == 0 && child.Length <= 6 && !_nodes.ContainsKey(child):
                    var owner = random.Next(5) == 0 ? Session : 0;
                    _nodes[child] = new SavedNode
                    {
                        Acl = SavedNode.OpenAcl,
                        Czxid = zxid,
                        Mzxid = zxid,
                        Pzxid = zxid,
                        Ctime = zxid,
                        Mtime = zxid,
                        Session = owner,
                    };
                    node.Pzxid = zxid;
                    return Transaction(zxid, 1, child, null, SavedNode.OpenAcl, owner != 0, ++node.Creations);
                case 5 or 6 or 7 or 8 when path != "/" && ChildrenOf(path).Count == 0:
                    Delete(path, zxid);
                    return Transaction(zxid, 2, path);
                case 9:
                    (node.Data, node.Mzxid, node.Mtime) = ([(byte)zxid], zxid, zxid);
                    return Transaction(zxid, 5, path, node.Data, ++node.Version);
                case 10 when Log.Count >= 60:
                    node.Acl = [new SavedAcl(1, "ip", $"10.0.0.{zxid}")];
                    return Transaction(zxid, 7, path, node.Acl, ++node.Aversion);
                case 11:
                    var ephemerals = _nodes.Where(static one => one.Value.Session != 0).Select(static one => one.Key).ToArray();
                    Array.ForEach(ephemerals, one => Delete(one, zxid));
                    return Transaction(zxid, -11, ephemerals.Length, ephemerals);
                default:
                    return null;
            }
        }

        private void Delete(string path, long zxid)
        {
            _nodes.Remove(path);
            _nodes[ParentOf(path)].Pzxid = zxid;
        }
    }
}
