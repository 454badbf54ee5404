using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>Saves the data directory of a stopped member as a snapshot, and restores it with etcd's tool.</summary>
[SystemTier(Suite.Core)]
public sealed class SavedSnapshotTests
{
    [InteropFact("etcdctl")]
    public async Task All_writes_of_a_killed_member_are_saved_and_its_directory_is_unchanged()
    {
        await using var member = await KvServer.StartAsync();
        for (var i = 0; i < 5; i++)
        {
            await CtlAsync("--endpoints", member.Endpoint, "put", $"k{i}", "acknowledged");
        }

        var file = Path.Combine(member.Scratch, "saved.db");
        var running = await SaveAsync(member, file);
        Assert.Contains("To snapshot a running member, use etcdctl snapshot save", running.Output, StringComparison.Ordinal);
        Assert.Equal(1, running.ExitCode);

        await member.KillAsync();
        var before = Content(member.DataDir);
        Assert.Equal($"saved {member.DataDir} to {file}: revision 6, 5 keys\n", (await SaveAsync(member, file)).Succeeded());
        Assert.Equal(before, Content(member.DataDir));
        Assert.Contains("already exists", (await SaveAsync(member, Path.GetDirectoryName(file)!)).Output, StringComparison.Ordinal);
        Assert.Contains("already exists: choose another file name", (await SaveAsync(member, file)).Output, StringComparison.Ordinal);

        var restored = KvServer.Prepare("default");
        await using (restored)
        {
            await CtlAsync("snapshot", "restore", file, "--data-dir", restored.DataDir, "--name", "default",
                "--initial-cluster", $"default={restored.PeerUrl}", "--initial-advertise-peer-urls", restored.PeerUrl);
            restored.UseFlags($"--initial-cluster=default={restored.PeerUrl}");
            await restored.LaunchAsync();
            Assert.Equal("k4\nacknowledged\n", await CtlAsync("--endpoints", restored.Endpoint, "get", "k4"));
        }
    }

    [InteropFact("etcdctl")]
    [OnlyOn(Systems.Unix)]
    public async Task Only_their_owner_can_read_the_data_the_backups_the_audit_log_and_a_saved_snapshot()
    {
        await using var member = KvServer.Prepare("default");
        var copies = Directory.CreateDirectory(Path.Combine(member.Scratch, "copies")).FullName;
        member.UseFlags($"--backup-dir={copies}", $"--backup-to={copies}", $"--audit-log-path={copies}/audit.log");
        await member.LaunchAsync();
        await CtlAsync("--endpoints", member.Endpoint, "put", "k", "v");
        await member.LogHasAsync("saved and verified a backup");
        await Eventually.HoldsAsync(() => Directory.GetDirectories(copies, "bases", SearchOption.AllDirectories).Length > 0);
        await member.TerminateAsync();
        await File.WriteAllTextAsync($"{copies}/saved.db.part", "left by a crash", TestContext.Current.CancellationToken);

        (await SaveAsync(member, $"{copies}/saved.db")).Succeeded();

        const UnixFileMode Owner = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;
        string[] folders = [copies, member.DataDir];
        var created = folders.SelectMany(static folder => Directory.GetFileSystemEntries(folder, "*", SearchOption.AllDirectories));
        Assert.Empty(created.Where(static path => !OperatingSystem.IsWindows() && (File.GetUnixFileMode(path) & ~Owner) != 0).ToList());
    }

    private static Task<CommandResult> SaveAsync(KvServer member, string file) =>
        Command.RunAsync(KvServer.Host, [KvServer.Assembly(), $"--data-dir={member.DataDir}", $"--save-snapshot={file}"]);

    private static async Task<string> CtlAsync(params string[] arguments) =>
        (await Command.RunAsync("etcdctl", arguments, variables: new Dictionary<string, string> { ["ETCDCTL_API"] = "3" })).Succeeded();

    private static string Content(string folder) => string.Join('\n', Directory.GetFiles(folder, "*", SearchOption.AllDirectories).Order(StringComparer.Ordinal)
        .Select(static path => $"{path} {File.GetLastWriteTimeUtc(path):O} {new FileInfo(path).Length}"));
}
