using System.Security.Cryptography;
using System.Text;
using Google.Protobuf;
using Kv.Actors.Auth;
using Kv.Actors.Protos.Authpb;
using Kv.Persistence.Bolt;

namespace Kv.Actors.State;

/// <summary>
/// The secret with which the members of a restored cluster prove to each other that they have its backup. It is derived from the salted hash of root's
/// password, and is empty if root has no password.
/// </summary>
internal static class RestoreSecret
{
    /// <summary>Returns the secret of a restored state.</summary>
    public static string Of(AuthState auth) => Of(auth.Users.GetValueOrDefault(AuthState.Root)?.Login.Hash);

    /// <summary>Returns the secret of a database, without loading it.</summary>
    /// <exception cref="InvalidDataException">The record of root is malformed.</exception>
    public static string In(BoltReader database)
    {
        var record = database.Bucket("authUsers"u8) is { } users ? database.Get(users, "root"u8) : null;
        try
        {
            return record is null ? "" : Of(User.Parser.ParseFrom(record).Password);
        }
        catch (InvalidProtocolBufferException malformed)
        {
            throw new InvalidDataException($"the record of the user root is malformed: {malformed.Message}", malformed);
        }
    }

    /// <summary>Returns the proof that the owner of a key has a secret; empty without a secret. It is of no use with another key.</summary>
    public static string Prove(string secret, string key) =>
        secret.Length == 0 ? "" : Convert.ToHexStringLower(HMACSHA256.HashData(Encoding.UTF8.GetBytes(secret), Encoding.UTF8.GetBytes(key)));

    private static string Of(ByteString? hash) => hash is { IsEmpty: false } ? Convert.ToHexStringLower(SHA256.HashData(hash.Span)) : "";
}
