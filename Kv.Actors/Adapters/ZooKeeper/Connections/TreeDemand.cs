using System.Text;
using Kv.Actors.Adapters.ZooKeeper.Authentication;
using Kv.Actors.State;
using Kv.Actors.Tenants.Admission;
using Kv.Actors.Tenants.Records;
using Kv.Actors.ZooKeeperTree;
using Kv.Actors.ZooKeeperTree.Wire;

namespace Kv.Actors.Adapters.ZooKeeper.Connections;

/// <summary>Checks the paths of a write request, and finds what it adds to the quotas. ACLs are checked later, when a request is applied.</summary>
/// <remarks>
/// Most trees have open ACLs, so subtrees are also a permission: a tenant's user writes only in its own. Otherwise a client without its chroot would
/// write past its quota.
/// </remarks>
/// <param name="Growth">For the request gate.</param>
/// <param name="Refusal">The result, without a zxid, if the request is prohibited or the gate refuses it.</param>
internal sealed record TreeDemand(List<Growth> Growth, WriteResult Refusal)
{
    /// <summary>The approximate size of a node's record without its path and data.</summary>
    private const int NodeBytes = 150;

    private const int MaxParentBytes = 256;

    private const string QuotaFolder = NodePath.Quota + "/";

    private static readonly byte[] _quotaFolder = Encoding.UTF8.GetBytes(QuotaFolder);

    /// <summary>Whether the request is refused for one of its paths.</summary>
    public bool IsProhibited => Refusal.Error != ZooError.QuotaExceeded;

    /// <summary>Returns null for a request that need not be parsed, because no rule can apply to it.</summary>
    public static TreeDemand? Of(StoreRoot root, ClientRequest request, TreeAccess access)
    {
        if (root.Tenants.IsEmpty && request.Frame.AsSpan().IndexOf(_quotaFolder) < 0)
        {
            return null;
        }

        var operations = request.ReadOperations();
        var sender = root.Tenants.OfUser(access.User);
        List<Growth> growth = [];
        var firstGrowing = -1;
        foreach (var (index, operation) in operations.Index())
        {
            var path = operation.IsSequential ? operation.Path + "0" : operation.Path;
            if (!access.Allows(path))
            {
                return new TreeDemand([], Refused(ZooError.NoAuth, index));
            }

            if (operation.Type == OpCode.Check || TreeKeys.Node(path) is not { } key)
            {
                continue;
            }

            var owner = root.Tenants.OfKey(key);

            // Recipes create their parents again and again, and expect NodeExists.
            if (WriteOperation.IsCreate(request.Type) && !operation.IsSequential && root.Kv.Get(key) is not null && IsOwnOrParent(sender, owner, path))
            {
                continue;
            }

            if (Prohibition(operation, path, sender, owner) is var error and not ZooError.None)
            {
                return new TreeDemand([], Refused(error, index));
            }

            if (operation.Type != OpCode.Delete)
            {
                firstGrowing = firstGrowing < 0 ? index : firstGrowing;
                growth.Add(new Growth(owner, NodeBytes + key.Length + operation.Data.GetValueOrDefault().Length));
            }
        }

        return new TreeDemand(growth, Refused(ZooError.QuotaExceeded, firstGrowing));

        WriteResult Refused(ZooError error, int index) => new(request.Xid, request.Type, operations, error, index, Zxid: 0, Revision: 0);
    }

    private static ZooError Prohibition(WriteOperation operation, string path, Tenant? sender, Tenant? owner)
    {
        if (operation.Type != OpCode.Delete && path.StartsWith(QuotaFolder, StringComparison.Ordinal))
        {
            return ZooError.Unimplemented;                     // setquota writes these nodes, and nothing would enforce them
        }

        if (sender is null || owner?.Id == sender.Id)
        {
            return ZooError.None;
        }

        // Other tenants may need the same parent, and it is in no quota.
        var isPlain = operation is { Mode: 0 or WriteOperation.ContainerMode, Data: null or { Length: <= MaxParentBytes } };
        var createsOpenParent = WriteOperation.IsCreate(operation.Type) && isPlain && operation.Acl.Contains(AclEntry.Open);
        return createsOpenParent && IsOwnOrParent(sender, owner, path) ? ZooError.None : ZooError.NoAuth;
    }

    private static bool IsOwnOrParent(Tenant? sender, Tenant? owner, string path) =>
        sender is null || owner?.Id == sender.Id || path == NodePath.Root || sender.Subtrees.Any(subtree => TenantKeys.IsInSubtree(subtree, path));
}
