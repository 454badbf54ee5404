using System.Net.Security;
using Kv.Actors.Membership;
using Kv.Gateway.Config;
using Xunit;

namespace Kv.Gateway.Tests.Config;

public class ConfigSourcesTests
{
    private const string Urls = "--listen-client-urls=http://127.0.0.1:1 --advertise-client-urls=http://127.0.0.1:1";

    [Fact]
    public void Without_settings_the_defaults_are_those_of_etcd()
    {
        var options = Configured.Options("");
        Assert.Equal("default", options.Name);
        Assert.Equal("default.etcd", options.DataDir);
        Assert.Null(options.WalDir);
        Assert.Equal("http://localhost:2379", Assert.Single(options.ListenClientUrls).ToString());
        Assert.Equal("http://localhost:2379", Assert.Single(options.AdvertiseClientUrls).ToString());
        Assert.Equal("http://localhost:2380", Assert.Single(options.AdvertisePeerUrls).ToString());
        Assert.Equal(TimeSpan.FromMilliseconds(100), options.HeartbeatInterval);
        Assert.Equal(TimeSpan.FromSeconds(1), options.ElectionTimeout);
        Assert.Equal(TimeSpan.FromSeconds(7), options.RequestTimeout);
        Assert.Equal(2L << 30, options.QuotaBytes);
        Assert.Equal(1_572_864, options.MaxRequestBytes);
        Assert.Equal(128, options.MaxTxnOps);
        Assert.Equal(10_000, options.SnapshotCount);
        Assert.Equal(TimeSpan.Zero, options.AutoCompactionRetention);
        Assert.Contains("kv.watch.progress-notify-interval = 600000ms\n", options.HoconOverlay, StringComparison.Ordinal);
        Assert.Equal(KvLogLevel.Info, options.LogLevel);
        Assert.Equal("stderr", Assert.Single(options.LogOutputs));
        Assert.False(options.UnsafeNoFsync);
        Assert.Empty(options.Given);
        Assert.Equal("default=http://localhost:2380", InitialCluster.Text(options.InitialCluster));
    }

    [Theory]
    [InlineData("--name=a")]
    [InlineData("--name a")]
    [InlineData("-name=a")]
    [InlineData("-name a")]
    [InlineData("--name=b --name=a")]                // the last one wins, as in Go
    [InlineData("--pre-vote --name a")]              // a boolean takes no following word
    [InlineData("--pre-vote=false --name a --")]
    public void Flags_are_parsed_as_in_Go(string arguments)
    {
        var options = Configured.Options(arguments);
        Assert.Equal("a", options.Name);
        Assert.Equal("a.etcd", options.DataDir);
        Assert.Equal(!arguments.Contains("=false"), options.PreVote);
    }

    // Texts and exit codes as etcd 3.4.23 gives them.
    [Theory]
    [InlineData("---x", 2, "bad flag syntax: ---x")]
    [InlineData("--=x", 2, "bad flag syntax: --=x")]
    [InlineData("--bad-flag", 2, "flag provided but not defined: -bad-flag")]
    [InlineData("--nmae=x", 2, "Did you mean --name?")]
    [InlineData("--max-txn-ops", 2, "flag needs an argument: -max-txn-ops")]
    [InlineData("--heartbeat-interval=x", 2, "invalid value \"x\" for flag -heartbeat-interval: parse error")]
    [InlineData("--snapshot-count=-1", 2, "invalid value \"-1\" for flag -snapshot-count: parse error")]
    [InlineData("--quota-backend-bytes=99999999999999999999", 2, "value out of range")]
    [InlineData("--max-txn-ops=4294967296", 2, "value out of range")]
    [InlineData("--pre-vote=maybe", 2, "invalid boolean value \"maybe\" for -pre-vote: parse error")]
    [InlineData("--grpc-keepalive-min-time=5", 2, "invalid value \"5\" for flag -grpc-keepalive-min-time: parse error")]
    [InlineData("--initial-cluster-state=foo", 2, "invalid value \"foo\" for flag -initial-cluster-state: invalid value")]
    [InlineData("--listen-client-urls=foo", 2, "invalid value \"foo\" for flag -listen-client-urls: URL scheme must be http, https, unix, or unixs: foo")]
    [InlineData("--listen-client-urls=http://127.0.0.1", 2, "URL address does not have the form \"host:port\": http://127.0.0.1")]
    [InlineData("--listen-client-urls=http://127.0.0.1:1/x", 2, "URL must not contain a path: http://127.0.0.1:1/x")]
    [InlineData("--log-level=foo", 2, "unknown level \"foo\"")]
    [InlineData("word", 1, "error verifying flags, 'word' is not a valid flag. See")]
    [InlineData("--name=x word", 1, "'word' is not a valid flag")]
    [InlineData("--auto-compaction-mode=foo", 1, "unknown auto-compaction-mode \"foo\"")]
    [InlineData("--logger=foo", 1, "unknown logger option \"foo\"")]
    [InlineData("--heartbeat-interval=0", 1, "--heartbeat-interval must be >0 (set to 0ms)")]
    [InlineData("--heartbeat-interval=300", 1, "--election-timeout[1000ms] should be at least as 5 times as --heartbeat-interval[300ms]")]
    [InlineData("--election-timeout=60000", 1, "--election-timeout[60000ms] is too long, and should be set less than 50000ms")]
    [InlineData("--listen-client-urls=http://127.0.0.1:1", 1, "--advertise-client-urls is required when --listen-client-urls is set explicitly")]
    [InlineData("--listen-client-urls=http://example.com:9 --advertise-client-urls=http://a:1", 1, "expected IP in URL for binding (http://example.com:9)")]
    [InlineData("--advertise-client-urls=http://:2379", 1, "unexpected empty host (http://:2379)")]
    [InlineData("--auto-compaction-retention=abc", 1, "error parsing CompactionRetention")]
    [InlineData("--auto-compaction-mode=revision --auto-compaction-retention=1h", 1, "error parsing CompactionRetention")]
    [InlineData("--log-outputs=default,stdout", 1, "multi logoutput for \"default\" is not supported yet")]
    [InlineData("--config-file=none.yml", 1, "open none.yml: no such file or directory")]
    [InlineData("--hocon none.conf", 1, "open none.conf: no such file or directory")]
    [InlineData("--initial-cluster=default=http://a:1/x", 1, "URL must not contain a path: http://a:1/x")]
    [InlineData("--initial-cluster=a=http://a:1 --discovery-srv=example.com", 1, "multiple discovery or bootstrap flags are set. Choose one of")]
    [InlineData("--discovery=http://d/t --discovery-srv=example.com", 1, "multiple discovery or bootstrap flags are set. Choose one of")]
    [InlineData("--discovery=d", 1, "take URLs, as http://HOST:PORT")]
    [InlineData(
        "--discovery-proxy=p --discovery-token=t --discovery-endpoints=e", 1,
        "both v2 discovery settings (discovery, discovery-proxy) and v3 discovery settings")]
    [InlineData("--discovery-endpoints=http://d", 1, "both --discovery-token and --discovery-endpoints must be set")]
    [InlineData("--enable-distributed-tracing --distributed-tracing-sampling-rate=1000001", 1, "tracing sampling rate must be less than 1000000")]
    [InlineData("--enable-distributed-tracing --distributed-tracing-address=http://c:1/x", 1, "--distributed-tracing-address must be HOST:PORT")]
    [InlineData("--take-over-user=root", 1, "needs --take-over-from")]
    [InlineData("--take-over-from=unix:///s", 1, "--take-over-from cannot be unix:///s")]
    [InlineData("--take-over-from=http://a:1 --take-over-user=root", 1, "--take-over-user and --take-over-password-file must be set together")]
    [InlineData("--listen-peer-urls=http://example.com:2380", 1, "expected IP in URL for binding (http://example.com:2380)")]
    [InlineData("--max-learners=-1", 2, "invalid value \"-1\" for flag -max-learners: parse error")]
    [InlineData("--initial-cluster=foo", 1, "\"foo\" where NAME=URL was expected")]
    [InlineData("--max-request-bytes=0", 1, "--max-request-bytes must be >0 (set to 0)")]
    [InlineData("--feature-gates=Nope=true", 1, "unrecognized feature gate: Nope")]
    [InlineData("--feature-gates=LeaseCheckpoint", 1, "missing bool value for LeaseCheckpoint")]
    public void Errors_use_the_messages_of_etcd(string arguments, int exitCode, string text)
    {
        var refused = Configured.Refused(arguments);
        Assert.Contains(text, refused.Text, StringComparison.Ordinal);
        Assert.Equal(exitCode, refused.ExitCode);
    }

    /// <summary>etcd 3.5.30 starts with each of these values, and treats it as the second one.</summary>
    [Theory]
    [InlineData("--metrics=foo", "--metrics=basic")]
    [InlineData("--metrics=", "--metrics=basic")]
    [InlineData("--log-level=DEBUG", "--log-level=debug")]
    [InlineData("--log-level=", "--log-level=info")]
    [InlineData("--auto-compaction-mode= --auto-compaction-retention=1", "--auto-compaction-retention=1h")]
    [InlineData("--advertise-client-urls=", "--advertise-client-urls=http://localhost:2379")]
    [InlineData("--max-concurrent-streams=0", "--max-concurrent-streams=4294967295")]
    [InlineData("--max-request-bytes=4294967295", "--max-request-bytes=1073741824")]
    [InlineData("--experimental-compaction-batch-limit=0", "--compaction-batch-limit=1000")]
    [InlineData("--experimental-watch-progress-notify-interval=0", "--watch-progress-notify-interval=10m")]
    [InlineData("--experimental-watch-progress-notify-interval=1ms", "--watch-progress-notify-interval=100ms")]
    [InlineData("--backend-bbolt-freelist-type=foo", "")]
    public void Values_are_normalized_as_in_etcd(string odd, string usual)
    {
        var (taken, meant) = (Configured.Options(odd), Configured.Options(usual));
        Assert.Equal(meant.HoconOverlay, taken.HoconOverlay);
        Assert.Equal(
            (meant.ExtensiveMetrics, meant.LogLevel, meant.AutoCompactionMode, meant.AutoCompactionRetention,
                meant.MaxConcurrentStreams, meant.MaxRequestBytes),
            (taken.ExtensiveMetrics, taken.LogLevel, taken.AutoCompactionMode, taken.AutoCompactionRetention,
                taken.MaxConcurrentStreams, taken.MaxRequestBytes));
        Assert.Equal(meant.AdvertiseClientUrls, taken.AdvertiseClientUrls);
    }

    [Theory]
    [InlineData("--experimental-enable-v2v3=/v2", "--experimental-enable-v2v3 is not supported yet by this release: leave it unset")]
    [InlineData("--proxy=on", "--proxy is not supported yet by this release: leave it 'off'")]
    public void A_flag_without_effect_is_refused(string arguments, string text)
    {
        var refused = Configured.Refused(arguments);
        Assert.Contains(text, refused.Text, StringComparison.Ordinal);
        Assert.Equal(1, refused.ExitCode);
    }

    [Fact]
    public void A_member_may_have_several_peer_urls_of_any_kind()
    {
        var options = Configured.Options(
            "--name=a --listen-peer-urls=http://127.0.0.1:7001,https://[::1]:2380,unix://peer.sock "
            + "--initial-advertise-peer-urls=http://127.0.0.1:7001,https://[::1]:2380 --initial-cluster=a=http://127.0.0.1:7001,a=https://[::1]:2380");
        Assert.Equal(["http://127.0.0.1:7001", "https://[::1]:2380", "unix://peer.sock"], options.ListenPeerUrls.Select(static url => url.ToString()));
        Assert.Equal(["http://127.0.0.1:7001", "https://[::1]:2380"], Assert.Single(options.InitialCluster).PeerUrls.ToArray());
    }

    [Fact]
    public void A_flag_without_effect_may_have_its_default_value() =>
        Configured.Options(
            "--max-wals=5 --raft-read-timeout=5000ms --strict-reconfig-check --compact-hash-check-time=60s --auto-tls=false --cors=* "
                + "--feature-gates=LeaseCheckpoint=false,TxnModeWriteWithSharedBuffer=true");

    [Fact]
    public void A_flag_overrides_a_variable_and_a_variable_overrides_the_hocon_file()
    {
        const string hocon = "kv { name = from-file, limits.max-txn-ops = 7, raft.heartbeat-interval = 50ms }";
        var files = new Dictionary<string, string> { ["x.conf"] = hocon };
        var run = Configured.Run("--name=from-flag --hocon=x.conf", "ETCD_NAME=from-variable ETCD_MAX_TXN_OPS=9", files);
        Assert.Equal("from-flag", run.Options.Name);
        Assert.Equal(9, run.Options.MaxTxnOps);
        Assert.Equal(TimeSpan.FromMilliseconds(50), run.Options.HeartbeatInterval);
        Assert.Equal(hocon, run.Options.HoconText);
        Assert.Equal("ETCD_NAME", Assert.Single(run.Warnings).Value);
        Assert.Contains("shadowed", run.Warnings[0].Message, StringComparison.Ordinal);
        Assert.Equal(9, Configured.Options("", "ETCD_MAX_TXN_OPS=9 KV_HOCON=x.conf", files).MaxTxnOps);
        Assert.Equal(7, Configured.Options("", "KV_HOCON=x.conf", files).MaxTxnOps);
    }

    [Fact]
    public void A_variable_unknown_to_etcd_causes_only_a_warning()
    {
        var run = Configured.Run("", "ETCD_NAMEX=1 ETCD_VERSION=v3.5 PATH=/bin ETCD_NAME=x");
        Assert.Equal("ETCD_NAMEX", Assert.Single(run.Warnings).Value);
        Assert.Equal("x", run.Options.Name);
    }

    [Fact]
    public void A_variable_with_a_bad_value_is_refused() =>
        Assert.Contains("invalid value \"x\" for ETCD_PRE_VOTE: parse error", Configured.Refused("", "ETCD_PRE_VOTE=x").Text, StringComparison.Ordinal);

    [Fact]
    public void A_yaml_file_disables_flags_and_variables()
    {
        var files = new Dictionary<string, string>
        {
            ["c.yml"] = """
                name: from-yaml
                listen-client-urls: http://127.0.0.1:1,http://127.0.0.1:2
                advertise-client-urls: http://127.0.0.1:1
                watch-progress-notify-interval: 60000000000   # nanoseconds
                grpc-keepalive-interval: 1h
                quota-backend-bytes: 1000
                pre-vote: false
                log-outputs: [stdout, some.log]
                client-transport-security:
                  cert-file: ""
                  client-cert-auth: false
                surprise: 1
                """,
        };
        var run = Configured.Run("--config-file=c.yml --name=from-flag", "ETCD_MAX_TXN_OPS=9", files);
        Assert.Equal("from-yaml", run.Options.Name);
        Assert.Equal(128, run.Options.MaxTxnOps);
        Assert.Equal(2, run.Options.ListenClientUrls.Count);
        Assert.Contains("kv.watch.progress-notify-interval = 60000ms\n", run.Options.HoconOverlay, StringComparison.Ordinal);
        Assert.Equal(TimeSpan.FromHours(1), run.Options.KeepAliveInterval);
        Assert.Equal(1000, run.Options.QuotaBytes);
        Assert.False(run.Options.PreVote);
        Assert.Equal(["stdout", "some.log"], run.Options.LogOutputs);
        Assert.Equal("surprise", Assert.Single(run.Warnings).Value);
        Assert.Equal("from-yaml", Configured.Options("", "ETCD_CONFIG_FILE=c.yml", files).Name);
    }

    [Theory]
    [InlineData("name: [", "c.yml, line 2")]
    [InlineData("- a", "expected keys and values")]
    [InlineData("name: x\nmax-txn-ops: many", "c.yml, line 2: invalid value \"many\" for max-txn-ops: a whole number without quotes is expected")]
    [InlineData("discovery-config:\n  token: abc", "both --discovery-token and --discovery-endpoints must be set")]
    public void A_bad_yaml_file_is_refused_with_its_line(string yaml, string text) =>
        Assert.Contains(text, Configured.Refused("--config-file=c.yml", "", new() { ["c.yml"] = yaml }).Text, StringComparison.Ordinal);

    [Fact]
    public void Flags_that_only_tune_etcd_internals_are_accepted_with_one_warning()
    {
        // One of them is refused alone: Flags_that_exclude_each_other_are_refused_as_by_etcd.
        var never = EtcdFlags.All.Where(static flag =>
            flag.Support == FlagSupport.Never && flag.Name != "experimental-enable-lease-checkpoint-persist").ToList();
        Assert.Contains("max-wals", never.Select(static flag => flag.Name));
        static string Other(EtcdFlag flag) => flag.Kind switch
        {
            FlagKind.Bool => FlagText.Bool(flag.Default) == true ? "false" : "true",
            FlagKind.Duration => "17ms",
            FlagKind.Choice => flag.Choices.First(choice => choice != flag.Default),
            _ => "17",
        };
        foreach (var flag in never)
        {
            var given = $"--{flag.Name}={Other(flag)}";
            var warning = Assert.Single(Configured.Run(given).Warnings);
            Assert.Equal(("flags", given), (warning.Field, warning.Value));
            Assert.Equal(given, Assert.Single(Configured.Run("", $"{flag.EnvironmentName}={Other(flag)}").Warnings).Value);
            Assert.Empty(Configured.Run($"--{flag.Name}={flag.Default}").Warnings);
        }

        var all = never.Where(static flag => flag.AliasOf is null).Select(flag => $"--{flag.Name}={Other(flag)}").Order(StringComparer.Ordinal).ToList();
        Assert.Equal(string.Join(' ', all), Assert.Single(Configured.Run(string.Join(' ', all)).Warnings).Value);
    }

    [Fact]
    public void An_old_flag_name_works_and_the_new_name_overrides_it()
    {
        Assert.Contains(
            "kv.compaction.batch-limit = 5\n", Configured.Options("--experimental-compaction-batch-limit=5").HoconOverlay, StringComparison.Ordinal);
        Assert.Contains(
            "kv.compaction.batch-limit = 6\n", Configured.Options("--compaction-batch-limit=6 --experimental-compaction-batch-limit=6").HoconOverlay,
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(
        "--compaction-batch-limit=6 --experimental-compaction-batch-limit=5",
        "cannot set --experimental-compaction-batch-limit and --compaction-batch-limit at the same time, please use --compaction-batch-limit only")]
    [InlineData(
        "--manage-members --cluster-size=three",
        "invalid value \"three\" for --cluster-size: it must be a number of members (0 leaves it to operators), or statefulset/NAME in Kubernetes")]
    [InlineData(
        "--manage-members --cluster-size=statefulset/../x",
        "invalid value \"statefulset/../x\" for --cluster-size: it must be a number of members (0 leaves it to operators), or statefulset/NAME in Kubernetes")]
    [InlineData("--cluster-size=statefulset/kv", "--cluster-size=statefulset/kv needs --manage-members")]
    [InlineData("--enable-v2 --v2-deprecation=write-only", "--enable-v2 and --v2-deprecation=write-only are mutually exclusive")]
    [InlineData(
        "--experimental-enable-lease-checkpoint-persist", "setting experimental-enable-lease-checkpoint-persist requires experimental-enable-lease-checkpoint")]
    [InlineData("--feature-gates=LeaseCheckpointPersist=true", "enabling feature gate LeaseCheckpointPersist requires enabling feature gate LeaseCheckpoint")]
    public void Flags_that_exclude_each_other_are_refused_as_by_etcd(string flags, string text) =>
        Assert.Contains(text, Configured.Refused(flags).Text, StringComparison.Ordinal);

    [Theory]
    [InlineData("--enable-v2")]
    [InlineData("--enable-v2 --v2-deprecation=not-yet")]
    [InlineData("--feature-gates=AllAlpha=true")]
    [InlineData("--experimental-enable-lease-checkpoint-persist --feature-gates=LeaseCheckpoint=true")]
    public void Compatible_flags_can_be_combined(string flags) => Assert.NotNull(Configured.Options(flags));

    [Fact]
    public void Addresses_may_be_ipv6_several_and_socket_files()
    {
        var options = Configured.Options(
            "--listen-client-urls=http://[::1]:2379,http://127.0.0.1:2379,unix://kv.sock,http://:99 --advertise-client-urls=http://kv.example:2379");
        Assert.Equal(["http://127.0.0.1:2379", "http://:99", "http://[::1]:2379", "unix://kv.sock"], options.ListenClientUrls.Select(u => u.ToString()));
        Assert.Equal("::1", options.ListenClientUrls[2].Host);
        Assert.True(options.ListenClientUrls[3].IsUnix);
        Assert.Equal("kv.sock", options.ListenClientUrls[3].Host);
    }

    [Fact]
    public void One_address_cannot_be_listened_on_twice()
    {
        Assert.Contains("both use the same address", Configured.Refused($"{Urls} --listen-client-http-urls=http://127.0.0.1:1").Text, StringComparison.Ordinal);
        Assert.Contains("both use the same address", Configured.Refused($"{Urls} --listen-metrics-urls=http://127.0.0.1:1").Text, StringComparison.Ordinal);
        const string Both = "http://127.0.0.1:1,https://127.0.0.1:1";
        Assert.Equal(Both, string.Join(',', Configured.Options($"--listen-client-urls={Both} --advertise-client-urls={Both} --auto-tls").ListenClientUrls));
        Assert.Contains("both use the same address", Configured.Refused($"--listen-metrics-urls={Both} --auto-tls").Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("http://127.0.0.1:1,http://127.0.0.1:1", "http://127.0.0.1:1")]
    [InlineData("http://127.0.0.1:1,HTTP://127.0.0.1:01,http://127.0.0.1:2", "http://127.0.0.1:1,http://127.0.0.1:2")]
    [InlineData("unix://a.sock,unix://a.sock", "unix://a.sock")]
    [InlineData("http://127.0.0.1:0,http://localhost:0", "http://127.0.0.1:0,http://localhost:0")]
    [InlineData("http://0.0.0.0:1,http://[::1]:1", "http://0.0.0.0:1,http://[::1]:1")]
    [InlineData("http://[::1%25lo]:1", "http://[::1%25lo]:1")]
    [InlineData("unix://localhost:1,http://127.0.0.1:1", "http://127.0.0.1:1,unix://localhost:1")]
    public void Equal_addresses_count_once_in_every_list(string listed, string taken)
    {
        var options = Configured.Options($"--listen-client-urls={listed} --advertise-client-urls={listed}");
        Assert.Equal(taken, string.Join(',', options.ListenClientUrls));
        Assert.Equal(taken, string.Join(',', options.AdvertiseClientUrls));
        Assert.Equal(taken, string.Join(',', Configured.Options($"--listen-metrics-urls={listed}").ListenMetricsUrls));
        Assert.Equal(taken, string.Join(',', Configured.Options($"--listen-client-http-urls={listed}").ListenClientHttpUrls));
    }

    /// <summary>etcd finds these when it binds the second one.</summary>
    [Theory]
    [InlineData("http://127.0.0.1:1,http://localhost:1")]
    [InlineData("http://[::1]:1,http://localhost:1")]
    [InlineData("http://127.0.0.1:1,http://0.0.0.0:1")]
    [InlineData("http://localhost:1,http://0.0.0.0:1")]
    [InlineData("http://0.0.0.0:1,http://[::]:1")]
    [InlineData("http://10.0.0.1:1,http://:1")]
    [InlineData("unix://a.sock,unix://./a.sock")]
    [InlineData("http://127.0.0.1:1,https://0.0.0.0:1")]
    [InlineData("http://127.0.0.1:2380")]                      // the peers' own
    public void Overlapping_addresses_are_refused_while_flags_are_read(string listed)
    {
        var refused = Configured.Refused($"--listen-client-urls={listed} --advertise-client-urls=http://a:1");
        Assert.Contains("both use the same address", refused.Text, StringComparison.Ordinal);
        Assert.DoesNotContain('\n', refused.Text);
    }

    [Theory]
    [InlineData("http://127.1:1", "expected IP in URL for binding (http://127.1:1)")]
    [InlineData("http://127.0.0.01:1", "expected IP in URL for binding (http://127.0.0.01:1)")]
    [InlineData("http://0x7f000001:1", "expected IP in URL for binding (http://0x7f000001:1)")]
    [InlineData("http://LOCALHOST:1", "expected IP in URL for binding (http://LOCALHOST:1)")]
    [InlineData("http://node-1:1", "expected IP in URL for binding (http://node-1:1)")]
    [InlineData(
        "unix://xyz0123456789012345678901234567890123456789012345678901234567890123456789012345678901234567890123456789/a.sock", "more than the 107 bytes")]
    public void Invalid_listen_addresses_are_refused_while_flags_are_read(string url, string text)
    {
        text = OperatingSystem.IsMacOS() ? text.Replace("107 bytes", "103 bytes", StringComparison.Ordinal) : text;
        foreach (var flag in (string[])["--advertise-client-urls=http://a:1 --listen-client-urls", "--listen-client-http-urls", "--listen-metrics-urls"])
        {
            Assert.Contains(text, Configured.Refused($"{flag}={url}").Text, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void Zero_has_the_same_meaning_as_in_etcd()
    {
        var options = Configured.Options(
            "--quota-backend-bytes=-1 --grpc-keepalive-interval=0s --grpc-keepalive-timeout=0 --snapshot-count=0 --warning-apply-duration=0s");
        Assert.Equal(long.MaxValue, options.QuotaBytes);
        Assert.Equal(Timeout.InfiniteTimeSpan, options.KeepAliveInterval);
        Assert.Equal(Timeout.InfiniteTimeSpan, options.KeepAliveTimeout);
        Assert.Equal(10_000, options.SnapshotCount);
        Assert.Contains("kv.log.warning-apply-duration = 0ms\n", options.HoconOverlay, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--auto-compaction-retention=2", "02:00:00", 0)]
    [InlineData("--auto-compaction-retention=30m", "00:30:00", 0)]
    [InlineData("--auto-compaction-mode=revision --auto-compaction-retention=1000", "00:00:00", 1000)]
    public void Retention_is_hours_a_duration_or_revisions(string arguments, string span, long revisions)
    {
        var options = Configured.Options(arguments);
        Assert.Equal(TimeSpan.Parse(span, System.Globalization.CultureInfo.InvariantCulture), options.AutoCompactionRetention);
        Assert.Equal(revisions, options.AutoCompactionRevisions);
    }

    [Fact]
    public void The_first_version_line_suits_tools_and_help_names_every_supported_flag()
    {
        var version = Assert.IsType<ConfigResult.Print>(Configured.From("--version")).Text;
        Assert.Matches(@"^etcd Version: 3\.7\.\d+\n", version);
        foreach (var arguments in (string[])["--help", "-h", "-help"])
        {
            var help = Assert.IsType<ConfigResult.Print>(Configured.From(arguments)).Text;
            foreach (var flag in EtcdFlags.All.Where(f => f.AliasOf != "help" && f.Support == FlagSupport.Yes))
            {
                Assert.Matches($@"--{flag.Name}\s", help);
            }
        }
    }

    [Theory]
    [InlineData("a", 2380)]
    [InlineData("b", 2390)]
    [InlineData("c", 2400)]
    public void Several_nodes_share_one_file_and_a_variable_selects_the_node(string node, int peerPort)
    {
        var files = new Dictionary<string, string> { ["cluster.conf"] = File.ReadAllText(Path.Combine(Repository.Root, "hocon", "cluster.conf")) };
        var options = Configured.Options("--hocon=cluster.conf", $"KV_NODE={node}", files);
        Assert.Equal((node, $"kv-cluster/{node}", $"http://127.0.0.1:{peerPort}"), (options.Name, options.DataDir, options.ListenPeerUrls.Single().ToString()));
        Assert.Null(InitialCluster.CheckFounding(options.InitialCluster, options.Name, [.. options.AdvertisePeerUrls.Select(static url => url.ToString())]));
        Assert.Equal((3, "kv-cluster"), (options.InitialCluster.Count, options.InitialClusterToken));
        var refused = Assert.IsType<ConfigResult.Refused>(Configured.From("--hocon=cluster.conf", "KV_NODE=d", files));
        Assert.Contains("KV_NODE is \"d\", but cluster.conf has no kv-nodes.d", refused.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void One_flag_plans_a_trial_cluster()
    {
        var plan = Assert.IsType<ConfigResult.TryCluster>(
            Configured.From("--try-cluster 3 --try-cluster-port=5000 --election-timeout=500 --data-dir=there")).Plan;
        Assert.Equal(["a 5000 5001", "b 5010 5011", "c 5020 5021"], plan.Members.Select(static m => $"{m.Name} {m.ClientPort} {m.PeerPort}"));
        foreach (var member in plan.Members)
        {
            var options = Configured.Options(string.Join(' ', member.Flags));
            Assert.Equal(
                (member.Name, Path.Combine("there", member.Name), TimeSpan.FromMilliseconds(500)), (options.Name, options.DataDir, options.ElectionTimeout));
            Assert.Equal(member.Endpoint, options.ListenClientUrls.Single().HostPort);
            Assert.Equal(3, options.InitialCluster.Count);
            Assert.Null(
                InitialCluster.CheckFounding(options.InitialCluster, options.Name, [.. options.AdvertisePeerUrls.Select(static url => url.ToString())]));
        }
    }

    [Fact]
    public void Peer_certificates_reach_the_actors_and_cause_a_warning_without_TLS_urls()
    {
        const string Files =
            "--peer-cert-file=c.pem --peer-key-file=k.pem --peer-trusted-ca-file=ca.pem --peer-client-cert-auth --peer-cert-allowed-cn=a,b --listen-peer-urls=";
        var over = Configured.Run(Files + "https://127.0.0.1:2380");
        Assert.Empty(over.Warnings);
        Assert.Contains("kv.peer.tls.allowed-cn = [\"a\", \"b\"]\n", over.Options.HoconOverlay, StringComparison.Ordinal);
        Assert.Contains("kv.peer.tls.cert-file = \"c.pem\"\n", over.Options.HoconOverlay, StringComparison.Ordinal);
        Assert.Equal(
            [
                "scheme is HTTP while key and cert files are present; ignoring key and cert files",
                "scheme is HTTP while --peer-client-cert-auth is enabled; ignoring client cert auth for this URL",
            ],
            Configured.Run(Files + "http://127.0.0.1:2380").Warnings.Select(static warning => warning.Message));
        var yaml = new Dictionary<string, string> { ["c.yml"] = "peer-transport-security:\n  cert-file: c.pem\n  allowed-cn: x\n" };
        Assert.Contains("kv.peer.tls.allowed-cn = [\"x\"]\n", Configured.Options("--config-file=c.yml", files: yaml).HoconOverlay, StringComparison.Ordinal);
    }

    [Fact]
    public void Client_certificates_are_read_and_cause_a_warning_without_TLS_urls()
    {
        const string Files =
            "--cert-file=c.pem --key-file=k.pem --trusted-ca-file=ca.pem --client-cert-auth --client-crl-file=crl.pem --client-cert-allowed-hostname=a,b "
                + "--tls-min-version=TLS1.2 --cipher-suites=TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305 --advertise-client-urls=https://h:1 --listen-client-urls=";
        var over = Configured.Run(Files + "https://127.0.0.1:1");
        var tls = over.Options.ClientTls;
        Assert.Empty(over.Warnings);
        Assert.Equal(("c.pem", "k.pem", "ca.pem", "crl.pem", true), (tls.CertFile, tls.KeyFile, tls.TrustedCaFile, tls.CrlFile, tls.ClientCertAuth));
        Assert.Equal(["a", "b"], tls.AllowedHostNames.ToArray());
        Assert.Contains(TlsCipherSuite.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256, tls.CipherSuites);
        Assert.Equal(
            [
                "scheme is http or unix while key and cert files are present; ignoring key and cert files",
                "scheme is http or unix while --client-cert-auth is enabled; ignoring client cert auth for this URL",
            ],
            Configured.Run(Files + "http://127.0.0.1:1").Warnings.Select(static warning => warning.Message));
        var yaml = new Dictionary<string, string> { ["c.yml"] = "client-transport-security:\n  cert-file: c.pem\n  allowed-cn: [\"x\", \"y\"]\n" };
        Assert.Equal(["x", "y"], Configured.Options("--config-file=c.yml", files: yaml).ClientTls.AllowedCommonNames.ToArray());
    }

    /// <summary>Any caller accepted at the peer port has full access.</summary>
    [Theory]
    [InlineData("--peer-trusted-ca-file=ca.pem", 1)]
    [InlineData("--peer-trusted-ca-file=ca.pem --peer-cert-allowed-cn=m1", 0)]
    [InlineData("--peer-trusted-ca-file=ca.pem --peer-cert-allowed-hostname=m1.example", 0)]
    [InlineData("--peer-trusted-ca-file=members.pem", 0)]
    public void A_CA_shared_by_clients_and_peers_causes_a_warning_unless_peers_are_named(string flags, int warnings) => Assert.Equal(
        warnings,
        Configured.Run(
            "--listen-client-urls=https://127.0.0.1:1 --advertise-client-urls=https://127.0.0.1:1 --cert-file=c.pem --key-file=k.pem --trusted-ca-file=ca.pem "
            + "--listen-peer-urls=https://127.0.0.1:2 --initial-advertise-peer-urls=https://127.0.0.1:2 --initial-cluster=default=https://127.0.0.1:2 "
            + $"--peer-cert-file=c.pem --peer-key-file=k.pem {flags}").Warnings.Count(static warning => warning.Field == "peer-trusted-ca-file"));

    [Theory]
    [InlineData("", "TLS key/cert (--cert-file, --key-file) must be provided for client url https://127.0.0.1:1 with HTTPS scheme")]
    [InlineData("--cert-file=c", "KeyFile and CertFile must both be present[key: , cert: c]")]
    [InlineData("--auto-tls --self-signed-cert-validity=0", "selfSignedCertValidity is invalid,it should be greater than 0")]
    [InlineData("--auto-tls --cipher-suites=NOPE", "unexpected TLS cipher suite \"NOPE\"")]
    [InlineData("--auto-tls --tls-min-version=TLS1.1", "unexpected TLS version \"TLS1.1\" (must be one of: TLS1.2, TLS1.3)")]
    [InlineData("--auto-tls --tls-min-version=TLS1.3 --tls-max-version=TLS1.2", "min version (TLS1.3) is greater than max version (TLS1.2)")]
    [InlineData(
        "--auto-tls --tls-min-version=TLS1.3 --cipher-suites=TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
        "cipher suites cannot be configured when only TLS1.3 is enabled")]
    public void An_https_url_for_clients_needs_certificates_that_fit(string flags, string text) =>
        Assert.Contains(
            text, Configured.Refused($"--listen-client-urls=https://127.0.0.1:1 --advertise-client-urls=https://127.0.0.1:1 {flags}").Text,
            StringComparison.Ordinal);

    [Theory]
    [InlineData("--try-cluster=3 --name=x", 1, "--name cannot be used with --try-cluster, which sets it for each member")]
    [InlineData("--try-cluster=10", 2, "invalid value \"10\" for flag -try-cluster: value out of range")]
    public void Settings_that_a_trial_cluster_chooses_itself_are_refused(string arguments, int exitCode, string text)
    {
        var refused = Configured.Refused(arguments);
        Assert.Equal(exitCode, refused.ExitCode);
        Assert.Contains(text, refused.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void The_overlay_passes_the_resolved_settings_to_the_actors()
    {
        var overlay = Configured.Options("--name=a\"b --heartbeat-interval=20 --election-timeout=200 --compaction-sleep-interval=1m30s").HoconOverlay;
        Assert.Contains("kv.name = \"a\\\"b\"\n", overlay, StringComparison.Ordinal);
        Assert.Contains("kv.data-dir = \"a\\\"b.etcd\"\n", overlay, StringComparison.Ordinal);
        Assert.Contains("kv.raft.heartbeat-interval = 20ms\n", overlay, StringComparison.Ordinal);
        Assert.Contains("kv.compaction.sleep-interval = 90000ms\n", overlay, StringComparison.Ordinal);
        Assert.Contains("kv.client.listen-urls = [\"http://localhost:2379\"]\n", overlay, StringComparison.Ordinal);
        Assert.Contains("kv.cluster.initial-members = [\"a\\\"b=http://localhost:2380\"]\n", overlay, StringComparison.Ordinal);
    }
}
