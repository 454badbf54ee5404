using System.Globalization;
using System.Text.RegularExpressions;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>Follows the manual's procedure for a full disk, with a real member on a small file system.</summary>
[SystemTier(Suite.Core)]
public sealed partial class FullDiskTests : IDisposable
{
    private const int Megabyte = 1 << 20, OldKeys = 12, NewKeys = 5;
    private static readonly string _value = new('v', Megabyte);
    private readonly string _folder = Directory.CreateTempSubdirectory("kv-full-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [InteropFact("etcdctl", "small-disk")]
    public async Task Defrag_and_the_log_name_the_bytes_to_free_and_with_them_the_space_of_compacted_keys_returns()
    {
        var (mount, hocon) = (Directory.CreateDirectory(Path.Combine(_folder, "disk")).FullName, Path.Combine(_folder, "small.conf"));
        await File.WriteAllLinesAsync(
            hocon, ["kv.store.value-memory-bytes = 0", "kv.store.segment-bytes = 4MiB", "kv.persistence.journal.segment-bytes = 24MiB"]);
        await using var disk = await SmallDisk.MountAsync(mount, megabytes: 128);
        await using var member = await KvServer.StartUnderAsync(disk.Launcher, "--data-dir", $"{mount}/data", $"--hocon={hocon}");
        await PutAsync(member, "old", OldKeys);
        await CtlAsync(member, "defrag");
        await CtlAsync(member, "defrag");
        await PutAsync(member, "new", NewKeys);
        disk.Fill();
        await CtlAsync(member, "del", "old", "--prefix");
        await CtlAsync(member, "compact", "--physical", $"{OldKeys + NewKeys + 2}");
        await disk.ShellAsync($"truncate --size=-{2 * Megabyte} {mount}/filler");

        // Repeated failures must not open Akka.Persistence's circuit breaker, which would refuse the checkpoint that has room.
        var figure = Match.Empty;
        for (var attempt = 0; attempt < 12; attempt++)
        {
            var refused = await TryCtlAsync(member, ["defrag"]);
            figure = Figure.Match(refused.Error);
            Assert.True(refused.ExitCode != 0 && figure.Success, refused.Error);
        }

        await member.LogHasAsync(figure.Value);
        await disk.ShellAsync($"truncate --size=-{figure.Groups[1].Value} {mount}/filler");
        await CtlAsync(member, "defrag");
        var segments = new DataFiles($"{disk.FolderFromOutside}/data").Find("*.kvseg");
        Assert.InRange(segments.Sum(static path => new FileInfo(path).Length), NewKeys * Megabyte, (NewKeys + 1) * Megabyte);

        // A deleted file keeps its blocks while the member has it open.
        var hidden = $"echo $(( $(df --output=used -B1 {mount} | tail -1) - $(du -s -B1 {mount} | cut -f1) ))";
        var isFree = await Eventually.HoldsWithinAsync(
            TimeSpan.FromSeconds(20), async () => long.Parse(await disk.ShellAsync(hidden), CultureInfo.InvariantCulture) < Megabyte);
        Assert.True(isFree, "deleted segments still take space");
        await member.KillAsync();
        await member.LaunchAsync();
        Assert.Equal(string.Concat(Enumerable.Range(0, NewKeys).Select(static key => $"new{key}\n{_value}\n")), await CtlAsync(member, "get", "", "--prefix"));
    }

    [InteropFact("etcdctl", "small-disk")]
    public async Task A_snapshot_is_saved_from_a_full_volume_and_can_be_restored()
    {
        var mount = Directory.CreateDirectory(Path.Combine(_folder, "disk")).FullName;
        var hocon = Path.Combine(_folder, "small.conf");
        var saved = Path.Combine(_folder, "saved.db");
        await File.WriteAllLinesAsync(hocon, ["kv.store.value-memory-bytes = 0", "kv.persistence.journal.segment-bytes = 24MiB"]);
        await using var disk = await SmallDisk.MountAsync(mount, megabytes: 128);
        await using var member = await KvServer.StartUnderAsync(disk.Launcher, "--data-dir", $"{mount}/data", $"--hocon={hocon}");
        await PutAsync(member, "new", NewKeys);
        await CtlAsync(member, "defrag");
        disk.Fill();

        await CtlAsync(member, "snapshot", "save", saved);
        await using var restored = await KvServer.StartAsync($"--restore-from={saved}");
        Assert.Equal(await CtlAsync(member, "get", "", "--prefix"), await CtlAsync(restored, "get", "", "--prefix"));
    }

    private static async Task PutAsync(KvServer member, string prefix, int keys)
    {
        for (var key = 0; key < keys; key++)
        {
            (await TryCtlAsync(member, ["put", $"{prefix}{key}"], _value)).Succeeded();
        }
    }

    private static async Task<string> CtlAsync(KvServer member, params string[] arguments) => (await TryCtlAsync(member, arguments)).Succeeded();

    private static Task<CommandResult> TryCtlAsync(KvServer member, string[] arguments, string? input = null) => Command.RunAsync(
        "etcdctl", ["--endpoints", member.Endpoint, "--command-timeout=60s", .. arguments], input, new Dictionary<string, string> { ["ETCDCTL_API"] = "3" });

    [GeneratedRegex(@"Free (\d+) bytes or more")]
    private static partial Regex Figure { get; }
}
