using System.Formats.Asn1;
using System.Numerics;
using System.Security.Cryptography;
using Kv.Gateway.Tls.Chains;

namespace Kv.Gateway.Tls;

/// <summary>The serial numbers in a file of revocation lists, PEM or DER. Several lists are merged, because each CA of a chain has its own.</summary>
internal sealed class RevokedCertificates
{
    private readonly HashSet<BigInteger> _numbers = [];

    /// <summary>Reads a file.</summary>
    /// <exception cref="CryptographicException">The file has no list, or a damaged list.</exception>
    public RevokedCertificates(byte[] file)
    {
        var lists = Pem.IsBinary(file) ? [file] : Pem.Read(file).Where(static block => block.Label == "X509 CRL").Select(static block => block.Bytes).ToList();
        if (lists.Count == 0 || lists.Exists(static list => list.Length == 0))
        {
            throw new CryptographicException(lists.Count == 0 ? "it has no revocation list" : "a revocation list in it is damaged");
        }

        try
        {
            lists.ForEach(Read);
        }
        catch (AsnContentException damaged)
        {
            throw new CryptographicException(damaged.Message, damaged);
        }
    }

    /// <summary>Whether a number is listed.</summary>
    /// <param name="serialNumber">Big-endian, as in certificates.</param>
    public bool Contains(ReadOnlySpan<byte> serialNumber) => _numbers.Contains(new BigInteger(serialNumber, isBigEndian: true));

    private void Read(byte[] list)
    {
        // SEQUENCE { SEQUENCE { [version], SEQUENCE algorithm, SEQUENCE issuer, time, [next time], [SEQUENCE OF SEQUENCE { INTEGER number, … }], … }, … }
        var parts = new AsnReader(list, AsnEncodingRules.DER).ReadSequence().ReadSequence();
        if (parts.PeekTag() == Asn1Tag.Integer)
        {
            parts.ReadInteger();
        }

        parts.ReadSequence();
        parts.ReadSequence();
        while (parts.HasData && parts.PeekTag().TagValue is (int)UniversalTagNumber.UtcTime or (int)UniversalTagNumber.GeneralizedTime)
        {
            parts.ReadEncodedValue();
        }

        if (!parts.HasData || parts.PeekTag() != Asn1Tag.Sequence)
        {
            return;                                            // nothing is revoked
        }

        for (var revoked = parts.ReadSequence(); revoked.HasData;)
        {
            _numbers.Add(revoked.ReadSequence().ReadInteger());
        }
    }
}
