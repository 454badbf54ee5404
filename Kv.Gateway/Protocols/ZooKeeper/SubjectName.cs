using System.Formats.Asn1;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Kv.Gateway.ZooKeeper;

/// <summary>Formats a certificate's subject as Java does (RFC 2253), because the ids in <c>x509</c> ACLs are compared as text.</summary>
internal static class SubjectName
{
    private static readonly Dictionary<string, string> _keywords = new(StringComparer.Ordinal)
    {
        ["2.5.4.3"] = "CN",
        ["2.5.4.6"] = "C",
        ["2.5.4.7"] = "L",
        ["2.5.4.8"] = "ST",
        ["2.5.4.9"] = "STREET",
        ["2.5.4.10"] = "O",
        ["2.5.4.11"] = "OU",
        ["0.9.2342.19200300.100.1.1"] = "UID",
        ["0.9.2342.19200300.100.1.25"] = "DC",
    };

    /// <summary>Returns a text such as <c>CN=app,O=Example\, Inc.</c>; null for a name that is empty or malformed.</summary>
    public static string? Format(X500DistinguishedName name)
    {
        try
        {
            var (parts, names) = (new List<string>(), new AsnReader(name.RawData, AsnEncodingRules.BER).ReadSequence());
            while (names.HasData)
            {
                var (attributes, set) = (new List<string>(), names.ReadSetOf());
                while (set.HasData)
                {
                    attributes.Add(FormatAttribute(set.ReadSequence()));
                }

                parts.Insert(0, string.Join('+', attributes));
            }

            return parts.Count == 0 ? null : string.Join(',', parts);
        }
        catch (AsnContentException)
        {
            return null;
        }
    }

    private static string FormatAttribute(AsnReader attribute)
    {
        var oid = attribute.ReadObjectIdentifier();
        var encoding = (UniversalTagNumber)attribute.PeekTag().TagValue switch
        {
            UniversalTagNumber.UTF8String or UniversalTagNumber.PrintableString or UniversalTagNumber.IA5String => Encoding.UTF8,
            UniversalTagNumber.T61String => Encoding.Latin1,
            UniversalTagNumber.BMPString => Encoding.BigEndianUnicode,
            _ => null,
        };
        return _keywords.TryGetValue(oid, out var keyword) && encoding is not null
            ? $"{keyword}={Escape(encoding.GetString(attribute.PeekContentBytes().Span))}"
            : $"{keyword ?? oid}=#{Convert.ToHexStringLower(attribute.PeekEncodedValue().Span)}";
    }

    private static string Escape(string value)
    {
        var (text, first, end) = (new StringBuilder(), value.Length - value.TrimStart(' ', '\r').Length, value.TrimEnd(' ', '\r').Length);
        for (var i = 0; i < value.Length; i++)
        {
            var isEscaped = i < first || i >= end || ",=+<>#;\"\\".Contains(value[i], StringComparison.Ordinal);
            text.Append(value[i] == '\0' ? "\\00" : isEscaped ? $"\\{value[i]}" : value[i].ToString());
        }

        return text.ToString();
    }
}
