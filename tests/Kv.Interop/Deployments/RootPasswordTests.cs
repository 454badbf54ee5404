using Kv.Interop.ClusterStatus;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop.Deployments;

/// <summary>Starts members with the root password of Bitnami's image.</summary>
[SystemTier(Suite.Core)]
public sealed class RootPasswordTests
{
    private const string Password = "secret-word";
    private const string AssertProtected = $"! etcdctl put key open && ! etcdctl get key && etcdctl --user root:{Password} put key value";

    [InteropFact("etcdctl", "curl")]
    public async Task No_client_is_served_before_authentication_is_enabled()
    {
        await using var cluster = new ProcessCluster(3, configure: static member =>
        {
            member.Launcher = ["env", $"ETCD_ROOT_PASSWORD={Password}", $"ETCD_OTHER_PASSWORD={Password}"];
            member.UseFlags("--bcrypt-cost=4", "--experimental-wait-cluster-ready-timeout=1ms", "--log-level=debug");
        });
        var shell = new OperatorShell(cluster[0]);
        cluster[0].EnsureStarted();
        await cluster[0].LogHasAsync("failed to publish local member");
        Assert.Equal(7, (await shell.RunAsync($"curl -s {cluster[0].Url}/version")).ExitCode);         // connection refused

        await Task.WhenAll(cluster[1].LaunchAsync(), cluster[2].LaunchAsync(), cluster[0].LogHasAsync("ready to serve client requests"));

        foreach (var member in cluster)
        {
            await new OperatorShell(member).DoAsync(AssertProtected);
            Assert.DoesNotContain(Password, member.Log, StringComparison.Ordinal);
        }

        // Once authentication is stored, a member without a leader serves as usual.
        await Task.WhenAll(cluster.Select(static member => member.TerminateAsync()));
        await cluster[0].LaunchAsync();
        Assert.Contains("user name is empty", (await shell.RunAsync("etcdctl get key --consistency=s")).Error, StringComparison.Ordinal);
    }

    [InteropFact("etcdctl")]
    public async Task A_password_from_a_file_protects_an_open_store_and_replaces_no_later_password()
    {
        await using var member = await KvServer.StartAsync("--bcrypt-cost=4");
        var shell = new OperatorShell(member);
        await shell.DoAsync("etcdctl user add root:forgotten");
        var file = Path.Combine(member.Scratch, "password");
        await File.WriteAllTextAsync(file, $"\uFEFF{Password}\r\n");
        member.Launcher = ["env", $"ETCD_ROOT_PASSWORD_FILE={file}"];

        await member.TerminateAsync();
        await member.LaunchAsync();
        await shell.DoAsync(AssertProtected);

        await shell.DoAsync($"echo changed | etcdctl --user root:{Password} user passwd root --interactive=false");
        await member.TerminateAsync();
        await member.LaunchAsync();
        await shell.DoAsync("etcdctl --user root:changed get key");
    }

    [InteropFact("etcdctl")]
    public async Task An_empty_password_refuses_the_start()
    {
        await using var member = KvServer.PrepareUnder(["env", "ETCD_ROOT_PASSWORD="], "default");

        member.EnsureStarted();

        Assert.NotEqual(0, await member.EndAsync());
        Assert.Contains("ETCD_ROOT_PASSWORD is empty", member.Log, StringComparison.Ordinal);
    }

    [InteropFact("etcdctl")]
    public async Task A_changed_password_is_applied_once_in_a_rolling_restart()
    {
        await using var cluster = await new ProcessCluster(3, configure: static member => Give(member, "first")).StartAsync();
        var shell = new OperatorShell([.. cluster]);

        await RestartAsync(cluster[0], "second");
        await shell.DoAsync(Only("second", not: "first"));
        await RestartAsync(cluster[1], "first");
        await shell.DoAsync(Only("second", not: "first"));

        await shell.DoAsync("echo chosen | etcdctl --user root:second user passwd root --interactive=false");
        await RestartAsync(cluster[1], "second");
        await RestartAsync(cluster[0], "second");
        await shell.DoAsync(Only("chosen", not: "second"));
        await cluster[0].LogHasAsync("root keeps its stored password");

        await RestartAsync(cluster[1], "first");
        await shell.DoAsync(Only("first", not: "chosen"));
    }

    [InteropFact("etcdctl", "curl")]
    public async Task A_member_with_a_changed_password_serves_nothing_without_a_leader()
    {
        await using var cluster = await new ProcessCluster(2, configure: static member => Give(member, "first")).StartAsync();
        await Task.WhenAll(cluster.Select(static member => member.TerminateAsync()));
        var shell = new OperatorShell(cluster[0]);
        Give(cluster[0], "second");
        cluster[0].Launcher = [.. cluster[0].Launcher, "ETCD_EXPERIMENTAL_WAIT_CLUSTER_READY_TIMEOUT=1ms"];

        cluster[0].EnsureStarted();

        await cluster[0].LogHasAsync("failed to publish local member");
        Assert.Equal(7, (await shell.RunAsync($"curl -s {cluster[0].Url}/version")).ExitCode);         // connection refused
        await cluster[1].LaunchAsync();
        await cluster[0].LogHasAsync("changed the password of root");
        await shell.DoAsync(Only("second", not: "first"));
    }

    /// <summary>Release 0.5.0 took white space as a part of the password, and kept no record of the members' passwords.</summary>
    [InteropFact("etcdctl")]
    public async Task An_update_keeps_the_stored_password_and_the_next_change_replaces_it()
    {
        var released = await ReleasedBuild.AssemblyAsync("51836c7d");
        await using var cluster = new ProcessCluster(2, configure: member =>
        {
            Give(member, "first  ");
            member.Build = released;
        });
        await cluster.LaunchAsync();
        var shell = new OperatorShell(cluster[0]);

        foreach (var member in cluster)
        {
            await member.TerminateAsync();
            member.Build = null;
            await member.LaunchAsync();
            await member.LogHasAsync("the stored password of root includes the white space");
            await shell.DoAsync(Only("first  ", not: "first"));
        }

        await cluster[0].LogHasAsync("recorded ETCD_ROOT_PASSWORD");
        await RestartAsync(cluster[0], "second");
        await shell.DoAsync(Only("second", not: "first  "));
    }

    [InteropFact("etcdctl")]
    public async Task A_root_that_can_have_no_password_is_not_locked_out()
    {
        await using var member = await KvServer.StartAsync();
        await new OperatorShell(member).DoAsync("etcdctl user add root --no-password");
        await member.TerminateAsync();
        member.Launcher = ["env", $"ETCD_ROOT_PASSWORD={Password}"];

        member.EnsureStarted();

        Assert.Equal(1, await member.EndAsync());
        Assert.Contains("root was added with --no-password", member.Log, StringComparison.Ordinal);
    }

    private static string Only(string password, string not) =>
        $"etcdctl --user root --password '{password}' get key && ! etcdctl --user root --password '{not}' get key";

    private static void Give(KvServer member, string password)
    {
        var file = Path.Combine(member.Scratch, "password");
        File.WriteAllText(file, $"{password}\n");
        member.Launcher = ["env", $"ETCD_ROOT_PASSWORD_FILE={file}", "ETCD_BCRYPT_COST=4"];
    }

    private static async Task RestartAsync(KvServer member, string password)
    {
        await member.TerminateAsync();
        Give(member, password);
        await member.LaunchAsync();
    }
}
