using Kv.Actors.Settings;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>Tests <c>kvactors recover</c> on the directories of killed members.</summary>
[SystemTier(Suite.Core)]
public sealed class RecoverCommandTests
{
    [InteropFact("etcdctl")]
    public async Task A_member_continues_alone_after_the_operator_confirms_the_loss()
    {
        await using var members = await ProcessCluster.StartAsync(3);
        await CtlAsync("--endpoints", members[0].Endpoint, "put", "kept", "yes");
        Assert.Contains("nothing was changed: ", (await RecoverAsync("yes", $"--data-dir={members[0].DataDir}")).Output, StringComparison.Ordinal);
        await Task.WhenAll(members.Select(static member => member.KillAsync()));

        var refused = await RecoverAsync("no", $"--data-dir={members[0].DataDir}", "--name=a");
        Assert.Equal(1, refused.ExitCode);
        Assert.Contains($"{members[0].DataDir} holds revision 2, 1 keys.", refused.Output, StringComparison.Ordinal);
        Assert.Contains("the other members (b, c) are removed permanently", refused.Output, StringComparison.Ordinal);
        (await RecoverAsync("YES\r", $"--data-dir={members[0].DataDir}", "--name=a")).Succeeded();
        await members[0].LaunchAsync();
        Assert.Equal("kept\nyes\n", await CtlAsync("--endpoints", members[0].Endpoint, "get", "kept"));
        Assert.Single((await CtlAsync("--endpoints", members[0].Endpoint, "member", "list")).TrimEnd().Split('\n'));
    }

    /// <summary>The member was started on an empty volume and waited for the others. The command must not wait for them too.</summary>
    [Fact(Timeout = 60_000)]
    public async Task Recovering_a_member_without_data_reports_that_it_has_none()
    {
        await using var member = KvServer.Prepare("a");
        string[] flags =
        [
            "--manage-members", "--cluster-size=3", $"--initial-cluster=b=http://127.0.0.1:{FreePorts.Next()},a={member.PeerUrl}",
            "--initial-cluster-state=existing",
        ];
        member.UseFlags(flags);
        await Assert.ThrowsAsync<InvalidOperationException>(member.LaunchAsync);
        var refused = await RecoverAsync("no", [$"--data-dir={member.DataDir}", "--name=a", $"--initial-advertise-peer-urls={member.PeerUrl}", .. flags]);
        Assert.Contains("nothing was changed: this member holds no data", refused.Output, StringComparison.Ordinal);
    }

    [InteropFact("etcdctl")]
    public async Task The_second_survivor_is_warned_that_the_first_has_already_continued_alone()
    {
        await using var members = await ProcessCluster.StartAsync(2);
        var directory = Directory.CreateDirectory(Path.Combine(members[1].Scratch, "backups")).FullName;
        await CtlAsync("--endpoints", members[0].Endpoint, "put", "kept", "yes");
        await Task.WhenAll(members.Select(static member => member.KillAsync()));
        Assert.DoesNotContain("WARNING", (await RecoverAsync("yes", FlagsOf(members[0]))).Succeeded(), StringComparison.Ordinal);
        members[0].UseFlags($"--backup-dir={directory}");
        await members[0].LaunchAsync();
        await members[0].LogHasAsync("saved and verified a backup");

        var second = await RecoverAsync("no", FlagsOf(members[1]));
        Assert.Contains($"WARNING: a ({members[0].PeerUrl}, id ", second.Output, StringComparison.Ordinal);

        string[] FlagsOf(KvServer member) =>
            [$"--data-dir={member.DataDir}", $"--name={member.Name}", $"--initial-advertise-peer-urls={member.PeerUrl}", $"--backup-dir={directory}"];
    }

    [InteropFact("etcdctl")]
    public async Task A_member_that_lags_behind_the_continuous_backup_names_it()
    {
        await using var members = new ProcessCluster(3);
        var location = $"--backup-to={Directory.CreateDirectory(Path.Combine(members[0].Scratch, "bucket")).FullName}";
        members.ToList().ForEach(member => member.UseFlags(location));
        await members.LaunchAsync();
        await members[0].TerminateAsync();
        await members.LeaderAsync(except: members[0]);
        await CtlAsync("--endpoints", members[1].Endpoint, "put", "later", "yes");
        await Eventually.HoldsAsync(async () => (await PreviewAsync(location)).Contains("There is a newer backup: ", StringComparison.Ordinal));

        Assert.Contains("WARNING: --backup-to may have a newer backup", await PreviewAsync($"{location}-unmounted"), StringComparison.Ordinal);

        async Task<string> PreviewAsync(string flag) =>
            (await RecoverAsync("no", $"--data-dir={members[0].DataDir}", "--name=a", $"--initial-advertise-peer-urls={members[0].PeerUrl}", flag)).Output;
    }

    /// <summary>Two members start before their volumes are mounted, with <c>--restore-from</c> left in their flags.</summary>
    [InteropFact("etcdctl")]
    public async Task A_restore_at_start_waits_for_the_member_that_may_have_newer_data()
    {
        await using var members = await ProcessCluster.StartAsync(3);
        var backup = Path.Combine(members[2].Scratch, "backup.db");
        await CtlAsync("--endpoints", members[2].Endpoint, "snapshot", "save", backup);
        await Task.WhenAll(members.Select(static member => member.KillAsync()));
        await Task.WhenAll(members.Take(2).Select(member =>
        {
            Directory.Delete(member.DataDir, recursive: true);
            member.UseFlags(
                $"--restore-from={backup}", $"--initial-cluster={string.Join(',', members.Select(static each => $"{each.Name}={each.PeerUrl}"))}");
            return member.LaunchAsync();
        }));

        await members[0].LogHasAsync($"this member has restored a backup and waits for an answer from c ({members[2].PeerUrl}");
        var put = await TryCtlAsync("--endpoints", members[0].Endpoint, "--command-timeout=3s", "put", "lost", "later");
        Assert.NotEqual(0, put.ExitCode);
    }

    [InteropFact("etcdctl")]
    public async Task A_backup_replaces_the_data()
    {
        await using var member = await KvServer.StartAsync();
        var backup = Path.Combine(member.Scratch, "backup.db");
        await CtlAsync("--endpoints", member.Endpoint, "put", "kept", "yes");
        await CtlAsync("--endpoints", member.Endpoint, "snapshot", "save", backup);
        await CtlAsync("--endpoints", member.Endpoint, "put", "later", "yes");
        await member.KillAsync();

        string[] flags =
        [
            $"--data-dir={member.DataDir}", $"--restore-from={backup}", $"--initial-advertise-peer-urls={member.PeerUrl}",
            $"--initial-cluster=default={member.PeerUrl}",
        ];
        var done = (await RecoverAsync("", [.. flags, "--yes"])).Succeeded();
        Assert.Contains("All changes after revision 2 are lost.", done, StringComparison.Ordinal);
        Assert.Contains("The member is restored.", done, StringComparison.Ordinal);
        Assert.Contains("holds revision 3, 2 keys: it is set aside", done, StringComparison.Ordinal);
        await member.LaunchAsync();
        Assert.Equal("kept\nyes\n", await CtlAsync("--endpoints", member.Endpoint, "get", "", "--prefix"));
        Assert.Contains($"default ({member.PeerUrl}, id ", done, StringComparison.Ordinal);
        var resumed = await TryCtlAsync("--endpoints", member.Endpoint, "watch", "", "--prefix", "--rev=4");   // a watcher that has seen the lost write
        Assert.Contains("required revision has been compacted", resumed.Error, StringComparison.Ordinal);

        await member.KillAsync();
        var listed = (await RecoverAsync("yes", "--put-back", $"--data-dir={member.DataDir}")).Succeeded();
        Assert.Contains("Set 1 (*.set-aside): revision 3, 2 keys, lineage ", listed, StringComparison.Ordinal);

        // A backup that remains in the settings is not restored.
        var settings = Path.Combine(member.Scratch, "member.conf");
        await File.WriteAllTextAsync(settings, $"kv.cluster.restore-from = {HoconText.Quote(backup)}", TestContext.Current.CancellationToken);
        var alone = await RecoverAsync("", "--yes", $"--data-dir={member.DataDir}", "--hocon", settings);
        Assert.Contains("holds revision 3, 2 keys.", alone.Succeeded(), StringComparison.Ordinal);
        Assert.Contains("The member is recovered.", alone.Output, StringComparison.Ordinal);
        Assert.DoesNotContain("forcing", alone.Error, StringComparison.Ordinal);
        await member.LaunchAsync();
        Assert.Equal("kept\nyes\nlater\nyes\n", await CtlAsync("--endpoints", member.Endpoint, "get", "", "--prefix"));
    }

    [InteropFact("etcdctl")]
    public async Task The_data_of_a_removed_member_is_saved_also_from_a_damaged_log()
    {
        await using var members = await ProcessCluster.StartAsync(2, "--strict-reconfig-check=false");
        var stays = members[0];
        var removed = members[1];
        await CtlAsync("--endpoints", removed.Endpoint, "put", "before", "the damage");
        await CtlAsync("--endpoints", removed.Endpoint, "put", "damaged", "this value");
        await CtlAsync("--endpoints", removed.Endpoint, "put", "after", "the damage");
        var id = (await CtlAsync("--endpoints", stays.Endpoint, "member", "list")).Split('\n')
            .Single(line => line.Contains(removed.PeerUrl, StringComparison.Ordinal)).Split(',')[0];
        await CtlAsync("--endpoints", stays.Endpoint, "member", "remove", id);
        Assert.Equal(0, await removed.EndAsync());
        Assert.EndsWith("revision 4, 3 keys\n", await SaveAsync("whole.db"), StringComparison.Ordinal);

        var log = Directory.GetFiles(Path.Combine(removed.DataDir, "member", "wal"), "*.kvwal").Single();
        var bytes = await File.ReadAllBytesAsync(log, TestContext.Current.CancellationToken);
        bytes[bytes.AsSpan().IndexOf("this value"u8)] ^= 1;
        await File.WriteAllBytesAsync(log, bytes, TestContext.Current.CancellationToken);
        Assert.EndsWith("revision 2, 1 keys\n", await SaveAsync("part.db"), StringComparison.Ordinal);

        async Task<string> SaveAsync(string file) =>
            (await Command.RunAsync(
                KvServer.Host, [KvServer.Assembly(), $"--data-dir={removed.DataDir}", $"--save-snapshot={Path.Combine(removed.Scratch, file)}"])).Succeeded();
    }

    /// <summary>Kubernetes' manual runs the restore without flags, and OpenShift passes a token that the server never sees.</summary>
    [InteropFact("etcdctl")]
    public async Task A_directory_that_etcds_tool_restored_starts_with_any_flags()
    {
        await using var member = await KvServer.StartAsync();
        var backup = Path.Combine(member.Scratch, "backup.db");
        await CtlAsync("--endpoints", member.Endpoint, "put", "kept", "yes");
        await CtlAsync("--endpoints", member.Endpoint, "snapshot", "save", backup);
        string[] own = ["--initial-cluster-token=random", $"--initial-cluster=default={member.PeerUrl}", $"--initial-advertise-peer-urls={member.PeerUrl}"];
        foreach (var flags in (string[][])[[], own])
        {
            await member.KillAsync();
            Directory.Delete(member.DataDir, recursive: true);
            await CtlAsync(["snapshot", "restore", backup, $"--data-dir={member.DataDir}", .. flags]);
            await member.LaunchAsync();
            Assert.Equal("kept\nyes\n", await CtlAsync("--endpoints", member.Endpoint, "get", "kept"));
        }
    }

    [InteropFact("etcdctl")]
    public async Task A_member_that_waits_for_the_others_does_not_answer_that_there_are_no_keys()
    {
        await using var member = KvServer.Prepare("a");
        var other = $"http://127.0.0.1:{FreePorts.Next()}";
        member.UseFlags($"--initial-cluster=a={member.PeerUrl},b={other}", "--experimental-wait-cluster-ready-timeout=10ms");
        await member.LaunchAsync();
        var read = await TryCtlAsync("--endpoints", member.Endpoint, "--command-timeout=2s", "get", "k", "--consistency=s");
        Assert.NotEqual(0, read.ExitCode);
        Assert.Contains("code = Unavailable desc = etcdserver: no leader", read.Error, StringComparison.Ordinal);
        await member.LogHasAsync($"b ({other}, id ");
    }

    private static Task<CommandResult> RecoverAsync(string answer, params string[] flags) =>
        Command.RunAsync(
            "bash", ["-c", "answer=$1; shift; echo \"$answer\" | \"$@\"", "bash", answer, KvServer.Host, KvServer.Assembly(), "recover", .. flags]);

    private static async Task<string> CtlAsync(params string[] arguments) => (await TryCtlAsync(arguments)).Succeeded();

    private static Task<CommandResult> TryCtlAsync(params string[] arguments) =>
        Command.RunAsync("etcdctl", arguments, variables: new Dictionary<string, string> { ["ETCDCTL_API"] = "3" });
}
