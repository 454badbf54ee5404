using System.Collections.Concurrent;
using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.State;
using Kv.Actors.Tenants.Records;

namespace Kv.Actors.Tenants.Definitions;

/// <summary>Finds the tenants whose users have lost their keys, or can write those of others. Thread-safe.</summary>
internal sealed class TenantAccess(AuthState auth, TenantSet tenants)
{
    private readonly Dictionary<int, KeyRange[]> _ranges =
        tenants.All.ToDictionary(static tenant => tenant.Id, static tenant => tenant.Prefixes.Select(KeyRange.Prefix).ToArray());

    private readonly ConcurrentDictionary<int, string?> _widerUsers = new();

    /// <summary>Whether a state has the same users, roles and definitions.</summary>
    public bool IsOf(StoreRoot root) => ReferenceEquals(root.Auth, auth) && root.Tenants.Version == tenants.Version;

    public string? WhyLockedOut(Tenant tenant)
    {
        var user = auth.IsEnabled ? tenant.Users.FirstOrDefault(user => !CanUseAll(user, _ranges[tenant.Id]) || LacksSubtrees(user, tenant)) : null;
        return user is null ? null : $"its user \"{user}\" lacks permissions of the role {tenant.RoleName}";
    }

    /// <remarks>A tenant without users is only a quota, and has no isolation to lose.</remarks>
    public string? WhyNotIsolated(Tenant tenant)
    {
        if (!auth.IsEnabled)
        {
            return tenant.Users.Count > 0 ? "authentication is off" : null;
        }

        var user = _widerUsers.GetOrAdd(tenant.Id, _ => tenant.Users.FirstOrDefault(user => CanWriteOthers(tenant, user)));
        return user is null ? null : $"its user \"{user}\" can write the keys of other tenants";
    }

    private KeyAccess AccessOf(string user) => auth.FindAccess(user, out var access) == KvError.None ? access : KeyAccess.None;

    private bool LacksSubtrees(string user, Tenant tenant) =>
        tenant.Subtrees.Count > 0 && auth.Users.GetValueOrDefault(user) is { IsAdmin: false } known && !known.Has(tenant.RoleName);

    private bool CanUseAll(string user, KeyRange[] ranges)
    {
        var access = AccessOf(user);
        return Array.TrueForAll(ranges, range => access.CanRead(range.Key, range.End) && access.CanWrite(range.Key, range.End));
    }

    /// <summary>Only a whole prefix counts, because tenants may share some keys on purpose.</summary>
    private bool CanWriteOthers(Tenant tenant, string user)
    {
        var access = AccessOf(user);
        var foreign = _ranges.Where(other => other.Key != tenant.Id).SelectMany(static other => other.Value);
        return foreign.Any(range => access.CanWrite(range.Key, range.End));
    }
}
