using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>Tests <c>kvactors backups</c> on the files of a real member.</summary>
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

    private static Task<CommandResult> BackupsAsync(params string[] arguments) =>
        Command.RunAsync(KvServer.Host, [KvServer.Assembly(), "backups", .. arguments]);
}
