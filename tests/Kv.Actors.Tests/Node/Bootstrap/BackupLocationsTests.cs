using System.Text.RegularExpressions;
using Kv.Actors.Bootstrap;
using Kv.Actors.Settings;
using Kv.Actors.Tests.Node;
using Kv.Testing;
using Xunit;
using static Kv.Actors.Tests.ContinuousBackups.BackedUpCluster;

namespace Kv.Actors.Tests.Bootstrap;

/// <summary>Tests that a member without data neither starts empty beside a backup, nor restores an older one than it has.</summary>
public sealed partial class BackupLocationsTests
{
    private const string HasRun = "this cluster has run before";
    private const string Quick = "kv.peer.ping-interval = 100ms";
    private static readonly string[] _names = ["a", "b", "c"];

    [GeneratedRegex(@"add --restore-from=""?(?<from>[^\s""]+)""? on every member")]
    private static partial Regex AdvisedLocation { get; }

    [Theory]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(true, true)]
    public async Task A_member_that_lost_its_data_is_refused_and_the_flag_that_it_names_restores_the_newest_backup(bool isContinuous, bool isScheduled)
    {
        await using var cluster = new TestCluster();
        var directory = Directory.CreateDirectory(cluster.PathOf("backups")).FullName;
        var interval = isContinuous ? "3650d" : "1s";          // beside a continuous backup, the only file is older than the key
        var scheduled = isScheduled ? $"kv.backup {{ directory = {HoconText.Quote(directory)}, interval = {interval} }}\n" : "";
        var flags = scheduled + (isContinuous ? Hocon : "");
        await cluster.StartAsync("a", ["a"], more: flags);
        await Eventually.HoldsAsync(() => !isScheduled || Directory.GetFiles(directory, "*.db").Length > 0);
        await cluster.PutAsync("a", "k", "v");
        await (isContinuous ? cluster.UploadedAsync() : Eventually.HoldsAsync(() => Directory.GetFiles(directory, "*Z-2-*.db").Length > 0));
        await cluster.StopAllAsync();
        cluster.LoseData("a");

        var refusal = await cluster.RefusalAsync("a", ["a"], flags);

        Assert.Matches($@"^{HasRun}.* has a backup of \d{{4}}-\d\d-\d\d \d\d:\d\d UTC, revision 2\.", refusal);
        await cluster.StartAsync("a", ["a"], more: flags + ClusterPast.RestoreFrom(AdvisedLocation.Match(refusal).Groups["from"].Value));
        Assert.Equal("v", await cluster.GetAsync("a", "k"));
    }

    [Fact]
    public async Task A_member_waits_for_a_bucket_that_it_cannot_read()
    {
        await using var cluster = await StartAsync(Quick, "a");
        await cluster.LoseAllAsync();
        var requests = 0;
        cluster.StoreOf("a").Before = (_, _, _) =>
            Interlocked.Increment(ref requests) <= 2 ? Task.FromException(new IOException("403 AccessDenied")) : Task.CompletedTask;

        Assert.StartsWith(HasRun, await cluster.RefusalAsync("a", ["a"]), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("works")]
    [InlineData("fails")]
    [InlineData("hangs")]
    public async Task Two_of_three_members_start_a_cluster_and_the_third_joins_after_its_first_backup(string bucket)
    {
        await using var cluster = new TestCluster(hocon: Hocon + Quick);
        await Task.WhenAll(cluster.StartAsync("a", _names), cluster.StartAsync("b", _names));
        await cluster.PutAsync("a", "k", "v");
        await cluster.UploadedAsync();
        cluster.StoreOf("c").Before = (_, _, cancel) => bucket switch
        {
            "fails" => Task.FromException(new IOException("the bucket is down")),
            "hangs" => new TaskCompletionSource().Task.WaitAsync(cancel),
            _ => Task.CompletedTask,
        };

        await cluster.StartAsync("c", _names).WaitAsync(TestCluster.Patience);

        Assert.Equal("v", await cluster.GetAsync("c", "k"));
    }

    [Fact]
    public async Task A_backup_of_other_members_or_of_another_token_does_not_stop_a_new_cluster()
    {
        await using var cluster = await StartAsync("", "a");
        await cluster.PutAsync("a", "k", "v");
        await cluster.LoseAllAsync();

        await cluster.StartAsync("a", ["a"], more: "kv.cluster.initial-token = second");
        await cluster.StartAsync("b", ["b"]);

        Assert.All(cluster.Nodes.Values, static node => Assert.Equal(0, node.PublishedState.Current.Kv.Stats.Keys));
    }

    [Fact]
    public async Task A_backup_is_recognized_by_a_peer_url_if_the_flags_give_another_cluster_id()
    {
        await using var cluster = await StartAsync("kv.cluster.initial-token = first", "a");
        await cluster.LoseAllAsync();
        await using var again = new TestCluster(hocon: Hocon) { Bucket = cluster.Bucket };

        Assert.StartsWith(HasRun, await again.RefusalAsync("a", ["a"]), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("a", HasRun)]
    [InlineData("b", "this cluster may have run before")]
    public async Task A_missing_key_does_not_lead_to_an_empty_start(string name, string refusal)
    {
        await using var cluster = new TestCluster(hocon: Hocon);
        await File.WriteAllTextAsync(cluster.PathOf("key"), new string('7', 64));
        await cluster.StartAsync("a", ["a"], more: $"kv.backup.continuous.key-file = {HoconText.Quote(cluster.PathOf("key"))}");
        await cluster.LoseAllAsync();

        Assert.StartsWith(refusal, await cluster.RefusalAsync(name, [name]), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_timeline_without_a_base_shows_that_the_cluster_has_run()
    {
        await using var cluster = await StartAsync("", "a");
        await cluster.PutAsync("a", "k", "v");
        await cluster.LoseAllAsync();
        cluster.Objects("/bases/").ForEach(name => cluster.Bucket.TryRemove(name, out _));

        Assert.StartsWith(HasRun, await cluster.RefusalAsync("a", ["a"]), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("a")]
    [InlineData("elsewhere")]
    public async Task A_file_is_restored_beside_a_newer_continuous_backup_only_by_recover_which_gives_that_up(string name)
    {
        await using var cluster = await StartAsync("", "a");
        await cluster.PutAsync("a", "k", "old");
        var old = ClusterPast.RestoreFrom(await cluster.BackUpAsync("a"));
        await cluster.PutAsync("a", "k", "new");
        var newer = $"a newer backup: {cluster.TimelineOf("a")} (revision 3)";
        await cluster.LoseAllAsync();

        Assert.Contains(newer, await cluster.RefusalAsync(name, [name], old), StringComparison.Ordinal);
        Assert.Contains($"There is {newer}.", await WarningsOfRecoverAsync(cluster, name, old));

        await cluster.RecoverAsync(name, old);
        await cluster.StartAsync(name, [name]);
        await cluster.LoseAllAsync();
        await cluster.StartAsync(name, [name], more: Restore);
        Assert.Equal("old", await cluster.GetAsync(name, "k"));
    }

    [Fact]
    public async Task A_file_with_the_last_revision_is_restored_and_recover_needs_no_bucket()
    {
        await using var cluster = await StartAsync("", "a");
        await cluster.PutAsync("a", "k", "v");
        var file = ClusterPast.RestoreFrom(await cluster.BackUpAsync("a"));
        await cluster.LoseAllAsync();

        cluster.CutOff(true, "a");
        Assert.Equal(["--backup-to may have a newer backup: the bucket is down."], await WarningsOfRecoverAsync(cluster, "a", file));

        cluster.CutOff(false, "a");
        await cluster.StartAsync("a", ["a"], more: file);
        Assert.Equal("v", await cluster.GetAsync("a", "k"));
    }

    private static async Task<IReadOnlyList<string>> WarningsOfRecoverAsync(TestCluster cluster, string name, string hocon)
    {
        var recovery = cluster.Recovery(name, [name], more: hocon);
        var summary = await recovery.ReadBackupAsync(HostServices.Real with { OpenObjectStore = _ => cluster.StoreOf(name) });
        return summary.Warnings;
    }
}
