using System.Text.Json;
using Kv.Actors.Auth;
using Kv.Actors.State;
using Kv.Actors.Tenants.Records;
using Kv.Actors.ZooKeeperTree;

namespace Kv.Actors.Tenants.Definitions;

/// <summary>Validates the edits of tenants before they are proposed.</summary>
internal static class TenantRules
{
    public const int MaxTenants = 2000, MaxNameLength = 63, MaxPrefixes = 64, MaxPrefixLength = 256, MaxUsers = 1000;
    public const long MaxHistorySeconds = 366 * 24 * 3600;

    /// <summary>Returns why an edit is refused in a state; null if it is valid.</summary>
    public static string? FindProblem(StoreRoot root, TenantEdit edit)
    {
        if (edit.Action is not (TenantEdit.Add or TenantEdit.Set or TenantEdit.Remove))
        {
            return "the action must be add, set or remove";
        }

        if (!IsName(edit.Name))
        {
            return $"a tenant's name has 1 to {MaxNameLength} ASCII letters, digits, dots, hyphens and underscores, and begins with a letter or digit";
        }

        var known = root.Tenants.Find(edit.Name);
        if (known is null && edit.Action != TenantEdit.Add)
        {
            return $"there is no tenant {edit.Name}";
        }

        if (edit.Action == TenantEdit.Remove)
        {
            return null;
        }

        var tenant = edit.ApplyTo(root.Tenants);
        if (known is not null && edit.Action == TenantEdit.Add && !AreSame(known, tenant))
        {
            return $"the tenant {edit.Name} exists with another definition: change it with 'kvactors tenant set'";
        }

        return LimitProblems(tenant)
            .Concat(known is null ? CreationProblems(root, tenant) : [])
            .Concat(tenant.Prefixes.Select(prefix => PrefixProblem(root.Tenants, tenant, prefix)))
            .Concat(tenant.Subtrees.Select(subtree => SubtreeProblem(root.Tenants, tenant, subtree)))
            .Concat(tenant.Users.Select(user => UserProblem(root, tenant, user)))
            .FirstOrDefault(static problem => problem is not null);
    }

    private static bool IsName(string name) => name.Length is > 0 and <= MaxNameLength
        && char.IsAsciiLetterOrDigit(name[0])
        && name.All(static letter => char.IsAsciiLetterOrDigit(letter) || letter is '.' or '-' or '_');

    private static bool AreSame(Tenant one, Tenant other) =>
        JsonSerializer.Serialize(one, TenantJson.Default.Tenant) == JsonSerializer.Serialize(other, TenantJson.Default.Tenant);

    private static bool Overlap(string one, string other) => one.StartsWith(other, StringComparison.Ordinal) || other.StartsWith(one, StringComparison.Ordinal);

    private static IEnumerable<string> LimitProblems(Tenant tenant)
    {
        if (tenant.Prefixes.Count + tenant.Subtrees.Count is 0 or > MaxPrefixes)
        {
            yield return $"a tenant needs 1 to {MaxPrefixes} prefixes and subtrees (--prefix, --subtree)";
        }

        if (tenant.Prefixes.Concat(tenant.Subtrees).Any(static text => text.Length is 0 or > MaxPrefixLength))
        {
            yield return $"a prefix or subtree must have 1 to {MaxPrefixLength} characters";
        }

        if (tenant.Users.Count > MaxUsers)
        {
            yield return $"a tenant can have at most {MaxUsers} users";
        }

        if (tenant.QuotaBytes < 0)
        {
            yield return "the quota must not be negative";
        }

        if (tenant.HistorySeconds is < 0 or > MaxHistorySeconds)
        {
            yield return "the history must be between a second and 366 days";
        }
    }

    private static IEnumerable<string> CreationProblems(StoreRoot root, Tenant tenant)
    {
        if (root.Tenants.All.Length >= MaxTenants)
        {
            yield return $"a cluster can have at most {MaxTenants} tenants";
        }

        if (root.Auth.Roles.ContainsKey(tenant.RoleName))
        {
            yield return $"the role {tenant.RoleName} exists already: delete it, or choose another name";
        }
    }

    private static string? PrefixProblem(TenantSet tenants, Tenant tenant, string prefix)
    {
        if (Overlap(prefix, TenantKeys.TreeRoot))
        {
            return $"the prefix \"{prefix}\" covers keys of ZooKeeper's tree: name a part of the tree with --subtree /PATH";
        }

        if (Overlap(prefix, TenantKeys.ConsulRoot) && !TenantKeys.ConsulFolders.Any(folder => prefix.StartsWith(folder, StringComparison.Ordinal)))
        {
            return $"the prefix \"{prefix}\" covers records that all of Consul's clients share: choose one under {string.Join(", ", TenantKeys.ConsulFolders)}";
        }

        var isInCatalog = prefix.StartsWith(TenantKeys.ConsulRoot, StringComparison.Ordinal) && !prefix.StartsWith("consul/kv/", StringComparison.Ordinal);
        if (isInCatalog && prefix.Any(char.IsUpper))
        {
            return $"the prefix \"{prefix}\" matches nothing: the names of services and nodes are stored in lower case";
        }

        var rest = tenant with { Prefixes = [.. tenant.Prefixes.Where(other => other != prefix)] };
        return tenants.Others(tenant).Append(rest)
            .SelectMany(
                owner => owner.Prefixes.Where(other => Overlap(prefix, other)),
                (owner, other) => $"the prefix \"{prefix}\" overlaps \"{other}\" of tenant {owner.Name}")
            .FirstOrDefault();
    }

    private static string? SubtreeProblem(TenantSet tenants, Tenant tenant, string subtree)
    {
        if (!NodePath.IsValid(subtree) || subtree == NodePath.Root || TenantKeys.IsInSubtree(subtree, NodePath.System))
        {
            return $"the subtree \"{subtree}\" must be a path such as /shop, without a slash at its end, and outside {NodePath.System}";
        }

        var rest = tenant with { Subtrees = [.. tenant.Subtrees.Where(other => other != subtree)] };
        return tenants.Others(tenant).Append(rest)
            .SelectMany(
                owner => owner.Subtrees.Where(other => TenantKeys.IsInSubtree(subtree, other) || TenantKeys.IsInSubtree(other, subtree)),
                (owner, other) => $"the subtree {subtree} overlaps {other} of tenant {owner.Name}")
            .FirstOrDefault();
    }

    private static string? UserProblem(StoreRoot root, Tenant tenant, string user)
    {
        if (user == AuthState.Root)
        {
            return "root cannot belong to a tenant";
        }

        if (!root.Auth.Users.ContainsKey(user))
        {
            return $"there is no user \"{user}\": create it with 'etcdctl user add'";
        }

        return root.Tenants.OfUser(user) is { } other && other.Id != tenant.Id ? $"the user \"{user}\" belongs to tenant {other.Name}" : null;
    }
}
