using Microsoft.IdentityModel.Tokens;
using Org.BouncyCastle.Crypto.Parameters;
using Org.BouncyCastle.Crypto.Signers;

namespace Kv.Gateway.Auth;

/// <summary>A key for the signing method EdDSA, which .NET and its token library do not support.</summary>
internal sealed class Ed25519Key : AsymmetricSecurityKey
{
    private readonly Ed25519PublicKeyParameters _public;
    private readonly Ed25519PrivateKeyParameters? _private;

    /// <param name="publicKey">Verifies signatures.</param>
    /// <param name="privateKey">Signs; null for a key that only verifies.</param>
    public Ed25519Key(Ed25519PublicKeyParameters publicKey, Ed25519PrivateKeyParameters? privateKey)
    {
        (_public, _private) = (publicKey, privateKey);
        CryptoProviderFactory = new CryptoProviderFactory { CustomCryptoProvider = new Provider() };
    }

    /// <inheritdoc/>
    public override int KeySize => 256;

    /// <inheritdoc/>
    public override PrivateKeyStatus PrivateKeyStatus => _private is null ? PrivateKeyStatus.DoesNotExist : PrivateKeyStatus.Exists;

    /// <inheritdoc/>
    [Obsolete("Required by the library's base class.")]
    public override bool HasPrivateKey => _private is not null;

    private sealed class Provider : ICryptoProvider
    {
        public bool IsSupportedAlgorithm(string algorithm, params object[] args) => algorithm == "EdDSA" && args is [Ed25519Key, ..];

        public object Create(string algorithm, params object[] args) => new Signatures((Ed25519Key)args[0], algorithm);

        public void Release(object cryptoInstance) => (cryptoInstance as IDisposable)?.Dispose();
    }

    private sealed class Signatures(Ed25519Key key, string algorithm) : SignatureProvider(key, algorithm)
    {
        public override byte[] Sign(byte[] input)
        {
            var signer = new Ed25519Signer();
            signer.Init(forSigning: true, key._private);
            signer.BlockUpdate(input, 0, input.Length);
            return signer.GenerateSignature();
        }

        public override bool Sign(ReadOnlySpan<byte> data, Span<byte> destination, out int bytesWritten)
        {
            var signature = Sign(data.ToArray());
            bytesWritten = signature.Length;
            return signature.AsSpan().TryCopyTo(destination);
        }

        public override bool Verify(byte[] input, byte[] signature) => Verify(input, 0, input.Length, signature, 0, signature.Length);

        public override bool Verify(byte[] input, int inputOffset, int inputLength, byte[] signature, int signatureOffset, int signatureLength)
        {
            var signer = new Ed25519Signer();
            signer.Init(forSigning: false, key._public);
            signer.BlockUpdate(input, inputOffset, inputLength);
            return signer.VerifySignature(signature[signatureOffset..(signatureOffset + signatureLength)]);
        }

        protected override void Dispose(bool disposing)
        {
        }
    }
}
