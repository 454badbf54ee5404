using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>Tests the command that ends a disaster, on the directories of killed members.</summary>
public sealed class RecoverCommandTests
{
    [InteropFact("etcdctl")]
    public async Task A_member_goes_on_alone_once_its_operator_knows_what_is_lost()
    {
        var members = await KvServer.StartClusterAsync(3);
        try
        {
            await CtlAsync("--endpoints", members[0].Endpoint, "put", "kept", "yes");
            Assert.Contains("nothing was changed: ", (await RecoverAsync("yes", $"--data-dir={members[0].DataDir}")).Output, StringComparison.Ordinal);
            await Task.WhenAll(members.Select(static member => member.KillAsync()));

            var refused = await RecoverAsync("no", $"--data-dir={members[0].DataDir}", "--name=a");
            Assert.Equal(1, refused.ExitCode);
            Assert.Contains($"{members[0].DataDir} holds revision 2, 1 keys.", refused.Output, StringComparison.Ordinal);
            Assert.Contains("the other members (b, c) are removed for good", refused.Output, StringComparison.Ordinal);
            (await RecoverAsync("YES\r", $"--data-dir={members[0].DataDir}", "--name=a")).Succeeded();
            await members[0].LaunchAsync();
            Assert.Equal("kept\nyes\n", await CtlAsync("--endpoints", members[0].Endpoint, "get", "kept"));
            Assert.Single((await CtlAsync("--endpoints", members[0].Endpoint, "member", "list")).TrimEnd().Split('\n'));
        }
        finally
        {
            await Task.WhenAll(members.Select(static member => member.DisposeAsync().AsTask()));
        }
    }

    /// <summary>It was started on an empty volume, and has waited for the others: the command waited for them too.</summary>
    [Fact(Timeout = 60_000)]
    public async Task A_member_without_data_says_so()
    {
        await using var member = KvServer.Prepare("a");
        string[] flags = ["--manage-members", "--cluster-size=3", $"--initial-cluster=b=http://127.0.0.1:{FreePorts.Next()},a={member.PeerUrl}", "--initial-cluster-state=existing"];
        member.UseFlags(flags);
        await Assert.ThrowsAsync<InvalidOperationException>(member.LaunchAsync);
        var refused = await RecoverAsync("no", [$"--data-dir={member.DataDir}", "--name=a", $"--initial-advertise-peer-urls={member.PeerUrl}", .. flags]);
        Assert.Contains("nothing was changed: this member holds no data", refused.Output, StringComparison.Ordinal);
    }

    [InteropFact("etcdctl")]
    public async Task A_backup_takes_the_place_of_the_data()
    {
        await using var member = await KvServer.StartAsync();
        var backup = Path.Combine(member.Scratch, "backup.db");
        await CtlAsync("--endpoints", member.Endpoint, "put", "kept", "yes");
        await CtlAsync("--endpoints", member.Endpoint, "snapshot", "save", backup);
        await CtlAsync("--endpoints", member.Endpoint, "put", "later", "yes");
        await member.KillAsync();

        string[] flags = [$"--data-dir={member.DataDir}", $"--restore-from={backup}", $"--initial-advertise-peer-urls={member.PeerUrl}", $"--initial-cluster=default={member.PeerUrl}"];
        var done = (await RecoverAsync("", [.. flags, "--yes"])).Succeeded();
        Assert.Contains("All changes after revision 2 are lost.", done, StringComparison.Ordinal);
        Assert.Contains("holds revision 3, 2 keys: it is set aside", done, StringComparison.Ordinal);
        await member.LaunchAsync();
        Assert.Equal("kept\nyes\n", await CtlAsync("--endpoints", member.Endpoint, "get", "", "--prefix"));
    }

    private static Task<CommandResult> RecoverAsync(string answer, params string[] flags) =>
        Command.RunAsync("bash", ["-c", "answer=$1; shift; echo \"$answer\" | \"$@\"", "bash", answer, KvServer.Host, KvServer.Assembly(), "recover", .. flags]);

    private static async Task<string> CtlAsync(params string[] arguments) =>
        (await Command.RunAsync("etcdctl", arguments, variables: new Dictionary<string, string> { ["ETCDCTL_API"] = "3" })).Succeeded();
}
