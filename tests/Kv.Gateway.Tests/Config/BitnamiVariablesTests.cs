using Xunit;
using static Kv.Gateway.Tests.Config.Configured;

namespace Kv.Gateway.Tests.Config;

public sealed class BitnamiVariablesTests
{
    private static readonly Dictionary<string, string> _files = new()
    {
        ["word"] = "pass word\r\n",
        ["empty"] = "\n",
        ["spaces"] = " \t\r\n \n",
        ["lines"] = "pass\nword\n",
        ["latin"] = "p\uFFFDss",
        ["long"] = new string('s', 73),
        ["etcd.yaml"] = "name: from-yaml",
    };

    [Theory]
    [InlineData("ETCD_ROOT_PASSWORD=pass", "pass")]
    [InlineData("ETCD_ROOT_PASSWORD=pass ALLOW_NONE_AUTHENTICATION=yes", "pass")]
    [InlineData("ETCD_ROOT_PASSWORD=pass ETCD_CONFIG_FILE=etcd.yaml", "pass")]
    [InlineData("ETCD_ROOT_PASSWORD=pass ETCD_ROOT_PASSWORD_FILE=word", "pass word")]
    [InlineData("ETCD_ROOT_PASSWORD= ETCD_ROOT_PASSWORD_FILE=word", "pass word")]
    [InlineData("ETCD_ROOT_PASSWORD=pass ETCD_ROOT_PASSWORD_FILE=", "pass")]
    [InlineData("ALLOW_NONE_AUTHENTICATION=YES ETCD_ON_K8S=no ETCD_DISASTER_RECOVERY=no ETCD_START_FROM_SNAPSHOT=no", null)]
    public void The_root_password_is_read_and_never_shown(string environment, string? password)
    {
        var run = Run("", environment, _files);

        Assert.Equal(password, run.Options.RootPassword);
        Assert.Empty(run.Warnings);
        Assert.DoesNotContain("pass word", $"{run.Options}", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("pass word  \n")]
    [InlineData("pass word\r\n  \r\n")]
    [InlineData("\uFEFF\n\tpass word\u00A0")]
    public void White_space_around_the_root_password_is_ignored_with_a_warning(string text)
    {
        var run = Run("", "ETCD_ROOT_PASSWORD_FILE=file", new Dictionary<string, string> { ["file"] = text });

        Assert.Equal("pass word", run.Options.RootPassword);
        Assert.Equal("ETCD_ROOT_PASSWORD", Assert.Single(run.Warnings).Value);
    }

    [Theory]
    [InlineData("ETCD_ROOT_PASSWORD=", "ETCD_ROOT_PASSWORD is empty")]
    [InlineData("ETCD_ROOT_PASSWORD=\t ALLOW_NONE_AUTHENTICATION=yes", "ETCD_ROOT_PASSWORD is empty")]
    [InlineData("ETCD_ROOT_PASSWORD_FILE=", "ETCD_ROOT_PASSWORD_FILE is empty")]
    [InlineData("ETCD_ROOT_PASSWORD_FILE=spaces", "spaces is empty")]
    [InlineData("ETCD_ROOT_PASSWORD_FILE=lines", "more than one line")]
    [InlineData("ETCD_ROOT_PASSWORD_FILE=latin", "save it as UTF-8")]
    [InlineData("ALLOW_NONE_AUTHENTICATION=no", "must be set")]
    [InlineData("ETCD_ROOT_PASSWORD_FILE=missing", "ETCD_ROOT_PASSWORD_FILE cannot be read")]
    [InlineData("ETCD_ROOT_PASSWORD_FILE=empty", "is empty")]
    [InlineData("ETCD_ROOT_PASSWORD_FILE=long", "72 bytes")]
    [InlineData("ETCD_ROOT_PASSWORD=pass ETCD_TAKE_OVER_FROM=http://127.0.0.1:1", "--take-over-from")]
    [InlineData("ETCD_DISASTER_RECOVERY=true", "ETCD_DISASTER_RECOVERY")]
    [InlineData("ETCD_ON_K8S=yes", "ETCD_ON_K8S")]
    [InlineData("ETCD_SNAPSHOTS_DIR=/snapshots", "ETCD_BACKUP_DIR")]
    [InlineData("ETCD_SNAPSHOT_HISTORY_LIMIT=3", "ETCD_BACKUP_KEEP")]
    [InlineData("ETCD_START_FROM_SNAPSHOT=yes", "ETCD_INIT_SNAPSHOT_FILENAME")]
    [InlineData("ETCD_CFG_CLIENT_CERT_AUTH=maybe", "ETCD_CFG_CLIENT_CERT_AUTH")]
    [InlineData("ETCD_CFG_TRUSTED_CA=ca.pem", "ETCD_CFG_TRUSTED_CA is not")]
    public void A_variable_that_cannot_be_honoured_is_refused(string environment, string text) =>
        Assert.Contains(text, Refused("", environment, _files).Text, StringComparison.Ordinal);

    [Theory]
    [InlineData("ETCD_NAME=one ETCD_NAME_FILE=word", "name=pass word")]
    [InlineData("ETCD_CONF_FILE=etcd.yaml", "name=from-yaml")]
    [InlineData("ETCD_CONF_FILE=etcd.yaml ETCD_CFG_NAME=two", "name=two")]
    [InlineData("ETCD_CFG_CLIENT_CERT_AUTH=true", "client-cert-auth=true")]
    [InlineData("ETCD_CFG_CLIENT_CERT_FILE=c.pem", "cert-file=c.pem")]
    [InlineData("ETCD_CFG_PEER_ALLOWED_CN=member", "peer-cert-allowed-cn=member")]
    [InlineData("ETCD_START_FROM_SNAPSHOT=yes ETCD_INIT_SNAPSHOT_FILENAME=a.db", "restore-from=/init-snapshot/a.db")]
    public void A_variable_sets_its_flag(string environment, string flag) =>
        Assert.Equal([flag], Options("", environment, _files).Given.Select(static given => $"{given.Key}={given.Value}"));

    [Fact]
    public void An_unknown_variable_is_reported_without_its_value() =>
        Assert.Equal("ETCD_EXTRA_AUTH_FLAGS", Assert.Single(Run("", "ETCD_EXTRA_AUTH_FLAGS=--user=root:pass").Warnings).Value);
}
