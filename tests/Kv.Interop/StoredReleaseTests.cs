using Kv.Interop.Tenants;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>Opens the data directories and backups of a cluster of 0.5.0, and compares their contents with the answers that it gave.</summary>
/// <remarks><c>DataFormats/make-release</c> writes them.</remarks>
[SystemTier(Suite.Core)]
public sealed class StoredReleaseTests : IAsyncLifetime
{
    private const string Root = "root:change-me";
    private static readonly string _formats = Path.Combine(AppContext.BaseDirectory, "DataFormats");

    private readonly string _folder = Directory.CreateTempSubdirectory("kv-release-").FullName;

    public async ValueTask InitializeAsync() =>
        (await Command.RunAsync("tar", ["-xzf", Path.Combine(_formats, "release-0.5.0.tar.gz"), "-C", _folder])).Succeeded();

    public ValueTask DisposeAsync()
    {
        Directory.Delete(_folder, recursive: true);
        return ValueTask.CompletedTask;
    }

    [InteropFact("etcdctl", "tar")]
    public async Task The_voter_and_its_replica_open_whole_and_continue()
    {
        await using var voter = Prepare("a", "127.86.6.1");
        await using var replica = Prepare("r", "127.86.6.2", "--replica", "--initial-cluster=a=http://127.86.6.1:23380");

        await Task.WhenAll(voter.LaunchAsync(), replica.LaunchAsync());

        Assert.Equal(Expected("latest"), await DescribeAsync(voter));
        Assert.Equal(Expected("latest"), await DescribeAsync(replica));
        await AssertTenantWorksAsync(replica);
    }

    [InteropFact("etcdctl", "tar")]
    public Task A_plain_continuous_backup_is_restored_whole() => AssertRestoredAsync("plain", "plain");

    [InteropFact("etcdctl", "tar")]
    public Task An_encrypted_continuous_backup_is_restored_whole() => AssertRestoredAsync("encrypted", "latest", $"--backup-key-file={_folder}/keys");

    [InteropFact("etcdctl", "tar")]
    public Task A_plain_scheduled_backup_is_restored_whole() => AssertRestoredAsync("scheduled", "latest");

    /// <summary>0.5.0 wrote plain scheduled backups also if it had a key.</summary>
    [InteropFact("etcdctl", "tar")]
    public Task A_plain_scheduled_backup_is_restored_by_a_member_with_a_key() =>
        AssertRestoredAsync("scheduled", "latest", $"--backup-key-file={_folder}/keys");

    private static async Task<string> DescribeAsync(KvServer member) =>
        (await Command.RunAsync("bash", [Path.Combine(_formats, "describe"), member.Endpoint, "40"], variables: Login.As(Root))).Succeeded();

    /// <summary>A restored cluster has no replica.</summary>
    private static string WithoutMembers(string description) => description.Split("== members")[0];

    private static async Task AssertTenantWorksAsync(KvServer member)
    {
        var output = await member.RunAsync($"""
            export ETCDCTL_DIAL_TIMEOUT=1m ETCDCTL_COMMAND_TIMEOUT=1m
            kvactors tenant show shop --user {Root}
            etcdctl --user shop:secret put shop/more value
            refused etcdctl --user shop:secret get k0
            """);
        Assert.Matches(@"(?s)shop/.*\nOK\n.*permission denied", output);
    }

    private async Task AssertRestoredAsync(string backup, string state, params string[] flags)
    {
        const string SameClusterId = "--initial-advertise-peer-urls=http://127.86.6.1:23380";
        await using var member = KvServer.Prepare("a", [SameClusterId, $"--restore-from={_folder}/{backup}", "--restore-bump-revision=false", .. flags]);

        await member.LaunchAsync();

        Assert.Equal(WithoutMembers(Expected(state)), WithoutMembers(await DescribeAsync(member)));
        await AssertTenantWorksAsync(member);
    }

    private string Expected(string state) => File.ReadAllText(Path.Combine(_folder, $"{state}.txt"));

    private KvServer Prepare(string name, string address, params string[] flags)
    {
        var member = KvServer.Prepare(name, [$"--listen-peer-urls=http://{address}:23380", $"--initial-advertise-peer-urls=http://{address}:23380", .. flags]);
        Directory.Move(Path.Combine(_folder, name), member.DataDir);
        new DataFiles(member.DataDir).PassForOriginal();
        return member;
    }
}
