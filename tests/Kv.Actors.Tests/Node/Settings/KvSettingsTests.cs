using Akka.Configuration;
using Kv.Actors.Model;
using Kv.Actors.Settings;
using Kv.Persistence.Wal;
using Xunit;

namespace Kv.Actors.Tests.Settings;

public class KvSettingsTests
{
    private static KvSettings Read(string hocon) => KvSettings.Read(ConfigurationFactory.ParseString(hocon).WithFallback(ReferenceConfig.Load()));

    /// <summary>The request goes into Raft's log. A refusal there would stop the member, and then the next leader.</summary>
    [Fact]
    public void The_log_accepts_the_largest_request_that_can_be_allowed() => Assert.True(
        Read("kv.limits.max-request-bytes = 1073741824").MaxRequestBytes + Limits.GrpcOverheadBytes < new WalOptions().MaxRecordBytes);

    [Theory]
    [InlineData("kv.raft.heartbeat-interval = 0ms", "kv.raft.heartbeat-interval")]
    [InlineData("kv.raft.election-timeout = 400ms", "kv.raft.election-timeout")]
    [InlineData("kv.raft.election-timeout = 51s", "kv.raft.election-timeout")]
    [InlineData("kv.raft.max-waiting-proposals = 0", "kv.raft.max-waiting-proposals")]
    [InlineData("kv.raft.checkpoint-min-log-bytes = 0", "kv.raft.checkpoint-min-log-bytes")]
    [InlineData("kv.raft.checkpoint-log-to-state = -1", "kv.raft.checkpoint-log-to-state")]
    [InlineData("kv.raft.checkpoint-max-entries = 0", "kv.raft.checkpoint-max-entries")]
    [InlineData("kv.raft.catch-up-entries = 0", "kv.raft.catch-up-entries")]
    [InlineData("kv.raft.catch-up-bytes = 0", "kv.raft.catch-up-bytes")]
    [InlineData("kv.raft.rollback-mark-interval = 0s", "kv.raft.rollback-mark-interval")]
    [InlineData("kv.raft.snapshot-count = -5", "kv.raft.snapshot-count")]
    [InlineData("kv.limits.max-request-bytes = 0", "kv.limits.max-request-bytes")]
    [InlineData("kv.limits.max-request-bytes = 1073741825", "kv.limits.max-request-bytes")]
    [InlineData("kv.limits.max-txn-ops = 0", "kv.limits.max-txn-ops")]
    [InlineData("kv.compaction.batch-limit = 0", "kv.compaction.batch-limit")]
    [InlineData("kv.compaction.auto-mode = sometimes", "kv.compaction.auto-mode")]
    [InlineData("kv.compaction { auto-mode = revision, auto-retention = -1 }", "kv.compaction.auto-retention")]
    [InlineData("kv.compaction { auto-mode = revision, auto-retention = auto }", "kv.compaction.auto-retention")]
    [InlineData("kv.compaction.auto-default = 24h", "kv.compaction.auto-default")]
    [InlineData("kv.cluster.initial-state = old", "kv.cluster.initial-state")]
    [InlineData("kv.lease.revoke-batch = 0", "kv.lease.revoke-batch")]
    [InlineData("kv.lease.revoke-batch = 1001", "kv.lease.revoke-batch")]
    [InlineData("kv.lease { checkpoint = true, checkpoint-interval = 10ms }", "kv.lease.checkpoint-interval")]
    [InlineData("kv.watch.queue-bytes = 1", "kv.watch.queue-bytes")]
    [InlineData("kv.peer.extension-paths = [audit]", "kv.peer.extension-paths")]
    [InlineData("kv.akka.system = \"my shop\"", "kv.akka.system")]
    [InlineData("kv.akka.nodes = [shop-1]", "kv.akka.nodes")]
    [InlineData("kv.akka.busy-actor-rest = 2s", "kv.akka.busy-actor-rest")]
    [InlineData("kv.akka.cluster = maybe", "kv.akka.cluster")]
    [InlineData("kv.watch.progress-notify-interval = 50ms", "kv.watch.progress-notify-interval")]
    public void A_setting_out_of_bounds_is_refused_by_name(string hocon, string key)
    {
        var refused = Assert.Throws<InvalidDataException>(() => Read(hocon));
        Assert.Contains(key, refused.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("kv.max-extension-writes = abc", "kv.max-extension-writes is abc: it must be a whole number")]
    [InlineData("kv.extensions = \"A.B, A\"", "kv.extensions is A.B, A: it must be a list, such as [\"A.B, A\"]")]
    [InlineData("kv.raft.pre-vote = perhaps", "kv.raft.pre-vote is perhaps: it must be on or off")]
    [InlineData("kv.peer.ping-interval = soon", "kv.peer.ping-interval is soon: it must be a time, such as 10s")]
    [InlineData("kv.watch.queue-bytes = much", "kv.watch.queue-bytes is much: it must be a size in bytes, such as 4MiB")]
    public void A_value_of_the_wrong_type_is_refused_with_the_expected_type(string hocon, string text) =>
        Assert.Equal($"A setting cannot be used: {text}", Assert.Throws<InvalidDataException>(() => Read(hocon)).Message);

    [Fact]
    public void Times_follow_from_heartbeat_and_election()
    {
        var settings = Read("kv.raft { heartbeat-interval = 50ms, election-timeout = 490ms }");
        Assert.Equal((9, TimeSpan.FromMilliseconds(5980)), (settings.ElectionTicks, settings.RequestTimeout));
    }

    [Theory]
    [InlineData("", 1_000_000)]
    [InlineData("kv.raft.snapshot-count = 0", 1_000_000)]
    [InlineData("kv.raft.snapshot-count = 10000", 1_000_000)]     // etcd's default has no effect
    [InlineData("kv.raft.snapshot-count = 500", 500)]
    [InlineData("kv.raft.snapshot-count = 18446744073709551615", 1_000_000)]
    [InlineData("kv.raft { snapshot-count = 500, checkpoint-max-entries = 100 }", 100)]
    public void Snapshot_count_applies_only_if_it_differs_from_the_default(string hocon, long entries) =>
        Assert.Equal(entries, Read(hocon).Checkpoints.MaxEvents);

    [Theory]
    [InlineData("0", Limits.DefaultQuotaBytes)]
    [InlineData("-1", -1)]
    [InlineData("12345", 12345)]
    public void A_quota_of_zero_is_the_default_and_a_negative_quota_is_unlimited(string text, long quota) =>
        Assert.Equal(quota, Read($"kv.store.quota-bytes = {text}").QuotaBytes);

    [Fact]
    public void Retention_is_hours_a_duration_or_revisions()
    {
        Assert.Equal(TimeSpan.FromHours(3), Read("kv.compaction.auto-retention = \"3\"").AutoCompactionPeriod);
        Assert.Equal(TimeSpan.FromMinutes(30), Read("kv.compaction.auto-retention = \"30m\"").AutoCompactionPeriod);
        var revisions = Read("kv.compaction { auto-mode = revision, auto-retention = \"1000\" }");
        Assert.Equal((1000L, TimeSpan.Zero), (revisions.AutoCompactionRevisions, revisions.AutoCompactionPeriod));
    }

    /// <summary>Regression: every batch was logged as slow.</summary>
    [Fact]
    public void A_slow_apply_limit_of_zero_disables_the_warning() =>
        Assert.Equal(TimeSpan.MaxValue, Read("kv.log.warning-apply-duration = 0s").SlowApply);

    [Fact]
    public void Directories_follow_the_name_and_the_data_directory()
    {
        Assert.Equal("n1.etcd", Read("kv.name = n1").DataDir);
        Assert.Equal("d/member/wal", Read("kv.data-dir = d").WalDir);
        Assert.Equal("w", Read("kv { data-dir = d, wal-dir = w }").WalDir);
    }
}
