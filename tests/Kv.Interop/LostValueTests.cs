using Kv.Interop.ClusterStatus;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>Tests a single real member that has lost a value of which there is no other copy.</summary>
[SystemTier(Suite.Core)]
public sealed class LostValueTests : IDisposable
{
    private const string Lost = "the value of an old revision is damaged";
    private readonly string _folder = Directory.CreateTempSubdirectory("kv-lost-").FullName;
    private readonly string _withoutMemory;

    public LostValueTests()
    {
        var hocon = Path.Combine(_folder, "lost.conf");
        File.WriteAllText(hocon, "kv.store { value-memory-bytes = 0, scrub-interval = 100ms }");
        _withoutMemory = $"--hocon={hocon}";
    }

    private string Saved => Path.Combine(_folder, "saved.db");

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [InteropFact("etcdctl")]
    public async Task A_member_serves_with_a_damaged_old_revision_until_a_compaction_removes_it()
    {
        await using var member = await KvServer.StartAsync(_withoutMemory);
        await WriteAsync(member);
        new DataFiles(member.DataDir).DamageValue("k");
        await member.LogHasAsync("is lost; compact to revision 4");
        Assert.Contains("compact to revision 4", await CtlAsync(member, "endpoint", "status"), StringComparison.Ordinal);
        await CtlAsync(member, "defrag");
        await member.KillAsync();

        await member.LaunchAsync();
        Assert.Equal("k\nnew\nother\nintact\n", await CtlAsync(member, "get", "", "--prefix"));
        Assert.Equal("other\nintact\n", await CtlAsync(member, "get", "other", "--rev=3"));
        await FailsAsync(member, Lost, "get", "k", "--rev=3");
        await FailsAsync(member, "compacted", "watch", "k", "--rev=1");
        await FailsAsync(member, Lost, "member", "add", "second", "--peer-urls=http://127.0.0.1:1");
        await FailsAsync(member, "compact to revision 4", "snapshot", "save", Saved);
        await CtlAsync(member, "endpoint", "hashkv");

        await new OperatorShell(member).RepairAsync("value-lost");
        Assert.DoesNotContain("compact to", await CtlAsync(member, "endpoint", "status"), StringComparison.Ordinal);
        await CtlAsync(member, "snapshot", "save", Saved);
    }

    [InteropFact("etcdctl", "etcd")]
    public async Task A_salvaged_snapshot_names_the_lost_values_and_can_be_restored()
    {
        await using var member = await KvServer.StartAsync();
        await WriteAsync(member);
        await member.KillAsync();
        new DataFiles(member.DataDir).DamageValue("k");
        new DataFiles(member.DataDir).DamageValue("other");

        var salvage = await SaveAsync(member);
        Assert.True(salvage.ExitCode == 3, salvage.Output + salvage.Error);
        Assert.Contains("lost: key \"other\", whose current value of revision 2", salvage.Output, StringComparison.Ordinal);
        Assert.Contains("lost: revision 3 of key \"k\"", salvage.Output, StringComparison.Ordinal);

        var (client, peer) = (member.Url, member.PeerUrl);
        string[] identity = [$"--data-dir={_folder}/etcd", $"--initial-cluster=default={peer}", $"--initial-advertise-peer-urls={peer}"];
        await CtlAsync(member, ["snapshot", "restore", Saved, .. identity]);
        await using var etcd = BackgroundProcess.Start(
            "etcd",
            [.. identity, $"--listen-client-urls={client}", $"--advertise-client-urls={client}", $"--listen-peer-urls={peer}", "--election-timeout=500"],
            static _ => { });
        Assert.Equal("k\nnew\n", await CtlAsync(member, "--dial-timeout=60s", "--command-timeout=60s", "get", "", "--prefix"));
        await FailsAsync(member, "compacted", "get", "k", "--rev=3");

        await using var restored = await KvServer.StartAsync($"--restore-from={Saved}", "--restore-bump-revision=false");
        Assert.Equal("k\nnew\n", await CtlAsync(restored, "get", "", "--prefix", "--rev=4"));
        await FailsAsync(restored, "compacted", "get", "k", "--rev=3");
    }

    [InteropFact("etcdctl")]
    public async Task A_salvage_ends_at_a_write_in_the_log_that_needs_a_lost_value()
    {
        await using var member = await KvServer.StartAsync();
        await WriteAsync(member);
        await TxnAsync(member, "value(\"other\") > \"a\"", "put later written");
        await member.KillAsync();
        new DataFiles(member.DataDir).DamageValue("other");

        var salvage = await SaveAsync(member);
        Assert.True(salvage.ExitCode == 3, salvage.Output + salvage.Error);
        Assert.Contains("lost: key \"other\"", salvage.Output, StringComparison.Ordinal);
        Assert.Contains("lost: the writes after revision 4", salvage.Output, StringComparison.Ordinal);
    }

    /// <summary>Regression: the snapshot lacked all writes from the first of these on.</summary>
    [InteropFact("etcdctl")]
    public async Task A_salvage_continues_after_writes_that_keep_a_lost_value_or_test_it_for_equality()
    {
        await using var member = await KvServer.StartAsync();
        await WriteAsync(member);
        await TxnAsync(member, "value(\"other\") = \"differ\"", "put other wrong");
        await CtlAsync(member, "put", "other", "--ignore-value");
        await TxnAsync(member, "value(\"other\") = \"intact\"", "put other swapped");
        await CtlAsync(member, "put", "later", "written");
        await member.KillAsync();
        new DataFiles(member.DataDir).DamageValue("other");

        var salvage = await SaveAsync(member);
        Assert.True(salvage.ExitCode == 3, salvage.Output + salvage.Error);
        Assert.Contains("warning: a transaction compared revision 5 of key \"other\"", salvage.Output, StringComparison.Ordinal);
        Assert.DoesNotContain("lost: the writes", salvage.Output, StringComparison.Ordinal);

        await using var restored = await KvServer.StartAsync($"--restore-from={Saved}", "--restore-bump-revision=false");
        Assert.Equal("k\nnew\nlater\nwritten\nother\nswapped\n", await CtlAsync(restored, "get", "", "--prefix", "--rev=7"));
    }

    /// <summary>Regression: the snapshot had only the checkpoint, and the log was called an old copy.</summary>
    [InteropFact("etcdctl")]
    public async Task A_salvage_keeps_all_writes_if_a_checkpoint_covers_the_damage_in_the_log()
    {
        await using var member = await KvServer.StartAsync();
        await WriteAsync(member);
        await member.KillAsync();
        var log = Assert.Single(Directory.GetFiles(Path.Combine(member.DataDir, "member", "wal"), "*.kvwal"));
        var bytes = await File.ReadAllBytesAsync(log, TestContext.Current.CancellationToken);
        bytes[bytes.AsSpan().IndexOf("intact"u8)] ^= 1;
        await File.WriteAllBytesAsync(log, bytes, TestContext.Current.CancellationToken);

        var salvage = await SaveAsync(member);
        Assert.EndsWith("revision 4, 2 keys\n", salvage.Succeeded(), StringComparison.Ordinal);
        Assert.Contains("this damage costs no write", salvage.Error, StringComparison.Ordinal);

        await using var restored = await KvServer.StartAsync($"--restore-from={Saved}", "--restore-bump-revision=false");
        Assert.Equal("k\nnew\nother\nintact\n", await CtlAsync(restored, "get", "", "--prefix"));
    }

    /// <summary>Regression: the member blamed a crash, and served the keys that were left.</summary>
    [InteropFact("etcdctl")]
    public async Task A_member_whose_last_writes_are_wiped_is_refused_and_a_salvage_keeps_the_others()
    {
        await using var member = await KvServer.StartAsync();
        await CtlAsync(member, "put", "kept", "intact");
        await CtlAsync(member, "put", "lost", "wiped");
        await CtlAsync(member, "put", "later", "also lost");
        await member.TerminateAsync();
        var log = Assert.Single(Directory.GetFiles(Path.Combine(member.DataDir, "member", "wal"), "*.kvwal"));
        var bytes = await File.ReadAllBytesAsync(log, TestContext.Current.CancellationToken);
        bytes.AsSpan(bytes.AsSpan().IndexOf("wiped"u8)).Clear();
        await File.WriteAllBytesAsync(log, bytes, TestContext.Current.CancellationToken);

        var refused = await Assert.ThrowsAsync<InvalidOperationException>(member.LaunchAsync);
        Assert.Contains("the log ends here, but it was synced up to", refused.Message, StringComparison.Ordinal);
        Assert.Contains("--save-snapshot", refused.Message, StringComparison.Ordinal);

        var salvage = await SaveAsync(member);
        Assert.EndsWith("revision 2, 1 keys\n", salvage.Succeeded(), StringComparison.Ordinal);
        Assert.Contains("later writes are missing", salvage.Error, StringComparison.Ordinal);
    }

    /// <summary>Regression: the error advised a salvage of the command's own temporary copy.</summary>
    [InteropFact("etcdctl")]
    public async Task A_salvage_without_a_readable_event_or_a_checkpoint_advises_a_backup()
    {
        await using var member = await KvServer.StartAsync();
        await member.KillAsync();
        var log = Assert.Single(Directory.GetFiles(Path.Combine(member.DataDir, "member", "wal"), "*.kvwal"));
        await File.WriteAllBytesAsync(log, new byte[4096], TestContext.Current.CancellationToken);

        var salvage = await SaveAsync(member);
        Assert.Equal(1, salvage.ExitCode);
        Assert.Contains("there is no checkpoint, so restore a backup", salvage.Output, StringComparison.Ordinal);
    }

    private static async Task TxnAsync(KvServer member, string condition, string request)
    {
        var result = await Command.RunAsync("etcdctl", ["--endpoints", member.Endpoint, "txn"], input: $"{condition}\n\n{request}\n\n\n");
        result.Succeeded();
    }

    private Task<CommandResult> SaveAsync(KvServer member) =>
        Command.RunAsync(KvServer.Host, [KvServer.Assembly(), $"--data-dir={member.DataDir}", $"--save-snapshot={Saved}"]);

    /// <summary>Afterwards both checkpoints list the segment with revisions 2 and 3, and only the log has revision 4.</summary>
    private static async Task WriteAsync(KvServer member)
    {
        await CtlAsync(member, "put", "other", "intact");
        await CtlAsync(member, "put", "k", "old");
        await CtlAsync(member, "defrag");
        await CtlAsync(member, "lease", "grant", "600");
        await CtlAsync(member, "defrag");
        await CtlAsync(member, "put", "k", "new");
    }

    private static async Task FailsAsync(KvServer member, string error, params string[] arguments)
    {
        var result = await TryCtlAsync(member, arguments);
        Assert.Contains(error, result.Error, StringComparison.Ordinal);
        Assert.NotEqual(0, result.ExitCode);
    }

    private static async Task<string> CtlAsync(KvServer member, params string[] arguments) => (await TryCtlAsync(member, arguments)).Succeeded();

    private static Task<CommandResult> TryCtlAsync(KvServer member, params string[] arguments) =>
        Command.RunAsync("etcdctl", ["--endpoints", member.Endpoint, .. arguments], variables: new Dictionary<string, string> { ["ETCDCTL_API"] = "3" });
}
