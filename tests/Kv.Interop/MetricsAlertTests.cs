using System.Globalization;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Kv.Interop.SmallMachines;
using Kv.Interop.Tenants;
using Kv.Testing;
using Kv.Testing.Network;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>Tests the alerts and the dashboard of <c>build/monitoring</c> in a real Prometheus, by causing the fault behind each alert.</summary>
[SystemTier(Suite.Programs)]
public sealed partial class MetricsAlertTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("kv-alerts-").FullName;
    private readonly Certificates _certificates = new();
    private readonly HttpClient _http;

    public MetricsAlertTests() =>
        _http = new HttpClient(new SocketsHttpHandler { SslOptions = _certificates.ForClient(own: null) }) { Timeout = TimeSpan.FromSeconds(20) };

    public void Dispose()
    {
        _http.Dispose();
        _certificates.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [InteropFact("prometheus", "promtool")]
    public async Task Queries_find_their_series_and_alerts_fire_when_members_fail()
    {
        (await Command.RunAsync("promtool", ["check", "rules", In("alerts.yaml")])).Succeeded();
        await using var members = await ProcessCluster.StartAsync(3, "--metrics=extensive");
        await using var prometheus = await StartPrometheusAsync(members.Select(static member => member.Endpoint));
        using var over = new CancellationTokenSource();
        var traffic = WriteAsync(members[0].Url, over.Token);
        await _http.GetAsync($"{members[0].Url}/readyz");
        foreach (var series in (await File.ReadAllLinesAsync(In("etcd-series.txt"))).Where(static line => line is not ['#', ..]))
        {
            await prometheus.FindsAsync(series);
        }

        var queries = JsonNode.Parse(await File.ReadAllTextAsync(In("dashboard.json")))!["panels"]!.AsArray()
            .SelectMany(static panel => panel!["targets"]!.AsArray())
            .Select(static target =>
                ((string)target!["expr"]!).Replace("$job", ".*", StringComparison.Ordinal)
                    .Replace("$__rate_interval", "10s", StringComparison.Ordinal)).ToList();
        Assert.True(queries.Count > 25);
        foreach (var query in queries.Where(static query =>
            !query.Contains("certificate", StringComparison.Ordinal) && !query.Contains("> 1", StringComparison.Ordinal)))
        {
            await prometheus.FindsAsync(query);
        }

        await over.CancelAsync();
        await traffic;
        for (var i = 0; i < 5; i++)
        {
            await MoveLeaderAsync(members);
        }

        await members[1].KillAsync();
        await prometheus.FiredAsync("KvLeaderChanges", "KvMemberDown", "KvPeerLost");
        await members[2].KillAsync();
        await prometheus.FiredAsync("KvNoLeader");
    }

    [InteropFact("prometheus", "freezable-disk")]
    public async Task Alerts_fire_when_a_member_runs_out_of_resources()
    {
        await using var disk = await FreezableDisk.MountAsync(Path.Combine(_folder, "disk"), megabytes: 200);
        var (cert, key) = _certificates.Make("member", DateTimeOffset.UtcNow.AddDays(3), "127.0.0.1");
        var (metrics, hocon) = ($"127.0.0.1:{FreePorts.Next()}", Path.Combine(_folder, "small.conf"));
        await File.WriteAllTextAsync(hocon, "kv.events.quota-bytes = 64 KiB, kv.store.key-memory-bytes = 12000");
        await using var server = await KvServer.StartUnderAsync(
            ["prlimit", "--nofile=1000"], "--data-dir", Path.Combine(disk.Folder, "data"), $"--cert-file={cert}", $"--key-file={key}",
            $"--listen-metrics-urls=http://{metrics}", "--quota-backend-bytes=200000", "--audit-log-path=/dev/full",
            $"--backup-dir={Directory.CreateDirectory($"{_folder}/backups").FullName}", "--backup-interval=1s", "--hocon", hocon);
        Directory.Move($"{_folder}/backups", $"{_folder}/unmounted");
        await using var prometheus = await StartPrometheusAsync([metrics]);
        using var over = new CancellationTokenSource();
        await PutAsync(server.Url, bytes: 60_000, key: "akka/events/cart/0000000000000001");
        await PutAsync(server.Url, bytes: 1, key: new string('k', 10_000));
        var traffic = WriteAsync(server.Url, over.Token, bytes: 30_000);           // soon more than the quota allows
        using var clients = new Clients(server.Port, count: 800);
        await prometheus.FiredAsync(
            "KvCertificateEnds", "KvFilesNearlyUsedUp", "KvAuditLost", "KvBackupOld", "KvNearlyFull", "KvEventsNearlyFull",
            "KvKeyMemoryNearlyFull", "KvAlarm");
        await over.CancelAsync();
        await traffic;

        var most = new DriveInfo(disk.Folder).AvailableFreeSpace - (12L << 20);
        (await Command.RunAsync("fallocate", ["-l", most.ToString(CultureInfo.InvariantCulture), Path.Combine(disk.Folder, "filler")])).Succeeded();
        await prometheus.FiredAsync("KvDiskNearlyFull");
        await disk.FreezeAsync();
        var waiting = _http.PostAsync($"{server.Url}/v3/kv/deleterange", new StringContent("""{"key":"aw=="}"""));
        await prometheus.FiredAsync("KvDiskSlow");
        await disk.ThawAsync();
        (await waiting).Dispose();
    }

    [InteropFact("prometheus", "etcdctl")]
    public async Task Alerts_fire_when_a_tenant_is_full_because_of_the_operators_retention()
    {
        await using var server = await KvServer.StartAsync("--auto-compaction-retention=1h");
        await server.RunAsync("kvactors tenant add web --prefix consul/kv/web/ --quota 10kB");
        await PutAsync(server.Url, bytes: 6000, key: "consul/kv/web/k");
        await PutAsync(server.Url, bytes: 6000, key: "consul/kv/web/k");
        await using var prometheus = await StartPrometheusAsync([server.Endpoint]);

        await prometheus.FiredAsync("KvTenantNearlyFull", "KvTenantFullByOtherClaims");
        await server.LogHasAsync("a tenant has reached its quota because others claim its history");
    }

    [InteropFact("prometheus")]
    public async Task An_alert_fires_before_a_retention_fills_the_store()
    {
        await using var server = await KvServer.StartAsync("--auto-compaction-retention=24h", "--quota-backend-bytes=10000000");
        for (var i = 0; i < 70; i++)
        {
            await PutAsync(server.Url, bytes: 100_000);
        }

        await using var prometheus = await StartPrometheusAsync([server.Endpoint]);
        await prometheus.FiredAsync("KvRetentionDoesNotFit");
    }

    /// <summary>A member's data is modified on disk. Only a comparison can detect this; the other members then repair it.</summary>
    [InteropFact("prometheus")]
    public async Task Alerts_fire_when_members_differ_and_when_one_is_replaced()
    {
        await using var members = await ProcessCluster.StartAsync(3, "--manage-members");
        await using var prometheus = await StartPrometheusAsync(members.Select(static member => member.Endpoint));
        for (var i = 0; i < 9; i++)
        {
            await PutAsync(members[0].Url, bytes: 100, key: $"app/{i}");
        }

        await prometheus.FindsAsync("kvactors_differing_members_total == 0");      // increase() needs a first sample
        var differing = members[2];
        await CheckpointAsync(differing);
        await differing.TerminateAsync();
        new DataFiles(differing.DataDir).ChangeValue("app/4");
        await differing.LaunchAsync();
        Assert.Equal(1, await differing.EndAsync());
        Assert.Contains("its next start sets the data aside", differing.Log, StringComparison.Ordinal);
        Assert.Matches(
            "found data inconsistency: raising the CORRUPT alarm for member [0-9a-f]+: the first keys that differ are from "
                + ".{1,3}app/4.{1,3} to before .{1,3}app/5", string.Join('\n', members.Select(static member => member.Log)));
        await differing.LaunchAsync();
        await prometheus.FiredAsync("KvMembersDiffer", "KvMemberReplaced");

        // An operator assumes that the others are lost, and recovers one member alone.
        await members[0].KillAsync();
        members[0].UseFlags("--force-new-cluster");
        await members[0].LaunchAsync();
        Assert.Equal(1, await members[1].EndAsync());
        Assert.Contains($"and member a ({members[0].PeerUrl}, id ", members[1].Log.Split('\n')[^1], StringComparison.Ordinal);
        await prometheus.FindsAsync("kvactors_lineage_conflicts_total > 0");
        await prometheus.FiredAsync("KvClusterSplit");
    }

    /// <summary>The store is small, so the value is still in memory.</summary>
    [InteropFact("prometheus")]
    public async Task An_alert_fires_when_the_scrub_finds_a_damaged_segment_and_the_segment_is_written_again()
    {
        var hocon = Path.Combine(_folder, "scrub.conf");
        await File.WriteAllTextAsync(hocon, "kv.store.scrub-interval = 1s");
        await using var server = await KvServer.StartAsync("--hocon", hocon);
        await using var prometheus = await StartPrometheusAsync([server.Endpoint]);
        await PutAsync(server.Url, bytes: 100);
        await CheckpointAsync(server);
        await prometheus.FindsAsync("kvactors_segments_damaged_total == 0");           // increase() needs a first sample
        var files = new DataFiles(server.DataDir);
        var intact = await File.ReadAllBytesAsync(files.Find("*.kvseg").Single());
        var segment = files.DamageValue("k");
        await prometheus.FiredAsync("KvSegmentDamaged");
        Assert.Contains(segment, server.Log, StringComparison.Ordinal);
        Assert.True(await files.WaitAsync(_ => File.ReadAllBytes(segment).AsSpan().SequenceEqual(intact)), server.Log);
    }

    [InteropFact("prometheus")]
    public async Task An_alert_fires_when_a_single_member_has_lost_a_superseded_value()
    {
        var hocon = Path.Combine(_folder, "lost.conf");
        await File.WriteAllTextAsync(hocon, "kv.store { value-memory-bytes = 0, scrub-interval = 100ms }");
        await using var server = await KvServer.StartAsync("--hocon", hocon);
        await using var prometheus = await StartPrometheusAsync([server.Endpoint]);
        await PutAsync(server.Url, bytes: 100);
        await PutAsync(server.Url, bytes: 100);
        await CheckpointAsync(server);
        new DataFiles(server.DataDir).DamageValue("k");
        await prometheus.FiredAsync("KvValueLost");
    }

    /// <summary>The member's disk is rolled back to before its last backup.</summary>
    [InteropFact("prometheus")]
    public async Task An_alert_fires_when_backups_hold_data_that_the_cluster_does_not_have()
    {
        var (backups, image) = (Directory.CreateDirectory(Path.Combine(_folder, "backups")).FullName, Path.Combine(_folder, "image"));
        await using var server = await KvServer.StartAsync($"--backup-dir={backups}", "--backup-interval=1s");
        await server.TerminateAsync();
        (await Command.RunAsync("cp", ["-a", server.DataDir, image])).Succeeded();
        await server.LaunchAsync();
        await PutAsync(server.Url);
        await server.LogHasAsync("Z-2-");                      // the name of a backup of revision 2
        await server.TerminateAsync();
        Directory.Delete(server.DataDir, recursive: true);
        Directory.Move(image, server.DataDir);
        await server.LaunchAsync();
        await server.LogHasAsync("backups of another history");
        await using var prometheus = await StartPrometheusAsync([server.Endpoint]);
        await prometheus.FiredAsync("KvBackupsOfOtherHistory");
        await prometheus.FindsAsync("kvactors_backup_age_seconds < 60");
    }

    /// <summary>The directory is away for more writes than the buffer holds, and returns with another timeline.</summary>
    [InteropFact("prometheus")]
    public async Task Alerts_fire_when_the_continuous_backup_fails_has_a_gap_or_has_another_history()
    {
        var (backup, hocon) = (Directory.CreateDirectory(Path.Combine(_folder, "backup")).FullName, Path.Combine(_folder, "backup.conf"));
        await File.WriteAllTextAsync(hocon, "kv.backup.continuous { upload-interval = 100ms, base-interval = 2s, buffer-bytes = 1MiB }");
        await using var server = await KvServer.StartAsync($"--backup-to={backup}", "--hocon", hocon);
        await server.LogHasAsync("uploaded a base");
        var cluster = Path.GetFileName(Directory.GetDirectories(backup).Single()).Split('-')[0];
        Directory.Move(backup, $"{backup}.away");
        await using var prometheus = await StartPrometheusAsync([server.Endpoint]);
        for (var i = 0; i < 4; i++)
        {
            await PutAsync(server.Url, bytes: 900_000);
        }

        await prometheus.FiredAsync("KvContinuousBackupFailing");
        await prometheus.FindsAsync("kvactors_continuous_backup_lag_seconds > 1");
        Directory.CreateDirectory($"{backup}.away/{cluster}-{1:x16}/bases");
        Directory.Move($"{backup}.away", backup);
        await PutAsync(server.Url);
        await prometheus.FiredAsync("KvContinuousBackupGap", "KvContinuousBackupOfOtherHistory");
    }

    /// <summary>The bucket refuses deletes and then archives its objects. The second member has no backup.</summary>
    [InteropFact("prometheus")]
    public async Task Alerts_fire_when_the_continuous_backup_may_not_be_restorable()
    {
        await using var bucket = await FakeBucket.StartAsync();
        var hocon = Path.Combine(_folder, "backup.conf");
        await File.WriteAllTextAsync(hocon, "kv.backup.continuous { upload-interval = 100ms, retention = 1s }");
        await using var members = new ProcessCluster(2, configure: member => member.Launcher = bucket.Launcher);
        members[0].UseFlags($"--initial-cluster={members.InitialCluster}", $"--backup-to=s3://{FakeBucket.Name}", $"--hocon={hocon}");
        bucket.Refuse = static request => request.Kind == BucketRequestKind.Get ? new BucketError(403, "AccessDenied") : null;
        await members.StartAsync();
        await using var prometheus = await StartPrometheusAsync([members[0].Endpoint]);
        await prometheus.FiredAsync("KvContinuousBackupUnverified", "KvContinuousBackupMembersDisagree");

        bucket.Refuse = static request => request.Kind == BucketRequestKind.DeleteMany ? new BucketError(403, "AccessDenied") : null;
        await prometheus.FiredAsync("KvBackupRetentionFailing");
        bucket.Objects.Keys.ToList().ForEach(bucket.Archive);
        await prometheus.FiredAsync("KvContinuousBackupDamaged");
    }

    /// <summary>A real member would need minutes to reach this lag, so the series are given.</summary>
    [InteropFact("promtool")]
    public async Task An_alert_fires_when_writes_stay_out_of_the_continuous_backup_and_not_for_a_short_outage()
    {
        await TestRulesAsync("""
            rule_files: [alerts.yaml]
            tests:
              - interval: 1m
                input_series:
                  - { series: 'kvactors_continuous_backup_lag_seconds{instance="long"}', values: 2+60x5 }
                  - { series: 'kvactors_continuous_backup_lag_seconds{instance="short"}', values: 2 2 2 62 122 182 }
                  - { series: 'kvactors_continuous_backup_failing{instance="short"}', values: 0 0 0 1 1 1 }
                promql_expr_test:
                  - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
                    eval_time: 5m
                    exp_samples: [{ labels: '{alertname="KvContinuousBackupBehind", instance="long"}', value: 1 }]
            """);
    }

    [InteropFact("promtool")]
    public async Task Alerts_name_an_extension_that_keeps_failing_or_is_stuck_and_not_one_that_failed_once()
    {
        await TestRulesAsync("""
            rule_files: [alerts.yaml]
            tests:
              - interval: 1m
                input_series:
                  - { series: 'kvactors_extension_failures_total{extension="Failing"}', values: 6+1x10 }
                  - { series: 'kvactors_extension_failures_total{extension="Once"}', values: 0x6 1x3 }
                  - { series: 'kvactors_extension_stuck_seconds{extension="Stuck"}', values: 0+60x10 }
                  - { series: 'kvactors_extension_stuck_seconds{extension="Slow"}', values: 20x10 }
                promql_expr_test:
                  - expr: count by (alertname, extension) (ALERTS{alertstate="firing"})
                    eval_time: 10m
                    exp_samples:
                      - { labels: '{alertname="KvExtensionFailing", extension="Failing"}', value: 1 }
                      - { labels: '{alertname="KvExtensionStuck", extension="Stuck"}', value: 1 }
            """);
    }

    [InteropFact("promtool")]
    public async Task An_alert_names_a_replica_whose_data_is_old()
    {
        await TestRulesAsync("""
            rule_files: [alerts.yaml]
            tests:
              - interval: 1m
                input_series:
                  - { series: 'kvactors_replica_lag_seconds{instance="cut-off"}', values: 1+60x5 }
                  - { series: 'kvactors_replica_lag_seconds{instance="far"}', values: 1x5 }
                promql_expr_test:
                  - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
                    eval_time: 5m
                    exp_samples: [{ labels: '{alertname="KvReplicaBehind", instance="cut-off"}', value: 1 }]
            """);
    }

    [InteropFact("promtool")]
    public async Task The_alert_for_a_certificate_of_one_day_waits_for_the_last_fifth_of_that_day()
    {
        await TestRulesAsync("""
            rule_files: [alerts.yaml]
            tests:
              - interval: 1m
                input_series:
                  - { series: 'kvactors_certificate_start_timestamp_seconds{instance="renewed"}', values: -57600+0x10 }
                  - { series: 'kvactors_certificate_end_timestamp_seconds{instance="renewed"}', values: 28800+0x10 }
                  - { series: 'kvactors_certificate_start_timestamp_seconds{instance="overdue"}', values: -72000+0x10 }
                  - { series: 'kvactors_certificate_end_timestamp_seconds{instance="overdue"}', values: 14400+0x10 }
                  - { series: 'kvactors_certificate_end_timestamp_seconds{instance="0.4.0"}', values: 28800+0x10 }
                promql_expr_test:
                  - expr: count by (instance) (ALERTS{alertname="KvCertificateEnds", alertstate="firing"})
                    eval_time: 10m
                    exp_samples: [{ labels: '{instance="overdue"}', value: 1 }, { labels: '{instance="0.4.0"}', value: 1 }]
            """);
    }

    [InteropFact("prometheus", "memory-limit")]
    public async Task An_alert_fires_and_status_names_the_client_when_a_member_is_overloaded()
    {
        using var limit = new CpuLimit(millicores: 100);
        await using var server = await KvServer.StartUnderAsync(limit.Launcher);
        await using var prometheus = await StartPrometheusAsync([server.Endpoint]);
        using var loud = new StoreClient(server, address: "127.0.0.7");
        using var over = new CancellationTokenSource();
        var callers = Enumerable.Range(0, 2000).Select(caller => FloodAsync(loud, caller, over.Token)).ToList();

        await prometheus.FiredAsync("KvOverloaded");
        var status = await server.RunAsync("kvactors status || true");
        await over.CancelAsync();
        await Task.WhenAll(callers);

        var words = string.Join(' ', status.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries));
        Assert.True(words.Contains("Busiest client: ipv4:127.0.0.7", StringComparison.Ordinal), status);
        Assert.InRange(await loud.CountIntactAsync(pageKeys: 100), 1, callers.Count);
    }

    /// <summary>Each alert in the file is covered by a test above.</summary>
    [Fact]
    public void Every_alert_is_made_to_fire()
    {
        var tests = File.ReadAllText(Path.Combine(KvServer.Repository(), "tests", "Kv.Interop", "MetricsAlertTests.cs"));
        var page = File.ReadAllText(Path.Combine(KvServer.Repository(), "docs", "operating", "status.md"));
        var alerts = Alert.Matches(File.ReadAllText(In("alerts.yaml"))).Select(static name => name.Value).ToList();
        Assert.True(alerts.Count > 10);
        Assert.All(alerts, alert => Assert.Contains($"\"{alert}\"", tests, StringComparison.Ordinal));
        Assert.All(alerts, alert => Assert.Contains($"`{alert}`", page, StringComparison.Ordinal));
    }

    private async Task TestRulesAsync(string yaml)
    {
        var test = Path.Combine(_folder, "test.yaml");
        File.Copy(In("alerts.yaml"), Path.Combine(_folder, "alerts.yaml"));
        await File.WriteAllTextAsync(test, yaml);
        (await Command.RunAsync("promtool", ["test", "rules", test])).Succeeded();
    }

    /// <summary>Starts Prometheus with the minutes in the rules shortened to seconds.</summary>
    private static async Task<PrometheusServer> StartPrometheusAsync(IEnumerable<string> targets) =>
        await PrometheusServer.StartAsync(Minutes.Replace(await File.ReadAllTextAsync(In("alerts.yaml")), "$1s"), targets);

    private static async Task FloodAsync(StoreClient client, int caller, CancellationToken over)
    {
        var put = StoreClient.PutOf(StoreClient.Key(caller), valueBytes: 10_000);
        while (!over.IsCancellationRequested)
        {
            using var call = client.Keys.PutAsync(put, deadline: DateTime.UtcNow.AddSeconds(1), cancellationToken: CancellationToken.None);
            await ((Task)call.ResponseAsync).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static string In(string file) => Path.Combine(KvServer.Repository(), "build", "monitoring", file);

    private async Task PutAsync(string url, int bytes = 1, string key = "k")
    {
        using var answer = await _http.PostAsJsonAsync(
            $"{url}/v3/kv/put",
            new JsonObject { ["key"] = Convert.ToBase64String(Encoding.UTF8.GetBytes(key)), ["value"] = Convert.ToBase64String(new byte[bytes]) });
    }

    private async Task CheckpointAsync(KvServer member)
    {
        using var saved = await _http.PostAsync($"{member.Url}/v3/maintenance/defragment", new StringContent("{}"));
        saved.EnsureSuccessStatusCode();
    }

    private async Task WriteAsync(string url, CancellationToken over, int bytes = 1)
    {
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        while (!over.IsCancellationRequested)
        {
            await PutAsync(url, bytes);
            await pace.WaitForNextTickAsync(CancellationToken.None);
        }
    }

    /// <summary>Transfers the leadership to another member.</summary>
    private async Task MoveLeaderAsync(IReadOnlyList<KvServer> members)
    {
        var ids = new Dictionary<string, KvServer>();
        using var patience = new CancellationTokenSource(PatientTestKit.Patience);
        while (true)
        {
            string? leader = null;
            foreach (var member in members)
            {
                using var answer = await _http.PostAsync($"{member.Url}/v3/maintenance/status", new StringContent("{}"), patience.Token);
                var status = (await answer.Content.ReadFromJsonAsync<JsonObject>(patience.Token))!;
                ids[(string)status["header"]!["member_id"]!] = member;
                leader = (string?)status["leader"];
            }

            if (leader is null or "0")
            {
                continue;                                      // not every member knows of the previous transfer yet
            }

            using var moved = await _http.PostAsJsonAsync(
                $"{ids[leader].Url}/v3/maintenance/transfer-leadership", new JsonObject { ["targetID"] = ids.Keys.First(id => id != leader) }, patience.Token);
            if (moved.IsSuccessStatusCode)
            {
                return;
            }
        }
    }

    [GeneratedRegex(@"(?<=for: |\[)(\d+)m\b")]
    private static partial Regex Minutes { get; }

    [GeneratedRegex(@"(?<=- alert: )\w+")]
    private static partial Regex Alert { get; }

    /// <summary>Clients that connect and send nothing.</summary>
    private sealed class Clients : IDisposable
    {
        private readonly List<TcpClient> _all = [];

        public Clients(int port, int count)
        {
            for (var i = 0; i < count; i++)
            {
                _all.Add(new TcpClient("127.0.0.1", port));
            }
        }

        public void Dispose() => _all.ForEach(static client => client.Dispose());
    }
}
