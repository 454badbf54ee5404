using System.Net;
using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.State;
using Kv.Gateway.Audit;
using Kv.Gateway.Config;
using Kv.Gateway.Grpc;

namespace Kv.Gateway.Auth;

/// <summary>Turns the <see cref="Credentials"/> of every listener into a user. Thread-safe.</summary>
/// <remarks>
/// <see cref="Identify"/> checks the proof of a name. <see cref="AuthState"/> then decides whether that user exists and what it may do, in the state that
/// serves the request: for a write, that is the state in which it is applied. <see cref="FindAsync"/> takes both steps.
/// </remarks>
internal sealed class Authenticator
{
    private const int MaxCredentialLength = 4096;

    private readonly KvNode _node;
    private readonly TimeProvider _clock;

    /// <summary>Reads the keys of JWTs, if tokens are of that kind.</summary>
    /// <exception cref="InvalidDataException">The settings of tokens cannot be used.</exception>
    /// <exception cref="IOException">A key's file cannot be read.</exception>
    public Authenticator(KvNode node, TimeProvider clock)
    {
        ArgumentNullException.ThrowIfNull(node);
        (_node, _clock) = (node, clock);
        Jwt = JwtOptions.IsAskedFor(node.Settings.Auth.Token) ? new JwtTokens(JwtOptions.Parse(node.Settings.Auth.Token), clock) : null;
    }

    /// <summary>Signs and verifies JWTs; null when tokens are simple, or not used.</summary>
    public JwtTokens? Jwt { get; }

    /// <summary>Verifies the passwords that come with requests; null to refuse them.</summary>
    public PasswordHasher? Passwords { get; init; }

    /// <summary>Logs the wrong ones.</summary>
    public FailedLogins? FailedLogins { get; init; }

    /// <summary>Checks a user's password. An unknown user takes as long as a wrong password.</summary>
    /// <returns>
    /// None, <see cref="KvError.AuthFailed"/>, <see cref="KvError.AuthNotEnabled"/>, <see cref="KvError.NoPasswordUser"/> or
    /// <see cref="KvError.RequestTooManyRequests"/>.
    /// </returns>
    public static async ValueTask<KvError> CheckPasswordAsync(PasswordHasher passwords, AuthState state, string user, string password, CancellationToken cancel)
    {
        if (!state.IsEnabled)
        {
            return KvError.AuthNotEnabled;
        }

        if (user.Length > MaxCredentialLength || password.Length > MaxCredentialLength)
        {
            return KvError.AuthFailed;                         // cannot be valid, and is too large to hold while waiting for bcrypt
        }

        var login = state.Users.GetValueOrDefault(user)?.Login;
        if (login is { IsWithoutPassword: true })
        {
            return KvError.NoPasswordUser;
        }

        return await passwords.VerifyAsync(password, login, cancel).ConfigureAwait(false) switch
        {
            true => KvError.None,
            false => KvError.AuthFailed,
            null => KvError.RequestTooManyRequests,
        };
    }

    /// <summary>Whether a token comes from a login that a state does not have yet.</summary>
    public bool IsAhead(in Credentials credentials, StoreRoot root) =>
        root.Auth.IsEnabled && Jwt is null && credentials.Token is { } token && SimpleTokens.IndexOf(token) > root.AppliedIndex;

    /// <summary>Returns this member's state, once it has the login of a token.</summary>
    public ValueTask<Outcome<StoreRoot>> FindRootAsync(in Credentials credentials, CancellationToken cancel)
    {
        var root = _node.PublishedState.Current;
        return root.Kv.IsReleased || IsAhead(credentials, root) ? _node.Reads.LinearizableAsync(cancel) : ValueTask.FromResult<Outcome<StoreRoot>>(root);
    }

    /// <summary>Returns the name that a token or a certificate proves, in a state with auth enabled. There may be no such user.</summary>
    /// <returns><see cref="AuthCaller.Anonymous"/> without either; <see cref="KvError.InvalidAuthToken"/> for an invalid token.</returns>
    public Outcome<AuthCaller> Identify(in Credentials credentials, AuthState state)
    {
        if (credentials.Token is not { } token)
        {
            return credentials.CertificateName is { } name ? new AuthCaller(name, state.Revision) : AuthCaller.Anonymous;
        }

        if (Jwt is not null)
        {
            var continued = _node.PublishedState.Current.Kv.Skipped.End;
            return Jwt.Find(token, _node.Status.Lineage, continued) is { } signed ? state.WithToken(signed, token) : KvError.InvalidAuthToken;
        }

        return _node.Tokens.FindUser(token, state, MonotonicTime.Now(_clock)) is { } user
            ? state.WithToken(new AuthCaller(user, state.Revision), token)
            : KvError.InvalidAuthToken;
    }

    /// <summary>Finds the user of an HTTP request and its permissions, and tells the audit log. While auth is off, any credentials pass.</summary>
    /// <returns>An error of <see cref="Identify"/> or <see cref="Principal"/>, or <see cref="KvError.AuthFailed"/> for a wrong password.</returns>
    public async ValueTask<Outcome<Principal>> FindAsync(Credentials credentials, StoreRoot root, HttpContext http)
    {
        if (!root.Auth.IsEnabled)
        {
            return Principal.Of(root, AuthCaller.Anonymous);
        }

        if (IsAhead(credentials, root))
        {
            await _node.Reads.LinearizableAsync(http.RequestAborted).ConfigureAwait(false);
        }

        var caller = credentials.Login is var (user, password)
            ? await LogInAsync(user, password, root.Auth, http).ConfigureAwait(false)
            : Identify(credentials, root.Auth);
        if (!caller.Ok)
        {
            return caller.Error;
        }

        if (caller.Value.User.Length > 0)
        {
            AuditScope.Current?.LoggedIn(caller.Value.User);
        }

        return Principal.Of(root, caller.Value);
    }

    private async ValueTask<Outcome<AuthCaller>> LogInAsync(string user, string password, AuthState state, HttpContext http)
    {
        var error = KvError.AuthFailed;
        if (Passwords is not null && _node.Settings.Auth.Token.Length > 0)             // an empty --auth-token allows only certificates
        {
            error = await CheckPasswordAsync(Passwords, state, user, password, http.RequestAborted).ConfigureAwait(false);
        }

        if (error is KvError.None or KvError.RequestTooManyRequests)
        {
            return error == KvError.None ? new AuthCaller(user, state.Revision) : error;
        }

        var logged = state.Users.ContainsKey(user) ? user : "";                        // another name may be part of a secret
        var remote = http.Connection.RemoteIpAddress is { } address ? new IPEndPoint(address, http.Connection.RemotePort) : null;
        AuditScope.Current?.LoginRefused(logged);
        FailedLogins?.Add(logged, ErrorMap.Text(KvError.AuthFailed), remote);
        return KvError.AuthFailed;
    }
}
