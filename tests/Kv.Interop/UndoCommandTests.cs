using System.Text.Json.Nodes;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>Tests <c>kvactors undo</c> against a real member.</summary>
[SystemTier(Suite.Core)]
public sealed class UndoCommandTests
{
    private static readonly Dictionary<string, string> _api3 = new() { ["ETCDCTL_API"] = "3" };

    [InteropFact("etcdctl")]
    public async Task A_user_undoes_a_deletion_with_its_own_permissions_while_another_client_writes()
    {
        await using var member = KvServer.Prepare("a");
        var audit = Path.Combine(member.Scratch, "audit.log");
        member.UseFlags("--bcrypt-cost=4", "--enable-ui=false", "--enable-grpc-gateway=false", $"--audit-log-path={audit}");
        await member.LaunchAsync();
        await EtcdctlAsync(
            member, "put app/a old", "put app/b old", "put app/\u001b[2J old", "put shared/a old", "del --prefix app/", "put shared/a wrong",
            "user add root:root", "user add alice:secret", "role add app", "role grant-permission app readwrite --prefix app/",
            "role grant-permission app read --prefix shared/", "user grant-role alice app", "auth enable");
        string[] alice = ["--user=alice:secret", "--to=5"];

        AssertEnds(1, "log in with --user", await UndoAsync(member, ["--prefix=app/", "--to=5"]));
        AssertEnds(1, "authentication failed", await UndoAsync(member, ["--prefix=app/", "--to=5", "--user=alice:wrong"]));
        AssertEnds(1, "may not read", await UndoAsync(member, [.. alice, "--prefix=ap"]));
        AssertEnds(1, "may not write", await UndoAsync(member, [.. alice, "--prefix=app/", "shared/a", "--yes"]));
        AssertEnds(1, "use --yes", await UndoAsync(member, [.. alice, "--prefix=app/"]));
        AssertEnds(0, "3 keys to recreate\n      app/\\x1b[2J\n", await UndoAsync(member, [.. alice, "--hex", "--prefix=6170702f", "--dry-run"]));

        var variables = new Dictionary<string, string>
        {
            ["ETCDCTL_ENDPOINTS"] = $"127.0.0.1:{FreePorts.Next()},{member.Endpoint}",
            ["ETCDCTL_USER"] = "alice",
            ["ETCDCTL_PASSWORD"] = "secret",
        };
        var skipped = await ConfirmLaterAsync(["--prefix", "app/", "--to", "5"], variables, () => EtcdctlAsync(member, "--user=root:root put app/b late"));
        AssertEnds(3, "2 keys recreated\n  1 key skipped (changed after the preview)\n      app/b\n", skipped);
        AssertEnds(3, "trying the next endpoint", skipped);

        Assert.Equal("old\nold\nlate\nwrong\n", await EtcdctlAsync(member, "--user=root:root get --from-key a --print-value-only"));
        AssertEnds(0, "1 key changed back", await UndoAsync(member, [.. alice, "app/b", "--yes"]));
        AssertEnds(0, "nothing to write", await UndoAsync(member, [.. alice, "--prefix=app/"]));

        // The member records the time of its revision without the web UI too, for the first time a second after its start.
        await PreviewUntilAsync(member, [.. alice, "--to=0s"], static output => output.Contains("before the requested time", StringComparison.Ordinal));

        await member.TerminateAsync();
        var lines = (await File.ReadAllLinesAsync(audit)).Select(static line => JsonNode.Parse(line)!);
        Assert.Equal(
            ["alice 2", "alice 1"],
            lines.Where(static line => (string?)line["path"] == "/v3/undo/apply").Select(static line => $"{line["user"]} {line["changes"]!.AsArray().Count}"));
    }

    [InteropFact("etcdctl")]
    public async Task The_member_enforces_permissions_on_keys_and_leases_and_its_quota()
    {
        await using var member = await KvServer.StartAsync("--bcrypt-cost=4", "--max-txn-ops=1");
        var lease = (await EtcdctlAsync(member, "lease grant 600")).Split(' ')[1];
        await EtcdctlAsync(
            member, $"put other old --lease={lease}", $"put app/a old --lease={lease}", "put app/b old", "put app/c old", "del --prefix app/",
            "user add root:root", "user add alice:secret", "role add app",
            "role grant-permission app readwrite --prefix app/", "user grant-role alice app", "auth enable");
        string[] alice = [$"--endpoints={member.Url}", "--user=alice:secret", "--prefix=app/", "--to=5"];

        AssertEnds(1, "may not write all keys", await ConfirmLaterAsync(alice, null, () => EtcdctlAsync(
            member, "--user=root:root role grant-permission app read --prefix app/", "--user=root:root role grant-permission app write app/a app/c")));
        Assert.Equal("", await EtcdctlAsync(member, "--user=root:root role grant-permission app write app/c", "--user=root:root get --prefix app/"));
        AssertEnds(3, "2 keys recreated\n  1 key skipped (the old lease has other keys", await UndoAsync(member, [.. alice, "--yes"]));

        await member.TerminateAsync();
        member.UseFlags("--quota-backend-bytes=1");
        await member.LaunchAsync();
        AssertEnds(1, "NOSPACE", await UndoAsync(member, ["--user=root:root", "app/a", "--to=5", "--yes"]));
        AssertEnds(0, "bytes in the store's quota (1 bytes)", await UndoAsync(member, ["--user=root:root", "app/a", "--to=5", "--dry-run"]));
    }

    [InteropFact("etcdctl")]
    public async Task A_compacted_state_is_read_from_the_backup_by_its_time()
    {
        await using var member = KvServer.Prepare("a");
        member.UseFlags($"--backup-to={Directory.CreateDirectory(Path.Combine(member.Scratch, "backup"))}");
        await member.LaunchAsync();
        await PreviewUntilAsync(member, ["--to=0s"], static output => !output.Contains("Note:", StringComparison.Ordinal));       // the backup has begun
        await EtcdctlAsync(member, "put app/a old", "put app/b old");
        var time = $"--to={DateTime.UtcNow:O}";
        await EtcdctlAsync(member, "del --prefix app/", "put app/c wrong", "compact 5");

        await PreviewUntilAsync(member, [time], static output => output.Contains("to revision 3, read from the backup", StringComparison.Ordinal));
        AssertEnds(0, "2 keys recreated\n  1 key deleted", await UndoAsync(member, ["--prefix=app/", time, "--yes"]));
        Assert.Equal("app/a\nold\napp/b\nold\n", await EtcdctlAsync(member, "get --prefix app/"));
    }

    [Theory]
    [InlineData("--prefix= --to=1", "is empty")]
    [InlineData("app/ --prefix --to=1", "--prefix needs a value")]
    [InlineData("--key=app/a --to=1", "To undo one key")]
    [InlineData("--prefix=a", "--to is missing")]
    [InlineData("--prefix=a --to=1 --user=alice", "needs a password")]
    public async Task A_wrong_command_line_is_refused_before_any_connection(string arguments, string message) => AssertEnds(
        2, message, await Command.RunAsync(KvServer.Host, [KvServer.Assembly(), "undo", $"--endpoints=127.0.0.1:{FreePorts.Next()}", .. arguments.Split(' ')]));

    private static void AssertEnds(int exitCode, string text, CommandResult result) =>
        Assert.True(result.ExitCode == exitCode && (result.Output + result.Error).Contains(text, StringComparison.Ordinal), result.ToString());

    private static Task<CommandResult> UndoAsync(KvServer member, string[] arguments) =>
        Command.RunAsync(KvServer.Host, [KvServer.Assembly(), "undo", $"--endpoints={member.Url}", .. arguments]);

    /// <summary>Repeats a preview of <c>app/</c> until it succeeds with the expected output.</summary>
    private static Task<CommandResult> PreviewUntilAsync(KvServer member, string[] arguments, Func<string, bool> isExpected) => Eventually.ReturnsAsync(
        () => UndoAsync(member, [.. arguments, "--prefix=app/", "--dry-run"]), preview => preview.ExitCode == 0 && isExpected(preview.Output));

    /// <summary>Runs the command, and lets something happen between its preview and the confirmation.</summary>
    private static async Task<CommandResult> ConfirmLaterAsync(string[] arguments, Dictionary<string, string>? variables, Func<Task> meanwhile)
    {
        using var undo = Command.Start(KvServer.Host, [KvServer.Assembly(), "undo", .. arguments], variables);
        Assert.StartsWith("Undo from revision", await undo.StandardOutput.ReadLineAsync(), StringComparison.Ordinal);
        await meanwhile();
        await undo.StandardInput.WriteLineAsync("yes");
        var (output, error) = (await undo.StandardOutput.ReadToEndAsync(), await undo.StandardError.ReadToEndAsync());
        await undo.WaitForExitAsync();
        return new CommandResult(undo.ExitCode, output, error);
    }

    /// <summary>Runs commands in order, and returns the output of the last.</summary>
    private static async Task<string> EtcdctlAsync(KvServer member, params string[] commands)
    {
        var output = "";
        foreach (var command in commands)
        {
            output = (await Command.RunAsync("etcdctl", [$"--endpoints={member.Endpoint}", .. command.Split(' ')], variables: _api3)).Succeeded();
        }

        return output;
    }
}
