using System.Security.Cryptography.X509Certificates;
using Kv.Gateway.ZooKeeper;
using Xunit;

namespace Kv.Gateway.Tests.ZooKeeper;

public sealed class SubjectNameTests
{
    [Theory]
    [InlineData("CN=app, OU=Ops, O=Example, S=Bavaria, C=DE", "CN=app,OU=Ops,O=Example,ST=Bavaria,C=DE")]
    [InlineData("CN=\"a,O=b\"", "CN=a\\,O\\=b")]                           // a name cannot pose as two
    [InlineData("CN=app, E=a@b", "CN=app,1.2.840.113549.1.9.1=#1603614062")]
    [InlineData("", null)]
    public void A_subject_is_written_as_Java_writes_it(string subject, string? expected) =>
        Assert.Equal(expected, SubjectName.Format(new X500DistinguishedName(subject)));
}
