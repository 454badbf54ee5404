using Kv.Actors.Auth;
using Kv.Actors.Protos.Authpb;
using Kv.Actors.State;

namespace Kv.Simulation.Checkers;

/// <summary>A plain model of which user may read which key at each revision. No response may hold a key that its user could not read then.</summary>
/// <remarks>
/// It knows the permissions that members published, by auth revision, and searches the user's permissions again for each key, without merging or
/// caching. Several changes may be applied between two publications. Unpublished permissions are unknown, so any key returned under them is accepted.
/// <code>
///  auth revision   7          8            9            published with store revisions 20..31, 33..40, 44..
///  in force at     ..33       31..44       40..         a change of permissions lies somewhere between two roots
/// </code>
/// </remarks>
internal sealed class PermissionChecker
{
    private readonly SortedDictionary<ulong, (AuthState State, long First, long Last)> _published = [];

    private string? _wrong;

    /// <summary>Number of times that a key was shown to a user.</summary>
    public int Checked { get; private set; }

    /// <summary>Records that a member has published a root.</summary>
    /// <exception cref="ViolationException">A user was shown a key without permission.</exception>
    public void Look(StoreRoot root)
    {
        if (_wrong is not null)
        {
            throw new ViolationException(_wrong);
        }

        var revision = root.Kv.CurrentRevision;
        var state = (2 * root.Auth.Revision) + (root.Auth.IsEnabled ? 1UL : 0);      // enabling auth does not change its revision
        _published[state] = _published.TryGetValue(state, out var seen)
            ? (root.Auth, Math.Min(seen.First, revision), Math.Max(seen.Last, revision))
            : (root.Auth, revision, revision);
    }

    /// <summary>
    /// Records that a user was shown a key: by a response at its revision, or by a watch at or after the event's revision. The next
    /// <see cref="Look"/> throws any violation.
    /// </summary>
    public void Shown(string user, string key, long revision, bool orLater)
    {
        Checked++;
        var at = _published.ToList();
        for (var i = 0; i < at.Count; i++)
        {
            var (auth, (state, first, last)) = at[i];
            var from = i == 0 ? 0 : at[i - 1].Value.Last;
            var to = i == at.Count - 1 ? long.MaxValue : Math.Max(last, at[i + 1].Value.First);
            var isGapBefore = i > 0 && at[i - 1].Key + 2 < auth;
            if (revision <= to && (orLater || revision >= from) && ((isGapBefore && revision <= first) || MayRead(state, user, key)))
            {
                return;
            }
        }

        _wrong ??= $"{user} was shown {key} at revision {revision}, which it could not read {(orLater ? "then or later" : "then")}";
    }

    private static bool MayRead(AuthState state, string user, string key) => !state.IsEnabled || (state.Users.TryGetValue(user, out var found)
        && found.Roles.Any(role =>
            role == AuthState.Root || (state.Roles.TryGetValue(role, out var held) && held.KeyPermission.Any(permission => Allows(permission, key)))));

    private static bool Allows(Permission permission, string key)
    {
        var (from, end) = (permission.Key.ToStringUtf8(), permission.RangeEnd.ToStringUtf8());
        return permission.PermType != Permission.Types.Type.Write
            && (end.Length == 0 ? key == from : string.CompareOrdinal(from, key) <= 0 && string.CompareOrdinal(key, end) < 0);
    }
}
