using Kv.Actors.ContinuousBackups;
using Kv.Actors.Settings;
using Kv.Actors.Tests.Node;
using Kv.Testing;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;
using static Kv.Actors.Tests.ContinuousBackups.BackedUpCluster;

namespace Kv.Actors.Tests.ContinuousBackups;

/// <summary>Tests restores from objects that are missing, damaged or encrypted with another key.</summary>
public sealed class DamagedBackupTests : IDisposable
{
    private static readonly string _key = new('a', 64), _newKey = Convert.ToBase64String(new byte[32]);
    private readonly string _folder = Directory.CreateTempSubdirectory("kv-keys-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Damage_to_any_object_gives_the_right_state_or_names_the_object_and_a_point_that_works(bool isEncrypted)
    {
        var keys = isEncrypted ? KeyFile("keys", _key) : "";
        await using var cluster = await StartAsync($"kv.backup.continuous {{ base-interval = 1s, key-file = {HoconText.Quote(keys)} }}", "a");
        var states = new Dictionary<long, string> { [1] = Describe(cluster["a"].PublishedState.Current) };
        for (var i = 0; i < 5; i++)
        {
            var root = await cluster.ApplyAsync("a", Put($"k{i}", "secret value"));
            states[root.Kv.CurrentRevision] = Describe(root);
            await (i == 1 ? Eventually.HoldsAsync(() => cluster.Objects("/bases/").Count > 1) : cluster.UploadedAsync());
        }

        await cluster.StopAsync("a");
        Assert.Equal(!isEncrypted, cluster.Bucket.Values.Any(static content => content.AsSpan().IndexOf("secret value"u8) >= 0));
        var (tail, refusals) = (cluster.Objects("/log/")[^1], 0);
        foreach (var (name, intact) in cluster.Bucket.ToArray())
        {
            byte[] flipped = [.. intact];
            flipped[^20] ^= 1;
            foreach (var damaged in new[] { null, intact[..^1], [], flipped, cluster.Bucket.First(other => other.Key != name).Value })
            {
                if (damaged is null && name == tail)
                {
                    continue;                                  // nothing shows that it has existed
                }

                cluster.Bucket.TryRemove(name, out _);
                _ = damaged is not null && cluster.Bucket.TryAdd(name, damaged);
                try
                {
                    Assert.Equal(states[states.Keys.Max()], await cluster.RebuildAsync(RestorePoint.Latest, keys));
                }
                catch (InvalidDataException refusal)
                {
                    Assert.Contains(name, refusal.Message, StringComparison.Ordinal);
                    var last = long.Parse(refusal.Message.Split("--restore-to=")[1].Split('.')[0], provider: null);
                    Assert.Equal(states[last], await cluster.RebuildAsync(At(last), keys));
                    refusals++;
                }
            }

            cluster.Bucket[name] = intact;
        }

        Assert.True(refusals > 0 || cluster.Objects("/bases/").Count > 2, "the log after the newest base is needed");
    }

    [Fact]
    public async Task A_new_key_begins_a_new_base_and_the_old_key_is_needed_only_for_earlier_points()
    {
        var keys = KeyFile("keys", _key);
        await using var cluster = await StartAsync($"kv.backup.continuous {{ base-interval = 1s, key-file = {HoconText.Quote(keys)} }}", "a");
        var old = await cluster.ApplyAsync("a", Put("k", "old"));
        await cluster.PutAsync("a", "other", "1");
        await cluster.UploadedAsync();
        var onlyNew = KeyFile("new", _newKey);
        Assert.Contains($"which {onlyNew} does not have", await cluster.RefusalAsync(RestorePoint.Latest, onlyNew), StringComparison.Ordinal);
        Assert.Contains("--backup-key-file", await cluster.RefusalAsync(RestorePoint.Latest), StringComparison.Ordinal);

        File.Move(KeyFile("next", $"{_newKey}\n{_key}"), keys, overwrite: true);
        var id = BackupKeys.Parse("", System.Text.Encoding.ASCII.GetBytes(_newKey)).Current;
        await Eventually.HoldsAsync(() => cluster.Objects($"-{id:x}.manifest").Count > 0);
        var latest = Describe(await cluster.ApplyAsync("a", Put("k", "new")));
        await cluster.UploadedAsync();
        Assert.Equal(latest, await cluster.RebuildAsync(RestorePoint.Latest, onlyNew));
        Assert.Equal(Describe(old), await cluster.RebuildAsync(At(old.Kv.CurrentRevision), keys));
        Assert.Contains("does not have", await cluster.RefusalAsync(At(old.Kv.CurrentRevision), onlyNew), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_key_file_that_cannot_be_used_ends_the_start_and_later_stops_the_uploads()
    {
        var keys = KeyFile("keys", "hunter2");
        await using var cluster = new TestCluster(hocon: $"{Hocon}kv.backup.continuous.key-file = {HoconText.Quote(keys)}");
        Assert.Contains($"line 1 of the key file {keys} is not a key", await cluster.RefusalAsync("a", ["a"]), StringComparison.Ordinal);

        KeyFile("keys", _key);
        await cluster.StartAsync("a", ["a"]);
        await cluster.UploadedAsync();
        File.Delete(keys);
        await cluster.PutAsync("a", "k", "v");
        await Eventually.HoldsAsync(() => cluster["a"].ContinuousBackup.Status!.Error?.Contains(keys, StringComparison.Ordinal) == true);
        Assert.All(cluster.Bucket.Values, static content => Assert.NotEqual(new byte[4], content[8..12]));
    }

    private string KeyFile(string name, string content)
    {
        File.WriteAllText($"{_folder}/{name}", content);
        return $"{_folder}/{name}";
    }
}
