using System.Globalization;
using Kv.Chaos.Servers;
using Kv.Testing;
using Kv.Testing.Processes;
using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Chaos.Tests;

/// <summary>Runs three real processes under faults.</summary>
/// <remarks>
/// KV_CHAOS_SECONDS sets the duration of the faults, and KV_SEED the seed. The seed determines the faults and the clients'
/// requests, but not their timing. So a seed repeats the plan, not the history.
/// </remarks>
[Heavy]
[SystemTier(Suite.Core)]
public sealed class ChaosTests(ITestOutputHelper output)
{
    private static readonly int _defaultSeconds = TestLength.Of(15, 90);
    private static readonly int _tlsSeconds = TestLength.Of(8, 40);

    /// <summary>The members have slow disks of different speeds. The test with TLS runs at the disk's own speed.</summary>
    [Fact]
    public async Task A_cluster_under_faults_shows_its_clients_one_store()
    {
        Prerequisites.Require("slow-syncs", "small-disk");
        var report = await ChaosRun.RunAsync(Options(ServerKind.KvActors, Number("KV_CHAOS_SECONDS") ?? _defaultSeconds) with { SlowSyncs = true });
        output.WriteLine(report.Summary());
        Assert.True(report.Violations.Count == 0, $"seed {report.Rounds[0].Seed}\n{report.Summary()}");
        Assert.All(report.Rounds, static r => Assert.True(r.Known > 2 * r.Time.TotalSeconds, $"too little was done to prove anything: {r}"));
        Assert.Equal(3, report.DelayedSyncs.Count(static syncs => syncs > 0));
    }

    [Fact]
    public async Task A_cluster_heals_with_TLS_between_its_members_whose_certificates_are_renewed()
    {
        var report = await ChaosRun.RunAsync(Options(ServerKind.KvActors, Number("KV_CHAOS_SECONDS") ?? _tlsSeconds) with { PeerTls = true });
        output.WriteLine(report.Summary());
        Assert.True(report.Violations.Count == 0, $"seed {report.Rounds[0].Seed}\n{report.Summary()}");
        Assert.All(report.Rounds, static r => Assert.Contains("renew certificates", r.Faults.Keys));
    }

    /// <summary>etcd is the reference, so any finding is a bug in the checkers.</summary>
    [Fact]
    public async Task The_harness_finds_nothing_in_an_etcd_without_faults()
    {
        Prerequisites.Require("etcd");
        var report = await ChaosRun.RunAsync(Options(ServerKind.Etcd, 5) with { Faults = false, FillDisk = false });
        output.WriteLine(report.Summary());
        Assert.True(report.Violations.Count == 0, report.Summary());
    }

    private static int? Number(string variable) =>
        Environment.GetEnvironmentVariable(variable) is { Length: > 0 } text ? int.Parse(text, CultureInfo.InvariantCulture) : null;

    private ChaosOptions Options(ServerKind kind, int seconds) => new()
    {
        Kind = kind,
        Time = TimeSpan.FromSeconds(seconds),
        Seed = TestSeeds.First,
        Log = output.WriteLine,
    };
}
