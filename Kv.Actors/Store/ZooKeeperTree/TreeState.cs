using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.State;
using Kv.Actors.ZooKeeperTree.Wire;

namespace Kv.Actors.ZooKeeperTree;

/// <summary>The record that exists once the tree does.</summary>
/// <remarks><code>
///  int format ("KZK1"); long zxid offset; long import
/// </code></remarks>
/// <param name="ZxidOffset">A zxid is the store's revision plus this offset. An import raises it above the imported zxids.</param>
/// <param name="Import">Identifies the import that is in progress; 0 for none. No session can be opened during an import.</param>
internal readonly record struct TreeState(long ZxidOffset, long Import)
{
    private const int Format = 0x4b5a4b31, RecordBytes = 20;

    /// <summary>Returns null if there is no tree.</summary>
    public static TreeState? Read(IKvReader store)
    {
        if (store.Get(TreeKeys.State) is not { ValueLength: RecordBytes } record)
        {
            return null;
        }

        var reader = new JuteReader(record.ReadValue());
        return reader.ReadInt() == Format ? new TreeState(reader.ReadLong(), reader.ReadLong()) : null;
    }

    /// <summary>Reads the record, or else creates a tree with the four built-in nodes.</summary>
    /// <returns>Null if there is no tree, and other keys are under its prefix.</returns>
    public static TreeState? ReadOrCreate(IModuleHost host, MvccStore.WriteTxn txn)
    {
        if (Read(txn) is { } state)
        {
            return state;
        }

        if (txn.Find(TreeKeys.All, static _ => true) is not null)
        {
            return null;
        }

        var tree = new TreeTxn(host, txn, default);
        tree.Put(NodePath.Root, new TreeNode { Children = 1 });
        tree.Put(NodePath.System, new TreeNode { Children = 2 });
        tree.Put(NodePath.Config, new TreeNode { Aversion = -1, Acl = Acl.Of([AclEntry.Open with { Permissions = Permissions.Read }]) });
        tree.Put(NodePath.Quota, new TreeNode());
        tree.Commit();
        default(TreeState).Write(host, txn);
        return default(TreeState);
    }

    public void Write(IModuleHost host, MvccStore.WriteTxn txn)
    {
        var writer = new JuteWriter(RecordBytes);
        writer.WriteInt(Format);
        writer.WriteLong(ZxidOffset);
        writer.WriteLong(Import);
        host.Put(txn, TreeKeys.State, writer.Written, LeaseId.None);
    }
}
