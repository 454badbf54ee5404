using Xunit;
using static Kv.Gateway.Tests.Config.Configured;

namespace Kv.Gateway.Tests.Config;

public sealed class EmptyProtectionsTests
{
    private const string Tls = "--cert-file=c.pem --key-file=k.pem", PeerTls = "--peer-cert-file=c.pem --peer-key-file=k.pem";

    [Theory]
    [InlineData(Tls, "ETCD_TRUSTED_CA_FILE=", "ETCD_TRUSTED_CA_FILE")]
    [InlineData(Tls, "ETCD_TRUSTED_CA_FILE_FILE=", "ETCD_TRUSTED_CA_FILE")]
    [InlineData(Tls, "ETCD_CFG_CLIENT_TRUSTED_CA_FILE=", "ETCD_TRUSTED_CA_FILE")]
    [InlineData(Tls, "ETCD_CLIENT_CERT_AUTH=", "ETCD_CLIENT_CERT_AUTH")]
    [InlineData(Tls + " --client-crl-file=", "", "--client-crl-file")]
    [InlineData(PeerTls, "ETCD_PEER_CERT_ALLOWED_CN=", "ETCD_PEER_CERT_ALLOWED_CN")]
    [InlineData("--backup-dir=backups", "ETCD_BACKUP_KEY_FILE=", "ETCD_BACKUP_KEY_FILE")]
    public void An_empty_protection_of_something_that_is_on_is_refused(string arguments, string environment, string source) =>
        Assert.Contains($"{source} is empty", Refused(arguments, environment).Text, StringComparison.Ordinal);

    [Theory]
    [InlineData("", "ETCD_CERT_FILE= ETCD_TRUSTED_CA_FILE= ETCD_PEER_CLIENT_CERT_AUTH= ETCD_BACKUP_KEY_FILE=")]
    [InlineData(Tls + " --client-cert-auth=false", "ETCD_CLIENT_CERT_AUTH=")]
    [InlineData(Tls + " --trusted-ca-file=ca.pem", "ETCD_TRUSTED_CA_FILE=")]
    public void An_empty_value_that_changes_nothing_is_accepted(string arguments, string environment) =>
        Assert.IsType<Gateway.Config.ConfigResult.Run>(From(arguments, environment));
}
