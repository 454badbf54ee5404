using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using Kv.Persistence.Io;

namespace Kv.Gateway.Peers;

/// <summary>The key pair with which a member proves itself to its peers, from the file <see cref="DataLayout.Key"/>. Thread-safe.</summary>
internal sealed class PeerKey : IDisposable
{
    public const int SignatureBytes = 64;

    private readonly ECDsa _pair;
    private readonly Lock _gate = new();

    private PeerKey(ECDsa pair)
    {
        _pair = pair;
        Public = Base64Url.EncodeToString(pair.ExportSubjectPublicKeyInfo());
        Fingerprint = FingerprintOf(Public);
    }

    /// <summary>The public key, as it is sent in a header.</summary>
    public string Public { get; }

    /// <summary>The form in which the member list has the key.</summary>
    public string Fingerprint { get; }

    /// <summary>Creates a key pair that is not stored.</summary>
    public static PeerKey Create() => new(ECDsa.Create(ECCurve.NamedCurves.nistP256));

    /// <summary>Reads a member's key, or stores a new one if it has none that can be used.</summary>
    public static PeerKey Open(IDisk disk, string dataDir)
    {
        if (TryRead(disk, dataDir) is { } stored)
        {
            return stored;
        }

        var created = Create();
        SmallFile.Write(disk, DataLayout.PathOf(dataDir, DataLayout.Key), Encoding.ASCII.GetBytes(created._pair.ExportPkcs8PrivateKeyPem()));
        return created;
    }

    /// <summary>Reads a member's key; null if its file is missing or damaged.</summary>
    public static PeerKey? TryRead(IDisk disk, string dataDir)
    {
        var path = DataLayout.PathOf(dataDir, DataLayout.Key);
        if (!disk.FileExists(path))
        {
            return null;
        }

        var pair = ECDsa.Create();
        try
        {
            pair.ImportFromPem(Encoding.ASCII.GetString(SmallFile.Read(disk, path)));
            return new PeerKey(pair);
        }
        catch (Exception damaged) when (damaged is ArgumentException or CryptographicException or DamagedFileException)
        {
            pair.Dispose();
            return null;
        }
    }

    /// <summary>Returns the fingerprint of a public key; empty for none.</summary>
    public static string FingerprintOf(string key) => key.Length == 0 ? "" : Base64Url.EncodeToString(SHA256.HashData(Encoding.UTF8.GetBytes(key)));

    /// <summary>Whether a text is signed with a public key. False if the key is malformed.</summary>
    public static bool Verify(string key, string text, ReadOnlySpan<byte> signature)
    {
        using var pair = ECDsa.Create();
        try
        {
            pair.ImportSubjectPublicKeyInfo(Base64Url.DecodeFromChars(key), out _);
            return pair.VerifyData(Encoding.UTF8.GetBytes(text), signature, HashAlgorithmName.SHA256);
        }
        catch (Exception malformed) when (malformed is FormatException or CryptographicException or PlatformNotSupportedException)
        {
            return false;
        }
    }

    /// <summary>Signs a text.</summary>
    public byte[] Sign(string text)
    {
        using var locked = _gate.EnterScope();
        return _pair.SignData(Encoding.UTF8.GetBytes(text), HashAlgorithmName.SHA256);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        using var locked = _gate.EnterScope();
        _pair.Dispose();
    }
}
