using System.Collections.Immutable;
using Google.Protobuf;
using Kv.Actors.Model;
using Kv.Actors.Protos.Authpb;

namespace Kv.Actors.Auth;

/// <summary>Users, roles, and whether auth is enabled: the part of the replicated state that decides what a user may do. Immutable.</summary>
/// <remarks>
/// Permissions are checked in the state that serves the request: for a read, the published root that it reads; for a write, the state at its position in the
/// log. So nothing can change between the check and the operation.
/// </remarks>
public sealed class AuthState
{
    /// <summary>Name of the user that must exist before auth is enabled, and of the role that may do everything.</summary>
    public const string Root = "root";

    /// <summary>The state of a new store: no users, auth disabled.</summary>
    public static readonly AuthState Empty = new(
        false, 1, ImmutableSortedDictionary.Create<string, AuthUser>(StringComparer.Ordinal),
        ImmutableSortedDictionary.Create<string, Role>(StringComparer.Ordinal));

    private readonly AccessCache _access = new();

    private AuthState(bool isEnabled, ulong revision, ImmutableSortedDictionary<string, AuthUser> users, ImmutableSortedDictionary<string, Role> roles) =>
        (IsEnabled, Revision, Users, Roles) = (isEnabled, revision, users, roles);

    /// <summary>Whether auth is enabled.</summary>
    public bool IsEnabled { get; }

    /// <summary>The auth revision: counts changes of users, roles and permissions, from 1.</summary>
    public ulong Revision { get; }

    /// <summary>Users by name.</summary>
    public ImmutableSortedDictionary<string, AuthUser> Users { get; }

    /// <summary>Roles by name, their permissions in order of key. These messages must not be modified.</summary>
    public ImmutableSortedDictionary<string, Role> Roles { get; }

    /// <summary>An upper bound of the memory of the users and roles. It grows with each change until <see cref="Exceeds"/> measures it again.</summary>
    internal long MaxMemoryBytes { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); }

    /// <summary>Creates the state from the records of etcd's buckets.</summary>
    /// <param name="isEnabled">Whether auth is on.</param>
    /// <param name="revision">Auth revision; 0 where none was written, which counts as 1.</param>
    /// <param name="users">In any order.</param>
    /// <param name="roles">In any order. The state takes ownership of them.</param>
    public static AuthState Load(bool isEnabled, ulong revision, IEnumerable<User> users, IEnumerable<Role> roles)
    {
        ArgumentNullException.ThrowIfNull(users);
        ArgumentNullException.ThrowIfNull(roles);
        var loaded = new AuthState(
            isEnabled,
            Math.Max(1, revision),
            users.Select(AuthUser.From).ToImmutableSortedDictionary(static user => user.Name, static user => user, StringComparer.Ordinal),
            roles.ToImmutableSortedDictionary(static role => role.Name.ToStringUtf8(), static role => role, StringComparer.Ordinal));
        loaded.MaxMemoryBytes = loaded.Measure();
        return loaded;
    }

    /// <summary>Checks that a caller has the role root.</summary>
    /// <returns>None, <see cref="KvError.UserEmpty"/> or <see cref="KvError.PermissionDenied"/>. The caller's revision does not count, as in etcd.</returns>
    public KvError CheckAdmin(AuthCaller caller)
    {
        var error = CheckUser(caller);
        return error != KvError.None || !IsEnabled || Users[caller.User].IsAdmin ? error : KvError.PermissionDenied;
    }

    /// <summary>Checks that a caller is a known user, for requests that need no further permission.</summary>
    /// <returns>None, <see cref="KvError.UserEmpty"/> or <see cref="KvError.PermissionDenied"/>.</returns>
    public KvError CheckUser(AuthCaller caller)
    {
        ArgumentNullException.ThrowIfNull(caller);
        if (!IsEnabled)
        {
            return KvError.None;
        }

        if (caller.User.Length == 0)
        {
            return KvError.UserEmpty;
        }

        return Users.ContainsKey(caller.User) ? KvError.None : KvError.PermissionDenied;
    }

    /// <summary>Finds the keys that a caller may access. One look-up, except for the first request of a user.</summary>
    /// <param name="access">Set when there is no error.</param>
    /// <returns>None, <see cref="KvError.UserEmpty"/>, <see cref="KvError.AuthOldRevision"/> or <see cref="KvError.PermissionDenied"/>.</returns>
    public KvError FindAccess(AuthCaller caller, out KeyAccess access)
    {
        ArgumentNullException.ThrowIfNull(caller);
        access = KeyAccess.All;
        if (!IsEnabled)
        {
            return KvError.None;
        }

        if (caller.User.Length == 0)
        {
            return KvError.UserEmpty;
        }

        return caller.Revision < Revision ? KvError.AuthOldRevision : FindAccess(caller.User, out access);
    }

    /// <summary>Finds the keys that a user may access now, whatever the revision of its credentials.</summary>
    /// <returns>None, or <see cref="KvError.PermissionDenied"/> when there is no such user.</returns>
    public KvError FindAccess(string user, out KeyAccess access)
    {
        access = KeyAccess.All;
        if (!IsEnabled)
        {
            return KvError.None;
        }

        var found = _access.Find(user) ?? (Users.TryGetValue(user, out var stored) ? _access.Add(stored, Roles) : null);
        access = found ?? access;
        return found is null ? KvError.PermissionDenied : KvError.None;
    }

    /// <summary>Adds the login of a valid token to its caller.</summary>
    /// <returns>The caller, or <see cref="KvError.InvalidAuthToken"/> after the token's logout.</returns>
    internal Outcome<AuthCaller> WithToken(AuthCaller caller, string token)
    {
        var loggedIn = caller with { Login = Logouts.LoginOf(token) };
        return HasLoggedOut(loggedIn) ? KvError.InvalidAuthToken : loggedIn;
    }

    /// <summary>Whether a caller has presented a token that a logout has ended.</summary>
    internal bool HasLoggedOut(AuthCaller caller) => caller.Login != 0 && Users.TryGetValue(caller.User, out var user) && user.Logouts.Has(caller);

    /// <summary>
    /// Copies this newly loaded state, reusing an earlier state's credentials wherever they are equal, so that its tokens stay valid or ended.
    /// </summary>
    internal AuthState WithLoginsOf(AuthState before)
    {
        if (!IsEnabled || !before.IsEnabled)
        {
            return this;
        }

        var users = Users.ToBuilder();
        foreach (var (name, user) in Users)
        {
            if (before.Users.TryGetValue(name, out var known) && known.Login.Hash == user.Login.Hash && Equals(known.Login.Options, user.Login.Options))
            {
                users[name] = user with { Login = known.Login, Logouts = known.Logouts with { FirstRevision = 0 } };     // the revisions are etcd's
            }
        }

        return With(users: users.ToImmutable());
    }

    /// <summary>Copies this state with the given parts changed.</summary>
    /// <param name="added">The request, if it has added anything.</param>
    internal AuthState With(
        bool? isEnabled = null, ulong? revision = null, ImmutableSortedDictionary<string, AuthUser>? users = null,
        ImmutableSortedDictionary<string, Role>? roles = null, IMessage? added = null) =>
        new(isEnabled ?? IsEnabled, revision ?? Revision, users ?? Users, roles ?? Roles) { MaxMemoryBytes = MaxMemoryBytes + MemoryOf(added) };

    /// <summary>Whether the users and roles take more memory than a limit. O(1), and O(n) near the limit.</summary>
    internal bool Exceeds(long limitBytes)
    {
        MaxMemoryBytes = MaxMemoryBytes > limitBytes ? Measure() : MaxMemoryBytes;
        return MaxMemoryBytes > limitBytes;
    }

    /// <summary>Names are held as UTF-16, and each record has a few objects.</summary>
    private static long MemoryOf(IMessage? record) => record is null ? 0 : 160 + (2L * record.CalculateSize());

    private long Measure() =>
        Users.Values.Sum(static user => MemoryOf(user.ToRecord())) + Roles.Values.Sum(static role => MemoryOf(role) + (role.KeyPermission.Count * 128L));
}
