using Kv.Actors.Bootstrap;
using Kv.Persistence.Io;
using Kv.Persistence.Threading;
using Kv.Testing;
using Kv.Testing.Processes;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Actors.Tests.Bootstrap;

/// <summary>Tests on real file systems that a data directory restored from a file copy is detected, and that nothing else is mistaken for a copy.</summary>
[SystemTier(Suite.Core)]
public sealed class CopiedDirectoryTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("kv-copied-").FullName;
    private readonly FakeTimeProvider _clock = new();

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public async Task On_the_file_system_of_the_temporary_folder() => await TryAllAsync(_root, remount: null);

    /// <summary>Needs root, loop devices, and the tools to create these file systems.</summary>
    [Theory]
    [InlineData("ext4")]
    [InlineData("ext4 without birth times")]
    [InlineData("xfs")]
    [InlineData("btrfs")]
    [InlineData("overlay")]
    [InlineData("tmpfs")]
    public async Task On_a_file_system_of_each_kind(string kind)
    {
        var (disk, obstacle) = await MountedFileSystem.MountAsync(kind, $"{_root}/disk");
        if (disk is null)
        {
            Prerequisites.Lacks($"mount:{kind}", obstacle);
        }

        await using (disk)
        {
            await TryAllAsync(disk.Folder, kind == "tmpfs" ? null : disk.RemountAsync);
            Assert.NotEqual(default, PhysicalDisk.Instance.IdentityOf($"{disk.Folder}/data/member/kvactors-run"));
        }
    }

    private async Task TryAllAsync(string folder, Func<Task>? remount)
    {
        Prerequisites.Require("rsync");
        var data = $"{folder}/data";
        Begin(data, isFirst: true);
        var identity = PhysicalDisk.Instance.IdentityOf($"{data}/member/kvactors-run");

        foreach (var harmless in (string[])
        [
            "true", "chown -R $(id -u):$(id -g) data", "chmod -R g+r data", "mv data moved && mv moved data",
            "cat data/member/kvactors-run", "cp -a data copy", "touch data/member/lock",
        ])
        {
            await ShellAsync(folder, harmless);
            Assert.True(Begin(data) is null, $"{harmless}: {Begin(data)}");
        }

        if (remount is not null)
        {
            await remount();
            Assert.Null(Begin(data));
        }

        string[] copies =
        [
            "rm -rf copy && cp -a data copy && rm -rf data && mv copy data",
            "rm -rf copy && cp -r data copy && rm -rf data && mv copy data",
            "rm -rf copy && mkdir copy && tar -C data -cf - . | tar -C copy -xf - && mv data old && mv copy data && rm -rf old",
            "rm -rf copy && rsync -a data/ copy && mv data old && mv copy data && rm -rf old",
        ];
        foreach (var copy in copies)
        {
            await ShellAsync(folder, copy);
            Expect(copy, identity != default);
        }

        // Copy over the old files, which keep their birth times and inodes. The copy is older than the last run.
        string[] restores =
        [
            "cp -a copy/. data",
            "tar -C copy -cf - . | tar -C data -xf -",
            "rsync -a copy/ data",
            "rsync -a --inplace copy/ data",
        ];
        foreach (var restore in restores)
        {
            await ShellAsync(folder, "rm -rf copy && cp -a data copy");
            _clock.Advance(TimeSpan.FromDays(1));
            Begin(data);
            await ShellAsync(folder, restore);
            Expect(restore, identity.Born != 0);                // a new file may reuse the inode of the previous file
        }

        void Expect(string how, bool isNoticed)
        {
            var doubt = Begin(data);
            Assert.True(!isNoticed || doubt?.Contains("copied", StringComparison.Ordinal) == true, $"{how}: {doubt ?? "not noticed"}");
            Assert.Null(Begin(data));                          // these tests do not keep the doubt
        }
    }

    /// <summary>Runs a member's first steps on the directory, and then forgets the doubt.</summary>
    private string? Begin(string path, bool isFirst = false)
    {
        _clock.Advance(TimeSpan.FromSeconds(2));
        using var directory = DataDirectory.Open(PhysicalDisk.Instance, path);
        var file = IncarnationFile.Begin(PhysicalDisk.Instance, directory, isFirst, _clock, BackgroundExecutor.Threads, out var record);
        file.SaveAsync(record with { Doubt = null }).GetAwaiter().GetResult();
        return record.Doubt;
    }

    private static async Task ShellAsync(string folder, string command) => (await Command.RunAsync("sh", ["-c", $"cd $0 && {command}", folder])).Succeeded();
}
