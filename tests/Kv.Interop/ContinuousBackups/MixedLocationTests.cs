using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop.ContinuousBackups;

/// <summary>Tests a member without data whose flags name a backup of the other kind, or a directory with both kinds.</summary>
[SystemTier(Suite.Core)]
public sealed class MixedLocationTests
{
    [InteropFact("etcdctl")]
    public async Task A_member_neither_starts_empty_nor_restores_the_older_kind()
    {
        await using var member = KvServer.Prepare("default");
        var (timelines, files) = (Create("timelines"), Create("files"));
        await RunAsync($"--backup-to={timelines}", "uploaded a base");
        await RunAsync($"--backup-dir={files}", "Z-3-");
        Directory.Delete(member.DataDir, recursive: true);

        foreach (var flag in (string[])[$"--backup-dir={timelines}", $"--backup-to={files}", $"--backup-to={Directory.GetDirectories(timelines).Single()}"])
        {
            Assert.Contains("this cluster has run before", await RefusalAsync(flag), StringComparison.Ordinal);
        }

        var newest = Directory.GetFiles(files, "*Z-3-*.db").Single();
        File.Move(newest, Path.Combine(timelines, Path.GetFileName(newest)));
        Assert.Contains($"a newer backup: {timelines}/{Path.GetFileName(newest)}", await RefusalAsync($"--restore-from={timelines}"), StringComparison.Ordinal);

        string Create(string name) => Directory.CreateDirectory(Path.Combine(member.Scratch, name)).FullName;

        async Task RunAsync(string flag, string done)
        {
            member.UseFlags();
            await member.LaunchAsync();
            (await Command.RunAsync("etcdctl", ["--endpoints", member.Endpoint, "put", "key", done])).Succeeded();
            await member.TerminateAsync();
            member.UseFlags(flag);
            await member.LaunchAsync();
            await member.LogHasAsync(done);
            await member.TerminateAsync();
        }

        async Task<string> RefusalAsync(string flag)
        {
            var before = member.Log.Length;
            member.UseFlags(flag);
            member.EnsureStarted();
            member.ExpectExit();
            await member.EndAsync();
            return member.Log[before..];
        }
    }
}
