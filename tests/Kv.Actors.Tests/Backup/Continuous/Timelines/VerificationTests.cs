using System.Collections.Concurrent;
using System.Diagnostics;
using Kv.Actors.ContinuousBackup;
using Kv.Actors.ContinuousBackups;
using Kv.Actors.Settings;
using Kv.Actors.Tests.Node;
using Kv.Testing;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;
using static Kv.Actors.Tests.ContinuousBackups.BackedUpCluster;

namespace Kv.Actors.Tests.ContinuousBackups;

/// <summary>Tests that whole nodes read their backup back, report the verified point, and replace what is damaged.</summary>
public class VerificationTests
{
    /// <summary>Surveys follow each other after a quarter of a second.</summary>
    private const string Often = "kv.backup.continuous.verify-interval = 2s\n";

    public enum Damage
    {
        Missing,
        Archived,
        Altered,
    }

    [Fact]
    public async Task All_members_report_the_verified_point_and_it_stays_current_while_nothing_is_written()
    {
        await using var cluster = await StartAsync(Often, "a", "b", "c");
        var revision = await cluster.PutAsync("a", "k", "v");
        await cluster.VerifiedAsync();
        var idleSince = await PassMillisecondAsync();

        await Eventually.HoldsAsync(() => cluster.Nodes.Values.All(node => node.ContinuousBackup.Status!.Verified?.CompleteAt > idleSince));
        Assert.All(cluster.Nodes.Values, node => Assert.Equal(revision, node.Metrics.ContinuousBackup.VerifiedRevision.Value));
        Assert.All(cluster.Nodes.Values, static node => Assert.Empty(node.ContinuousBackup.Status!.Disagreements));
    }

    [Theory]
    [InlineData("/segments/", Damage.Missing)]
    [InlineData("/segments/", Damage.Archived)]
    [InlineData("/segments/", Damage.Altered)]
    [InlineData("/bases/", Damage.Archived)]
    [InlineData("/bases/", Damage.Altered)]
    [InlineData("/log/", Damage.Archived)]
    [InlineData("/log/", Damage.Altered)]
    public async Task A_damaged_object_is_found_and_replaced_although_nothing_is_written(string folder, Damage damage)
    {
        await using var cluster = await StartWithSegmentAsync(Often);
        var expected = Describe(await cluster.ApplyAsync("a", Put("later", "v")));
        await cluster.VerifiedAsync();
        var name = cluster.Objects(folder)[^1];
        var intact = cluster.Bucket[name];

        if (damage == Damage.Archived)
        {
            cluster.StoreOf("reader").IsArchived = cluster.StoreOf("a").IsArchived = content => content == intact;
        }
        else if (damage == Damage.Altered)
        {
            cluster.Bucket[name] = [.. intact[..^1], (byte)~intact[^1]];
        }
        else
        {
            Assert.True(cluster.Bucket.TryRemove(name, out _));
        }

        await Eventually.HoldsAsync(() => cluster["a"].Metrics.ContinuousBackup.Repairs.Value > 0);
        await cluster.VerifiedAsync();
        Assert.Equal(expected, await cluster.RebuildAsync(RestorePoint.Latest));
    }

    [Fact]
    public async Task An_idle_cluster_replaces_a_damaged_base_from_a_member_whose_clock_is_ahead()
    {
        await using var cluster = await StartWithSegmentAsync(Often);
        var name = cluster.Objects("/bases/")[^1];
        var timeline = name[..name.LastIndexOf(BackupNames.Bases, StringComparison.Ordinal)];
        var intact = BaseObject.TryParse(name[timeline.Length..])!;
        var newest = Status(cluster).Newest!.Value;
        var damaged = intact with { Position = newest with { Time = newest.Time + TimeSpan.MillisecondsPerHour } };

        cluster.Bucket[timeline + damaged.Name] = new byte[cluster.Bucket[name].Length];

        await Eventually.HoldsAsync(() => cluster["a"].Metrics.ContinuousBackup.Repairs.Value > 0);
        var replacement = BaseObject.TryParse(cluster.Objects("/bases/")[^1][timeline.Length..])!;
        Assert.NotEqual(damaged, replacement);
        Assert.Equal(damaged.Position.Index, replacement.Position.Index);
        Assert.Equal(Describe(cluster["a"].PublishedState.Current), await cluster.RebuildAsync(RestorePoint.Latest));
    }

    [Fact]
    public async Task A_backup_that_was_deleted_entirely_counts_as_damaged()
    {
        await using var cluster = await StartWithSegmentAsync(Often);
        await cluster.VerifiedAsync();

        cluster.Bucket.Clear();

        await Eventually.HoldsAsync(() => cluster["a"].Metrics.ContinuousBackup.Repairs.Value > 0);
        await cluster.VerifiedAsync();
        Assert.Equal(Describe(cluster["a"].PublishedState.Current), await cluster.RebuildAsync(RestorePoint.Latest));
    }

    [Fact]
    public async Task Damage_that_cannot_be_repaired_withdraws_the_verified_point()
    {
        await using var cluster = await StartWithSegmentAsync(Often);
        await cluster.VerifiedAsync();
        cluster.StoreOf("a").Before = static (verb, _, _) => verb == "put" ? Task.FromException(new IOException("the bucket is full")) : Task.CompletedTask;
        Assert.True(cluster.Bucket.TryRemove(cluster.Objects("/segments/")[^1], out _));

        await Eventually.HoldsAsync(() => cluster["a"].ContinuousBackup.Status is { Verified: null, Error: not null });
        Assert.Equal(0, cluster["a"].Metrics.ContinuousBackup.VerifiedRevision.Value);
    }

    [Fact]
    public async Task Credentials_that_may_only_write_verify_nothing()
    {
        await using var cluster = new TestCluster(hocon: Hocon + Often);
        cluster.StoreOf("a").Before = static (verb, _, _) => verb == "get" ? Task.FromException(new IOException("may not read")) : Task.CompletedTask;
        await cluster.StartAsync("a", ["a"]);

        await Eventually.HoldsAsync(() => cluster["a"].ContinuousBackup.Status is { Error: "may not read" });
        Assert.Null(cluster["a"].ContinuousBackup.Status!.Verified);
    }

    [Fact]
    public async Task A_member_without_a_majority_does_not_claim_that_its_point_has_all_writes()
    {
        await using var cluster = await StartAsync(Often, "a", "b", "c");
        await cluster.VerifiedAsync();
        cluster.CutOff(true, "b", "c");
        cluster.Isolate("a");
        var isolated = await PassMillisecondAsync();
        await cluster.PutAsync(await cluster.LeaderAsync("b", "c"), "k", "not uploaded");

        var before = Status(cluster).Check;
        await Eventually.HoldsAsync(() => Status(cluster).Check > before + 1);
        Assert.InRange(Status(cluster).Verified!.CompleteAt, 0, isolated);
    }

    [Fact]
    public async Task A_restart_does_not_download_the_backup_again()
    {
        await using var cluster = await StartWithSegmentAsync("");
        await Eventually.HoldsAsync(() => Status(cluster).Verified is not null);
        var before = Status(cluster).Check;
        await cluster.StopAsync("a");
        var reads = new ConcurrentQueue<string>();
        cluster.StoreOf("a").Before = (verb, name, _) =>
        {
            reads.Enqueue($"{verb} {name}");
            return Task.CompletedTask;
        };

        await cluster.StartAsync("a", ["a"]);
        await Eventually.HoldsAsync(() => Status(cluster) is { Verified: not null } status && status.Check > before);
        Assert.DoesNotContain(reads, static read => read.StartsWith("get", StringComparison.Ordinal) && read.Contains(".kvseg.", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Downloads_keep_to_their_limit()
    {
        const int Limit = 64 << 10;
        await using var cluster = await StartAsync($"kv.backup.continuous {{ verify-interval = 8s, verify-bytes-per-second = {Limit} }}", "a");
        var elapsed = Stopwatch.StartNew();
        for (var seed = 0; seed < 3; seed++)
        {
            var noise = new byte[Limit];
            new Random(seed).NextBytes(noise);
            await cluster.PutAsync("a", "k", Convert.ToBase64String(noise));
            await cluster.UploadedAsync();
        }

        await cluster.VerifiedAsync();

        // The last object may be read at the start of its second.
        Assert.True(elapsed.Elapsed >= TimeSpan.FromSeconds(2), $"three objects of {Limit} bytes were read in {elapsed.Elapsed}");
    }

    [Fact]
    public async Task A_retention_that_cannot_delete_is_reported_until_it_can()
    {
        await using var cluster = await StartAsync("kv.backup.continuous.retention = 1s", "a");
        cluster.StoreOf("a").Before = static (verb, _, _) => verb == "delete" ? Task.FromException(new IOException("may not delete")) : Task.CompletedTask;

        await Eventually.HoldsAsync(() => Status(cluster).NotDeleted == "may not delete");
        Assert.Equal(1, cluster["a"].Metrics.ContinuousBackup.RetentionFailing.Value);
        Assert.Null(Status(cluster).Error);
        cluster.CutOff(false, "a");
        await Eventually.HoldsAsync(() => Status(cluster).NotDeleted is null);
    }

    private static ContinuousBackupStatus Status(TestCluster cluster) => cluster["a"].ContinuousBackup.Status!;

    /// <summary>Starts a single member whose only base has a key.</summary>
    private static async Task<TestCluster> StartWithSegmentAsync(string hocon)
    {
        var cluster = new TestCluster(hocon: Hocon + hocon);
        cluster.RefuseUploads("a");
        await cluster.StartAsync("a", ["a"]);
        await cluster.PutAsync("a", "k", "v");
        cluster.CutOff(false, "a");
        await cluster.UploadedAsync();
        return cluster;
    }
}
