using Kv.Actors.Bootstrap;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Tests.Node;
using Kv.Persistence.Io;
using Kv.Persistence.Wal;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Bootstrap;

/// <summary>Tests that a member does not start if its identity, log or checkpoints are missing, outdated or another member's.</summary>
public sealed class StorageVerifierTests
{
    private const string Settings = "kv.wal-dir = \"/log\"\nkv.persistence.journal { segment-bytes = 2 KiB, first-segment-bytes = 2 KiB }\n";
    private const string Forced = Settings + "kv.cluster.force-new-cluster = true";
    private const int Keys = 60;

    /// <summary>
    /// The damage to the disk, the expected refusal at the next start, and the number of keys of a forced new cluster; -1 if none can be forced.
    /// </summary>
    public static TheoryData<string, string, int> Accidents => new()
    {
        { "log directory gone", "/log does not hold this member's log", 40 },
        { "log directory empty", "/log does not hold this member's log", 40 },
        { "oldest segment gone", "the file is missing", 40 },
        { "segment in the middle gone", "the file is missing", 40 },
        { "newest segment gone", "the file is missing", 40 },
        { "end of the log wiped", "the log ends here, but it was synced up to", 40 },
        { "log of another member", "it belongs to another log", 40 },
        { "log older than the checkpoint", "the log is an old copy", 40 },
        { "identity gone", "has no member identity for", Keys },
        { "format gone", "kvactors-format is missing", Keys },
        { "data directory gone", "kvactors-format is missing", -1 },
        { "checkpoints gone", "/data/member/snap does not hold", -1 },
        { "identity and log gone", "/data/member/snap holds checkpoints", 40 },
    };

    [Theory]
    [MemberData(nameof(Accidents))]
    public async Task A_member_that_lost_a_part_does_not_start_and_a_forced_member_continues_with_the_rest(string accident, string refusal, int left)
    {
        var disk = await MemberAsync(accident);
        var refused = await Assert.ThrowsAsync<LostStateException>(() => KvNodeTests.StartAsync("/data", Settings, disk));
        Assert.Contains(refusal, refused.Message, StringComparison.Ordinal);
        Assert.Contains("--force-new-cluster", refused.Message, StringComparison.Ordinal);
        Assert.DoesNotContain('\n', refused.Message);
        if (left < 0)
        {
            Assert.Contains(
                "a new cluster cannot be forced", (await Assert.ThrowsAsync<InvalidDataException>(() => KvNodeTests.StartAsync("/data", Forced, disk))).Message,
                StringComparison.Ordinal);
            return;
        }

        await using (var node = await KvNodeTests.StartAsync("/data", Forced, disk))
        {
            Assert.Equal(left, CountOf(node));
            await KvNodeTests.PutAsync(node, "after", "v");
        }

        await using var again = await KvNodeTests.StartAsync("/data", Settings, disk);
        Assert.Equal(left + 1, CountOf(again));
    }

    [Theory]
    [InlineData("nothing")]
    [InlineData("newest checkpoint gone")]
    [InlineData("run record gone")]
    [InlineData("record of the log's end gone")]
    [InlineData("directories moved")]
    public async Task A_member_whose_data_is_complete_without_the_lost_part_starts_with_everything(string accident)
    {
        var disk = await MemberAsync(accident);
        await using var node = await KvNodeTests.StartAsync("/data", Settings, disk);
        Assert.Equal(Keys, CountOf(node));
    }

    [Fact]
    public async Task In_a_cluster_a_member_without_its_log_is_refused_and_the_others_continue()
    {
        var disk = new SimDisk(3);
        await using var cluster = new TestCluster();
        cluster.Disks["c"] = disk;
        string[] names = ["a", "b", "c"];
        await Task.WhenAll(names.Select(name => cluster.StartAsync(name, names, more: name == "c" ? "kv.wal-dir = \"/log\"" : "")));
        await cluster.PutAsync("a", "k", "v");
        await cluster.StopAsync("c");
        disk.Remove("/log");
        var refused = await Assert.ThrowsAsync<LostStateException>(() => cluster.StartAsync("c", names, more: "kv.wal-dir = \"/log\""));
        Assert.Contains("member remove", refused.Message, StringComparison.Ordinal);
        await cluster.PutAsync("a", "l", "w");
    }

    /// <summary>Nothing of a first start may look like a loss to the next one.</summary>
    [Fact]
    public async Task A_crash_at_any_point_of_a_first_start_leaves_a_directory_that_starts()
    {
        for (var crash = 1; ; crash++)
        {
            var disk = new SimDisk(crash) { CrashAfter = crash };
            var crashed = !await TryStartAsync(disk);
            disk.Crash();
            await using var node = await KvNodeTests.StartAsync("/data", Settings, disk);
            await KvNodeTests.PutAsync(node, "k", "v");
            if (!crashed)
            {
                return;
            }
        }
    }

    private static async Task<bool> TryStartAsync(SimDisk disk)
    {
        KvNode node;
        try
        {
            node = await KvNode.StartAsync(
                [Settings, "kv.data-dir = \"/data\", kv.peer.listen-urls = [], akka.loglevel = OFF"], new(new()), HostServices.Real with { Disk = disk });
        }
        catch (IOException)
        {
            return false;
        }

        await using (node)
        {
            var published = node.PublishAsync();
            return await Task.WhenAny(published, node.Ended).WaitAsync(PatientTestKit.Patience) == published && await published == KvError.None;
        }
    }

    /// <summary>Creates a single member with 60 keys, 40 of them in the newest checkpoint and 20 in the previous, and applies an accident.</summary>
    private static async Task<SimDisk> MemberAsync(string accident)
    {
        var disk = new SimDisk(1);
        SimDiskCopy? early = null;
        for (var part = 0; part < 3; part++)
        {
            await using (var node = await KvNodeTests.StartAsync("/data", Settings, disk))
            {
                for (var i = 0; i < Keys / 3; i++)
                {
                    await KvNodeTests.PutAsync(node, $"{part}-{i}", new string('v', 200));
                }

                if (part < 2)
                {
                    await node.CheckpointAsync(CancellationToken.None).WaitAsync(PatientTestKit.Patience);
                }
            }

            early ??= disk.Copy("/log");
        }

        var segments = disk.Files()
            .Where(static path => path.StartsWith("/log/", StringComparison.Ordinal) && path.EndsWith(".kvwal", StringComparison.Ordinal)).ToArray();
        var checkpoints = disk.Files().Where(static path => path.EndsWith(".manifest", StringComparison.Ordinal)).ToArray();
        Assert.True(segments.Length > 3 && checkpoints.Length == 2);
        string[] gone = accident switch
        {
            "oldest segment gone" => [segments[0]],
            "segment in the middle gone" => [segments[segments.Length / 2]],
            "newest segment gone" => [segments[^1]],
            "log directory empty" => [.. disk.Files().Where(static path => path.StartsWith("/log/", StringComparison.Ordinal))],
            "identity gone" or "identity and log gone" => ["/data/member/kvactors-member"],
            "format gone" => ["/data/member/kvactors-format"],
            "run record gone" => ["/data/member/kvactors-run"],
            "record of the log's end gone" => ["/log/kvactors-synced"],
            "checkpoints gone" => checkpoints,
            "newest checkpoint gone" => [checkpoints[^1]],
            _ => [],
        };
        foreach (var path in gone)
        {
            disk.Delete(path);
        }

        switch (accident)
        {
            case "log directory gone" or "identity and log gone":
                disk.Remove("/log");
                break;
            case "data directory gone":
                disk.Remove("/data");
                break;
            case "log older than the checkpoint":
                disk.PutBack(early!, "/log", asFiles: false);
                break;
            case "end of the log wiped":
                var newest = disk.ReadAll(segments[^1]);
                newest.AsSpan(SegmentHeader.Bytes).Clear();
                disk.Overwrite(segments[^1], newest);
                break;
            case "log of another member":
                var other = new SimDisk(2);
                await using (await KvNodeTests.StartAsync("/data", Settings, other))
                {
                }

                disk.PutBack(other.Copy("/log"), "/log", asFiles: false);
                break;
            case "directories moved":
                disk.PutBack(disk.Copy("/log"), "/log", asFiles: true);
                disk.PutBack(disk.Copy("/data"), "/data", asFiles: true);
                break;
            default:
                Assert.True(gone.Length > 0 || accident == "nothing", $"{accident} is not known here");
                break;
        }

        return disk;
    }

    private static long CountOf(KvNode node) => node.PublishedState.Current.Kv.Stats.Keys;
}
