using System.Text.RegularExpressions;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Tenants;
using Kv.Gateway.Diagnosis.Findings;
using Kv.Gateway.Protos.Kvactorspb;
using Xunit;

namespace Kv.Gateway.Tests.Diagnosis;

public sealed partial class FindingRulesTests
{
    private static readonly TenantReport _tenant = new("shop", ["shop/"], [], ["anna"], 100, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0, null, Full: false, HeldBy: null);

    /// <summary>A cluster for each alert and for the other problems, with the ids of its findings in their order.</summary>
    private static readonly Dictionary<string, (string Ids, ClusterFacts Cluster)> _cases = new()
    {
        ["KvMemberDown"] = ("member-down no-spare-voter", Of(Leader(), Lost(2), Follower(3))),
        ["KvNoLeader"] = ("no-leader member-down member-down", Of(Follower(1), Lost(2), Lost(3))),
        ["KvPeerLost"] = ("peer-lost", With(new() { LostPeers = { 3 } })),
        ["KvLeaderChanges"] = ("leader-changes", WithMetricOf("KvLeaderChanges", 4)),
        ["KvReplicaBehind"] = ("replica-behind", Reporting(new() { ReplicaLagSeconds = 61 })),
        ["KvDiskSlow"] = ("disk-slow", Reporting(new() { SyncP99Ms = 900 })),
        ["KvDiskNearlyFull"] = ("data-disk-limit", Using("data-disk", 91)),
        ["KvSegmentDamaged"] = ("segment-damaged", WithMetricOf("KvSegmentDamaged")),
        ["KvValueLost"] = ("value-lost", With(new() { LostValuesEnd = 7 })),
        ["KvNearlyFull"] = ("quota-limit", Using("quota", 81)),
        ["KvTenantNearlyFull"] = ("tenant-quota-limit", WithTenant(_tenant with { Bytes = 81 })),
        ["KvTenantFullByOtherClaims"] = ("tenant-quota-limit", WithTenant(_tenant with { Bytes = 100, HeldBy = "tenant b" })),
        ["KvEventsNearlyFull"] = ("event-quota-limit", Using("event-quota", 81)),
        ["KvKeyMemoryNearlyFull"] = ("key-memory-limit", Using("key-memory", 81)),
        ["KvRetentionDoesNotFit"] = ("retention-does-not-fit", Holding(new() { ShortLimit = "quota", IsPromise = true })),
        ["KvAlarm"] = ("quota-alarm", Alarmed(Using("quota", 100), AlarmType.Nospace)),
        ["KvMembersDiffer"] = ("corrupt-alarm data-differed", Alarmed(WithMetricOf("KvMembersDiffer"), AlarmType.Corrupt)),
        ["KvClusterSplit"] = ("cluster-split", WithMetricOf("KvClusterSplit")),
        ["KvMemberReplaced"] = ("member-replaced", WithMetricOf("KvMemberReplaced")),
        ["KvCertificateEnds"] = ("peer-ca-certificate", With(new() { Certificates = { new CertificateFigures { Use = "peer-ca", SecondsLeft = 1e6 } } })),
        ["KvFilesNearlyUsedUp"] = ("files-limit", Using("files", 81)),
        ["KvOverloaded"] = ("overload", With(new() { WriteOverload = new() { LostShare = 0.5, Shortage = "cpu", Client = "ipv4:10.0.0.7" } })),
        ["KvBackupOld"] = ("backup-old", Reporting(new() { UptimeMs = 3_600_000, Health = new() { IsBackupOld = true } })),
        ["KvBackupsOfOtherHistory"] = ("backup-other-history", WithMetricOf("KvBackupsOfOtherHistory")),
        ["KvContinuousBackupBehind"] = ("continuous-backup-behind", Uploading(new() { LagMs = 181_000 })),
        ["KvContinuousBackupFailing"] = ("continuous-backup-failing", Uploading(new() { Error = "the bucket is full" })),
        ["KvContinuousBackupUnverified"] = ("continuous-backup-unverified", Uploading(new() { Verified = new() { AgeMs = 1_801_000 } })),
        ["KvContinuousBackupMembersDisagree"] = ("continuous-backup-differs", Uploading(new() { Disagreements = { "m3 has another key" } })),
        ["KvContinuousBackupDamaged"] = ("continuous-backup-damaged", WithMetricOf("KvContinuousBackupDamaged")),
        ["KvBackupRetentionFailing"] = ("backup-retention-failing", Uploading(new() { NotDeleted = "locked" })),
        ["KvContinuousBackupGap"] = ("continuous-backup-gap", WithMetricOf("KvContinuousBackupGap")),
        ["KvContinuousBackupOfOtherHistory"] = ("continuous-backup-other-history", WithMetricOf("KvContinuousBackupOfOtherHistory")),
        ["KvAuditLost"] = ("audit-lost", WithMetricOf("KvAuditLost")),
        ["KvExtensionFailing"] = ("extension-failing", With(new() { Extensions = { new ExtensionFigures { Name = "Audit", Failures = 3 } } })),
        ["KvExtensionStuck"] = ("extension-stuck", With(new() { Extensions = { new ExtensionFigures { Name = "Audit", StuckSeconds = 61 } } })),

        ["healthy"] = ("", Using("quota", 80)),
        ["alone"] = ("", Of(Leader())),
        ["a rolling restart"] = ("", WithMetricOf("KvLeaderChanges", 3)),
        ["two voters"] = ("no-spare-voter", Of(Leader(), Follower(2))),
        ["one of five is down"] = ("member-down", Of(Leader(), Lost(2), Follower(3), Follower(4), Follower(5))),
        ["a learner has not started"] = ("member-not-started", Of(Leader(), Lost(2) with { IsLearner = true, State = MemberFacts.Starting })),
        ["the leader hangs"] = ("member-down no-spare-voter", Of(Leader() with { Figures = null }, Follower(2), Follower(3))),
        ["a closed port"] = ("peer-lost", With(new() { BrokenLinks = { new LinkFigures { Peer = 3, Error = "connection refused" } } })),
        ["an expired peer"] = ("member-cut-off no-spare-voter peer-lost", Of(Calling("tls: x509: certificate has expired", 2), Lost(2), Follower(3))),
        ["heard by another"] = ("peer-lost", Of(Calling("did not answer", 2), Lost(2) with { IsHeardByOthers = true }, Follower(3))),
        ["a report that comes too late"] = ("peer-lost", Of(Calling("a round trip takes 1 s", 2), Follower(2) with { Figures = null }, Follower(3))),
        ["no link to the leader"] = ("member-cut-off no-spare-voter", With(new() { LacksLeader = true })),
        ["called by another cluster"] = ("other-cluster", With(new() { OtherCluster = "7b69, from 10.0.0.1" })),
        ["peers that trust only each other"] = ("", With(
            new() { ConnectedPeers = { 1, 3 }, Certificates = { new CertificateFigures { Use = "peer", SecondsLeft = 1e9, Distrust = "no" } } })),
        ["a damaged current value"] = ("key-damaged", With(new() { HasDamagedKey = true })),
        ["deleted files"] = ("files-missing", With(new() { MissingFile = "member/kvactors-member" })),
        ["an expired client"] = ("client-rejected", With(new() { RejectedClient = "CN=shop from 10.0.0.7:4000: certificate has expired" })),
        ["no shared cipher"] = ("member-cut-off no-spare-voter peer-lost", Of(Calling("SSL routines::sslv3 alert", 2), Lost(2), Follower(3))),
        ["a wrong password"] = ("client-errors", With(new() { ClientErrors = { new RepeatFigures { Text = "etcdserver: authentication failed" } } })),
        ["a watcher from before a restore"] = ("watch-ahead", With(new() { FutureWatch = "10.0.0.7 watches from revision 9" })),
        ["a repeated warning"] = ("log-warning", With(new() { RepeatedWarning = new() })),
        ["warnings about a link"] = ("peer-lost", With(new() { RepeatedWarning = new(), BrokenLinks = { new LinkFigures { Peer = 3, Error = "no" } } })),
        ["a removed member starts"] = ("not-a-member", With(new() { StrayExit = "http://old:2380: removed" })),
        ["two restarts"] = ("", With(new() { Disconnects = { [3] = 2 } })),
        ["three restarts"] = ("member-flaps", With(new() { Disconnects = { [3] = 3 } })),
        ["one silence"] = ("", With(new() { Silences = { [3] = 1 } })),
        ["repeated silences"] = ("member-flaps", With(new() { Silences = { [3] = 2 } })),
        ["a wrong clock"] = ("clock-differs", Of([.. ((int[])[0, 3600, 0]).Select(static (ahead, i) => WithClock((ulong)i + 1, ahead))])),
        ["a wrong client URL"] = ("client-url", With(new() { ClientUrlError = "no answer" })),
        ["a hanging disk"] = ("check-hangs", With(new() { HangingChecks = { ["disks"] = 9 } })),
        ["a certificate for a day"] = ("", WithPeerCertificate(new() { SecondsLeft = 8 * 3600, LifetimeSeconds = 24 * 3600 })),
        ["its missed renewal"] = ("peer-certificate", WithPeerCertificate(new() { SecondsLeft = 4 * 3600, LifetimeSeconds = 24 * 3600 })),
        ["a certificate of another CA"] = ("peer-certificate", WithPeerCertificate(new() { SecondsLeft = 1e9, Distrust = "unknown authority" })),
        ["a CA only for clients"] = ("", With(new() { Certificates = { new CertificateFigures { Use = "client", SecondsLeft = 1e9, Distrust = "no" } } })),
        ["0.3.0"] = ("release-older", Of(Leader(), Follower(2) with { Figures = new() }, Follower(3))),
        ["0.3.0 without its web UI"] = ("release-older", Of(Leader(), Follower(2) with { Figures = null, IsIncapable = true }, Follower(3))),
        ["0.3.0's alarm for memory"] = ("key-memory-alarm release-older", Alarmed(Of(Released(quotaPercent: 3)), AlarmType.Nospace)),
        ["0.3.0's alarm for the quota"] = ("quota-alarm release-older", Alarmed(Of(Released(quotaPercent: 99)), AlarmType.Nospace)),
        ["a takeover"] = ("takeover", Uploading(new() { Error = "it begins later" }) with { IsTakingOver = true }),
        ["refused requests"] = ("overload", With(new() { Metrics = { ["kvactors_limit_refusals_total"] = 1 } })),
        ["the store's reserve"] = ("", Using("memory", 85)),
        ["a resized container"] = ("memory-limit-changed", Reporting(new() { Health = new() { MemoryLimitAtStart = 512 << 20, MemoryLimit = 256 << 20 } })),
        ["an older release"] = ("release-older", Reporting(new() { Version = "0.9.0" })),
        ["another patch"] = ("", Reporting(new() { Version = "0.10.1-rc.1" })),
        ["other settings"] = ("settings-differ", With(new() { Settings = { ["--max-txn-ops"] = "9" } })),
        ["a leak below 80 %"] = ("watchers-limit", Using("watchers", 75, isRefusing: true)),
        ["a stalled disk"] = ("disk-slow", Reporting(new() { StalledMs = 1500 })),
        ["syncs of 200 ms"] = ("disk-slow", With(new() { SyncMedianMs = 200 })),
        ["a slow link"] = ("link-slow", With(new() { ElectionTimeoutMs = 1000, RoundTripMs = { [1] = 150 } })),
        ["a distant member"] = ("", With(new() { ElectionTimeoutMs = 5000, RoundTripMs = { [1] = 150 } })),
        ["a distant replica"] = ("", Of(Leader(), Replica(2, new() { ElectionTimeoutMs = 1000, RoundTripMs = { [1] = 150 } }))),
        ["a replica is down"] = ("member-down", Of(Leader(), Lost(2) with { IsLearner = true, IsReplica = true })),
        ["a replica without data"] = ("replica-behind", Reporting(new() { ReplicaLagSeconds = double.PositiveInfinity })),
        ["a promoted replica"] = ("replica-flag", Reporting(new() { IgnoresReplicaFlag = true })),
        ["one is late"] = ("member-slow", Late(1, 12, 0)),
        ["all are late"] = ("", Late(9, 20, 7)),
        ["two are behind"] = ("member-behind member-behind", Reporting(new() { CommitIndex = 9000, AppliedIndex = 9000 })),
        ["old versions"] = ("never-compacted", With(new()) with { Store = new MvccStats(10, 20_000, 0) }),
        ["spared history"] = ("history-at-risk", Holding(new() { ShortLimit = "key-memory", Claimant = "consumer billing" })),
        ["history that fits"] = ("", Holding(new() { Retention = "auto" })),
        ["a hot key"] = ("hot-key", With(new()) with { Hot = new HotKey("k", 0.5, 2000) }),
        ["the only key of a quiet store"] = ("", With(new()) with { Hot = new HotKey("k", 1, 300) }),
        ["a retention"] = ("", With(new() { IsCompacted = true }) with { Store = new MvccStats(10, 20_000, 0) }),
        ["a failed backup"] = ("backup-failing", Reporting(new() { Backup = new() { Error = "no space" } })),
        ["a verified backup"] = ("", Uploading(new() { Verified = new() { AgeMs = 60_000 } })),
        ["never verified"] = ("continuous-backup-unverified", Reporting(new() { UptimeMs = 3_600_000, ContinuousBackup = new() })),
        ["no backup"] = ("no-backup", Of(Leader() with { Figures = new() { Health = new() } })),
        ["TLS alone"] = ("port-open", With(new() { Ports = { new PortFigures { HasTls = true } } })),
        ["TLS and users"] = ("", With(new() { Ports = { new PortFigures { HasTls = true } } }) with { HasUsers = true }),
        ["users close the peer port"] = ("", With(new() { Ports = { new PortFigures { HasTls = true, IsPeer = true } } }) with { HasUsers = true }),
        ["a tenant's shares"] = (
            "tenant-key-memory-limit tenant-leases-limit",
            WithTenant(_tenant with { KeyMemoryBytes = 9, KeyMemoryShareBytes = 9, Leases = 9, LeaseShare = 10 })),
        ["a locked tenant"] = ("tenant-locked-out", WithTenant(_tenant with { LockedOut = "cause" })),
        ["an open tenant"] = ("tenant-not-isolated", WithTenant(_tenant with { NotIsolated = "cause" })),
    };

    public static TheoryData<string> Cases => [.. _cases.Keys];

    [GeneratedRegex(@"alert: (?<name>\w+).*?(?<metric>(kvactors|etcd)_\w+)", RegexOptions.Singleline)]
    private static partial Regex Alert { get; }

    private static ClusterFacts Holding(HistoryFigures history) =>
        Of(Leader() with { Figures = new() { Health = new() { HasBackup = true, History = history } } });

    private static MatchCollection Alerts => Alert.Matches(File.ReadAllText(Path.Combine(Repository.Root, "build", "monitoring", "alerts.yaml")));

    [Theory]
    [MemberData(nameof(Cases))]
    public void A_problem_has_its_findings_which_the_manual_lists(string name)
    {
        var manual = File.ReadAllText(Path.Combine(Repository.Root, "docs", "operating", "status.md"));

        var ids = FindingRules.Find(_cases[name].Cluster).ConvertAll(static finding => finding.Id);

        Assert.Equal(_cases[name].Ids, string.Join(' ', ids));
        Assert.All(ids, id => Assert.Contains($"`{id}`", manual, StringComparison.Ordinal));
    }

    [Fact]
    public void A_present_overload_is_a_failure_that_names_the_bottleneck_and_the_client()
    {
        var ended = new OverloadFigures { LostShare = 0.9, Shortage = "cpu", SecondsAgo = 20 };
        var present = new OverloadFigures { LostShare = 0.5, Shortage = "leader", Client = "ipv4:10.0.0.7" };

        var finding = Assert.Single(FindingRules.Find(With(new() { ReadOverload = ended, WriteOverload = present })));
        var earlier = Assert.Single(FindingRules.Find(With(new() { ReadOverload = ended })));

        Assert.Equal(("failure", "Busiest client: ipv4:10.0.0.7."), (finding.SeverityName, finding.Detail));
        Assert.Contains("is overloaded: 50 % of its waiting writes", finding.Summary, StringComparison.Ordinal);
        Assert.StartsWith("It waits for the leader.", finding.Advice, StringComparison.Ordinal);
        Assert.Equal("warning", earlier.SeverityName);
    }

    [Theory]
    [InlineData("dial tcp 10.0.0.2:2380: connect: connection refused", true)]
    [InlineData("tls: failed to verify certificate: x509: certificate signed by unknown authority", false)]
    [InlineData("this member's own certificate is valid from 2020 to 2021", false)]
    [InlineData("The response ended prematurely.", false)]
    [InlineData("", false)]
    public void A_recovery_is_named_only_if_nothing_suggests_that_the_majority_runs(string error, bool isNamed)
    {
        var findings = FindingRules.Find(Of(Calling(error, 2, 3) with { State = "follower" }, Lost(2), Lost(3)));

        Assert.Equal(isNamed, findings.Exists(static finding => finding.Advice.Contains("recover", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("")]
    [InlineData("connection refused")]
    public void A_silent_member_may_have_lost_its_data_so_the_advice_does_not_deny_a_loss(string errorOfThird)
    {
        var survivor = Calling("", 2) with { State = "follower" };
        survivor.Health.BrokenLinks.Add(new LinkFigures { Peer = 3, Error = errorOfThird });

        var finding = Assert.Single(FindingRules.Find(Of(survivor, Lost(2), Lost(3))), static finding => finding.Id == "no-leader");

        Assert.DoesNotContain("No data is lost", finding.Advice, StringComparison.Ordinal);
        Assert.Contains("may have started without data", finding.Advice, StringComparison.Ordinal);
    }

    [Fact]
    public void Writes_may_have_stopped_if_only_a_minority_answers_before_the_leader_is_missed()
    {
        var paused = Of(Leader() with { Figures = null }, Follower(2) with { Figures = null }, Follower(3));

        var finding = Assert.Single(FindingRules.Find(paused), static finding => finding.Id == "no-spare-voter");

        Assert.Equal("1 of 3 voters answer, so writes may have stopped.", finding.Summary);
    }

    [Fact]
    public void A_learner_that_is_down_may_be_removed()
    {
        var finding = Assert.Single(FindingRules.Find(Of(Leader(), Lost(2) with { IsLearner = true })));

        Assert.Contains("It is a learner", finding.Advice, StringComparison.Ordinal);
        Assert.Contains("etcdctl member remove 2", finding.Advice, StringComparison.Ordinal);
    }

    [Fact]
    public void A_replica_with_a_small_quota_is_no_reason_to_compact()
    {
        var leader = Leader();
        leader.Health.Limits.Add(new LimitFigures { Name = "quota", Size = 1000, Used = 100 });
        var replica = Replica(2, new() { Limits = { new LimitFigures { Name = "quota", Size = 100, Used = 100 } } });

        var findings = FindingRules.Find(Of(leader, replica) with { Store = new MvccStats(10, 100, 0) });

        var finding = Assert.Single(findings, static finding => finding.Id == "quota-limit");
        Assert.Equal((replica.Name, null), (finding.Member, finding.Command));
        Assert.StartsWith("The voters have room", finding.Advice, StringComparison.Ordinal);
    }

    [Fact]
    public void Every_alert_has_a_finding()
    {
        var covered = _cases.Where(static one => one.Key.StartsWith("Kv", StringComparison.Ordinal) && one.Value.Ids.Length > 0);

        Assert.Equal(Alerts.Select(static alert => alert.Groups["name"].Value).Order(), covered.Select(static one => one.Key).Order());
    }

    [Theory]
    [InlineData(100, 0, "notice")]
    [InlineData(100, 600, "warning")]
    [InlineData(1, 0, "warning")]
    public void A_large_disk_is_a_warning_only_if_the_store_needs_the_rest(long freeGiB, int secondsLeft, string severity)
    {
        var disk = new LimitFigures { Name = "data-disk", Size = 1000L << 30, Used = (1000 - freeGiB) << 30, SecondsLeft = secondsLeft };

        var finding = Assert.Single(FindingRules.Find(With(new() { Limits = { disk } })));

        Assert.Equal(severity, finding.SeverityName);
        Assert.Equal(secondsLeft > 0, finding.Advice.Contains("full in 10 min", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(300, false)]
    [InlineData(30_000, true)]
    public void A_compaction_is_offered_only_if_it_can_free_the_memory(int oldVersions, bool isOffered)
    {
        var alarm = new AlarmMember { MemberID = AlarmSet.MemoryId.Value, Alarm = AlarmType.Nospace };
        var full = Using("key-memory", 100) with { Alarms = [alarm], Store = new MvccStats(27_000, 27_000 + oldVersions, 0) };

        Assert.Equal(isOffered ? 1 : 0, FindingRules.Find(full).Count(static finding => finding.Command is not null));
    }

    [Fact]
    public void An_alarm_is_only_disarmed_if_there_is_room_and_never_together_with_that_of_a_corrupt_member()
    {
        var roomy = Alarmed(Using("quota", 50), AlarmType.Nospace);
        var corrupt = new ulong[] { 2, 3 }.Select(static id => new AlarmMember { MemberID = id, Alarm = AlarmType.Corrupt });

        var commands = FindingRules.Find(roomy with { Alarms = [.. roomy.Alarms, .. corrupt] }).Select(static finding => finding.Command);

        Assert.Equal([null, "etcdctl member remove 2", "etcdctl member remove 3"], commands);
        Assert.Equal("etcdctl alarm disarm", Assert.Single(FindingRules.Find(roomy)).Command);
    }

    [Fact]
    public void An_added_voter_that_costs_the_majority_is_not_said_to_be_removable()
    {
        var findings = FindingRules.Find(Of(Follower(1), Lost(2) with { State = MemberFacts.Starting }));

        Assert.Contains("exactly the flags", findings[0].Advice, StringComparison.Ordinal);
        Assert.DoesNotContain(findings, static finding => finding.Advice.Contains("member remove", StringComparison.Ordinal));
    }

    private static MemberFacts Follower(ulong id)
    {
        var health = new HealthFigures { HasBackup = true, Settings = { ["--max-txn-ops"] = "128" } };
        return new MemberFacts(new NodeId(id), $"m{id}", "follower", new MemberFigures { Version = "0.10.0+abc", Health = health });
    }

    private static MemberFacts Leader() => Follower(1) with { State = "leader" };

    /// <summary>A leader whose calls to some members fail.</summary>
    private static MemberFacts Calling(string error, params ulong[] peers)
    {
        var leader = Leader();
        leader.Health.BrokenLinks.Add(peers.Select(peer => new LinkFigures { Peer = peer, Error = error }));
        return leader;
    }

    private static MemberFacts WithClock(ulong id, int secondsAhead) =>
        (id == 1 ? Leader() : Follower(id)) with { ClockOffset = TimeSpan.FromSeconds(secondsAhead) };

    private static ClusterFacts WithPeerCertificate(CertificateFigures certificate) =>
        With(new() { Certificates = { new CertificateFigures(certificate) { Use = "peer" } } });

    private static MemberFacts Released(int quotaPercent) =>
        Leader() with { Figures = new(), Fallback = new() { Limits = { new LimitFigures { Name = "quota", Used = quotaPercent, Size = 100 } } } };

    private static MemberFacts Replica(ulong id, HealthFigures health) =>
        Follower(id) with { IsLearner = true, IsReplica = true, Figures = new MemberFigures { ReplicaLagSeconds = 0.4, Health = health } };

    private static MemberFacts Lost(ulong id) => Follower(id) with { State = MemberFacts.Unreachable, Figures = null };

    private static ClusterFacts Of(params MemberFacts[] members) => new(members, Revision: 9);

    /// <summary>Three members, of which the second has further figures.</summary>
    private static ClusterFacts Reporting(MemberFigures figures)
    {
        var second = Follower(2);
        second.Figures!.MergeFrom(figures);
        return Of(Leader(), second, Follower(3));
    }

    private static ClusterFacts With(HealthFigures health) => Reporting(new() { Health = health });

    private static ClusterFacts Uploading(ContinuousBackupFigures backup) => Reporting(new() { ContinuousBackup = backup });

    private static ClusterFacts Using(string limit, int percent, bool isRefusing = false) =>
        With(new() { Limits = { new LimitFigures { Name = limit, Used = percent, Size = 100, IsRefusing = isRefusing } } });

    private static ClusterFacts WithMetricOf(string alert, int value = 1)
    {
        var metric = Alerts.Single(one => one.Groups["name"].Value == alert).Groups["metric"].Value;
        return With(new() { Metrics = { [metric] = value } });
    }

    private static ClusterFacts WithTenant(TenantReport tenant) => With(new()) with { Tenants = [tenant] };

    private static ClusterFacts Alarmed(ClusterFacts cluster, AlarmType type) => cluster with { Alarms = [new AlarmMember { MemberID = 2, Alarm = type }] };

    private static ClusterFacts Late(params int[] seconds) =>
        Reporting(new() { Answers = { seconds.Select(static (late, i) => new AnswerFigures { Member = (ulong)i + 1, LateSeconds = late }) } });
}
