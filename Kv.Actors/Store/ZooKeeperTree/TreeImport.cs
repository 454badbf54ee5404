using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Internal;
using Kv.Actors.State;
using Kv.Actors.ZooKeeperTree.Wire;

namespace Kv.Actors.ZooKeeperTree;

/// <summary>Encodes and applies the log entries of an import. Each may be applied twice, or late.</summary>
/// <remarks>
/// An import's id is a hash of its nodes, so imports with the same id can continue each other. The steps respond with an <see cref="ImportProgress"/> or an
/// <see cref="ImportRefusal"/>. After the <see cref="TreeStep"/>, in Jute:
/// <code>
///  BeginImport     long id; long last zxid; long number of nodes; long quota needed, or 0 if the proposer's is enough
///  ImportNodes     long id; long number of nodes before the batch; until the end: ImportedNode
///  FinishImport    long id
///  AbandonImport
/// </code></remarks>
internal static class TreeImport
{
    /// <summary>Leaves room for later zxids.</summary>
    private const long MaxZxid = 1L << 62;

    private static readonly ImportRefusal _abandoned = new("the import has been abandoned");

    public static InternalRaftRequest Begin(long id, long lastZxid, long nodes, long neededQuota) =>
        Encode(TreeStep.BeginImport, [id, lastZxid, nodes, neededQuota]);

    public static InternalRaftRequest Nodes(long id, long first, ReadOnlySpan<byte> batch) => Encode(TreeStep.ImportNodes, [id, first], batch);

    public static InternalRaftRequest Finish(long id) => Encode(TreeStep.FinishImport, [id]);

    public static InternalRaftRequest Abandon() => Encode(TreeStep.AbandonImport, []);

    public static object Begin(IModuleHost host, JuteReader entry)
    {
        var id = entry.ReadLong();
        var lastZxid = entry.ReadLong();
        var nodes = entry.ReadLong();
        var neededQuota = entry.ReadLong();
        var early = TreeModule.InTxn(host, txn => Prepare(host, txn, id, lastZxid, neededQuota));
        return early ?? TreeModule.InTxn(host, txn => Start(host, txn, id, lastZxid, nodes));
    }

    public static object Add(IModuleHost host, MvccStore.WriteTxn txn, JuteReader entry)
    {
        var id = entry.ReadLong();
        if (Find(txn, id) is not var (state, count))
        {
            return _abandoned;
        }

        if (state.Import == 0)
        {
            return count.ToProgress(state);
        }

        var nodesBefore = entry.ReadLong();
        if (nodesBefore != count.Loaded)
        {
            return count.ToProgress(state);
        }

        if (host.HasNoSpace)
        {
            return new ImportRefusal("the NOSPACE alarm is raised: raise --quota-backend-bytes, disarm the alarm, and run the import again");
        }

        var tree = new TreeTxn(host, txn, state);
        while (!entry.IsAtEnd)
        {
            if (count.Loaded >= count.Expected)
            {
                return new ImportRefusal("there are more nodes than announced");
            }

            var node = ImportedNode.Read(ref entry);
            var problem = Add(tree, node);
            if (problem is not null)
            {
                return new ImportRefusal(problem);
            }

            count = count with { Loaded = count.Loaded + 1 };
        }

        tree.Commit();
        count.Write(host, txn);
        return count.ToProgress(state);
    }

    public static object Finish(IModuleHost host, MvccStore.WriteTxn txn, JuteReader entry)
    {
        var id = entry.ReadLong();
        if (Find(txn, id) is not var (state, count))
        {
            return _abandoned;
        }

        if (count.Loaded < count.Expected)
        {
            return new ImportRefusal($"only {count.Loaded} of {count.Expected} nodes have arrived");
        }

        if (state.Import != 0)
        {
            (state with { Import = 0 }).Write(host, txn);
        }

        return new ImportProgress(ImportStage.Complete, count.Loaded);
    }

    public static object Abandon(IModuleHost host, MvccStore.WriteTxn txn)
    {
        if (TreeState.Read(txn) is not { Import: not 0 })
        {
            return new ImportProgress(ImportStage.None);
        }

        host.Delete(txn, TreeKeys.All);
        return new ImportProgress(ImportStage.Abandoned);
    }

    private static InternalRaftRequest Encode(TreeStep step, ReadOnlySpan<long> numbers, ReadOnlySpan<byte> batch = default)
    {
        var writer = new JuteWriter(64 + batch.Length);
        writer.WriteByte((byte)step);
        foreach (var number in numbers)
        {
            writer.WriteLong(number);
        }

        writer.WriteRaw(batch);
        return TreeEntries.ToRequest(writer);
    }

    /// <summary>Checks that a new import may begin, and creates the tree's state if it is missing.</summary>
    /// <returns>Null if it may begin. Otherwise the response: a refusal, or the progress of the import with the same id.</returns>
    private static object? Prepare(IModuleHost host, MvccStore.WriteTxn txn, long id, long lastZxid, long neededQuota)
    {
        if (Find(txn, id) is var (existing, count))
        {
            return count.ToProgress(existing);
        }

        if (id == 0 || lastZxid is < 0 or > MaxZxid)
        {
            return new ImportRefusal("the import's id or last zxid is out of range");
        }

        if (ProblemOf(host, txn, neededQuota) is { } problem)
        {
            return new ImportRefusal(problem);
        }

        var state = TreeState.ReadOrCreate(host, txn);
        return state is null ? new ImportRefusal($"other keys are under {TreeKeys.Prefix}: move or delete them") : null;
    }

    private static ImportProgress Start(IModuleHost host, MvccStore.WriteTxn txn, long id, long lastZxid, long nodes)
    {
        var currentOffset = TreeState.Read(txn).GetValueOrDefault().ZxidOffset;
        var neededOffset = lastZxid - txn.CurrentRevision;
        var state = new TreeState(Math.Max(currentOffset, neededOffset), id);
        state.Write(host, txn);
        var count = new NodeCount(id, nodes, Loaded: 0);
        count.Write(host, txn);
        return count.ToProgress(state);
    }

    /// <summary>Returns null unless the newest import, finished or not, has this id.</summary>
    private static (TreeState State, NodeCount Count)? Find(MvccStore.WriteTxn txn, long id)
    {
        if (TreeState.Read(txn) is not { } state || txn.Get(TreeKeys.Import) is not { } record)
        {
            return null;
        }

        var reader = new JuteReader(record.ReadValue());
        var storedId = reader.ReadLong();
        if (storedId != id)
        {
            return null;
        }

        var expected = reader.ReadLong();
        var loaded = reader.ReadLong();
        return (state, new NodeCount(id, expected, loaded));
    }

    private static string? ProblemOf(IModuleHost host, MvccStore.WriteTxn txn, long neededQuota)
    {
        if (TreeState.Read(txn) is { Import: not 0 })
        {
            return "an import of other files is unfinished: complete it, or use --abandon";
        }

        var userNode = txn.Find(TreeKeys.Nodes, static node => !NodePath.IsBuiltIn(TreeKeys.PathOfNode(node.Key)));
        if (userNode is not null)
        {
            return $"the cluster's ZooKeeper tree is not empty. To delete it, run: etcdctl del --prefix {TreeKeys.Prefix}";
        }

        var session = txn.Find(TreeKeys.Sessions, static _ => true);
        if (session is not null)
        {
            return "the cluster has ZooKeeper sessions: stop their clients, and wait until the sessions have expired";
        }

        if (neededQuota > 0)
        {
            return $"the nodes do not fit into the quota: raise --quota-backend-bytes well above {neededQuota}";
        }

        return host.HasNoSpace ? "the NOSPACE alarm is raised: free space and disarm it" : null;
    }

    /// <returns>Null, or why the node is refused.</returns>
    private static string? Add(TreeTxn tree, ImportedNode imported)
    {
        if (imported.Problem is { } problem)
        {
            return problem;
        }

        var path = imported.Path;
        var existing = tree.Find(path);
        if (existing is not null)
        {
            tree.Put(path, imported.Node with { Children = existing.Children });
            return path is NodePath.Root or NodePath.System ? null : $"the node {imported.ShortPath} exists already";
        }

        if (NodePath.ParentOf(path) is not { } parentPath || tree.Find(parentPath) is not { } parent)
        {
            return $"the node {imported.ShortPath} has no parent";
        }

        tree.Put(path, imported.Node);
        tree.Put(parentPath, parent with { Children = parent.Children + 1 });
        return null;
    }

    /// <summary>The record of the newest import: three longs. It stays after the end, so that a repeated command learns that it has succeeded.</summary>
    private readonly record struct NodeCount(long Id, long Expected, long Loaded)
    {
        public ImportProgress ToProgress(TreeState state) => new(state.Import == 0 ? ImportStage.Complete : ImportStage.Loading, Loaded);

        public void Write(IModuleHost host, MvccStore.WriteTxn txn)
        {
            var writer = new JuteWriter(3 * sizeof(long));
            writer.WriteLong(Id);
            writer.WriteLong(Expected);
            writer.WriteLong(Loaded);
            host.Put(txn, TreeKeys.Import, writer.Written);
        }
    }
}
