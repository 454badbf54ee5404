using Kv.Actors.Auth;
using Kv.Actors.Model;

namespace Kv.Actors.Watch;

/// <summary>Checks whether a watcher's user may read its keys.</summary>
public static class WatchAccess
{
    /// <summary>Reason for refusing or ending a watcher whose user may not read its keys; clients recognise it by this text, code included.</summary>
    public const string DeniedReason = "rpc error: code = PermissionDenied desc = etcdserver: permission denied";

    /// <summary>Reason for refusing a client without credentials while auth is enabled.</summary>
    public const string AnonymousReason = "rpc error: code = InvalidArgument desc = etcdserver: user name is empty";

    /// <summary>Reason for ending a watcher at the logout of its token.</summary>
    internal const string LoggedOutReason = "rpc error: code = Unauthenticated desc = etcdserver: invalid auth token";

    /// <summary>Returns the reason for refusing a watcher; null if its user may read its keys.</summary>
    public static string? Denial(WatchSpec spec, AuthState auth)
    {
        ArgumentNullException.ThrowIfNull(spec);
        ArgumentNullException.ThrowIfNull(auth);
        if (!auth.IsEnabled)
        {
            return null;
        }

        if (spec.User.Length == 0)
        {
            return AnonymousReason;
        }

        if (auth.HasLoggedOut(new AuthCaller(spec.User, auth.Revision) { Login = spec.Login }))
        {
            return LoggedOutReason;
        }

        return auth.FindAccess(spec.User, out var access) == KvError.None && access.CanRead(spec.Range.Key, spec.Range.End) ? null : DeniedReason;
    }
}
