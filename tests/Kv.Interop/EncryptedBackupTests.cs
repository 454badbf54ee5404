using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>Tests the commands on the scheduled backups of a member that has a backup key.</summary>
[SystemTier(Suite.Core)]
public sealed class EncryptedBackupTests
{
    private const string Secret = "swordfish";

    [InteropFact("etcdctl")]
    public async Task Both_kinds_are_encrypted_and_the_key_lists_exports_and_recovers_a_scheduled_backup()
    {
        await using var member = KvServer.Prepare("default");
        var (scheduled, continuous, exports) = (Folder("scheduled"), Folder("continuous"), Folder("exports"));
        var key = $"--backup-key-file={member.Scratch}/keys";
        await File.WriteAllTextAsync($"{member.Scratch}/keys", new string('1', 64), TestContext.Current.CancellationToken);
        member.UseFlags($"--backup-dir={scheduled}", "--backup-interval=1s", $"--backup-to={continuous}", key);
        await member.LaunchAsync();
        await CtlAsync("--endpoints", member.Endpoint, "put", "password", Secret);
        await Eventually.HoldsAsync(() => Directory.GetFiles(scheduled, "*Z-2-*.db").Length > 0);
        await member.TerminateAsync();

        var files = Directory.GetFiles(scheduled).Concat(Directory.GetFiles(continuous, "*", SearchOption.AllDirectories));
        Assert.All(files, static file => Assert.False(File.ReadAllText(file).Contains(Secret, StringComparison.Ordinal), $"{file} is plain"));
        Assert.Matches(@"encryption keys: [0-9a-f]{8} \(\d+ files?\)", (await RunAsync("backups", scheduled, key)).Succeeded());

        string[] recover =
            ["recover", "--yes", $"--restore-from={scheduled}", $"--data-dir={member.DataDir}", $"--initial-advertise-peer-urls={member.PeerUrl}"];
        string[][] withoutKey = [["backups", scheduled], ["backups", scheduled, $"--export={exports}/newest.db"], recover];
        foreach (var command in withoutKey)
        {
            var refused = await RunAsync(command);
            Assert.Equal(1, refused.ExitCode);
            Assert.Contains("Name the file with that key in --backup-key-file", refused.Output + refused.Error, StringComparison.Ordinal);
        }

        Assert.Empty(Directory.GetFileSystemEntries(exports));
        (await RunAsync([.. recover, key])).Succeeded();
        await member.LaunchAsync();
        Assert.Equal($"password\n{Secret}\n", await CtlAsync("--endpoints", member.Endpoint, "get", "password"));
        await member.TerminateAsync();

        (await RunAsync("backups", scheduled, $"--export={exports}/newest.db", key)).Succeeded();
        (await RunAsync("backups", Directory.GetFiles(scheduled, "*.db").Max()!, $"--export={exports}/named.db", key)).Succeeded();
        Assert.Equal(2, Directory.GetFileSystemEntries(exports).Length);
        await AssertEtcdRestoresAsync($"{exports}/newest.db");
        await AssertEtcdRestoresAsync($"{exports}/named.db");

        string Folder(string name) => Directory.CreateDirectory(Path.Combine(member.Scratch, name)).FullName;
    }

    /// <summary>Debian has no etcdutl, and its etcdctl has the same command.</summary>
    private static async Task AssertEtcdRestoresAsync(string file)
    {
        Assert.True(OperatingSystem.IsWindows() || File.GetUnixFileMode(file) == (UnixFileMode.UserRead | UnixFileMode.UserWrite));
        await using var restored = KvServer.Prepare("default");
        await CtlAsync("snapshot", "restore", file, "--data-dir", restored.DataDir, "--name", "default",
            "--initial-cluster", $"default={restored.PeerUrl}", "--initial-advertise-peer-urls", restored.PeerUrl);
        restored.UseFlags($"--initial-cluster=default={restored.PeerUrl}");
        await restored.LaunchAsync();
        Assert.Equal($"password\n{Secret}\n", await CtlAsync("--endpoints", restored.Endpoint, "get", "password"));
    }

    private static Task<CommandResult> RunAsync(params string[] arguments) => Command.RunAsync(KvServer.Host, [KvServer.Assembly(), .. arguments]);

    private static async Task<string> CtlAsync(params string[] arguments) =>
        (await Command.RunAsync("etcdctl", arguments, variables: new Dictionary<string, string> { ["ETCDCTL_API"] = "3" })).Succeeded();
}
