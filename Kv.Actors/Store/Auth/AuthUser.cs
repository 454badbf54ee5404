using System.Collections.Immutable;
using Google.Protobuf;
using Kv.Actors.Protos.Authpb;

namespace Kv.Actors.Auth;

/// <summary>A stored user: name, roles and credentials. Immutable.</summary>
/// <param name="Name">Not empty.</param>
/// <param name="Roles">Names of roles, ascending, each once.</param>
/// <param name="Login">The user's credentials.</param>
public sealed record AuthUser(string Name, ImmutableArray<string> Roles, AuthLogin Login)
{
    /// <summary>Whether the user has the role root, which may do everything.</summary>
    public bool IsAdmin => Has(AuthState.Root);

    /// <summary>The logins that the user has ended.</summary>
    internal Logouts Logouts { get; init; } = Logouts.None;

    /// <summary>Whether the user has a role.</summary>
    public bool Has(string role) => Roles.BinarySearch(role, StringComparer.Ordinal) >= 0;

    /// <summary>Converts an etcd user record.</summary>
    internal static AuthUser From(User stored) => new(
        stored.Name.ToStringUtf8(),
        [.. stored.Roles.Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal)],
        new AuthLogin(stored.Password, stored.Options))
    {
        Logouts = stored.KvactorsEndedLogins.Count == 0 ? Logouts.None : new Logouts([.. stored.KvactorsEndedLogins], stored.KvactorsFirstRevision),
    };

    /// <summary>Converts the user to etcd's record.</summary>
    internal User ToRecord()
    {
        var record = new User { Name = ByteString.CopyFromUtf8(Name), Password = Login.Hash, Options = Login.Options };
        record.Roles.AddRange(Roles);
        record.KvactorsEndedLogins.AddRange(Logouts.Logins);
        record.KvactorsFirstRevision = Logouts.FirstRevision;
        return record;
    }
}

/// <summary>The credentials of a user. A new object replaces them whenever earlier logins become invalid, so tokens refer to the object.</summary>
/// <param name="hash">Hash of the password by bcrypt; empty when no password can match.</param>
/// <param name="options">As stored; null in data of etcd 3.3, which had none.</param>
public sealed class AuthLogin(ByteString hash, UserAddOptions? options)
{
    /// <summary>Hash of the password by bcrypt, such as <c>$2a$10$…</c>; empty when no password can match.</summary>
    public ByteString Hash { get; } = hash;

    /// <summary>Whether the user has no password and can only identify itself by a certificate.</summary>
    public bool IsWithoutPassword => Options is { NoPassword: true };

    internal UserAddOptions? Options { get; } = options;

    /// <summary>Copies the credentials with the same password, which invalidates earlier logins.</summary>
    internal AuthLogin Renewed() => new(Hash, Options);
}
