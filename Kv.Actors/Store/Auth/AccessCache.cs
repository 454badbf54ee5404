using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Kv.Actors.Model;
using Kv.Actors.Protos.Authpb;

namespace Kv.Actors.Auth;

/// <summary>The merged permissions of the users of one <see cref="AuthState"/>, computed at a user's first request. Thread-safe.</summary>
/// <remarks>A role's ranges exist once, for all its users and in all states that have the role unchanged. The users' own part is bounded.</remarks>
internal sealed class AccessCache
{
    /// <summary>The cache is emptied at this number of users and grants of roles, each of which takes at most about 150 bytes.</summary>
    internal const int MaxWeight = 30_000;

    private static readonly ConditionalWeakTable<Role, KeyAccess> _ofRole = [];

    private readonly ConcurrentDictionary<string, KeyAccess> _ofUser = new(concurrencyLevel: 1, capacity: 7, StringComparer.Ordinal);
    private int _weight;

    /// <summary>Returns the access of a user that was added; null for another.</summary>
    public KeyAccess? Find(string user) => _ofUser.TryGetValue(user, out var access) ? access : null;

    /// <summary>Computes the access of a user, and keeps it.</summary>
    public KeyAccess Add(AuthUser user, ImmutableSortedDictionary<string, Role> roles)
    {
        var granted = user.Roles.Select(name => roles.GetValueOrDefault(name)).OfType<Role>();
        var access = user.IsAdmin ? KeyAccess.All : KeyAccess.OfAll([.. granted.Select(static role => _ofRole.GetValue(role, Merge))]);
        if (Interlocked.Add(ref _weight, 1 + user.Roles.Length) > MaxWeight)
        {
            _ofUser.Clear();
            Volatile.Write(ref _weight, 0);
        }

        return _ofUser[user.Name] = access;
    }

    private static KeyAccess Merge(Role role)
    {
        var known = role.KeyPermission.Where(static permission => Enum.IsDefined(permission.PermType));
        var ranges = known.Select(static permission => (permission.PermType, Range: PermissionRecords.RangeOf(permission))).ToList();
        return new KeyAccess(Except(Permission.Types.Type.Write), Except(Permission.Types.Type.Read));

        // READWRITE counts as both.
        KeyRanges Except(Permission.Types.Type other) => KeyRanges.Union(ranges.Where(one => one.PermType != other).Select(static one => one.Range));
    }
}
