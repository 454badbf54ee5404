using Kv.Actors.Bootstrap;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Persistence.Io;
using Kv.Persistence.Threading;
using Kv.Testing;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Actors.Tests.Bootstrap;

/// <summary>Tests that the record of a member's incarnations survives crashes and reveals a copied directory.</summary>
public sealed class IncarnationFileTests
{
    private readonly FakeTimeProvider _clock = new();

    private IncarnationRecord Begin(IDisk disk, string path = "/data", bool isFirst = false)
    {
        using var directory = DataDirectory.Open(disk, path);
        IncarnationFile.Begin(disk, directory, isFirst, _clock, BackgroundExecutor.Threads, out var record);
        return record;
    }

    [Fact]
    public void Run_numbers_keep_increasing_after_a_crash_at_any_point()
    {
        for (var crashAfter = 0; ; crashAfter++)
        {
            var disk = new SimDisk(crashAfter);
            var before = Begin(disk, isFirst: true);
            disk.CrashAfter = disk.Operations + crashAfter;
            var begun = before;
            var crashed = false;
            try
            {
                begun = Begin(disk);
            }
            catch (SimCrashException)
            {
                crashed = true;
            }

            disk.Crash();
            var after = Begin(disk);
            Assert.True(after.Current.Value > begun.Current.Value && begun.Current.Value >= before.Current.Value, $"crash after {crashAfter}");
            Assert.Null(after.Doubt);
            if (!crashed)
            {
                return;
            }
        }
    }

    [Fact]
    public async Task The_last_saved_record_is_read_at_the_next_start()
    {
        var disk = new SimDisk(1);
        using (var directory = DataDirectory.Open(disk, "/data"))
        {
            var file = IncarnationFile.Begin(disk, directory, isFirst: true, _clock, BackgroundExecutor.Threads, out var record);
            await Task.WhenAll(
                Enumerable.Range(1, 20).Select(number => file.SaveAsync(record = record with { Peers = record.Peers.SetItem(2, [(ulong)number]) })))
                .WaitAsync(PatientTestKit.Patience);
        }

        disk.Crash(keepNothing: true);
        Assert.Equal((ulong[])[20], Begin(disk).Peers[2]);
    }

    [Fact]
    public async Task A_failed_save_is_reported_and_the_next_save_is_attempted()
    {
        var disk = new SimDisk(1);
        using var directory = DataDirectory.Open(disk, "/data");
        var file = IncarnationFile.Begin(disk, directory, isFirst: true, _clock, BackgroundExecutor.Threads, out var record);
        disk.FailAt = disk.Operations + 1;
        await Assert.ThrowsAsync<IOException>(() => file.SaveAsync(record));
        await file.SaveAsync(record with { Doubt = "why" });
    }

    [Theory]
    [InlineData(true, "copied")]
    [InlineData(false, null)]
    public void Restored_files_are_detected_and_a_disk_image_is_not(bool asFiles, string? doubt)
    {
        var disk = new SimDisk(1);
        Begin(disk, isFirst: true);
        disk.PutBack(disk.Copy("/data"), "/data", asFiles);
        var found = Begin(disk).Doubt;
        Assert.Equal(doubt is null, found is null);
        Assert.Contains(doubt ?? "", found ?? "", StringComparison.Ordinal);
    }

    /// <summary>The log may be on its own disk, and either disk may be rolled back to last night's state.</summary>
    [Theory]
    [InlineData("/data/member/wal")]
    [InlineData("/data/member")]
    public void A_rollback_of_one_of_two_disks_is_detected(string directory)
    {
        var disk = new SimDisk(1);
        Begin(disk, isFirst: true);
        Begin(disk);
        var old = disk.Copy(directory);
        Assert.Null(Begin(disk).Doubt);
        var log = disk.Copy("/data/member/wal");
        disk.PutBack(old, directory, asFiles: false);
        if (directory == "/data/member")
        {
            disk.PutBack(log, "/data/member/wal", asFiles: false);
        }

        Assert.Contains("put back", Begin(disk).Doubt, StringComparison.Ordinal);
    }

    [Fact]
    public void An_unreadable_record_causes_doubt_and_not_a_failed_start()
    {
        var disk = new SimDisk(1);
        Begin(disk, isFirst: true);
        disk.Overwrite("/data/member/kvactors-run", [1, 2, 3]);
        Assert.NotNull(Begin(disk).Doubt);
    }

    [Fact]
    public void An_older_copy_that_was_written_over_the_files_is_noticed()
    {
        var disk = new SimDisk(1);
        Begin(disk, isFirst: true);
        var old = disk.Copy("/data");
        Assert.Null(Begin(disk).Doubt);
        disk.PutOver(old, "/data");
        Assert.Contains("copied", Begin(disk).Doubt, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_rewritten_record_has_another_size_so_that_rsync_replaces_it()
    {
        var disk = new SimDisk(1);
        var sizes = new List<int>();
        using (var directory = DataDirectory.Open(disk, "/data"))
        {
            using var file = IncarnationFile.Begin(disk, directory, isFirst: true, _clock, BackgroundExecutor.Threads, out var record);
            for (var save = 0; save < 3; save++)
            {
                sizes.Add(SmallFile.Read(disk, "/data/member/kvactors-run").Length);
                await file.SaveAsync(record);
            }
        }

        Assert.Distinct(sizes);
        Assert.DoesNotContain("copied", Begin(disk).Doubt ?? "", StringComparison.Ordinal);
    }

    [Fact]
    public void A_copy_of_the_logs_directory_alone_is_noticed()
    {
        var disk = new SimDisk(1);
        Begin(disk, isFirst: true);
        disk.PutBack(disk.Copy("/data/member/wal"), "/data/member/wal", asFiles: true);
        Assert.Contains("log's directory was copied", Begin(disk).Doubt, StringComparison.Ordinal);
    }

    /// <summary>Earlier releases did not record the identity of the record's file, and omit it again when they reopen the directory.</summary>
    [Fact]
    public void A_record_of_an_earlier_release_proves_no_copy_and_the_next_one_does()
    {
        var disk = new SimDisk(1);
        var record = Begin(disk, isFirst: true) with { LogFile = default };
        disk.Overwrite("/data/member/kvactors-run", record.ToJson());
        disk.PutBack(disk.Copy("/data"), "/data", asFiles: true);
        Assert.Null(Begin(disk).Doubt);
        disk.PutBack(disk.Copy("/data"), "/data", asFiles: true);
        Assert.Contains("copied", Begin(disk).Doubt, StringComparison.Ordinal);
    }
}
