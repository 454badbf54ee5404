using Kv.Actors.Bootstrap;
using Kv.Actors.ContinuousBackups;
using Kv.Actors.Node;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Settings;
using Kv.Actors.Tests.Node;
using Kv.Testing;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;
using static Kv.Actors.Tests.ContinuousBackups.BackedUpCluster;

namespace Kv.Actors.Tests.ContinuousBackups;

/// <summary>Tests that states of whole nodes come back from their continuous backup.</summary>
public class PointInTimeRestoreTests
{
    [Fact]
    public async Task Each_revision_is_restored_with_the_keys_leases_and_users_of_that_moment()
    {
        await using var cluster = await StartAsync("kv.backup.continuous.base-interval = 1s", "a");
        var (random, states, leases) = (new Random(43), new Dictionary<long, string>(), new List<long>());
        for (var step = 1; step <= 90; step++)
        {
            var before = cluster["a"].PublishedState.Current.Kv;
            var root = await cluster.ApplyAsync("a", (step % 9) switch
            {
                1 => Grant(step, 600),
                3 => Put($"leased{step}", "x", leases[^1]),
                5 when step % 2 == 0 => Revoke(leases[0]),
                6 => Delete($"k{random.Next(5)}"),
                7 => Compact(before.CurrentRevision),
                8 => new InternalRaftRequest { AuthUserAdd = new AuthUserAddRequest { Name = $"u{step}", Options = new() { NoPassword = true } } },
                _ => Put($"k{random.Next(5)}", $"{step}"),
            });
            leases = [.. root.Leases.InOrder().Select(static lease => lease.Id.Value)];
            if (root.Kv.CurrentRevision > before.CurrentRevision)
            {
                states[root.Kv.CurrentRevision] = Describe(root);
            }

            if (step == 45)
            {
                await Eventually.HoldsAsync(() => cluster.Objects("/bases/").Count > 1);
            }
        }

        await cluster.UploadedAsync();
        foreach (var (revision, state) in states)
        {
            Assert.Equal(state, await cluster.RebuildAsync(At(revision)));
        }

        Assert.Equal(Describe(cluster["a"].PublishedState.Current), await cluster.RebuildAsync(RestorePoint.Latest));
        Assert.Contains($"use --restore-to={states.Keys.Max()}.", await cluster.RefusalAsync(At(states.Keys.Max() + 1)), StringComparison.Ordinal);
        Assert.Empty(Directory.GetFiles(cluster.PathOf("scratch")));
    }

    [Fact]
    public async Task A_time_gives_the_state_before_the_first_later_write_whether_it_is_uploaded_or_not()
    {
        await using var cluster = await StartAsync("", "a");
        var before = await cluster.ApplyAsync("a", Put("k", "right"));
        var time = await PassMillisecondAsync();
        await cluster.ApplyAsync("a", Delete("k"));
        Assert.Equal(before.Kv.CurrentRevision, await cluster["a"].PastStates!.FindRevisionAsync(time, CancellationToken.None));
        await cluster.UploadedAsync();
        Assert.Equal(before.Kv.CurrentRevision, await cluster["a"].PastStates!.FindRevisionAsync(time, CancellationToken.None));
        Assert.Equal(Describe(before), await cluster.RebuildAsync(new RestorePoint(null, time)));
        Assert.Contains("begins at revision 1", await cluster.RefusalAsync(new RestorePoint(null, time - 3_600_000)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_running_member_opens_compacted_revisions_one_after_another()
    {
        await using var cluster = await StartAsync("", "a");
        var (first, second) = (await cluster.ApplyAsync("a", Put("k", "1")), await cluster.ApplyAsync("a", Put("k", "2")));
        await cluster.ApplyAsync("a", Compact(await cluster.PutAsync("a", "k", "3"), physical: true));
        await cluster.UploadedAsync();
        var past = cluster["a"].PastStates!;
        Task<IPastState> waiting;
        using (var state = await past.OpenAsync(first.Kv.CurrentRevision, CancellationToken.None))
        {
            waiting = past.OpenAsync(second.Kv.CurrentRevision, CancellationToken.None);
            using var again = await past.OpenAsync(first.Kv.CurrentRevision, CancellationToken.None);
            Assert.Same(state.Keys, again.Keys);
            Assert.Equal(DescribeKeys(first.Kv), DescribeKeys(state.Keys));
            Assert.False(waiting.IsCompleted);
        }

        using (var state = await waiting.WaitAsync(TestCluster.Patience))
        {
            Assert.Equal(DescribeKeys(second.Kv), DescribeKeys(state.Keys));
        }

        await Assert.ThrowsAsync<InvalidDataException>(() => past.OpenAsync(1000, CancellationToken.None));
    }

    [Fact]
    public async Task Three_members_go_back_to_a_revision_and_their_successor_is_restored_next()
    {
        string[] names = ["a", "b", "c"];
        await using var cluster = await StartAsync("", names);
        await cluster.ApplyAsync("a", Grant(7, 600));
        var good = await cluster.ApplyAsync("a", Put("k", "good", lease: 7));
        await cluster.ApplyAsync("a", Delete("k"));
        await cluster.LoseAllAsync();
        var first = cluster.Objects("/");

        var back = $"{Restore}kv.cluster.restore-to = {good.Kv.CurrentRevision}";
        await Task.WhenAll(names.Select(name => cluster.StartAsync(name, names, more: back)));
        Assert.Equal("good", await cluster.GetAsync("b", "k"));
        Assert.Equal(DescribeKeys(good.Kv), DescribeKeys(cluster["b"].PublishedState.Current.Kv));
        Assert.Equal(7, Assert.Single(cluster["b"].PublishedState.Current.Leases.InOrder()).Id.Value);
        await cluster.PutAsync("a", "later", "1");
        await cluster.UploadedAsync();
        using (var past = await cluster["c"].PastStates!.OpenAsync(good.Kv.CurrentRevision + 1, CancellationToken.None))
        {
            Assert.Null(past.Keys.Get("k"u8));                 // from the timeline before the restore
        }

        await cluster.LoseAllAsync();
        Assert.Subset(cluster.Objects("/").ToHashSet(), first.ToHashSet());
        Assert.Contains("has continued", await WhyOutdatedAsync(cluster, names, back), StringComparison.Ordinal);
        var timeline = $"kv.cluster.restore-from = \"{MemoryObjectStore.Url}/{first[0].Split('/')[0]}\"";
        Assert.Contains("has continued", await WhyOutdatedAsync(cluster, names, timeline), StringComparison.Ordinal);

        await Task.WhenAll(names.Select(name => cluster.StartAsync(name, names, more: Restore)));
        Assert.Equal(("good", "1"), (await cluster.GetAsync("c", "k"), await cluster.GetAsync("c", "later")));
    }

    [Fact]
    public async Task A_member_that_finds_its_cluster_running_abandons_the_download()
    {
        string[] names = ["a", "b", "c"];
        await using var cluster = await StartAsync("kv.cluster.manage = on", names);
        await cluster.PutAsync("a", "k", "v");
        await cluster.UploadedAsync();
        await cluster.StopAsync("c");
        cluster.LoseData("c");
        var (reads, abandoned) = (0, new TaskCompletionSource());
        cluster.StoreOf("c").Before = (verb, name, cancel) =>
        {
            // Two reads of the base find the point, and the third begins the download.
            var readsBase = verb == "get" && name.Contains(BackupNames.Bases, StringComparison.Ordinal);
            if (!readsBase || Interlocked.Increment(ref reads) != 3)
            {
                return Task.CompletedTask;
            }

            cancel.Register(abandoned.SetResult);
            return new TaskCompletionSource().Task.WaitAsync(cancel);
        };

        await cluster.StartAsync("c", names, more: Restore).WaitAsync(TestCluster.Patience);
        Assert.True(abandoned.Task.IsCompleted);
        Assert.Equal("v", await cluster.GetAsync("c", "k"));
    }

    [Fact]
    public async Task Large_values_are_restored_from_the_log()
    {
        const int puts = 300;                                  // beyond 256 MiB, the replay moves values into files
        await using var cluster = await StartAsync("", "a");
        for (var i = 1; i <= puts; i++)
        {
            var revision = await cluster.PutAsync("a", $"k{i % (puts * 4 / 5)}", new string((char)('a' + (i % 23)), 1 << 20));
            if (i == puts * 9 / 10)
            {
                await cluster.ApplyAsync("a", Compact(revision));
            }
        }

        var keys = DescribeKeys(cluster["a"].PublishedState.Current.Kv);
        await cluster.LoseAllAsync();
        cluster.Objects("/bases/").Skip(1).ToList().ForEach(name => cluster.Bucket.TryRemove(name, out _));
        await cluster.StartAsync("a", ["a"], more: Restore);
        Assert.Equal(keys, DescribeKeys(cluster["a"].PublishedState.Current.Kv));
    }

    [Fact]
    public async Task Recover_restores_a_point_on_a_member_that_has_data()
    {
        await using var cluster = await StartAsync("", "a");
        var good = await cluster.ApplyAsync("a", Put("k", "good"));
        await cluster.PutAsync("a", "k", "bad");
        var time = await PassMillisecondAsync();
        await cluster.StopAllAsync();

        var recovery = cluster.Recovery("a", ["a"], more: $"{Restore}kv.cluster {{ restore-to = {good.Kv.CurrentRevision}, restore-bump-revision = off }}");
        Assert.Equal(good.Kv.CurrentRevision, (await recovery.ReadBackupAsync(HostOf(cluster))).Revision);
        recovery.Restore();
        recovery.DeleteDownload();
        await cluster.StartAsync("a", ["a"]);
        Assert.Equal(Describe(good), Describe(cluster["a"].PublishedState.Current));

        await cluster.UploadedAsync();
        var other = await cluster.ApplyAsync("a", Put("k", "other"));
        await cluster.UploadedAsync();
        var again = $"{Restore}kv.cluster.restore-to = {good.Kv.CurrentRevision}";
        Assert.Contains("has continued", await WhyOutdatedAsync(cluster, ["a"], again), StringComparison.Ordinal);
        Assert.Equal(Describe(other), await cluster.RebuildAsync(At(other.Kv.CurrentRevision)));      // both timelines have this revision
        await Assert.ThrowsAsync<InvalidDataException>(() => cluster["a"].PastStates!.FindRevisionAsync(time, CancellationToken.None));
    }

    [Fact]
    public async Task A_restore_does_not_choose_between_two_clusters_that_share_a_prefix()
    {
        await using var one = await StartAsync("", "a");
        await using var two = new TestCluster { Bucket = one.Bucket };
        await two.StartAsync("a", ["a"]);                      // it has the same id, so it would not bootstrap beside that backup
        await two.StopAsync("a");
        await two.StartAsync("a", ["a"], more: Hocon);
        var states = (await one.ApplyAsync("a", Put("k", "one")), await two.ApplyAsync("a", Put("k", "two")));
        await Task.WhenAll(one.UploadedAsync(), two.UploadedAsync());

        Assert.Contains("unrelated histories", await one.RefusalAsync(RestorePoint.Latest), StringComparison.Ordinal);
        Assert.Equal(Describe(states.Item1), await one.RebuildAsync(RestorePoint.Latest, from: one["a"].ContinuousBackup.Status!.Location));
        Assert.Equal(Describe(states.Item2), await one.RebuildAsync(RestorePoint.Latest, from: two["a"].ContinuousBackup.Status!.Location + "/"));
        await Eventually.HoldsAsync(() => two["a"].Metrics.ContinuousBackup.UnrelatedTimelines.Value == 1);
    }

    [Fact]
    public async Task A_point_that_only_one_of_two_clusters_has_does_not_choose_that_cluster()
    {
        await using var one = await StartAsync("", "a");
        await using var two = new TestCluster(hocon: $"{Hocon}kv.cluster.initial-token = other") { Bucket = one.Bucket };
        await two.StartAsync("a", ["a"]);
        await two.UploadedAsync();
        var revision = await two.PutAsync("a", "k", "two");
        await two.UploadedAsync();
        Assert.Contains("several clusters", await one.RefusalAsync(At(revision)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_replaced_timeline_neither_stands_in_for_its_successor_nor_blocks_it()
    {
        await using var cluster = await StartAsync("", "a");
        await cluster.PutAsync("a", "k", "old");
        await cluster.LoseAllAsync();
        var oldBases = cluster.Objects("/bases/");
        cluster.RefuseUploads("a");
        await cluster.StartAsync("a", ["a"], more: Restore);
        var state = Describe(await cluster.ApplyAsync("a", Put("k", "new")));
        var beforeBase = await PassMillisecondAsync();
        cluster.CutOff(false, "a");
        await cluster.UploadedAsync();
        await Assert.ThrowsAsync<InvalidDataException>(() => cluster["a"].PastStates!.FindRevisionAsync(beforeBase, CancellationToken.None));
        await cluster.StopAsync("a");
        Assert.Contains("begins at", await cluster.RefusalAsync(new RestorePoint(null, beforeBase)), StringComparison.Ordinal);

        var intact = cluster.Bucket[oldBases[0]];
        cluster.Bucket[oldBases[0]] = [];
        var reads = 0;
        cluster.StoreOf("reader").Before = (verb, _, _) =>
            verb == "get" && Interlocked.Increment(ref reads) % 3 == 0 ? Task.FromException(new IOException("reset")) : Task.CompletedTask;
        Assert.Equal(state, await cluster.RebuildAsync(RestorePoint.Latest));

        cluster.Bucket[oldBases[0]] = intact;
        Assert.True(cluster.Bucket.TryRemove(cluster.Objects("/bases/").Except(oldBases).Single(), out _));
        Assert.Contains("has no base", await cluster.RefusalAsync(RestorePoint.Latest), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_successor_that_was_lost_before_its_first_base_does_not_block_a_time_before_the_restore()
    {
        await using var cluster = await StartAsync("", "a");
        var expected = Describe(await cluster.ApplyAsync("a", Put("k", "right")));
        var beforeMistake = await PassMillisecondAsync();
        await cluster.PutAsync("a", "k", "mistake");
        await cluster.LoseAllAsync();
        var oldBases = cluster.Objects("/bases/");
        await cluster.StartAsync("a", ["a"], more: Restore);
        var beforeLoss = await PassMillisecondAsync();
        await cluster.PutAsync("a", "k", "new");
        await cluster.LoseAllAsync();
        Assert.All(cluster.Objects("/bases/").Except(oldBases), name => Assert.True(cluster.Bucket.TryRemove(name, out _)));

        Assert.Equal(expected, await cluster.RebuildAsync(new RestorePoint(null, beforeMistake)));
        Assert.Contains("has no base", await cluster.RefusalAsync(new RestorePoint(null, beforeLoss)), StringComparison.Ordinal);
    }

    private static HostServices HostOf(TestCluster cluster) => HostServices.Real with { OpenObjectStore = _ => new MemoryObjectStore(cluster.Bucket) };

    /// <summary>Returns why a member without data would refuse the restore that its settings ask for.</summary>
    private static async Task<string?> WhyOutdatedAsync(TestCluster cluster, string[] names, string hocon) =>
        (await RestorePlan.CreateAsync(HostOf(cluster), KvSettings.Read(NodeBootstrapper.Merge(cluster.HoconOf("a", names, more: hocon))), null)).WhyOutdated;
}
