using Kv.Actors.ContinuousBackups;
using Kv.Actors.Settings;
using Kv.Actors.Tests.Node;
using Kv.Persistence.Threading;
using Kv.Testing;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;
using static Kv.Actors.Tests.ContinuousBackups.BackedUpCluster;

namespace Kv.Actors.Tests.ContinuousBackups;

/// <summary>Tests the uploads of whole nodes when members or the bucket fail.</summary>
public class UploadFaultTests
{
    [Fact]
    public async Task Another_member_continues_without_a_gap_when_the_uploader_loses_the_bucket()
    {
        // Only one member can upload at first. Otherwise a second would upload a base too, if the first is late by an upload interval.
        string[] names = ["a", "b", "c"];
        await using var cluster = new TestCluster(hocon: BackedUpCluster.Hocon);
        cluster.RefuseUploads("b", "c");
        await Task.WhenAll(names.Select(name => cluster.StartAsync(name, names)));
        await Eventually.HoldsAsync(() => cluster.Objects("/bases/").Count > 0);
        cluster.CutOff(false, "b", "c");
        await cluster.UploadedAsync();

        var uploader = cluster.Nodes.Single(node => node.Value.Status.Self == Tail(cluster).Member).Key;
        cluster.CutOff(true, uploader);
        var first = await cluster.PutAsync(uploader, "k", "1");
        var last = await cluster.PutAsync(uploader, "k", "2");
        await Eventually.HoldsAsync(() => Tail(cluster).Last.Revision >= last);

        Assert.NotEqual(cluster[uploader].Status.Self, Tail(cluster).Member);
        Assert.StartsWith($"{first}: 6B=", await cluster.RebuildAsync(At(first)), StringComparison.Ordinal);
        await Eventually.HoldsAsync(() => cluster[uploader].ContinuousBackup.Status is { Error: "the bucket is down", Lag.Ticks: > 0 });
        cluster.CutOff(false, uploader);
        await cluster.UploadedAsync();
        Assert.Single(cluster.Objects("/bases/"));
        Assert.All(cluster.Nodes.Values, static node => Assert.Equal(0, node.Metrics.ContinuousBackup.Lag.Value));
    }

    [Fact]
    public async Task Another_member_uploads_a_missing_base_although_nothing_is_written()
    {
        await using var cluster = await StartAsync("kv.backup.continuous.base-interval = 1s", "a", "b", "c");
        await Eventually.HoldsAsync(() => cluster.Objects($"/bases/{cluster["a"].PublishedState.Current.AppliedIndex:x16}").Count > 0);
        await cluster.UploadedAsync();
        cluster.CutOff(true, cluster.Nodes.Single(node => node.Value.Status.Self == Tail(cluster).Member).Key);
        cluster.Objects("/bases/").ForEach(name => cluster.Bucket.TryRemove(name, out _));

        await Eventually.HoldsAsync(() => cluster.Objects("/bases/").Count > 0);
        Assert.Equal(Describe(cluster["a"].PublishedState.Current), await cluster.RebuildAsync(RestorePoint.Latest));
    }

    [Fact]
    public async Task An_outage_beyond_the_buffer_leaves_a_gap_and_a_new_base()
    {
        await using var cluster = await StartAsync("kv.backup.continuous.buffer-bytes = 1MiB", "a");
        var before = await cluster.ApplyAsync("a", Put("k", "before"));
        await cluster.UploadedAsync();
        cluster.CutOff(true, "a");
        for (var i = 0; i < 30; i++)
        {
            await cluster.PutAsync("a", "large", new string('x', 100_000));
            Assert.InRange(cluster["a"].Metrics.ContinuousBackup.BufferBytes.Value, 1, 1 << 20);
        }

        cluster.CutOff(false, "a");
        await cluster.UploadedAsync();
        Assert.Equal(1, cluster["a"].Metrics.ContinuousBackup.Gaps.Value);
        Assert.Equal(Describe(before), await cluster.RebuildAsync(At(before.Kv.CurrentRevision)));
        Assert.Equal(Describe(cluster["a"].PublishedState.Current), await cluster.RebuildAsync(RestorePoint.Latest));
        var refusal = await cluster.RefusalAsync(At(before.Kv.CurrentRevision + 5));
        Assert.Contains("has a gap", refusal, StringComparison.Ordinal);
        Assert.Contains($"={before.Kv.CurrentRevision}. The next one is revision {before.Kv.CurrentRevision + 30} ", refusal, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_member_uploads_when_it_stops_and_uploads_from_its_log_what_it_could_not()
    {
        await using var cluster = await StartAsync("", "a");
        var flushed = Describe(await cluster.ApplyAsync("a", Put("k", "1")));
        await cluster.StopAsync("a");
        Assert.Equal(flushed, await cluster.RebuildAsync(RestorePoint.Latest));

        cluster.CutOff(true, "a");
        await cluster.StartAsync("a", ["a"]);
        var missed = await cluster.ApplyAsync("a", Put("k", "2"));
        var expected = Describe(missed);
        await cluster.PutAsync("a", "k", "3");
        await cluster.StopAsync("a");
        cluster.CutOff(false, "a");
        await cluster.StartAsync("a", ["a"]);
        await cluster.UploadedAsync();
        Assert.Equal(expected, await cluster.RebuildAsync(At(missed.Kv.CurrentRevision)));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(20)]                                           // the new log has already passed the end of the timeline
    public async Task A_member_whose_disk_was_rolled_back_leaves_its_timeline_alone(int writes)
    {
        await using var cluster = await StartAsync("", "a");
        await cluster.StopAsync("a");
        var image = Directory.GetFiles(cluster.PathOf("a"), "*", SearchOption.AllDirectories).ToDictionary(static path => path, File.ReadAllBytes);
        await cluster.StartAsync("a", ["a"]);
        for (var i = 0; i < 10; i++)
        {
            await cluster.PutAsync("a", "k", "lost");
        }

        await cluster.UploadedAsync();
        var (lost, location) = (Describe(cluster["a"].PublishedState.Current), cluster["a"].ContinuousBackup.Status!.Location);
        await cluster.StopAsync("a");
        Array.ForEach(Directory.GetFiles(cluster.PathOf("a"), "*", SearchOption.AllDirectories), File.Delete);
        foreach (var (path, bytes) in image)
        {
            await File.WriteAllBytesAsync(path, bytes);
        }

        cluster.CutOff(true, "a");
        await cluster.StartAsync("a", ["a"]);
        for (var i = 0; i < writes; i++)
        {
            await cluster.PutAsync("a", "k", "new");
        }

        cluster.CutOff(false, "a");
        await cluster.UploadedAsync();
        Assert.Equal($"{location}-1", cluster["a"].ContinuousBackup.Status!.Location);
        Assert.Equal(lost, await cluster.RebuildAsync(RestorePoint.Latest, from: location));
        Assert.Equal(Describe(cluster["a"].PublishedState.Current), await cluster.RebuildAsync(RestorePoint.Latest, from: $"{location}-1"));
        Assert.Contains("unrelated histories", await cluster.RefusalAsync(RestorePoint.Latest), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_segment_is_uploaded_once_and_again_only_if_it_is_lost()
    {
        await using var cluster = await StartAsync("kv.backup.continuous.base-interval = 1s", "a");
        var puts = new List<string>();
        cluster.StoreOf("a").Before = (verb, name, _) =>
        {
            lock (puts)
            {
                puts.AddRange(verb == "put" && name.Contains("/segments/", StringComparison.Ordinal) ? [name] : []);
            }

            return Task.CompletedTask;
        };
        foreach (var key in (string[])["k2", "k3"])
        {
            await cluster.PutAsync("a", key, "v");
            await Eventually.HoldsAsync(() => cluster.Objects($"/bases/{cluster["a"].PublishedState.Current.AppliedIndex:x16}").Count > 0);
        }

        Assert.Equal(cluster.Objects("/segments/"), puts);
        var bases = cluster.Objects("/bases/").Count;
        Assert.True(cluster.Bucket.TryRemove(puts[0], out _));
        await Eventually.HoldsAsync(() => cluster.Objects("/bases/").Count == bases + 1);
        Assert.Equal([puts[0], puts[1], puts[0]], puts);
    }

    [Fact]
    public async Task A_deleted_log_object_counts_as_a_gap_and_is_followed_by_a_base()
    {
        await using var cluster = await StartAsync("kv.backup.continuous.base-interval = 4s", "a");
        var deleted = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        cluster.StoreOf("a").Before = (_, name, _) => name.Length == 0 ? deleted.Task : Task.CompletedTask;      // holds the next survey back
        foreach (var value in new[] { "1", "2" })
        {
            var revision = await cluster.PutAsync("a", "k", value);
            await Eventually.HoldsAsync(() => Tail(cluster).Last.Revision == revision);
        }

        Assert.True(cluster.Bucket.TryRemove(cluster.Objects("/log/")[^2], out _));
        deleted.SetResult();
        await Eventually.HoldsAsync(() => cluster["a"].Metrics.ContinuousBackup.Gaps.Value == 1);
        Assert.Equal(Describe(cluster["a"].PublishedState.Current), await cluster.RebuildAsync(RestorePoint.Latest));
    }

    [Fact]
    public async Task Retention_leaves_a_complete_chain_and_no_unused_object()
    {
        await using var cluster = await StartAsync("kv.backup.continuous.retention = 1s", "a");
        var first = await cluster.ApplyAsync("a", Put("k", "first"));
        await Eventually.HoldsAsync(() => cluster.Objects("/segments/").Count > 0);
        string[] early = [cluster.Objects("/bases/")[0], cluster.Objects("/log/")[0], cluster.Objects("/segments/")[0]];
        while (early.Any(cluster.Bucket.ContainsKey))
        {
            var bases = cluster.Objects("/bases/")[^1];
            await cluster.ApplyAsync("a", Compact(await cluster.PutAsync("a", "k", "later"), physical: true));
            await Eventually.HoldsAsync(() => cluster.Objects("/bases/")[^1] != bases);
        }

        var last = Describe(cluster["a"].PublishedState.Current);
        await cluster.StopAsync("a");
        var oldest = BaseObject.TryParse(cluster.Objects("/bases/")[0].Split('/', 2)[1])!.Position.Revision;
        Assert.StartsWith($"{oldest}: 6B=", await cluster.RebuildAsync(At(oldest)), StringComparison.Ordinal);
        Assert.Equal(last, await cluster.RebuildAsync(RestorePoint.Latest));
        Assert.Contains($"begins at revision {oldest}", await cluster.RefusalAsync(At(first.Kv.CurrentRevision)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_segments_of_a_removed_member_stay_while_it_may_still_upload_their_base()
    {
        await using var cluster = await StartAsync("kv.backup.continuous.base-interval = 1s", "a");
        var (node, name) = (cluster["a"], TimelineName.TryParse(cluster.Objects("/")[0].Split('/')[0])!.Value);
        var (_, learner) = await node.Membership.AddAsync([cluster.Url("b")], isLearner: true);
        Assert.True((await node.Membership.RemoveAsync(learner)).Ok);
        await Eventually.HoldsAsync(() => cluster.Objects($"/bases/{node.PublishedState.Current.AppliedIndex:x16}").Count > 0);
        var part = $"{name}/{new SegmentFolder(learner, BackupKeys.NoKey).Path}first.kvseg.0";
        cluster.Bucket[part] = [];

        await SweepAsync();
        Assert.True(cluster.Bucket.ContainsKey(part));
        cluster.Objects("/bases/")[..^1].ForEach(expired => cluster.Bucket.TryRemove(expired, out _));
        await SweepAsync();
        Assert.False(cluster.Bucket.ContainsKey(part));

        Task SweepAsync() => new TimelineRetention(new ContinuousBackupSettings(), self: default).SweepAsync(
            new Timeline(cluster.StoreOf("sweeper"), name, BackupKeys.None, BackgroundExecutor.Threads), uploadsLog: true,
            node.PublishedState.Current.Members, time: 0, CancellationToken.None);
    }

    private static LogObject Tail(TestCluster cluster) => LogObject.TryParse(cluster.Objects("/log/")[^1].Split('/', 2)[1], 0)!;
}
