using Kv.Gateway.Config;
using Kv.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Config;

/// <summary>Compares the reading of configuration files with etcd 3.5.30: YAML is typed, and a missing value is not an empty text.</summary>
public sealed class YamlConfigReaderTests
{
    [Theory]
    [InlineData("")]
    [InlineData(" ~")]
    [InlineData(" null")]
    [InlineData(" # nothing yet")]
    public void A_file_with_every_key_and_no_value_equals_no_file(string nothing)
    {
        var yaml = Write([.. YamlConfigReader.Keys.Keys.Select(static key => key.Split('.'))], 0);
        Assert.Contains("\nadvertise-client-urls:", yaml, StringComparison.Ordinal);
        var (with, without) = (Read(yaml), Configured.Run(""));
        Assert.Empty(with.Warnings);
        Assert.Empty(with.Options.Given);
        Assert.Equal(without.Options.HoconOverlay, with.Options.HoconOverlay);

        string Write(string[][] keys, int depth) => string.Concat(keys.GroupBy(key => key[depth]).Select(group =>
            new string(' ', 2 * depth) + group.Key + ":" + (group.First().Length == depth + 1 ? $"{nothing}\n" : $"\n{Write([.. group], depth + 1)}")));
    }

    /// <summary>etcd 3.6 has the client's settings in separate sections. The settings beside the token are specific to this service.</summary>
    [Fact]
    public void Discovery_is_configured_as_in_etcd_3_6()
    {
        var found = Read("""
            discovery-config:
              token: abc
              client:
                endpoints: ["https://10.0.0.1:2379"]
                dial-timeout: 3000000000
                secure: {cacert: ca.pem, cert: c.pem, key: k.pem, insecure-transport: false}
                auth: {username: kv, password: secret}
            experimental-snapshot-catch-up-entries: 7
            """);
        Assert.Empty(found.Warnings);
        var discovery = found.Options.Discovery!;
        Assert.Equal(("abc", "https://10.0.0.1:2379/"), (discovery.Token, Assert.Single(discovery.Endpoints).ToString()));
        Assert.Equal(("ca.pem", "c.pem", "k.pem", "kv", "secret", TimeSpan.FromSeconds(3)), (
            discovery.Client.CaFile, discovery.Client.CertFile, discovery.Client.KeyFile, discovery.Client.User,
            discovery.Client.Password, discovery.Client.DialTimeout));
        Assert.Contains("kv.raft.catch-up-entries = 7\n", found.Options.HoconOverlay, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("client-transport-security:\npeer-transport-security: ~")]
    [InlineData("listen-client-urls: \"\"\nadvertise-client-urls: ''\nhost-whitelist: \"\"\ncors: \"\"\nlisten-metrics-urls: \"\"")]
    [InlineData("# nothing")]
    [InlineData("{}")]
    [InlineData("--- \n...\n--- \nname: b")]                  // the first document only
    public void An_empty_file_keeps_the_defaults(string yaml) => Assert.Equal(Configured.Options("").HoconOverlay, Read(yaml).Options.HoconOverlay);

    [Theory]
    [InlineData("")]
    [InlineData("\nadvertise-client-urls:")]
    [InlineData("\nadvertise-client-urls: \"\"")]
    public void Client_listen_urls_need_no_advertise_urls(string rest)
    {
        var options = Read("listen-client-urls: http://127.0.0.1:1,http://127.0.0.1:1" + rest).Options;
        Assert.Equal("http://127.0.0.1:1", Assert.Single(options.ListenClientUrls).ToString());
        Assert.Equal("http://localhost:2379", Assert.Single(options.AdvertiseClientUrls).ToString());
    }

    [Theory]
    [InlineData("name: a\nname: b", "b")]                      // the last of equal keys
    [InlineData("name: a\nname:", "default")]
    [InlineData("NAME: b", "b")]
    [InlineData("name: b\nNAME: a", "b")]                      // otherwise the last in byte order wins
    [InlineData("nAME: b\nName: a", "b")]
    [InlineData("NAME: b\nname:", "b")]
    [InlineData("{\"name\": \"b\"}", "b")]
    [InlineData("name: !!str 5", "5")]
    [InlineData("name: 'null'", "null")]
    [InlineData("name: \"yes\"", "yes")]
    [InlineData("name: 2020-01-01", "2020-01-01")]
    [InlineData("other: &x b\nname: *x", "b")]
    public void Keys_are_found_as_etcd_finds_them(string yaml, string name) => Assert.Equal(name, Read(yaml).Options.Name);

    [Theory]
    [InlineData("200")]
    [InlineData("+200")]
    [InlineData("2_00")]
    [InlineData("0xC8")]
    [InlineData("0310")]
    [InlineData("0o310")]
    [InlineData("0b11001000")]
    [InlineData("2e2")]
    [InlineData("200.0")]
    public void All_YAML_number_forms_are_accepted(string number) =>
        Assert.Equal(TimeSpan.FromMilliseconds(200), Read($"heartbeat-interval: {number}").Options.HeartbeatInterval);

    [Theory]
    [InlineData("no")]
    [InlineData("off")]
    [InlineData("False")]
    [InlineData("n")]
    public void All_YAML_boolean_forms_are_accepted(string no) => Assert.False(Read($"pre-vote: {no}").Options.PreVote);

    [Theory]
    [InlineData("name: 5", "line 1: invalid value 5 for name: a string in quotes is expected")]
    [InlineData("name: on", "invalid value true for name: a string in quotes is expected")]
    [InlineData("heartbeat-interval: \"100\"", "invalid value \"100\" for heartbeat-interval: a whole number without quotes is expected")]
    [InlineData("heartbeat-interval: 100.5", "invalid value 100.5 for heartbeat-interval")]
    [InlineData("pre-vote: 1", "invalid value 1 for pre-vote: true or false without quotes is expected")]
    [InlineData("pre-vote: \"true\"", "invalid value \"true\" for pre-vote")]
    [InlineData("auto-compaction-retention: 1", "invalid value 1 for auto-compaction-retention")]
    [InlineData("listen-client-urls: [http://127.0.0.1:1]", "for listen-client-urls: a string in quotes is expected")]
    [InlineData("client-transport-security: 5", "invalid value 5 for client-transport-security: keys and values are expected")]
    [InlineData("DISCOVERY-config:\n  TOKEN: abc", "both --discovery-token and --discovery-endpoints must be set")]
    [InlineData("all: &t {token: abc}\ndiscovery-config:\n  <<: *t", "both --discovery-token and --discovery-endpoints must be set")]
    [InlineData("name: *x", "unknown anchor")]
    public void A_value_of_another_type_is_refused(string yaml, string text) =>
        Assert.Contains(text, Configured.Refused("--config-file=c.yml", "", new() { ["c.yml"] = yaml }).Text, StringComparison.Ordinal);

    [Theory]
    [InlineData("name: a\n\n\n\tx: 2\ny: 3\n")]
    [InlineData("name: 'a'\nb: 'c'\n# comment\n\tx: 2\ny: 3\n")]
    [InlineData("name: \"a\tb\"\r\n\r\nb:\r\n\tx: 2\r\ny: 3\r\n")]
    [InlineData("name: a\nb:\n  c: '1'\n\tx: 2")]
    public void A_tab_in_the_indentation_is_reported_with_its_line(string yaml) =>
        Assert.Matches("c.yml, line 4: .* tab ", Configured.Refused("--config-file=c.yml", "", new() { ["c.yml"] = yaml }).Text);

    [Fact]
    public void An_unclosed_bracket_before_a_brace_is_reported_with_its_line()
    {
        var refused = Configured.Refused("--config-file=c.yml", "", new() { ["c.yml"] = "name: a\nlog-outputs: [stderr\ncors: {a\n" });
        Assert.Matches("c.yml, line 3: .*bracket", refused.Text);
    }

    [Fact]
    public void Random_text_is_read_or_refused_without_an_exception()
    {
        string[] pieces =
        [
            "name", "log-outputs", "discovery-config", "a", "0x", "1", "_", "e9", ": ", ":", "\n", "\n  ", "\r\n", " ", "\t", "- ", "? ", ",",
            "[", "]", "{", "}", "\"", "'", "\\", "\\U", "\\x", "FFFFFFFF", "&a ", "*a", "<<", "!", "!!str ", "%", "%YAML ", "%TAG ",
            "#", "|", ">", "---", "...", "\0", "\uFEFF",
        ];
        foreach (var seed in TestSeeds.Of(20_000, 1_000_000))
        {
            var random = new Random(seed);
            var yaml = string.Concat(random.GetItems(pieces, random.Next(1, 16)));
            var failure = Record.Exception(() => YamlConfigReader.TryRead("c.yml", yaml, [], []));
            Assert.True(failure is null, $"seed {seed}: {yaml}\n{failure}");
        }
    }

    [Theory]
    [InlineData(@"D:\etcd")]
    [InlineData(@"C:\temp\new")]
    [InlineData(@"C:\Logs")]
    [InlineData(@"C:\data")]
    [InlineData(@"C:\Users\me")]
    public void A_windows_path_in_double_quotes_is_refused_with_its_line_and_the_remedy(string path)
    {
        var refused = Configured.Refused("--config-file=c.yml", "", new() { ["c.yml"] = $"name: a\r\ndata-dir: \"{path}\"\r\n" });
        Assert.Matches("c.yml, line 2: .*single quotes", refused.Text);
        Assert.Equal(path, Configured.Options("--config-file=c.yml", "", new() { ["c.yml"] = $"data-dir: '{path}'" }).DataDir);
    }

    [Theory]
    [InlineData("initial-cluster-token")]
    [InlineData("unknown-key")]
    public void A_value_that_is_no_path_may_have_an_escape_after_a_colon(string key) =>
        Assert.Equal("a", Configured.Options("--config-file=c.yml", "", new() { ["c.yml"] = $"name: a\n{key}: \"a:b\\t\"" }).Name);

    [Theory]
    [InlineData(@"\\?\C:\kv", @"C:\kv")]
    [InlineData(@"\\?\UNC\server\share", @"\\server\share")]
    public void The_directories_may_have_the_prefix_for_long_paths(string path, string plain)
    {
        var options = Configured.Options("--config-file=c.yml", "", new() { ["c.yml"] = $"data-dir: '{path}'\nwal-dir: '{path}\\wal'" });
        Assert.Equal((plain, $@"{plain}\wal"), (options.DataDir, options.WalDir));
    }

    [Theory]
    [InlineData("--config-file", "data-dir:")]
    [InlineData("--hocon", "kv.data-dir =")]
    public void A_value_in_a_windows_code_page_gets_a_warning_with_its_line(string flag, string key)
    {
        var run = Configured.Run($"{flag}=c", "", new() { ["c"] = $"# B\uFFFDro\n{key} \"B\uFFFDro\"" });
        Assert.Equal("c, line 2", Assert.Single(run.Warnings, static warning => warning.Message.Contains("UTF-8", StringComparison.Ordinal)).Value);
    }

    /// <summary>The keys and values of etcd 3.5's sample file, except those for TLS, <c>enable-pprof</c> and the v2 proxy.</summary>
    [Fact]
    public void A_file_made_from_etcd_s_sample_starts()
    {
        var run = Read("""
            name: 'default'
            data-dir:
            wal-dir:
            snapshot-count: 10000
            heartbeat-interval: 100
            election-timeout: 1000
            quota-backend-bytes: 0
            listen-peer-urls: http://localhost:2380
            listen-client-urls: http://localhost:2379
            max-snapshots: 5
            max-wals: 5
            cors:
            initial-advertise-peer-urls: http://localhost:2380
            advertise-client-urls: http://localhost:2379
            discovery:
            discovery-fallback: 'proxy'
            discovery-proxy:
            discovery-srv:
            initial-cluster:
            initial-cluster-token: 'etcd-cluster'
            initial-cluster-state: 'new'
            strict-reconfig-check: false
            enable-v2: false
            proxy: 'off'
            proxy-failure-wait: 5000
            proxy-refresh-interval: 30000
            proxy-dial-timeout: 1000
            proxy-write-timeout: 5000
            proxy-read-timeout: 0
            client-transport-security:
              cert-file:
              key-file:
              client-cert-auth: false
              trusted-ca-file:
              auto-tls: false
            peer-transport-security:
              cert-file:
              key-file:
              client-cert-auth: false
              trusted-ca-file:
              auto-tls: false
            self-signed-cert-validity: 1
            log-level: debug
            logger: zap
            log-outputs: [stderr]
            force-new-cluster: false
            auto-compaction-mode: periodic
            auto-compaction-retention: "1"
            """);
        Assert.Equal("--discovery-fallback=proxy", Assert.Single(run.Warnings).Value);
        Assert.Equal(TimeSpan.FromHours(1), run.Options.AutoCompactionRetention);
        Assert.Equal("default.etcd", run.Options.DataDir);
    }

    private static ConfigResult.Run Read(string yaml) => Configured.Run("--config-file=c.yml", files: new() { ["c.yml"] = yaml });
}
