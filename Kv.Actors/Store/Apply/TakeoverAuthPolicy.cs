using Google.Protobuf.Collections;
using Kv.Actors.Auth;
using Kv.Actors.Protos.Authpb;

namespace Kv.Actors.Apply;

/// <summary>Decides what the users of another etcd may do here while this cluster follows it.</summary>
/// <remarks>
/// etcd 3.5 and later report their auth revision, and users are copied whenever it changes. An older etcd does not reveal when a permission is revoked. So
/// until the final copy, its roles are copied without permissions, and only administrators can read.
/// </remarks>
public static class TakeoverAuthPolicy
{
    /// <summary>Whether users and roles are to be copied again.</summary>
    /// <param name="ours">This cluster's users and roles.</param>
    /// <param name="revision">The other cluster's auth revision; null if it does not report it.</param>
    /// <param name="isLast">Whether this is the final copy, after which this cluster becomes the writer.</param>
    public static bool IsCopyDue(AuthState ours, ulong? revision, bool isLast)
    {
        ArgumentNullException.ThrowIfNull(ours);
        var hasPermissions = ours.Roles.Values.Any(static role => role.KeyPermission.Count > 0);
        if (revision is null)
        {
            return isLast ? ours.Users.Count > 0 : ours.IsEnabled && hasPermissions;   // it has permissions if an earlier final copy did not end the takeover
        }

        var areLeftOut = ours.IsEnabled && !hasPermissions && ours.Roles.Keys.Any(static name => name != AuthState.Root);
        return revision != ours.Revision || (isLast && areLeftOut);                        // the other cluster was upgraded in the meantime
    }

    /// <summary>Takes the permissions out of roles.</summary>
    internal static void RemovePermissions(RepeatedField<Role> roles)
    {
        foreach (var role in roles)
        {
            role.KeyPermission.Clear();
        }
    }
}
