using Kv.Actors.Adapters.ZooKeeper.Wire;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Internal;
using Kv.Actors.State;

namespace Kv.Actors.Adapters.ZooKeeper.Tree;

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
        var (id, lastZxid, nodes, neededQuota) = (entry.ReadLong(), entry.ReadLong(), entry.ReadLong(), entry.ReadLong());
        var early = TreeModule.InTxn<object?>(host, txn =>
            Find(txn, id) is var (state, count) ? count.ToProgress(state)
            : (id == 0 || lastZxid is < 0 or > MaxZxid ? "the import's id or last zxid is out of range" : ProblemOf(host, txn, neededQuota)) is { } problem
                ? new ImportRefusal(problem)
            : TreeState.ReadOrCreate(host, txn) is null ? new ImportRefusal($"other keys are under {TreeKeys.Prefix}: move or delete them")
            : null);
        return early ?? TreeModule.InTxn(host, txn =>
        {
            var state = new TreeState(Math.Max(TreeState.Read(txn).GetValueOrDefault().ZxidOffset, lastZxid - txn.CurrentRevision), id);
            state.Write(host, txn);
            return new NodeCount(id, nodes, Loaded: 0).Write(host, txn).ToProgress(state);
        });
    }

    public static object Add(IModuleHost host, MvccStore.WriteTxn txn, JuteReader entry)
    {
        if (Find(txn, entry.ReadLong()) is not var (state, count))
        {
            return _abandoned;
        }

        if (state.Import == 0 || entry.ReadLong() != count.Loaded)
        {
            return count.ToProgress(state);
        }

        if (host.HasNoSpace)
        {
            return new ImportRefusal("the NOSPACE alarm is raised: raise --quota-backend-bytes, disarm the alarm, and run the import again");
        }

        var tree = new TreeTxn(host, txn, state);
        for (; !entry.IsAtEnd; count = count with { Loaded = count.Loaded + 1 })
        {
            if ((count.Loaded < count.Expected ? Add(tree, ImportedNode.Read(ref entry)) : "there are more nodes than announced") is { } problem)
            {
                return new ImportRefusal(problem);
            }
        }

        tree.Commit();
        return count.Write(host, txn).ToProgress(state);
    }

    public static object Finish(IModuleHost host, MvccStore.WriteTxn txn, JuteReader entry)
    {
        if (Find(txn, entry.ReadLong()) is not var (state, count))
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

    /// <summary>Returns null unless the newest import, finished or not, has this id.</summary>
    private static (TreeState State, NodeCount Count)? Find(MvccStore.WriteTxn txn, long id)
    {
        if (TreeState.Read(txn) is not { } state || txn.Get(TreeKeys.Import) is not { } record)
        {
            return null;
        }

        var reader = new JuteReader(record.ReadValue());
        return reader.ReadLong() == id ? (state, new NodeCount(id, reader.ReadLong(), reader.ReadLong())) : null;
    }

    private static string? ProblemOf(IModuleHost host, MvccStore.WriteTxn txn, long neededQuota) =>
        TreeState.Read(txn) is { Import: not 0 } ? "an import of other files is unfinished: complete it, or use --abandon"
        : txn.Find(TreeKeys.Nodes, static node => !NodePath.IsBuiltIn(TreeKeys.PathOfNode(node.Key))) is not null
            ? $"the cluster's ZooKeeper tree is not empty. To delete it, run: etcdctl del --prefix {TreeKeys.Prefix}"
        : txn.Find(TreeKeys.Sessions, static _ => true) is not null
            ? "the cluster has ZooKeeper sessions: stop their clients, and wait until the sessions have expired"
        : neededQuota > 0 ? $"the nodes do not fit into the quota: raise --quota-backend-bytes well above {neededQuota}"
        : host.HasNoSpace ? "the NOSPACE alarm is raised: free space and disarm it"
        : null;

    /// <returns>Null, or why the node is refused.</returns>
    private static string? Add(TreeTxn tree, ImportedNode imported)
    {
        if (imported.Problem is { } problem)
        {
            return problem;
        }

        var (path, existing) = (imported.Path, tree.Find(imported.Path));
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

        public NodeCount Write(IModuleHost host, MvccStore.WriteTxn txn)
        {
            var writer = new JuteWriter(3 * sizeof(long));
            writer.WriteLong(Id);
            writer.WriteLong(Expected);
            writer.WriteLong(Loaded);
            host.Put(txn, TreeKeys.Import, writer.Written);
            return this;
        }
    }
}
