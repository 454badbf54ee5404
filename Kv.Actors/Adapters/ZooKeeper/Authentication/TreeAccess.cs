using Kv.Actors.Auth;
using Kv.Actors.State;
using Kv.Actors.Tenants.Records;
using Kv.Actors.ZooKeeperTree;

namespace Kv.Actors.Adapters.ZooKeeper.Authentication;

/// <summary>The permissions of a connection in one state of the users and tenants. ACLs apply in addition. Immutable.</summary>
/// <remarks><code>
///  auth   client                       may use
///  off    any                          the whole tree; with kv.zookeeper.require-authentication only after a login
///  on     root, or the super digest    the whole tree
///  on     another user                 all but the subtrees of the tenants whose role it lacks
///  on     no user, or a deleted one    nothing
/// </code></remarks>
internal sealed class TreeAccess
{
    private readonly AuthState _auth;
    private readonly TenantSet _tenants;

    /// <summary>The user to whom subtrees may be closed; null if none is.</summary>
    private readonly Principal? _restricted;

    /// <param name="certificateName">The common name of the client's certificate; null unless certificates identify users.</param>
    /// <param name="requiresLogin">Whether a client must authenticate even while auth is off.</param>
    public TreeAccess(StoreRoot root, ClientCredentials credentials, string? certificateName, bool requiresLogin)
    {
        (_auth, _tenants) = (root.Auth, root.Tenants);
        string?[] names = [credentials.SaslName, certificateName];
        User = names.OfType<string>().FirstOrDefault(_auth.Users.ContainsKey) ?? "";
        if (!_auth.IsEnabled)
        {
            MayUseTree = credentials.IsVerified || !requiresLogin;
            return;
        }

        var isSuper = credentials.Identities.IsSuper;
        var principal = Principal.Of(root, User).Value;
        MayUseTree = isSuper || principal is not null;
        _restricted = isSuper || _tenants.IsEmpty ? null : principal;
    }

    /// <summary>The client's SASL name, or else the common name of its certificate, if that is one of etcd's users; otherwise empty.</summary>
    public string User { get; }

    /// <summary>Whether the client has authenticated, or need not.</summary>
    public bool MayUseTree { get; }

    /// <summary>Whether a state has the same users and tenants.</summary>
    public bool IsOf(StoreRoot root) => ReferenceEquals(root.Auth, _auth) && ReferenceEquals(root.Tenants, _tenants);

    /// <summary>Whether the client may read, change or learn of a node, which need not exist.</summary>
    public bool Allows(string path) => _restricted is null ? MayUseTree : OwnerOf(path) is not { } owner || _restricted.MayEnter(owner);

    /// <summary>Returns the subtrees below a node that are closed to the client. O(subtrees), unless the node is in one.</summary>
    public IReadOnlyCollection<string> ClosedBelow(string path)
    {
        if (_restricted is null || OwnerOf(path) is not null)
        {
            return [];
        }

        var parent = path.TrimEnd('/');
        var closed =
            from tenant in _tenants.All
            from subtree in tenant.Subtrees
            where TenantKeys.IsInSubtree(subtree, parent) && !_restricted.MayEnter(tenant)
            select subtree;
        return closed.ToHashSet(StringComparer.Ordinal);
    }

    private Tenant? OwnerOf(string path) => TreeKeys.Node(path) is { } key ? _tenants.OfKey(key) : null;
}
