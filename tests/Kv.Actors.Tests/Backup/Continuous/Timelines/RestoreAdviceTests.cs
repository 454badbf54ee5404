using System.Text.RegularExpressions;
using Kv.Actors.ContinuousBackups;
using Kv.Actors.Settings;
using Kv.Actors.Tests.Node;
using Kv.Persistence.Io;
using Kv.Persistence.Objects;
using Kv.Persistence.Threading;
using Kv.Testing;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;
using static Kv.Actors.Tests.ContinuousBackups.BackedUpCluster;

namespace Kv.Actors.Tests.ContinuousBackups;

/// <summary>Follows the advice of refused restores.</summary>
public partial class RestoreAdviceTests
{
    [GeneratedRegex(@"use --restore-to=(?<to>\d+), with the folder (?<from>\S+) as the location")]
    private static partial Regex PointInFolder { get; }

    [GeneratedRegex(@"kvactors recover --restore-from=(?<from>\S+) --restore-to=(?<to>\S+)")]
    private static partial Regex RecoverCommand { get; }

    [Theory]
    [InlineData("/bases/")]
    [InlineData("/log/")]
    public async Task A_revision_is_restored_from_a_later_base_if_an_object_before_it_is_unusable(string folder)
    {
        await using var cluster = await StartAsync("", "a");
        var firstBase = cluster.Objects("/bases/");
        var earlyLog = cluster.Objects("/log/");
        await cluster.PutAsync("a", "k", "1");
        await cluster.UploadedAsync();
        var damaged = folder == "/bases/" ? firstBase[0] : cluster.Objects("/log/").Except(earlyLog).First();
        var revision = await cluster.PutAsync("a", "k", "2");
        var state = await cluster.ApplyAsync("a", Grant(7, 600));
        await cluster.UploadedAsync();
        await cluster.StopAsync("a");
        await cluster.StartAsync("a", ["a"], more: "kv.backup.continuous.base-interval = 1s");
        await Eventually.HoldsAsync(() => cluster.Objects("/bases/").Count > 1);
        await cluster.StopAsync("a");
        cluster.Bucket[damaged] = [];

        using var restore = await ContinuousRestore.FindAsync(
            MemoryObjectStore.Url, At(revision), owner: null, BackupKeys.None, _ => cluster.StoreOf("reader"), BackgroundExecutor.Threads,
            CancellationToken.None);
        var rebuilt = await restore.RebuildAsync(PhysicalDisk.Instance, cluster.PathOf("scratch"), CancellationToken.None);
        Assert.Equal(Describe(state), Describe(rebuilt.Root));
        Assert.Equal(rebuilt.Position, restore.Position);
        Assert.Matches($"{Regex.Escape(damaged)} cannot be used.* A later base", Assert.Single(restore.Warnings));
    }

    [Fact]
    public async Task The_recommended_revision_comes_with_its_folder_if_another_timeline_has_it_too()
    {
        await using var cluster = await StartAsync("", "a");
        await cluster.PutAsync("a", "k", "1");
        var wanted = await cluster.ApplyAsync("a", Put("k", "old"));
        await cluster.UploadedAsync();
        await cluster.PutAsync("a", "k", "damaged");
        await cluster.LoseAllAsync();
        var time = await PassMillisecondAsync();
        cluster.Bucket[cluster.Objects("/log/")[^1]] = [];
        await cluster.RecoverAsync("a", $"{Restore}kv.cluster {{ restore-to = 2, restore-bump-revision = off }}");
        await cluster.StartAsync("a", ["a"]);
        await cluster.UploadedAsync();
        Assert.Equal(wanted.Kv.CurrentRevision, await cluster.PutAsync("a", "k", "new"));
        await cluster.UploadedAsync();

        var refusal = await cluster.RefusalAsync(new RestorePoint(null, time));
        Assert.Matches(PointInFolder, refusal);
        var advice = PointInFolder.Match(refusal).Groups;
        Assert.Equal(Describe(wanted), await cluster.RebuildAsync(RestorePoint.Parse(advice["to"].Value, now: null), from: advice["from"].Value));
    }

    /// <summary>The command reads the location and the point only from its command line. Without them, it makes the member continue alone.</summary>
    [Fact]
    public async Task A_start_that_refuses_to_go_back_prints_the_command_that_does()
    {
        await using var cluster = await StartAsync("", "a");
        var revision = await cluster.PutAsync("a", "k", "old");
        await cluster.LoseAllAsync();
        var back = $"{Restore}kv.cluster.restore-to = {revision}";
        await cluster.RecoverAsync("a", back);
        await cluster.StartAsync("a", ["a"]);
        await cluster.PutAsync("a", "k", "new");
        await cluster.LoseAllAsync();

        var refusal = await cluster.RefusalAsync("a", ["a"], back);
        Assert.Matches(RecoverCommand, refusal);
        var advice = RecoverCommand.Match(refusal).Groups;
        await cluster.RecoverAsync("a", $"{ClusterPast.RestoreFrom(advice["from"].Value)}\nkv.cluster.restore-to = {advice["to"].Value}");
        await cluster.StartAsync("a", ["a"], more: back);
        Assert.Equal("old", await cluster.GetAsync("a", "k"));
    }

    [Fact]
    public async Task Paths_in_a_recommended_command_are_quoted_for_the_shell()
    {
        await using var cluster = new TestCluster(hocon: Hocon);
        var folder = Directory.CreateDirectory(cluster.PathOf("my backups")).FullName;
        var keyFile = cluster.PathOf("my key");
        await File.WriteAllTextAsync(keyFile, "none");
        await cluster.StartAsync("a", ["a"]);
        await cluster.UploadedAsync();
        await cluster.StopAsync("a");
        using var directory = Open(folder);
        foreach (var (name, content) in cluster.Bucket)
        {
            await directory.PutAsync(name, content, CancellationToken.None);
        }

        using var restore = await ContinuousRestore.FindAsync(
            folder, RestorePoint.Latest, owner: null, BackupKeys.Read(PhysicalDisk.Instance, keyFile), Open, BackgroundExecutor.Threads,
            CancellationToken.None);

        var quote = OperatingSystem.IsWindows() ? '"' : '\'';
        Assert.Equal($"--restore-from={quote}{restore.Backup.Path}{quote} --backup-key-file={quote}{keyFile}{quote}", restore.Flags);

        static DirectoryObjectStore Open(string path) => new(path, BackgroundExecutor.Threads, TimeProvider.System);
    }

    [Theory]
    [InlineData("/bases/")]
    [InlineData("/log/")]
    public async Task A_refusal_for_archived_objects_names_the_folder_to_bring_back(string archived)
    {
        await using var cluster = await StartAsync("", "a");
        var state = await cluster.ApplyAsync("a", Put("k", "v"));
        var timeline = cluster.TimelineOf("a");
        await cluster.LoseAllAsync();
        cluster.StoreOf("reader").Before = (verb, name, _) => verb == "get" && name.Contains(archived, StringComparison.Ordinal)
            ? Task.FromException(new ArchivedObjectException("403 InvalidObjectState"))
            : Task.CompletedTask;

        var refusal = await cluster.RefusalAsync(RestorePoint.Latest);
        Assert.Contains(Timeline.Archived, refusal, StringComparison.Ordinal);
        Assert.Contains($"all objects in {timeline}", refusal, StringComparison.Ordinal);
        Assert.DoesNotContain("credentials", refusal, StringComparison.Ordinal);
        cluster.CutOff(false, "reader");
        Assert.Equal(Describe(state), await cluster.RebuildAsync(RestorePoint.Latest));
    }
}
