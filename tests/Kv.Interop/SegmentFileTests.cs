using System.Text.RegularExpressions;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>Tests real members whose values are only in segments: their snapshots and backups, and what happens when a segment is damaged.</summary>
[SystemTier(Suite.Core)]
public sealed partial class SegmentFileTests : IDisposable
{
    private const string AllKeys = "new\nin the second checkpoint\nold\nin both checkpoints\n";
    private readonly string _folder = Directory.CreateTempSubdirectory("kv-segments-").FullName;
    private readonly string _withoutMemory;

    public SegmentFileTests()
    {
        var hocon = Path.Combine(_folder, "segments.conf");
        File.WriteAllText(hocon, "kv.store.value-memory-bytes = 0");
        _withoutMemory = $"--hocon={hocon}";
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [InteropFact("etcdctl", "etcd")]
    public async Task Etcd_restores_snapshots_and_backups_and_refuses_a_manifest()
    {
        var backups = Directory.CreateDirectory(Path.Combine(_folder, "backups")).FullName;
        await using var member = await KvServer.StartAsync(_withoutMemory, $"--backup-dir={backups}", "--backup-interval=1s");
        await WriteTwoCheckpointsAsync(member);
        await CtlAsync(member, "put", "recent", "in the log");
        var (running, stopped) = (Path.Combine(_folder, "running.db"), Path.Combine(_folder, "stopped.db"));
        await CtlAsync(member, "snapshot", "save", running);
        await member.LogHasAsync("Z-4-");                      // the name of a backup of revision 4
        await member.KillAsync();
        string[] save = [KvServer.Assembly(), $"--data-dir={member.DataDir}", _withoutMemory, $"--save-snapshot={stopped}"];
        (await Command.RunAsync(KvServer.Host, save)).Succeeded();

        foreach (var file in (string[])[running, stopped, Directory.GetFiles(backups, "*Z-4-*.db")[0]])
        {
            var (data, client, peer) = (Path.Combine(_folder, $"{Path.GetFileName(file)}.etcd"), member.Url, member.PeerUrl);
            string[] identity = [$"--data-dir={data}", $"--initial-cluster=default={peer}", $"--initial-advertise-peer-urls={peer}"];
            await CtlAsync(member, ["snapshot", "restore", file, .. identity]);
            await using var etcd = BackgroundProcess.Start(
                "etcd",
                [.. identity, $"--listen-client-urls={client}", $"--advertise-client-urls={client}", $"--listen-peer-urls={peer}", "--election-timeout=500"],
                static _ => { });
            Assert.Equal($"{AllKeys}recent\nin the log\n", await CtlAsync(member, "--dial-timeout=60s", "--command-timeout=60s", "get", "", "--prefix"));
        }

        var refused = await TryCtlAsync(member, "snapshot", "restore", new DataFiles(member.DataDir).Manifests[^1], $"--data-dir={_folder}/empty");
        Assert.NotEqual(0, refused.ExitCode);
        Assert.Contains("expected sha256", refused.Error, StringComparison.Ordinal);
    }

    [InteropFact("etcdctl")]
    public async Task A_lone_member_names_its_damaged_segment_and_the_command_that_restores_its_backup()
    {
        var backups = $"--backup-dir={Directory.CreateDirectory(Path.Combine(_folder, "backups")).FullName}";
        await using var member = await KvServer.StartAsync(_withoutMemory, backups, "--backup-interval=1s");
        await WriteTwoCheckpointsAsync(member);
        await member.LogHasAsync("Z-3-");
        await member.KillAsync();
        var segment = new DataFiles(member.DataDir).DamageValue("old");

        member.UseFlags(_withoutMemory, backups);
        await member.LaunchAsync();                            // the start reads no values
        var read = await TryCtlAsync(member, "--command-timeout=2s", "get", "old");
        Assert.Equal((true, ""), (read.ExitCode != 0, read.Output));
        Assert.Equal(1, await member.EndAsync());
        await Assert.ThrowsAsync<InvalidOperationException>(member.LaunchAsync);
        var refusal = member.Log.Split('\n')[^1];
        Assert.Contains(segment, refusal, StringComparison.Ordinal);
        var advice = Advice.Match(refusal);
        Assert.True(advice.Success, refusal);

        var recovered = await Command.RunAsync(
            KvServer.Host, [KvServer.Assembly(), .. advice.Value.Split(' '), _withoutMemory, $"--initial-advertise-peer-urls={member.PeerUrl}", "--yes"]);
        Assert.Contains("holds data that cannot be read", recovered.Succeeded(), StringComparison.Ordinal);
        await member.LaunchAsync();
        Assert.Equal(AllKeys, await CtlAsync(member, "get", "", "--prefix"));
        Assert.True(File.Exists($"{segment}.set-aside"));
    }

    [InteropFact("etcdctl")]
    public async Task A_member_with_a_damaged_segment_is_repaired_by_the_others()
    {
        await using var members = await ProcessCluster.StartAsync(3, "--manage-members", "--snapshot-catchup-entries=1", _withoutMemory);
        var damaged = members[2];
        await WriteTwoCheckpointsAsync(damaged);
        await CtlAsync(damaged, "defrag", "--cluster");    // the others truncate their logs, so the repair needs their segments
        var segment = new DataFiles(damaged.DataDir).DamageValue("old");
        var read = await TryCtlAsync(damaged, "--command-timeout=2s", "get", "old");
        Assert.Equal((true, ""), (read.ExitCode != 0, read.Output));
        Assert.Equal(1, await damaged.EndAsync());
        Assert.Equal(AllKeys, await CtlAsync(members[0], "--command-timeout=60s", "get", "", "--prefix"));

        await damaged.LaunchAsync();
        await damaged.LogHasAsync("applied snapshot");
        Assert.Contains($"admit it without data: {segment} is damaged", damaged.Log, StringComparison.Ordinal);
        Assert.DoesNotContain("etcdctl member remove", damaged.Log, StringComparison.Ordinal);
        Assert.Equal(AllKeys, await CtlAsync(damaged, "get", "", "--prefix", "--consistency=s"));
        Assert.True(File.Exists($"{segment}.set-aside"));
    }

    /// <summary>Afterwards the log no longer has the key <c>old</c>, and both checkpoints list its segment.</summary>
    private static async Task WriteTwoCheckpointsAsync(KvServer member)
    {
        await CtlAsync(member, "put", "old", "in both checkpoints");
        await CtlAsync(member, "defrag");
        await CtlAsync(member, "put", "new", "in the second checkpoint");
        await CtlAsync(member, "defrag");
        Assert.True(new DataFiles(member.DataDir).HasMigrated);
    }

    private static async Task<string> CtlAsync(KvServer member, params string[] arguments) => (await TryCtlAsync(member, arguments)).Succeeded();

    private static Task<CommandResult> TryCtlAsync(KvServer member, params string[] arguments) =>
        Command.RunAsync("etcdctl", ["--endpoints", member.Endpoint, .. arguments], variables: new Dictionary<string, string> { ["ETCDCTL_API"] = "3" });

    [GeneratedRegex("(?<=restore a backup: kvactors )recover [^,]+(?=, with this member's other flags)")]
    private static partial Regex Advice { get; }
}
