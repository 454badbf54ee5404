using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using Kv.Actors.Settings;
using Kv.Actors.ZooKeeperTree;

namespace Kv.Actors.Adapters.ZooKeeper.Authentication;

/// <summary>Collects the ids of one connection. Only <see cref="Identities"/> and <see cref="SaslName"/> may be read from other threads.</summary>
internal sealed class ClientCredentials
{
    private readonly ZooKeeperSettings _settings;
    private readonly bool _hasCertificate;
    private volatile Identities _identities = Identities.None;
    private DigestMd5? _exchange;

    /// <param name="settings">The super digest and the SASL users.</param>
    /// <param name="address">The client's address; null on a Unix socket.</param>
    /// <param name="subject">The subject of the client's verified certificate; null without one.</param>
    public ClientCredentials(ZooKeeperSettings settings, IPAddress? address, string? subject)
    {
        _settings = settings;
        if (address is not null)
        {
            TryAdd(Schemes.Ip, new IPAddress((address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address).GetAddressBytes()).ToString());     // no scope
        }

        IsVerified = _hasCertificate = subject is not null && TryAdd(Schemes.X509, subject);
    }

    public Identities Identities => _identities;

    /// <summary>Whether the client has a certificate, a SASL user or the super digest. Any client can claim any other digest.</summary>
    public bool IsVerified { get; private set; }

    /// <summary>The name of the last successful SASL login; null without one.</summary>
    public string? SaslName { get; private set; }

    /// <summary>Handles an auth request; false if it fails.</summary>
    /// <param name="refusedSuperUser">The super user's name if the request has it with a wrong password. As in ZooKeeper, that is still a valid id.</param>
    [SuppressMessage("Security", "CA5350", Justification = "ZooKeeper's digest ids are SHA-1 hashes, which clients compute too.")]
    public bool Authenticate(string? scheme, ReadOnlyMemory<byte>? secret, out string? refusedSuperUser)
    {
        refusedSuperUser = null;
        if (scheme != Schemes.Digest || secret is not { } bytes)
        {
            return scheme == Schemes.Ip || (scheme == Schemes.X509 && _hasCertificate);
        }

        var text = Encoding.UTF8.GetString(bytes.Span);
        var name = text.Split(':', 2)[0];
        var digest = $"{name}:{Convert.ToBase64String(SHA1.HashData(Encoding.UTF8.GetBytes(text)))}";
        if (CryptographicOperations.FixedTimeEquals(Encoding.UTF8.GetBytes(digest), Encoding.UTF8.GetBytes(_settings.SuperDigest)))
        {
            IsVerified |= TryAdd(Schemes.Super, "");
        }
        else if (_settings.SuperDigest.StartsWith($"{name}:", StringComparison.Ordinal))
        {
            refusedSuperUser = name;
        }

        return TryAdd(Schemes.Digest, digest);
    }

    /// <summary>Handles a SASL request. Without configured users it succeeds and proves nothing, as in ZooKeeper.</summary>
    /// <param name="randomBytes">Returns unpredictable bytes.</param>
    /// <param name="reply">The server's token, which may be null.</param>
    /// <returns>Null, or the name with which the login failed.</returns>
    public string? ContinueSasl(ReadOnlySpan<byte> token, Func<int, byte[]> randomBytes, out byte[]? reply)
    {
        reply = null;
        if (_settings.SaslUsers.Count == 0)
        {
            return null;
        }

        if (_exchange is null)
        {
            _exchange = new DigestMd5(Convert.ToHexString(randomBytes(20)));
            reply = _exchange.Challenge;
            return null;
        }

        reply = _exchange.Verify(token, _settings.SaslUsers, out var user);
        _exchange = null;
        var isAccepted = reply is not null && TryAdd(Schemes.Sasl, user);
        IsVerified |= isAccepted;
        SaslName = isAccepted ? user : SaslName;
        return isAccepted ? null : user;
    }

    private bool TryAdd(string scheme, string id)
    {
        var added = _identities.With(new Identity(scheme, id));
        _identities = added ?? _identities;
        return added is not null;
    }
}
