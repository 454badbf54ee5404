using System.Globalization;
using System.Text.RegularExpressions;
using Kv.Interop.Tenants;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop.ContinuousBackups;

/// <summary>Restores a continuous backup in the released format, and runs <c>kvactors backups</c> on intact and damaged copies of it.</summary>
[SystemTier(Suite.Core)]
public sealed partial class StoredBackupTests : IAsyncLifetime
{
    private StoredBackup _backup = null!;

    [GeneratedRegex(@"(?m)^  (\d+) +\S+Z +(\d+) +\S+Z +(\d+)\r?$")]
    private static partial Regex RangeRow { get; }

    private string Temporary => Path.Combine(_backup.Folder, "tmp");

    public async ValueTask InitializeAsync()
    {
        _backup = await StoredBackup.UnpackAsync();
        Directory.CreateDirectory(Temporary);
    }

    public ValueTask DisposeAsync()
    {
        _backup.Dispose();
        return ValueTask.CompletedTask;
    }

    [InteropFact("etcdctl")]
    public async Task The_released_format_is_restored_with_all_its_keys_revisions_leases_and_users()
    {
        var (revision, earlier) = _backup.Earlier;
        var restored = await Task.WhenAll(
            RestoreAsync("root:change-me", $"--restore-from={_backup.Location}"),
            RestoreAsync("", $"--restore-from={_backup.Location}", $"--restore-to={revision}"));
        Assert.Equal(_backup.Latest, restored[0]);
        Assert.Equal(earlier, restored[1]);
    }

    [InteropFact("etcdctl")]
    public async Task A_backup_of_data_version_4_is_restored_with_its_tenant_and_its_checks_are_read()
    {
        using var backup = await StoredBackup.UnpackAsync("continuous-1-version-4");
        var last = RevisionOf(backup.Find("*.kvlog")[^1]);
        var listed = (await BackupsAsync(backup.Location, backup.KeyFlag, "--verify")).Succeeded();
        Assert.Contains($"newest point that the cluster has verified: revision {last} ", listed, StringComparison.Ordinal);

        await using var earlier = await StartAsync(backup, $"--restore-from={backup.Location}", $"--restore-to={backup.Earlier.Revision}");
        Assert.Equal(backup.Earlier.Description, await DescribeAsync(earlier, ""));
        await using var latest = await StartAsync(backup, $"--restore-from={backup.Location}");
        Assert.Equal(backup.Latest, await DescribeAsync(latest, "root:change-me"));
        Assert.Contains("shop/", await latest.RunAsync("kvactors tenant show shop --user root:change-me"), StringComparison.Ordinal);
    }

    [InteropFact("tar")]
    public async Task The_listing_shows_the_range_the_keys_and_the_timeline_that_a_restore_takes()
    {
        var (timeline, last) = (Directory.GetDirectories(_backup.Location).Single(), RevisionOf(_backup.Find("*.kvlog")[^1]));
        var listed = (await BackupsAsync(_backup.Location, _backup.KeyFlag)).Succeeded();
        Assert.Equal([(RevisionOf(_backup.Find("*.manifest")[0]), last, 2)], Ranges(listed));
        Assert.Matches(@"members: one=http://127\.86\.4\.1:23380\s+encryption keys: none, [0-9a-f]{8}\s", listed);
        Assert.Matches($@"takes revision {last} \(\S+\) of {Regex.Escape(timeline)}", listed);

        var verified = (await BackupsAsync(timeline, "--verify", _backup.KeyFlag, "--restore-to", _backup.Earlier.Revision)).Succeeded();
        Assert.Contains($"replayed to revision {last}: ", verified, StringComparison.Ordinal);
        Assert.Contains($"takes revision {_backup.Earlier.Revision} ", verified, StringComparison.Ordinal);
        Assert.Empty(Directory.GetDirectories(Temporary));

        var withoutKey = await BackupsAsync(_backup.Location);
        Assert.Equal(1, withoutKey.ExitCode);
        Assert.Equal(Ranges(listed), Ranges(withoutKey.Output));
        Assert.Contains("Name the file with that key in --backup-key-file", withoutKey.Output, StringComparison.Ordinal);
    }

    [InteropFact("tar")]
    public async Task Missing_and_altered_objects_are_named_and_the_ranges_leave_them_out()
    {
        var (log, bases) = (_backup.Find("*.kvlog"), _backup.Find("*.manifest"));
        var (first, second) = (RevisionOf(bases[0]), RevisionOf(bases[1]));
        var missing = Array.FindIndex(log, name => RevisionOf(name) > first) + 1;
        File.Delete(log[missing]);
        var altered = await File.ReadAllBytesAsync(log[^1]);
        altered[^20] ^= 1;
        await File.WriteAllBytesAsync(log[^1], altered);

        var listed = await BackupsAsync(_backup.Location, _backup.KeyFlag);
        Assert.Equal(1, listed.ExitCode);
        Assert.Equal([(first, RevisionOf(log[missing - 1]), 1), (second, RevisionOf(log[^1]), 1)], Ranges(listed.Output));
        Assert.Contains($"{log[missing]} cannot be used: it is missing", listed.Output, StringComparison.Ordinal);

        var verified = await BackupsAsync(_backup.Location, _backup.KeyFlag, "--verify");
        Assert.Equal((1, (second, RevisionOf(log[^2]), 1)), (verified.ExitCode, Ranges(verified.Output)[^1]));
        Assert.Contains($"{log[^1]} cannot be used: it is truncated or altered", verified.Output, StringComparison.Ordinal);
        Assert.Matches($"would be refused: .* use --restore-to={RevisionOf(log[^2])}", verified.Output);

        var part = _backup.Find("*.kvseg.*").First(static name => name.Contains("-0/", StringComparison.Ordinal));       // of the first base
        await File.AppendAllTextAsync(part, "x");
        listed = await BackupsAsync(_backup.Location, _backup.KeyFlag);
        Assert.Equal(second, Assert.Single(Ranges(listed.Output)).From);
        Assert.Contains($"{part} cannot be used: it has {new FileInfo(part).Length} bytes instead of", listed.Output, StringComparison.Ordinal);
    }

    [InteropFact("etcdctl")]
    public async Task An_export_has_the_state_of_its_point_and_a_failed_one_leaves_nothing()
    {
        var (folder, (revision, earlier)) = (Directory.CreateDirectory(Path.Combine(_backup.Folder, "out")).FullName, _backup.Earlier);
        var file = Path.Combine(folder, "point.db");
        var refused = await BackupsAsync(_backup.Location, $"--export={file}");
        Assert.Equal(1, refused.ExitCode);
        Assert.Contains("--backup-key-file", refused.Error, StringComparison.Ordinal);
        Assert.Empty(Directory.GetFileSystemEntries(folder));

        (await BackupsAsync(_backup.Location, $"--export={file}", $"--restore-to={revision}", _backup.KeyFlag)).Succeeded();
        Assert.Equal([file], Directory.GetFileSystemEntries(folder));
        Assert.True(OperatingSystem.IsWindows() || File.GetUnixFileMode(file) == (UnixFileMode.UserRead | UnixFileMode.UserWrite));
        Assert.Contains("already exists", (await BackupsAsync(_backup.Location, $"--export={file}", _backup.KeyFlag)).Error, StringComparison.Ordinal);
        Assert.Equal(earlier, await RestoreAsync("", $"--restore-from={file}"));
    }

    [InteropFact("tar")]
    public async Task A_directory_with_both_kinds_lists_both_and_marks_no_file()
    {
        await using var member = await KvServer.StartAsync($"--backup-dir={_backup.Location}");
        await member.LogHasAsync("saved and verified a backup");
        await member.TerminateAsync();
        var listed = (await BackupsAsync(_backup.Location, _backup.KeyFlag)).Succeeded();
        Assert.Contains(Path.GetFileName(_backup.Find("*.db")[0]), listed, StringComparison.Ordinal);
        Assert.Single(Ranges(listed));
        Assert.DoesNotMatch(@"\*|ignored", listed);
    }

    /// <summary>Reads the revision from the name of a base or a log object.</summary>
    private static int RevisionOf(string path) => Convert.ToInt32(Path.GetFileName(path).Split('-')[2], 16);

    private static List<(int From, int To, int Bases)> Ranges(string output)
    {
        static int Number(Group group) => int.Parse(group.Value, CultureInfo.InvariantCulture);
        return [.. RangeRow.Matches(output).Select(static row => (Number(row.Groups[1]), Number(row.Groups[2]), Number(row.Groups[3])))];
    }

    private static async Task<KvServer> StartAsync(StoredBackup backup, params string[] flags)
    {
        var server = KvServer.Prepare(
            "one", ["--initial-advertise-peer-urls=http://127.86.4.1:23380", "--restore-bump-revision=false", backup.KeyFlag, .. flags]);
        try
        {
            await server.LaunchAsync();
            return server;
        }
        catch
        {
            await server.DisposeAsync();
            throw;
        }
    }

    private static async Task<string> DescribeAsync(KvServer server, string user)
    {
        var describe = Path.Combine(AppContext.BaseDirectory, "DataFormats", "describe");
        var login = Login.As(user);
        return (await Command.RunAsync("bash", [describe, server.Endpoint, "40"], variables: login)).Succeeded();
    }

    /// <summary>Restores a member, and describes its state.</summary>
    private async Task<string> RestoreAsync(string user, params string[] flags)
    {
        await using var server = await StartAsync(_backup, flags);
        return await DescribeAsync(server, user);
    }

    private Task<CommandResult> BackupsAsync(params string[] arguments) => Command.RunAsync(
        KvServer.Host, [KvServer.Assembly(), "backups", .. arguments], variables: new Dictionary<string, string> { ["TMPDIR"] = Temporary });
}
