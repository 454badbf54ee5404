using System.Buffers;
using System.Formats.Asn1;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Kv.Gateway.Common;

/// <summary>Reads the common name and the host names of a certificate as Go does, for TLS checks and for log lines.</summary>
internal static class CertificateIdentity
{
    private const string CommonName = "2.5.4.3";
    private static readonly SearchValues<byte> _printable =
        SearchValues.Create("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789 '()+,-./:=?*&"u8);

    /// <summary>Checks the encoding of a certificate's names, which .NET parses lazily; returns the error, or null.</summary>
    public static string? WhyNotReadable(X509Certificate2 certificate)
    {
        try
        {
            _ = (CommonNameOf(certificate), HostsOf(certificate));
            return null;
        }
        catch (Exception damaged) when (damaged is AsnContentException or CryptographicException or ArgumentException)
        {
            return damaged.Message;
        }
    }

    /// <summary>The last common name in a certificate's subject, which is the name that Go uses; empty if there is none.</summary>
    public static string CommonNameOf(X509Certificate2 certificate)
    {
        var name = "";
        foreach (var part in certificate.SubjectName.EnumerateRelativeDistinguishedNames(reversed: false))
        {
            var elements = new AsnReader(part.RawData, AsnEncodingRules.DER).ReadSetOf(skipSortOrderValidation: true);
            while (elements.HasData)
            {
                var element = elements.ReadSequence();
                if (element.ReadObjectIdentifier() == CommonName)
                {
                    name = ReadText(element);
                }
            }
        }

        return name;
    }

    /// <summary>Reads a string as Go does: a PrintableString may contain * and &amp;, which the standard forbids but old CAs use.</summary>
    private static string ReadText(AsnReader element)
    {
        var tag = element.PeekTag();
        if (tag != new Asn1Tag(UniversalTagNumber.PrintableString) || !element.TryReadPrimitiveCharacterStringBytes(tag, out var bytes))
        {
            return element.ReadCharacterString((UniversalTagNumber)tag.TagValue);
        }

        return bytes.Span.ContainsAnyExcept(_printable) ? throw new AsnContentException("invalid PrintableString") : Encoding.ASCII.GetString(bytes.Span);
    }

    /// <summary>The addresses and DNS names that a certificate is valid for.</summary>
    public static (IReadOnlyList<IPAddress> Addresses, IReadOnlyList<string> Names) HostsOf(X509Certificate2 certificate)
    {
        var hosts = certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>().ToList();
        return ([.. hosts.SelectMany(static names => names.EnumerateIPAddresses())], [.. hosts.SelectMany(static names => names.EnumerateDnsNames())]);
    }
}
