using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>Tests <c>kvactors backups</c> on the files of a real member.</summary>
[SystemTier(Suite.Core)]
public sealed class BackupsCommandTests
{
    [Fact]
    public async Task Backups_are_listed_and_a_damaged_file_or_a_missing_directory_fails_the_command()
    {
        await using var member = KvServer.Prepare("a\u001b[2J");
        var directory = Directory.CreateDirectory(Path.Combine(member.Scratch, "backups")).FullName;
        member.UseFlags($"--backup-dir={directory}");
        await member.LaunchAsync();
        await member.LogHasAsync("saved and verified a backup");
        await member.TerminateAsync();
        var file = Directory.GetFiles(directory, "*.db").Max()!;

        var listed = (await BackupsAsync(directory)).Succeeded();
        Assert.Matches($@"(?m)^\* +1 +[-0-9]+ [:0-9]+ +{new FileInfo(file).Length} +0 +{Path.GetFileName(file)} +a\\u001b\[2J={member.PeerUrl}\r?$", listed);

        await File.AppendAllTextAsync(file, "x", TestContext.Current.CancellationToken);
        var damaged = await BackupsAsync(directory);
        Assert.Equal(1, damaged.ExitCode);
        Assert.Contains($"cannot be restored: {Path.GetFileName(file)}", damaged.Output, StringComparison.Ordinal);

        var missing = await BackupsAsync($"{directory}/missing");
        Assert.Equal((1, $"cannot read {directory}/missing: it does not exist"), (missing.ExitCode, missing.Error.TrimEnd()));
        Assert.Equal(2, (await BackupsAsync()).ExitCode);
    }

    [Fact]
    public async Task A_wrong_command_line_or_location_is_refused_with_the_cause()
    {
        var empty = Directory.CreateTempSubdirectory("kv-backups-");
        (int Code, string Cause, string[] Arguments)[] cases =
        [
            (2, "unknown flag: --verfy", [empty.FullName, "--verfy"]),
            (2, "--export needs a value", [empty.FullName, "--export", "--verify"]),
            (2, "is not a revision", [empty.FullName, "--restore-to=yesterday"]),
            (2, "in the future", [empty.FullName, "--restore-to=2999-01-01T00:00:00Z"]),
            (1, "needs a continuous backup", [empty.FullName, "--restore-to=5"]),
            (1, "nothing was exported: there is no backup", [empty.FullName, $"--export={empty.FullName}/x.db"]),
            (1, "the key file", [empty.FullName, $"--backup-key-file={empty.FullName}/missing"]),
            (1, "ftp:// is not supported", ["ftp://127.0.0.1/backups"]),
        ];
        foreach (var (code, cause, arguments) in cases)
        {
            var refused = await BackupsAsync(arguments);
            Assert.Equal(code, refused.ExitCode);
            Assert.Contains(cause, refused.Error, StringComparison.Ordinal);
        }

        empty.Delete();                                        // fails if a command has left a file
    }

    private static Task<CommandResult> BackupsAsync(params string[] arguments) =>
        Command.RunAsync(KvServer.Host, [KvServer.Assembly(), "backups", .. arguments]);
}
