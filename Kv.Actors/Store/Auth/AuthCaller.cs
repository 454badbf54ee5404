namespace Kv.Actors.Auth;

/// <summary>The user on whose behalf a request is made.</summary>
/// <param name="User">Name; empty for a client that presented no credentials.</param>
/// <param name="Revision">
/// Auth revision at which the credentials were checked, or a JWT was signed. A request for keys is refused when users or permissions have changed since.
/// </param>
public sealed record AuthCaller(string User, ulong Revision)
{
    /// <summary>The identity of a client without credentials, and of every client while auth is disabled.</summary>
    public static readonly AuthCaller Anonymous = new("", 0);

    /// <summary>The result of <see cref="Logouts.LoginOf"/> for the caller's token; 0 if it has presented none.</summary>
    internal ulong Login { get; init; }
}
