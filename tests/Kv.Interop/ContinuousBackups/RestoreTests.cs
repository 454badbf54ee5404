using System.Collections.Concurrent;
using System.Text.RegularExpressions;
using Kv.Testing;
using Kv.Testing.Network;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop.ContinuousBackups;

/// <summary>Restores real members: in a drill, after a drill, and from a bucket that throttles.</summary>
[SystemTier(Suite.Core)]
public sealed partial class RestoreTests
{
    private static readonly Dictionary<string, string> _version3 = new() { ["ETCDCTL_API"] = "3" };

    [GeneratedRegex("Run \"kvactors ([^\"]+)\"")]
    private static partial Regex AdvisedCommand { get; }

    [InteropFact("etcdctl")]
    public async Task A_drill_with_the_production_flags_does_not_replace_production_that_has_only_granted_a_lease()
    {
        await using var production = KvServer.Prepare("one");
        await using var drill = KvServer.Prepare("one");
        var location = Directory.CreateDirectory(Path.Combine(production.Scratch, "backup")).FullName;
        await File.WriteAllTextAsync($"{production.Scratch}/keys", new string('7', 64));
        var keyFlag = $"--backup-key-file={production.Scratch}/keys";
        string[] flags = [$"--backup-to={location}", keyFlag, $"--initial-advertise-peer-urls={production.PeerUrl}"];
        production.UseFlags(flags);
        await production.LaunchAsync();
        await CtlAsync(production, "put", "k", "production");
        await BasesAsync(location, count: 1);
        var timeline = Directory.GetDirectories(location).Single();

        drill.UseFlags([.. flags, $"--restore-from={location}"]);
        await drill.LaunchAsync();
        await CtlAsync(drill, "del", "k");
        await BasesAsync(location, count: 2);
        await drill.TerminateAsync();
        await CtlAsync(production, "lease", "grant", "3600");
        await production.TerminateAsync();
        Directory.Delete(production.DataDir, recursive: true);

        var refused = await Task.WhenAll(
            RunAsync(["recover", "--yes", "--name=one", $"--data-dir={production.DataDir}", $"--restore-from={location}", .. flags]),
            RunAsync(["backups", location, keyFlag, $"--export={production.Scratch}/latest.db"]));
        var reason = $"{timeline} went on after {Directory.GetDirectories(location).Single(other => other != timeline)} was restored from it";
        Assert.All(refused, static command => Assert.Equal(1, command.ExitCode));
        Assert.Contains(reason, refused[0].Output, StringComparison.Ordinal);
        Assert.Contains(reason, refused[1].Error, StringComparison.Ordinal);

        var listed = await RunAsync(AdvisedCommand.Match(refused[0].Output).Groups[1].Value.Split(' '));
        Assert.Contains(reason, listed.Output, StringComparison.Ordinal);
        Assert.DoesNotContain("cannot be read", listed.Output, StringComparison.Ordinal);
        production.UseFlags([.. flags, $"--restore-from={timeline}"]);
        await production.LaunchAsync();
        Assert.Equal("k\nproduction\n", await CtlAsync(production, "get", "k"));
    }

    /// <summary>Regression: the member became ready, empty and without authentication.</summary>
    [InteropFact("etcdctl")]
    public async Task A_member_that_lost_its_volume_does_not_start_empty_and_the_advised_flag_brings_back_keys_and_users()
    {
        await using var member = KvServer.Prepare("one");
        var location = Directory.CreateDirectory(Path.Combine(member.Scratch, "backup")).FullName;
        string[] flags = ["--bcrypt-cost=4", $"--backup-to={location}"];
        member.UseFlags(flags);
        await member.LaunchAsync();
        await BasesAsync(location, count: 1);
        await CtlAsync(member, "put", "k", "v");
        await CtlAsync(member, "user", "add", "root:secret");
        await CtlAsync(member, "auth", "enable");
        await member.TerminateAsync();
        Directory.Delete(member.DataDir, recursive: true);

        var refused = await Assert.ThrowsAsync<InvalidOperationException>(member.LaunchAsync);

        Assert.Contains($"add --restore-from={location} on every member", refused.Message, StringComparison.Ordinal);
        member.UseFlags([.. flags, $"--restore-from={location}"]);
        await member.LaunchAsync();
        Assert.Equal("k\nv\n", await CtlAsync(member, "--user=root:secret", "get", "k"));
    }

    [InteropFact("etcdctl")]
    public async Task The_drill_of_the_manual_serves_the_backup_and_leaves_no_trace()
    {
        using var backup = await StoredBackup.UnpackAsync();
        var objects = backup.Find("*");
        var folder = Directory.CreateDirectory(Path.Combine(backup.Folder, "drill")).FullName;
        var programs = Directory.CreateDirectory(Path.Combine(backup.Folder, "bin")).FullName;
        await File.WriteAllTextAsync($"{programs}/kvactors", $"#!/bin/sh\nexec {KvServer.Host} '{KvServer.Assembly()}' \"$@\"\n");
        var settings = $"""
            chmod +x '{programs}/kvactors'
            trap 'jobs -p | xargs -r kill' EXIT
            export ETCDCTL_USER=root:change-me ETCDCTL_DIAL_TIMEOUT=30s
            backup='{backup.Location}' keys='{backup.Folder}/keys' client=http://127.0.0.1:{FreePorts.Next()} peer=http://127.0.0.1:{FreePorts.Next()}
            """;

        var steps = Manual.Commands("operating/restore-drill.md", "Run a drill").Skip(1);
        var output = await Manual.RunAsync(string.Join('\n', steps.Prepend(settings)), folder, programs);
        Assert.Matches("\"Count\" : [1-9]", output);
        Assert.Empty(Directory.GetFileSystemEntries(folder));
        Assert.Equal(objects, backup.Find("*"));
    }

    /// <summary>Each process has its own prefix, which is throttled until the process has said that it waits.</summary>
    [InteropFact("tar")]
    public async Task Restores_wait_while_the_bucket_throttles_at_their_start_or_in_the_middle()
    {
        using var backup = await StoredBackup.UnpackAsync();
        await using var bucket = await FakeBucket.StartAsync();
        var throttled = new ConcurrentDictionary<string, string>();
        bucket.Refuse = request =>
            throttled.GetValueOrDefault(request.Key.Split('/')[0]) is { } part && request.Key.Contains(part, StringComparison.Ordinal)
                ? new BucketError(503, "SlowDown")
                : null;

        async Task WaitsAsync(string prefix, string part, string done, string[] arguments)
        {
            foreach (var file in backup.Find("*"))
            {
                bucket.Objects[$"{prefix}/{Path.GetRelativePath(backup.Location, file)}"] = await File.ReadAllBytesAsync(file);
            }

            throttled[prefix] = part;
            var lines = new ConcurrentQueue<string>();
            string[] command = [.. bucket.Launcher[1..], KvServer.Host, KvServer.Assembly(), .. arguments, backup.KeyFlag];
            await using var process = BackgroundProcess.Start("env", command, lines.Enqueue);
            string Output() => string.Join('\n', lines);
            await Eventually.HoldsAsync(() => !process.IsRunning || Output().Contains("waiting up to", StringComparison.Ordinal), Output);
            throttled.TryRemove(prefix, out _);
            Assert.True(await process.Ended.WaitAsync(Eventually.Limit) == 0, Output());
            await Eventually.HoldsAsync(() => Output().Contains(done, StringComparison.Ordinal), Output);
            Assert.Matches("waiting up to 15 min for .*(503|SlowDown)", Output());
        }

        const string Url = $"s3://{FakeBucket.Name}";
        await Task.WhenAll(
            WaitsAsync("recover", "/", "Start the members", ["recover", "--yes", $"--data-dir={backup.Folder}/data", $"--restore-from={Url}/recover"]),
            WaitsAsync("export", ".kvseg.", "exported revision", ["backups", $"{Url}/export", $"--export={backup.Folder}/latest.db"]),
            WaitsAsync("verify", ".kvseg.", "replayed to revision", ["backups", $"{Url}/verify", "--verify"]));
    }

    private static Task BasesAsync(string location, int count) =>
        Eventually.HoldsAsync(() => Directory.GetFiles(location, "*.manifest", SearchOption.AllDirectories).Length >= count);

    private static Task<CommandResult> RunAsync(string[] arguments) => Command.RunAsync(KvServer.Host, [KvServer.Assembly(), .. arguments]);

    private static async Task<string> CtlAsync(KvServer server, params string[] arguments) =>
        (await Command.RunAsync("etcdctl", [$"--endpoints={server.Endpoint}", .. arguments], variables: _version3)).Succeeded();
}
