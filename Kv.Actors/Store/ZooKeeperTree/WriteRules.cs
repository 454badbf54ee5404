using System.Globalization;
using Kv.Actors.ZooKeeperTree.Wire;

namespace Kv.Actors.ZooKeeperTree;

/// <summary>Executes the write operations of one connection. The checks are in ZooKeeper's order, which decides the error when several fail.</summary>
/// <param name="Session">The owner of new ephemeral nodes.</param>
/// <param name="Caller">The connection's ids.</param>
/// <param name="Time">Unix time in milliseconds on the proposing member.</param>
/// <param name="HasNoSpace">Whether only deletions and checks are allowed.</param>
internal readonly record struct WriteRules(long Session, Identities Caller, long Time, bool HasNoSpace)
{
    /// <summary>The longest TTL in milliseconds.</summary>
    public const long MaxTtl = (1L << 40) - 1;

    /// <summary>Limit of <see cref="TreeTxn.AclBytes"/> for a multi, which keeps a small request from stalling every member.</summary>
    public const int MaxAclBytes = 16 << 20;

    /// <summary>Executes an operation and sets its result. After an error, the transaction must be discarded.</summary>
    public ZooError Execute(TreeTxn tree, WriteOperation operation)
    {
        var error = operation.Type switch
        {
            OpCode.Delete => Delete(tree, operation),
            OpCode.SetData => SetData(tree, operation),
            OpCode.SetAcl => SetAcl(tree, operation),
            OpCode.Check => Check(tree, operation),
            _ => Create(tree, operation),
        };
        if (operation.Result is { Acl.Encoded.Length: > 0 and var aclBytes } result)
        {
            tree.AclBytes += aclBytes;
            operation.Result = result with { Acl = default };  // the response has no ACL, and one entry has many results
        }

        if (error != ZooError.None)
        {
            return error;
        }

        if (HasNoSpace && operation.Type is not (OpCode.Delete or OpCode.Check))
        {
            return ZooError.QuotaExceeded;
        }

        return tree.AclBytes > MaxAclBytes ? ZooError.BadArguments : ZooError.None;
    }

    private static bool Matches(int expected, int version) => expected == -1 || expected == version;

    /// <summary>Returns null for an invalid mode or TTL.</summary>
    private static NodeKind? KindOf(WriteOperation create) => create switch
    {
        { Mode: < 0 or > WriteOperation.SequentialTtlMode } => null,
        { Mode: WriteOperation.TtlMode or WriteOperation.SequentialTtlMode } => create.Ttl is > 0 and <= MaxTtl ? NodeKind.Ttl : null,
        { Type: OpCode.CreateTtl } => null,
        { Type: OpCode.CreateContainer } => NodeKind.Container,
        { Mode: 1 or 3 } => NodeKind.Ephemeral,
        _ => NodeKind.Persistent,
    };

    private ZooError Create(TreeTxn tree, WriteOperation create)
    {
        if (KindOf(create) is not { } kind || NodePath.ParentOf(create.Path) is not { } parentPath)
        {
            return ZooError.BadArguments;
        }

        if (Acl.Resolve(create.Acl, Caller) is not { } acl)
        {
            return ZooError.InvalidAcl;
        }

        if (Find(tree, parentPath, Permissions.Create, out var error) is not { } parent)
        {
            return error;
        }

        var sequenceFormat = parent.Creations < 0 ? "D9" : "D10";
        var path = create.IsSequential ? create.Path + parent.Creations.ToString(sequenceFormat, CultureInfo.InvariantCulture) : create.Path;
        if (!NodePath.IsValid(path))
        {
            return ZooError.BadArguments;
        }

        if (tree.Find(path) is not null)
        {
            return ZooError.NodeExists;
        }

        if (parent.Kind == NodeKind.Ephemeral)
        {
            return ZooError.NoChildrenForEphemerals;
        }

        create.Path = path;
        create.Result = new TreeNode
        {
            Kind = kind,
            OwnerOrTtl = kind switch { NodeKind.Ephemeral => Session, NodeKind.Ttl => create.Ttl, _ => 0 },
            Czxid = tree.Zxid,
            Mzxid = tree.Zxid,
            Pzxid = tree.Zxid,
            Ctime = Time,
            Mtime = Time,
            Acl = acl,
            Data = create.Data.GetValueOrDefault(),
            DataLength = create.Data?.Length ?? TreeNode.NullData,
        };
        tree.Create(path, create.Result, parentPath, parent);
        return ZooError.None;
    }

    private ZooError Delete(TreeTxn tree, WriteOperation delete)
    {
        if (NodePath.ParentOf(delete.Path) is not { } parentPath || NodePath.IsBuiltIn(delete.Path))
        {
            return ZooError.BadArguments;
        }

        if (Find(tree, parentPath, Permissions.Delete, out var error) is null)
        {
            return error;
        }

        switch (tree.Find(delete.Path))
        {
            case null:
                return ZooError.NoNode;
            case var node when !Matches(delete.Version, node.Version):
                return ZooError.BadVersion;
            case { Children: > 0 }:
                return ZooError.NotEmpty;
            case var node:
                tree.Delete(delete.Path, node);
                return ZooError.None;
        }
    }

    private ZooError SetData(TreeTxn tree, WriteOperation set)
    {
        if (FindVersion(tree, set, Permissions.Write, out var error) is { } node)
        {
            set.Result = node with
            {
                Version = unchecked(node.Version + 1),
                Mzxid = tree.Zxid,
                Mtime = Time,
                Data = set.Data.GetValueOrDefault(),
                DataLength = set.Data?.Length ?? TreeNode.NullData,
            };
            tree.Put(set.Path, set.Result);
            tree.Emit(EventType.DataChanged, set.Path, node);
        }

        return error;
    }

    private ZooError Check(TreeTxn tree, WriteOperation check)
    {
        FindVersion(tree, check, Permissions.Read, out var error);
        return error;
    }

    private ZooError SetAcl(TreeTxn tree, WriteOperation set)
    {
        if (!NodePath.IsValid(set.Path))
        {
            return ZooError.BadArguments;
        }

        if (Acl.Resolve(set.Acl, Caller) is not { } acl)
        {
            return ZooError.InvalidAcl;
        }

        if (Find(tree, set.Path, Permissions.Admin, out var error) is not { } node)
        {
            return error;
        }

        if (!Matches(set.Version, node.Aversion))
        {
            return ZooError.BadVersion;
        }

        set.Result = node with { Acl = acl, Aversion = unchecked(node.Aversion + 1) };
        tree.Put(set.Path, set.Result);
        return ZooError.None;
    }

    /// <summary>Finds an operation's node, and checks its path, the caller's permission and the expected version.</summary>
    private TreeNode? FindVersion(TreeTxn tree, WriteOperation operation, Permissions needed, out ZooError error)
    {
        error = ZooError.BadArguments;
        var node = NodePath.IsValid(operation.Path) ? Find(tree, operation.Path, needed, out error) : null;
        error = node is null || Matches(operation.Version, node.Version) ? error : ZooError.BadVersion;
        return error == ZooError.None ? node : null;
    }

    private TreeNode? Find(TreeTxn tree, string path, Permissions needed, out ZooError error)
    {
        var node = tree.Find(path);
        tree.AclBytes += node?.Acl.Encoded.Length ?? 0;
        error = node switch
        {
            null => ZooError.NoNode,
            _ when node.Acl.Allows(Caller, needed) => ZooError.None,
            _ => ZooError.NoAuth,
        };
        return error == ZooError.None ? node : null;
    }
}
