using System.Runtime.CompilerServices;
using Kv.Actors.Node;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Settings;
using Kv.Actors.Tests.Apply;
using Kv.Persistence.Io;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Node;

/// <summary>Tests incremental checkpoints in a whole node on a real directory.</summary>
public sealed class SegmentNodeTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("kv-segments-").FullName;

    private string DataDir => Path.Combine(_folder, "data");

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task A_directory_of_format_1_migrates_without_a_request()
    {
        await WriteAsync();
        Format1Directory.Convert(DataDir);
        await using (await KvNodeTests.StartAsync(DataDir))
        {
            await Eventually.HoldsAsync(() => Files("*.manifest").Length > 0);
        }

        await using var node = await KvNodeTests.StartAsync(DataDir);
        Assert.Equal(new string('v', 1000), TestRequests.Value(node.PublishedState.Current, "k"));
    }

    /// <summary>Regression: the file is as large as the store, and stayed for ever.</summary>
    [Fact]
    public async Task A_migration_deletes_a_damaged_checkpoint_of_format_1()
    {
        await WriteAsync();
        Format1Directory.Convert(DataDir);
        var newest = Files("*.db").Max(StringComparer.Ordinal)!;
        await File.WriteAllTextAsync($"{newest}.broken", "damaged", TestContext.Current.CancellationToken);
        await using var node = await KvNodeTests.StartAsync(DataDir);
        await node.CheckpointAsync(CancellationToken.None);
        await node.CheckpointAsync(CancellationToken.None);
        Assert.Empty(Files("*.db*"));
    }

    /// <summary>Regression: the watch hub kept the first changes of a new member for ever, and so their deleted segments stayed open.</summary>
    [Fact]
    public async Task No_part_of_a_node_keeps_a_version_that_a_compaction_has_removed()
    {
        await using var node = await KvNodeTests.StartAsync(DataDir);
        await KvNodeTests.PutAsync(node, "k", "old");
        var removed = VersionOfKey(node);
        var revision = await KvNodeTests.PutAsync(node, "k", "new");
        var compaction = new InternalRaftRequest { Compaction = new CompactionRequest { Revision = revision, Physical = true } };
        Assert.True((await node.ProposeAsync<CompactionResponse>(compaction)).Ok);
        await Eventually.HoldsAsync(() =>
        {
            GC.Collect();
            return !removed.IsAlive;
        });

        [MethodImpl(MethodImplOptions.NoInlining)]
        static WeakReference VersionOfKey(KvNode node) => new(node.PublishedState.Current.Kv.Get("k"u8));
    }

    [Fact]
    public async Task A_value_that_the_scrub_finds_lost_stops_the_node_and_the_next_start_names_the_file()
    {
        const string Setting = "kv.store { value-memory-bytes = 0, scrub-interval = 10ms }";
        await WriteAsync();
        var segment = Assert.Single(Files("*.kvseg"));
        var bytes = await File.ReadAllBytesAsync(segment, TestContext.Current.CancellationToken);
        await File.WriteAllBytesAsync(segment, [.. bytes[..500], 0, .. bytes[501..]], TestContext.Current.CancellationToken);
        await using (var node = await KvNodeTests.OpenAsync(DataDir, Setting))
        {
            var exit = await node.Ended.WaitAsync(TestCluster.Patience, TestContext.Current.CancellationToken);
            Assert.StartsWith("a value cannot be read", exit.Reason, StringComparison.Ordinal);
        }

        var refused = await Assert.ThrowsAsync<DamagedFileException>(() => KvNodeTests.OpenAsync(DataDir, Setting));
        Assert.Equal(segment, Path.GetFullPath(refused.File));
        Assert.Contains("restore a backup", refused.Message, StringComparison.Ordinal);

        await File.WriteAllBytesAsync(segment, bytes, TestContext.Current.CancellationToken);
        await using var repaired = await KvNodeTests.StartAsync(DataDir, Setting);
        Assert.Equal(new string('v', 1000), TestRequests.Value(repaired.PublishedState.Current, "k"));
        Assert.Empty(Files("*.damaged"));
    }

    /// <summary>A manifest is a bbolt file with an empty key bucket, so a restore from it would give an empty store.</summary>
    [Theory]
    [InlineData("copy.manifest")]
    [InlineData("copy.db")]
    public async Task A_manifest_is_refused_as_a_backup(string name)
    {
        await WriteAsync();
        var copy = Path.Combine(_folder, name);
        File.Copy(Files("*.manifest")[0], copy);
        var refused = await Assert.ThrowsAsync<InvalidDataException>(
            () => KvNodeTests.OpenAsync(Path.Combine(_folder, "new"), $"kv.cluster.restore-from = {HoconText.Quote(copy)}"));
        Assert.Contains(copy, refused.Message, StringComparison.Ordinal);
    }

    private string[] Files(string pattern) => Directory.GetFiles(Path.Combine(DataDir, "member", "snap"), pattern);

    private async Task WriteAsync()
    {
        await using var node = await KvNodeTests.StartAsync(DataDir);
        await KvNodeTests.PutAsync(node, "k", new string('v', 1000));
        await node.CheckpointAsync(CancellationToken.None);
        await node.CheckpointAsync(CancellationToken.None);
    }
}
