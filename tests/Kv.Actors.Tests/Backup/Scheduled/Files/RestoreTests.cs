using Kv.Actors.Bootstrap;
using Kv.Actors.Membership;
using Kv.Actors.Mvcc;
using Kv.Actors.Settings;
using Kv.Actors.Tests.Node;
using Kv.Persistence.Io;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Backups;

/// <summary>Tests that whole nodes write backups, and that new clusters start from them.</summary>
public sealed class RestoreTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("kv-restore-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Each_backup_is_the_state_at_its_revision_and_a_new_cluster_starts_from_the_newest()
    {
        var backups = Directory.CreateDirectory(Path.Combine(_folder, "backups")).FullName;
        var setting = $"kv.backup {{ directory = {HoconText.Quote(backups)}, interval = 1s, keep = 0 }}\nkv.cluster.restore-bump-revision = off";
        List<string> before;
        await using (var node = await KvNodeTests.StartAsync(Path.Combine(_folder, "old"), setting))
        {
            for (var i = 0; i < 50; i++)
            {
                await KvNodeTests.PutAsync(node, $"k{i % 7}", $"{i}");
                if (i is 20 or 49)
                {
                    await Eventually.HoldsAsync(() => Directory.GetFiles(backups, $"*-{i + 2}-*.db").Length > 0);
                }
            }

            before = Records(node.PublishedState.Current.Kv);
            var files = Directory.GetFiles(backups, "*.db");
            Assert.True(files.Length >= 2);
            Assert.All(files, file =>
            {
                var restored = RestoredBackup.Read(
                    PhysicalDisk.Instance, RestorePlan.Create(PhysicalDisk.Instance, node.Settings with { RestoreFrom = file }, null),
                    LineageOrigin.Restore, [], null, TimeProvider.System, node.Settings.StoreFiles);
                Assert.Equal(before.Take((int)restored.Revision - 1), Records(restored.Root.Kv));         // each revision is one record here
            });
        }

        var refused = await Assert.ThrowsAsync<InvalidDataException>(() => KvNodeTests.StartAsync(Path.Combine(_folder, "new"), setting));
        Assert.Contains($"add --restore-from={backups}", refused.Message.Replace("\"", "", StringComparison.Ordinal), StringComparison.Ordinal);
        await using (var node = await KvNodeTests.StartAsync(Path.Combine(_folder, "new"), $"{setting}\nkv.cluster.restore-from = {HoconText.Quote(backups)}"))
        {
            Assert.Equal(before, Records(node.PublishedState.Current.Kv));
            Assert.Equal(52, await KvNodeTests.PutAsync(node, "more", "1"));
        }

        await using (var node = await KvNodeTests.StartAsync(Path.Combine(_folder, "new"), $"{setting}\nkv.cluster.restore-from = {HoconText.Quote(backups)}"))
        {
            Assert.Equal(52, node.PublishedState.Current.Kv.CurrentRevision);      // the backup is used at the first start only
        }

        // A member that has lost only its identity keeps its data, regardless of leftover flags.
        File.Delete(Path.Combine(_folder, "new", "member", "kvactors-member"));
        await Assert.ThrowsAnyAsync<IOException>(() =>
            KvNodeTests.StartAsync(Path.Combine(_folder, "new"), $"{setting}\nkv.cluster.restore-from = {HoconText.Quote(backups)}"));
        Assert.Empty(Directory.GetFiles(Path.Combine(_folder, "new", "member", "snap"), "*.broken"));
    }

    [Fact]
    public async Task Three_members_start_from_one_file()
    {
        var backups = Directory.CreateDirectory(Path.Combine(_folder, "backups")).FullName;
        await using (var old = await TestCluster.BootstrapAsync(
            hocon: $"kv.backup {{ directory = {HoconText.Quote(backups)}, interval = 1s, keep = 2 }}", names: ["a", "b", "c"]))
        {
            await old.PutAsync(await old.LeaderAsync(), "kept", "yes");
            await Eventually.HoldsAsync(() => Directory.GetFiles(backups, "*-2.db").Length > 0);
        }

        var file = Directory.GetFiles(backups, "*-2.db")[0];
        await using var restored = await TestCluster.BootstrapAsync(
            hocon: $"kv.cluster {{ restore-from = {HoconText.Quote(file)}, restore-bump-revision = off }}", names: ["a", "b", "c"]);
        Assert.Equal(3, await restored.PutAsync(await restored.LeaderAsync(), "more", "1"));
        Assert.All(restored.Nodes.Values, static node => Assert.Equal(3, node.PublishedState.Current.Members.Count));
    }

    /// <summary>By then the others have written a newer backup. The member could not join them if it restored that one.</summary>
    [Fact]
    public async Task An_initial_member_that_starts_late_gets_the_data_of_the_others()
    {
        var backups = Directory.CreateDirectory(Path.Combine(_folder, "backups")).FullName;
        var setting = $"kv.backup {{ directory = {HoconText.Quote(backups)}, interval = 1s, keep = 2 }}\nkv.cluster.restore-bump-revision = off";
        await using (var old = await KvNodeTests.StartAsync(Path.Combine(_folder, "old"), setting))
        {
            await KvNodeTests.PutAsync(old, "kept", "yes");
            await Eventually.HoldsAsync(() => Directory.GetFiles(backups, "*-2-*.db").Length > 0);
        }

        string[] names = ["a", "b", "c"];
        await using var restored = new TestCluster(hocon: $"{setting}\nkv.cluster.restore-from = {HoconText.Quote(backups)}");
        await Task.WhenAll(restored.StartAsync("a", names), restored.StartAsync("b", names));
        Assert.Equal(3, await restored.PutAsync("a", "more", "1"));
        await Eventually.HoldsAsync(() => Directory.GetFiles(backups, "*-3.db").Length > 0);
        await restored.StartAsync("c", names);
        Assert.Equal(("yes", "1"), (await restored.GetAsync("c", "kept"), await restored.GetAsync("c", "more")));
    }

    [Fact]
    public async Task A_backup_that_cannot_be_used_is_named()
    {
        var file = Path.Combine(_folder, "backup.db");
        await File.WriteAllBytesAsync(file, new byte[8224], TestContext.Current.CancellationToken);
        foreach (var (from, reason) in ((string, string)[])
        [
            (file, "it is damaged"), (Path.Combine(_folder, "nowhere"), "does not exist"), (_folder, "has no file that kv.backup has written"),
        ])
        {
            var refused = await Assert.ThrowsAsync<InvalidDataException>(() =>
                KvNodeTests.StartAsync(Path.Combine(_folder, "data"), $"kv.cluster.restore-from = {HoconText.Quote(from)}"));
            Assert.Contains(reason, refused.Message, StringComparison.Ordinal);
        }
    }

    private static List<string> Records(MvccRoot root) =>
        [.. root.Records()
            .Select(static record =>
                $"{record.Revision} {Convert.ToHexString(record.Key)}={Convert.ToHexString(record.ReadValue().Span)} {record.Version} "
                + $"{record.CreateRevision} {record.Lease}")];
}
