using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.State;

namespace Kv.Actors.ZooKeeperTree;

/// <summary>Collects the changes of one zxid. Reads see them, but the store does not before <see cref="Commit"/>, so a failed multi changes nothing.</summary>
/// <remarks>Each touched key is written once, in the order in which the nodes were first used.</remarks>
/// <param name="host">The state machine, which writes each key as it does for an etcd put.</param>
internal sealed class TreeTxn(IModuleHost host, MvccStore.WriteTxn txn, TreeState state)
{
    /// <summary>A single write uses at most this many nodes. Only a multi needs an index.</summary>
    private const int FewSlots = 2;

    private readonly List<Slot> _slots = new(FewSlots);
    private Dictionary<string, Slot>? _index;
    private List<TreeEvent.NodeChanged>? _events;

    /// <summary>The zxid that the changes get.</summary>
    public long Zxid => txn.WriteRevision + state.ZxidOffset;

    /// <summary>The size of the ACLs that the operations have checked or created, which is their cost beyond the size of their request.</summary>
    public long AclBytes { get; set; }

    /// <exception cref="InvalidDataException">The node's record is damaged.</exception>
    public TreeNode? Find(string path) => SlotOf(path)?.Node;

    /// <summary>Sets the node at a valid path. It neither updates the parent nor emits an event.</summary>
    public void Put(string path, TreeNode node) => Change(path, node);

    /// <summary>Creates a node under a parent that exists.</summary>
    public void Create(string path, TreeNode node, string parentPath, TreeNode parent)
    {
        Change(path, node);
        Change(parentPath, parent with { Creations = unchecked(parent.Creations + 1), Children = parent.Children + 1, Pzxid = Zxid });
        Emit(EventType.Created, path, node);
        Emit(EventType.ChildrenChanged, parentPath, parent);
    }

    /// <summary>Deletes a node that exists and has no children.</summary>
    public void Delete(string path, TreeNode node)
    {
        var parentPath = NodePath.ParentOf(path);
        var parent = (parentPath is null ? null : Find(parentPath)) ?? throw new InvalidDataException($"the node {path} has no parent");
        Change(path, null);
        Change(parentPath!, parent with { Children = parent.Children - 1, Pzxid = Zxid });
        Emit(EventType.Deleted, path, node);
        Emit(EventType.ChildrenChanged, parentPath!, parent);
    }

    /// <summary>Adds an event, which is emitted if the changes are committed.</summary>
    public void Emit(EventType type, string path, TreeNode node)
    {
        if (host.IsObserved)
        {
            var change = new TreeEvent.NodeChanged(type, path, Zxid, node.Acl);
            var stored = node.Acl.Encoded.IsEmpty ? null : SlotOf(path)?.RecordWithAcl;
            (_events ??= []).Add(stored is null ? change : change.WithAclIn(stored));
        }
    }

    /// <summary>Writes the changes into the store's transaction and emits the events.</summary>
    public void Commit()
    {
        foreach (var slot in _slots)
        {
            if (slot.IsChanged)
            {
                Write(slot.Path, slot);
            }
        }

        _events?.ForEach(change => host.Emit(WithWrittenAcl(change)));
    }

    /// <summary>Lets the event of a new ACL refer to the record that was written with it. A multi may have left none.</summary>
    private TreeEvent.NodeChanged WithWrittenAcl(TreeEvent.NodeChanged change)
    {
        var slot = change.Acl.Encoded.IsEmpty ? null : SlotOf(change.Path);
        return slot is { Node: { } node } && node.Acl == change.Acl && txn.Get(slot.Key) is { } written ? change.WithAclIn(written) : change;
    }

    private void Write(string path, Slot slot)
    {
        var after = slot.Node;
        if (after is null)
        {
            host.Delete(txn, KeyRange.One(slot.Key));
        }
        else
        {
            host.Put(txn, slot.Key, after.ToRecord(), new LeaseId(after.EphemeralOwner));
        }

        if (after is { HasDataKey: true, Data.IsEmpty: false })
        {
            host.Put(txn, TreeKeys.Data(path), after.Data);
        }
        else if (slot.HadDataKey && after is not { HasDataKey: true })
        {
            host.Delete(txn, KeyRange.One(TreeKeys.Data(path)));
        }

        if (after is { IsSwept: true } && !slot.WasSwept)
        {
            host.Put(txn, TreeKeys.Sweep(path), default);
        }
        else if (slot.WasSwept && after is not { IsSwept: true })
        {
            host.Delete(txn, KeyRange.One(TreeKeys.Sweep(path)));
        }
    }

    private void Change(string path, TreeNode? node)
    {
        var slot = SlotOf(path) ?? throw new InvalidDataException($"{path} is not a path");
        slot.RecordWithAcl = node is null || node.Acl == slot.Node?.Acl ? slot.RecordWithAcl : null;
        (slot.Node, slot.IsChanged) = (node, true);
    }

    private Slot? SlotOf(string path)
    {
        if (_slots.Count > FewSlots)
        {
            _index ??= _slots.ToDictionary(static slot => slot.Path, StringComparer.Ordinal);
        }

        var found = _index?.GetValueOrDefault(path);
        for (var i = 0; _index is null && found is null && i < _slots.Count; i++)
        {
            found = _slots[i].Path == path ? _slots[i] : null;
        }

        if (found is null && path.Length > 0 && TreeKeys.Node(path) is { } key)
        {
            _slots.Add(found = new Slot(path, key, txn.Get(key)));
            _index?.Add(path, found);
        }

        return found;
    }

    /// <remarks>It keeps nothing of a deleted node's value, because a multi can delete more ACLs than fit into memory.</remarks>
    private sealed class Slot
    {
        public Slot(string path, byte[] key, KeyVersion? record)
        {
            (Path, Key, RecordWithAcl) = (path, key, record);
            Node = record is null ? null : TreeNode.Read(record);
            (HadDataKey, WasSwept) = (Node is { HasDataKey: true }, Node is { IsSwept: true });
        }

        public string Path { get; }

        public byte[] Key { get; }

        public bool HadDataKey { get; }

        public bool WasSwept { get; }

        /// <summary>The stored record, until the node gets another ACL.</summary>
        public KeyVersion? RecordWithAcl { get; set; }

        public TreeNode? Node { get; set; }

        public bool IsChanged { get; set; }
    }
}
