namespace Kv.Actors.Settings;

/// <summary>Settings of users' logins: tokens and password hashing.</summary>
public sealed record AuthSettings
{
    /// <summary>Smallest and largest cost that bcrypt accepts, and the default that replaces any other.</summary>
    public const int MinBcryptCost = 4, MaxBcryptCost = 31, DefaultBcryptCost = 10;

    /// <summary>Kind of tokens and its options, as in etcd's <c>--auth-token</c>: <c>simple</c>, or <c>jwt,sign-method=…</c>; empty for none.</summary>
    public required string Token { get; init; }

    /// <summary>Lifetime of a simple token after its last use.</summary>
    public required TimeSpan TokenLife { get; init; }

    /// <summary>Cost of hashing a password.</summary>
    public required int BcryptCost { get; init; }
}
