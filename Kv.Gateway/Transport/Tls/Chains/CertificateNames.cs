using System.Formats.Asn1;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Kv.Gateway.Tls.Chains;

/// <summary>Kinds of subject alternative names, with their ASN.1 tags.</summary>
internal enum NameKind
{
    /// <summary>A mailbox.</summary>
    Email = 1,

    Dns = 2,

    Uri = 6,

    /// <summary>An IP address; in constraints, a network.</summary>
    Address = 7,
}

/// <summary>A name in a certificate, or a range of names in a CA's name constraints.</summary>
/// <param name="Kind">The kind of name.</param>
/// <param name="Text">The name; empty for addresses.</param>
/// <param name="Bytes">The 4 or 16 bytes of an address; for a network, followed by its mask.</param>
internal readonly record struct CertificateName(NameKind Kind, string Text, byte[] Bytes)
{
    /// <summary>Reads the next name of a list; null for kinds that are not checked.</summary>
    public static CertificateName? Read(AsnReader names)
    {
        var tag = names.PeekTag();
        if (tag.TagClass != TagClass.ContextSpecific || tag.TagValue is not (1 or 2 or 6 or 7))
        {
            names.ReadEncodedValue();
            return null;
        }

        var kind = (NameKind)tag.TagValue;
        return kind == NameKind.Address
            ? new CertificateName(kind, "", names.ReadOctetString(tag))
            : new CertificateName(kind, names.ReadCharacterString(UniversalTagNumber.IA5String, tag), []);
    }

    /// <inheritdoc/>
    public override string ToString() => Kind != NameKind.Address ? Text
        : Bytes.Length is 4 or 16 ? $"{new IPAddress(Bytes)}"
        : $"{new IPAddress(Bytes.AsSpan(0, Bytes.Length / 2))}/{Bytes.Skip(Bytes.Length / 2).Sum(static part => int.PopCount(part))}";
}

/// <summary>A CA's name constraints (RFC 5280, section 4.2.1.10), parsed and matched as in Go.</summary>
internal sealed class NameConstraints
{
    private readonly List<CertificateName> _permitted = [];
    private readonly List<CertificateName> _excluded = [];

    /// <summary>Reads the extension.</summary>
    public NameConstraints(X509Extension extension)
    {
        // SEQUENCE { [0] permitted, [1] excluded }, each SEQUENCE OF SEQUENCE { name, … }
        var lists = new AsnReader(extension.RawData, AsnEncodingRules.DER).ReadSequence();
        while (lists.HasData)
        {
            var tag = lists.PeekTag();
            var (ranges, into) = (lists.ReadSequence(tag), tag.TagValue == 0 ? _permitted : _excluded);
            while (ranges.HasData)
            {
                if (CertificateName.Read(ranges.ReadSequence()) is not { } range)
                {
                    HasOthers = true;
                }
                else if (range.Kind == NameKind.Address && range.Bytes.Length is not (8 or 32))
                {
                    throw new CryptographicException($"a name constraint has a network of {range.Bytes.Length} bytes");
                }
                else
                {
                    into.Add(range);
                }
            }
        }
    }

    /// <summary>Whether it has constraints of other kinds, such as directory names, which are not checked.</summary>
    public bool HasOthers { get; }

    /// <summary>Checks a name against the constraints; returns Go's error text, or null.</summary>
    public string? WhyNot(CertificateName name)
    {
        const string Unauthorized = "x509: a root or intermediate certificate is not authorized to sign for this name";
        var kind = name.Kind switch { NameKind.Email => "email address", NameKind.Dns => "DNS name", NameKind.Uri => "URI", _ => "IP address" };
        if (!_excluded.Concat(_permitted).Any(range => range.Kind == name.Kind))
        {
            return null;
        }

        if (name.Kind == NameKind.Uri && HostOf(name.Text) is not { Length: > 0 })
        {
            return $"{Unauthorized}: URI \"{name}\" names no host that could be matched against constraints";
        }

        foreach (var range in _excluded)
        {
            if (range.Kind == name.Kind && Matches(name, range, isExcluded: true))
            {
                return $"{Unauthorized}: {kind} \"{name}\" is excluded by constraint \"{range}\"";
            }
        }

        var permitted = _permitted.Where(range => range.Kind == name.Kind).ToList();
        return permitted.Count == 0 || permitted.Any(range => Matches(name, range, isExcluded: false))
            ? null
            : $"{Unauthorized}: {kind} \"{name}\" is not permitted by any constraint";
    }

    private static bool Matches(CertificateName name, CertificateName range, bool isExcluded) => name.Kind switch
    {
        NameKind.Address => IsWithin(name.Bytes, range.Bytes),
        NameKind.Dns => IsWithin(name.Text, range.Text, isExcluded),
        NameKind.Uri => IsWithin(HostOf(name.Text)!, range.Text, isExcluded),
        _ when range.Text.Contains('@', StringComparison.Ordinal) => IsMailbox(name.Text, range.Text),
        _ => IsWithin(name.Text[(name.Text.LastIndexOf('@') + 1)..], range.Text, isExcluded),
    };

    /// <summary>Whether two mailboxes are equal; only the part before the @ is case-sensitive.</summary>
    private static bool IsMailbox(string one, string other)
    {
        var (at, second) = (one.LastIndexOf('@') + 1, other.LastIndexOf('@') + 1);
        return at == second && one.AsSpan(0, at).SequenceEqual(other.AsSpan(0, at))
            && one.AsSpan(at).Equals(other.AsSpan(at), StringComparison.OrdinalIgnoreCase);
    }

    private static bool IsWithin(byte[] address, byte[] network) =>
        network.Length == 2 * address.Length && !address.Where((part, i) => ((part ^ network[i]) & network[address.Length + i]) != 0).Any();

    /// <summary>
    /// Whether a host is in a domain. A domain with a leading dot matches only subdomains. An excluded domain also matches wildcards that could cover it.
    /// </summary>
    private static bool IsWithin(string host, string domain, bool isExcluded)
    {
        if (domain.Length == 0)
        {
            return true;
        }

        var (own, labels) = (host.TrimEnd('.').Split('.'), domain.TrimStart('.').Split('.'));
        if (own.Length < labels.Length + (domain[0] == '.' ? 1 : 0))
        {
            return false;
        }

        for (var i = 1; i <= labels.Length; i++)
        {
            if (!own[^i].Equals(labels[^i], StringComparison.OrdinalIgnoreCase) && !(isExcluded && own[^i] == "*"))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>The host of a URI; null if it has none or is an IP address, which belongs to no domain.</summary>
    private static string? HostOf(string uri)
    {
        var begin = uri.IndexOf("://", StringComparison.Ordinal) + 3;
        if (begin < 3)
        {
            return null;
        }

        var end = uri.AsSpan(begin).IndexOfAny('/', '?', '#');
        var authority = end < 0 ? uri[begin..] : uri.Substring(begin, end);
        authority = authority[(authority.LastIndexOf('@') + 1)..];
        var host = authority.StartsWith('[') ? authority.Trim('[', ']') : authority.Split(':')[0];
        return authority.StartsWith('[') || IPAddress.TryParse(host, out _) ? null : host;
    }
}
