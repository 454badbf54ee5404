using System.Text.Json.Nodes;
using Kv.Interop.Tenants;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>Opens data directories written by released builds, and compares their contents with the answers that those builds gave.</summary>
/// <remarks><c>DataFormats/make</c> writes them, a folder for each format.</remarks>
[SystemTier(Suite.Core)]
public sealed class DataFormatTests
{
    private const string Compacted = "40";
    private static readonly string _formats = Path.Combine(AppContext.BaseDirectory, "DataFormats");

    [InteropFact("etcdctl", "curl")]
    public async Task Every_released_format_opens_with_all_its_keys_revisions_leases_and_users()
    {
        var formats = Directory.GetDirectories(_formats);
        Assert.NotEmpty(formats);
        foreach (var format in formats)
        {
            await using (var one = await StartAsync(format, "one", "one"))
            {
                Assert.Equal(Expected(format, "one"), await DescribeAsync(one, "root:change-me"));
                await MigrateAndRestartAsync(one);
                Assert.Equal(Expected(format, "one"), await DescribeAsync(one, "root:change-me"));
                Assert.Equal("OK\n", await CtlAsync(one, "alice:secret", "put", "app/more", "can be written"));
                Assert.Equal("k0\nvalue 51\n", await CtlAsync(one, "alice:secret", "get", "k0"));
            }

            var three = await Task.WhenAll(new (string Name, string Address)[] { ("a", "127.86.3.1"), ("b", "127.86.3.2"), ("c", "127.86.3.3") }
                .Select(member => StartAsync(format, "three", member.Name, $"--listen-peer-urls=http://{member.Address}:23380", "--enable-v2")));
            try
            {
                await AssertWholeAsync(format, three);
                await MigrateAndRestartAsync(three);
                await AssertWholeAsync(format, three);

                Assert.Equal("OK\n", await CtlAsync(three[2], "", "put", "more", "can be written"));
            }
            finally
            {
                foreach (var member in three)
                {
                    await member.DisposeAsync();
                }
            }
        }
    }

    [InteropFact("tar")]
    public async Task The_directory_of_format_2_has_several_segments_and_dead_records()
    {
        await using var one = await UnpackAsync(Path.Combine(_formats, "format-2"), "one", "one");
        var files = new DataFiles(one.DataDir);
        Assert.True(files.HasMigrated);
        Assert.True(files.DeadRecords().Length > 2);
        Assert.Contains(files.DeadRecords(), static dead => dead > 0);
    }

    [InteropFact("tar")]
    public async Task Data_version_4_opens_with_its_tenants_their_leases_and_their_claims()
    {
        var format = Path.Combine(_formats, "format-2-version-4");
        await using var one = await StartAsync(format, "one", "one");

        var expected = await File.ReadAllTextAsync(Path.Combine(format, "tenants.json"));
        Assert.Equal(Stored(expected), Stored(await one.RunAsync("kvactors tenant list -w json --user root:change-me")));

        static IEnumerable<string> Stored(string list)
        {
            string[] names = ["name", "prefixes", "subtrees", "users", "quotaBytes", "historySeconds", "bytes", "keys", "leases", "claimedRevision"];
            return JsonNode.Parse(list)!["tenants"]!.AsArray().SelectMany(tenant => names.Select(name => $"{name} {tenant![name]}"));
        }
    }

    [InteropFact("etcdctl", "tar")]
    public async Task Data_version_5_opens_with_its_replica_the_age_of_its_data_and_inherited_leases()
    {
        await using var member = KvServer.Prepare("r");
        (await Command.RunAsync("tar", ["-xzf", Path.Combine(_formats, "format-2-version-5.tar.gz"), "-C", member.Scratch])).Succeeded();

        var preview = await member.RunAsync("refused kvactors recover --name r --data-dir replica <<< no");
        Assert.Contains("It is a replica, and has every write until 2027-01-05T", preview, StringComparison.Ordinal);

        Directory.Move(Path.Combine(member.Scratch, "recovered"), member.DataDir);
        new DataFiles(member.DataDir).PassForOriginal();
        await member.LaunchAsync();
        Assert.Equal("held\nvalue\n", await CtlAsync(member, "", "get", "held"));
        await member.RunAsync("refused etcdctl lease keep-alive --once $(etcdctl lease list | tail -1)");
        Assert.Equal("held\nvalue\n", await CtlAsync(member, "", "get", "held"));
    }

    [InteropFact("etcdctl", "curl", "tar")]
    public async Task Data_version_6_opens_with_its_logouts_and_the_root_password_of_its_member()
    {
        await using var member = KvServer.PrepareUnder(["env", "ETCD_ROOT_PASSWORD=changed"], "one");
        (await Command.RunAsync("tar", ["-xzf", Path.Combine(_formats, "format-2-version-6.tar.gz"), "-C", member.Scratch])).Succeeded();
        new DataFiles(member.DataDir).PassForOriginal();       // a copy would end all tokens
        member.UseFlags($"--auth-token=jwt,sign-method=HS256,priv-key={Path.Combine(member.Scratch, "secret")}");

        await member.LaunchAsync();

        var statuses = await member.RunAsync($$"""
            for token in $(cat ended valid); do curl -s -o /dev/null -w '%{http_code} ' -H "Authorization: $token" {{member.Url}}/v3/auth/status -d {}; done
            """);
        Assert.Equal("401 401 200", statuses.Trim());
        Assert.Equal("OK\n", await CtlAsync(member, "root:changed", "put", "more", "can be written"));
    }

    [InteropFact("etcdctl", "tar")]
    public async Task Data_version_6_opens_with_its_skipped_revisions_and_the_history_around_them()
    {
        await using var member = KvServer.Prepare("one");
        (await Command.RunAsync("tar", ["-xzf", Path.Combine(_formats, "format-2-version-6-skips.tar.gz"), "-C", member.Scratch])).Succeeded();
        new DataFiles(member.DataDir).PassForOriginal();

        await member.LaunchAsync();

        var output = await member.RunAsync("""
            last=$(etcdctl get k -w fields | sed -n 's/"ModRevision" : //p')
            for revision in 2 $((last - 1)) $last; do etcdctl get k --rev=$revision --print-value-only; done
            refused etcdctl get k --rev=3
            refused etcdctl get k --rev=$((last - 2))
            """);
        Assert.Matches("(?s)^a\nb\nc\n.*Error: [^\n]*compacted.*Error: [^\n]*compacted", output);
    }

    /// <summary>Release 0.1.0 compresses the older of its two checkpoints when it is large.</summary>
    [InteropFact("etcdctl", "gzip")]
    public async Task A_compressed_checkpoint_is_read_when_the_newest_is_damaged()
    {
        var format = Path.Combine(_formats, "format-1");
        await using var one = await UnpackAsync(format, "one", "one");
        var checkpoints = new DataFiles(one.DataDir).Find("*.db");
        Assert.Equal(2, checkpoints.Length);
        (await Command.RunAsync("gzip", [checkpoints[0]])).Succeeded();
        var newest = await File.ReadAllBytesAsync(checkpoints[1]);
        newest[5000] ^= 1;
        await File.WriteAllBytesAsync(checkpoints[1], newest);
        await one.LaunchAsync();
        Assert.Equal(Expected(format, "one"), await DescribeAsync(one, "root:change-me"));
    }

    /// <summary>Builds before the first release used the same format number.</summary>
    [InteropFact("tar")]
    public async Task Data_in_an_unreleased_format_is_reported_and_left_unchanged()
    {
        await using var server = KvServer.Prepare("default", "--force-new-cluster");
        (await Command.RunAsync("tar", ["-xzf", Path.Combine(_formats, "unreleased.tar.gz"), "-C", server.Scratch])).Succeeded();
        var before = new DataFiles(server.DataDir).Digest();
        var refused = await Assert.ThrowsAsync<InvalidOperationException>(server.LaunchAsync);
        Assert.Contains(
            "in a format that no release reads. Nothing in it was changed. To keep its keys, start that build on it once more, save a snapshot",
            refused.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("--force-new-cluster", refused.Message, StringComparison.Ordinal);
        Assert.Equal(before, new DataFiles(server.DataDir).Digest());

        var left = Path.Combine(server.DataDir, "member", "wal", "kvactors-lock.wal");
        await File.WriteAllTextAsync(left, "");                // left by the first release, which opened the log before it refused the data
        Assert.Contains($"(delete {left} first", (await Assert.ThrowsAsync<InvalidOperationException>(server.LaunchAsync)).Message, StringComparison.Ordinal);
    }

    private static async Task AssertWholeAsync(string format, KvServer[] three)
    {
        foreach (var member in three)
        {
            Assert.Equal(Expected(format, "three"), await DescribeAsync(member, ""));
            Assert.Contains(
                "\"value\":\"green\"", (await Command.RunAsync("curl", ["-fsS", $"{member.Url}/v2/keys/tree/leaf"])).Succeeded(), StringComparison.Ordinal);
        }
    }

    /// <summary>Waits until the members have checkpoints of the newest format, and starts them again from those.</summary>
    private static async Task MigrateAndRestartAsync(params KvServer[] members)
    {
        foreach (var member in members)
        {
            Assert.True(await new DataFiles(member.DataDir).WaitAsync(static files => files.HasMigrated), member.Log);
        }

        await Task.WhenAll(members.Select(static member => member.KillAsync()));
        await Task.WhenAll(members.Select(static member => member.LaunchAsync()));
        Assert.All(members, static member => Assert.Empty(new DataFiles(member.DataDir).Find("*.broken")));
    }

    private static string Expected(string format, string cluster) => File.ReadAllText(Path.Combine(format, $"{cluster}.txt"));

    /// <summary>Starts a member on its data from an archive.</summary>
    private static async Task<KvServer> StartAsync(string format, string archive, string name, params string[] flags)
    {
        var server = await UnpackAsync(format, archive, name, flags);
        await server.LaunchAsync();
        return server;
    }

    private static async Task<KvServer> UnpackAsync(string format, string archive, string name, params string[] flags)
    {
        var server = KvServer.Prepare(name, flags);
        (await Command.RunAsync("tar", ["-xzf", Path.Combine(format, $"{archive}.tar.gz"), "-C", server.Scratch, name])).Succeeded();
        Directory.Move(Path.Combine(server.Scratch, name), server.DataDir);
        new DataFiles(server.DataDir).PassForOriginal();
        return server;
    }

    private static async Task<string> DescribeAsync(KvServer server, string user) =>
        (await Command.RunAsync("bash", [Path.Combine(_formats, "describe"), server.Endpoint, Compacted], variables: Login.As(user))).Succeeded();

    private static async Task<string> CtlAsync(KvServer server, string user, params string[] arguments) =>
        (await Command.RunAsync("etcdctl", ["--endpoints", server.Endpoint, .. arguments], variables: Login.As(user))).Succeeded();
}
