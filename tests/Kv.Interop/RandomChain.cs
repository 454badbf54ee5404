using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Kv.Interop;

/// <summary>A client certificate below one to four CAs. A seed decides which of their fields are unusual or wrong.</summary>
internal sealed class RandomChain
{
    private const string ServerAuth = "1.3.6.1.5.5.7.3.1", ClientAuth = "1.3.6.1.5.5.7.3.2", AnyUse = "2.5.29.37.0";

    private readonly Random _random;
    private readonly List<string> _choices = [];
    private readonly int _trustedDepth;
    private int _depth;

    public RandomChain(int seed)
    {
        _random = new Random(seed);
        Seed = seed;
        var keys = Enumerable.Range(0, _random.Next(2, 6)).Select(static _ => ECDsa.Create(ECCurve.NamedCurves.nistP256)).ToList();
        _trustedDepth = Rarely("another than the root is trusted", oneIn: 10) ? _random.Next(1, keys.Count) : 0;
        List<string> certificates = [];
        for (_depth = 0; _depth < keys.Count; _depth++)
        {
            certificates.Add(Issue(keys));
        }

        Trusted = certificates[_trustedDepth];
        var others = certificates[..^1].Where(_ => !Rarely("a CA is not sent")).ToArray();
        _random.Shuffle(others);
        Sent = string.Join('\n', [certificates[^1], .. others, keys[^1].ExportPkcs8PrivateKeyPem()]);
        keys.ForEach(static key => key.Dispose());
    }

    public int Seed { get; }

    /// <summary>The certificate that the server trusts, as PEM.</summary>
    public string Trusted { get; }

    /// <summary>The client's certificates and its key, as PEM.</summary>
    public string Sent { get; }

    public override string ToString() => $"seed {Seed} ({string.Join("; ", _choices)})";

    private string Issue(List<ECDsa> keys)
    {
        var request = new CertificateRequest(NameAt(_depth), keys[_depth], HashAlgorithmName.SHA256);
        foreach (var extension in Extensions(isLeaf: _depth == keys.Count - 1))
        {
            request.CertificateExtensions.Add(extension);
        }

        // A wrong signature that the chain does not need can fail OpenSSL's handshake before the verifier runs: docs/reference/etcd.md.
        var isForged = _depth > _trustedDepth && Rarely("signed with the leaf's key");
        var issuer = Math.Max(0, _depth - 1);
        var signer = X509SignatureGenerator.CreateForECDsa(isForged ? keys[^1] : keys[issuer]);
        var start = TimeProvider.System.GetUtcNow().AddDays(Rarely("not valid now") ? Pick(-5, 5) : -1);
        using var certificate = request.Create(NameAt(issuer), signer, start, start.AddDays(2), [1, (byte)_depth]);
        return certificate.ExportCertificatePem();
    }

    private IEnumerable<X509Extension> Extensions(bool isLeaf)
    {
        if (!Rarely("no basic constraints"))
        {
            var isAuthority = isLeaf == Rarely("the CA flag is inverted");
            yield return new X509BasicConstraintsExtension(isAuthority, isAuthority && Rarely("a path length", oneIn: 6), _random.Next(3), critical: true);
        }

        if (Rarely("a key usage", oneIn: 10))
        {
            var usage = X509KeyUsageFlags.DigitalSignature | Pick(X509KeyUsageFlags.KeyCertSign, X509KeyUsageFlags.CrlSign);
            yield return new X509KeyUsageExtension(usage, critical: true);
        }

        if (Rarely("an extended key usage", oneIn: 6))
        {
            yield return new X509EnhancedKeyUsageExtension([new Oid(Pick(ServerAuth, ClientAuth, AnyUse))], critical: false);
        }

        if (Rarely("an unknown extension"))
        {
            yield return new X509Extension("1.2.3.4.5", [5, 0], critical: Pick(false, true));
        }

        if (isLeaf)
        {
            var names = new SubjectAlternativeNameBuilder();
            names.AddDnsName(Pick("example.org", "a.example.org", "b.a.EXAMPLE.org", "badexample.org"));
            yield return names.Build();
        }
        else if (Rarely("a name constraint", oneIn: 6))
        {
            yield return NameConstraint();
        }
    }

    private X509Extension NameConstraint()
    {
        const int Permitted = 0, Excluded = 1, DnsName = 2;
        var writer = new AsnWriter(AsnEncodingRules.DER);
        using (writer.PushSequence())
        using (writer.PushSequence(new Asn1Tag(TagClass.ContextSpecific, Pick(Permitted, Excluded))))
        using (writer.PushSequence())
        {
            var name = Pick("example.org", ".example.org", "a.example.org");
            writer.WriteCharacterString(UniversalTagNumber.IA5String, name, new Asn1Tag(TagClass.ContextSpecific, DnsName));
        }

        return new X509Extension("2.5.29.30", writer.Encode(), critical: true);
    }

    private X500DistinguishedName NameAt(int depth) => new($"CN={Seed}-{depth}");

    private bool Rarely(string choice, int oneIn = 30)
    {
        var isChosen = _random.Next(oneIn) == 0;
        if (isChosen)
        {
            _choices.Add($"{_depth}: {choice}");
        }

        return isChosen;
    }

    private T Pick<T>(params T[] choices) => choices[_random.Next(choices.Length)];
}
