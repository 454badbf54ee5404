using Kv.Interop.ClusterStatus;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop.Deployments;

/// <summary>Lets clients fail against a member that is healthy.</summary>
[SystemTier(Suite.Operations)]
public sealed class FailingClientTests
{
    [InteropFact("etcdctl")]
    public async Task A_client_that_keeps_using_a_wrong_password_is_named_to_root()
    {
        await using var member = await KvServer.StartAsync("--bcrypt-cost=4");
        var shell = new OperatorShell(member);
        await shell.EnableAuthAsync();

        var status = await RepeatAsync(shell, "env -u ETCDCTL_USER etcdctl --user root:old get key", "WARNING client-errors");

        Assert.Contains("log in with a wrong user or password", status, StringComparison.Ordinal);
        Assert.Contains("/etcdserverpb.Auth/Authenticate from 127.0.0.1:", status, StringComparison.Ordinal);
    }

    [InteropFact("etcdctl")]
    public async Task Requests_that_are_too_large_are_named_with_either_grpc_server()
    {
        foreach (var flags in (string[][])[[], ["--grpc-server=aspnetcore"]])
        {
            await using var member = await KvServer.StartAsync([.. flags, "--max-request-bytes=1000"]);

            var status = await RepeatAsync(new OperatorShell(member), $"etcdctl put key {new string('x', 2000)}", "WARNING client-errors");

            Assert.Contains("--max-request-bytes", status, StringComparison.Ordinal);
        }
    }

    [InteropFact("etcdctl", "curl")]
    public async Task Calls_of_the_v2_API_are_named_while_it_is_off()
    {
        await using var member = await KvServer.StartAsync();

        var status = await RepeatAsync(new OperatorShell(member), $"curl -s {member.Url}/v2/keys/service", "WARNING client-errors");

        Assert.Contains("--enable-v2", status, StringComparison.Ordinal);
    }

    [InteropFact("etcdctl", "curl")]
    public async Task A_warning_that_no_rule_knows_is_shown()
    {
        using var authority = new Certificates();
        var (cert, key) = authority.Make("member", "127.0.0.1");
        await using var member = KvServer.Prepare("one");
        var plain = member.Url;
        var port = FreePorts.Next();
        member.UseFlags(
            $"--listen-client-urls={plain},https://127.0.0.1:{port}", $"--advertise-client-urls={plain}", $"--cert-file={cert}", $"--key-file={key}");
        await member.LaunchAsync();
        var shell = new OperatorShell { Variables = { ["ETCDCTL_ENDPOINTS"] = plain } };

        var status = await RepeatAsync(shell, $"curl -s http://127.0.0.1:{port}/version", "first record does not look like a TLS handshake");

        Assert.Contains("NOTICE log-warning", status, StringComparison.Ordinal);
    }

    [InteropFact("etcdctl")]
    public async Task A_watcher_that_is_ahead_of_the_store_is_named_until_the_store_gets_there()
    {
        await using var member = await KvServer.StartAsync();
        var shell = new OperatorShell(member);
        await shell.DoAsync("etcdctl put key value");

        await RepeatAsync(shell, "timeout 2 etcdctl watch key --rev=6", "watches from revision 6, and the store is at 2");

        await shell.DoAsync("for value in 3 4 5; do etcdctl put key $value; done");
        await shell.GoneAsync("watch-ahead");
    }

    /// <summary>Repeats a failing command until the status has a text, and returns the status.</summary>
    private static Task<string> RepeatAsync(OperatorShell shell, string command, string text) => Eventually.ReturnsAsync(
        () => shell.DoAsync($"{command} > /dev/null 2>&1 || true; kvactors status || true"), status => status.Contains(text, StringComparison.Ordinal));
}
