using System.Security.Cryptography.X509Certificates;
using System.Text;
using Kv.Gateway.S3;
using Kv.Testing;
using Xunit;

namespace Kv.Gateway.Tests.S3;

public sealed class S3HttpHandlerTests
{
    [Fact]
    public void A_CA_bundle_may_be_joined_from_files_with_byte_order_marks()
    {
        using var first = new Certificates();
        using var second = new Certificates();
        var bundle = Path.Combine(first.Folder, "bundle.pem");
        var mark = Encoding.UTF8.GetPreamble();
        File.WriteAllBytes(bundle, [.. mark, .. File.ReadAllBytes(first.AuthorityFile), .. mark, .. File.ReadAllBytes(second.AuthorityFile)]);

        var trusted = S3HttpHandler.Factory.ReadCaBundle(bundle).CustomTrustStore;

        Assert.Equal([ThumbprintOf(first), ThumbprintOf(second)], trusted.Select(static certificate => certificate.Thumbprint));
    }

    private static string ThumbprintOf(Certificates certificates)
    {
        using var authority = X509CertificateLoader.LoadCertificateFromFile(certificates.AuthorityFile);
        return authority.Thumbprint;
    }
}
