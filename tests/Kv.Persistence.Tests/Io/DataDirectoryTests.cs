using Kv.Persistence.Checkpoint;
using Kv.Persistence.Io;
using Kv.Testing;

namespace Kv.Persistence.Tests.Io;

public sealed class DataDirectoryTests
{
    [Fact]
    public void A_new_directory_is_created_and_reopened()
    {
        var disk = new SimDisk(1);
        using (var made = DataDirectory.Open(disk, "/data"))
        {
            Assert.True(made.IsNew);
        }

        using var opened = DataDirectory.Open(disk, "/data/");
        Assert.False(opened.IsNew);
        Assert.Equal(("/data/member/wal", "/data/member/snap"), (opened.WalPath, opened.SnapPath));
    }

    [Fact]
    public void Power_loss_at_every_step_of_raising_the_format_keeps_the_creation_time_by_which_a_copy_is_detected()
    {
        var formats = new HashSet<string>();
        for (var seed = 0; seed < 100; seed++)
        {
            var disk = new SimDisk(seed);
            var madeAt = MadeAt(disk);
            for (var attempt = 0; attempt < 2; attempt++)
            {
                disk.CrashAfter = disk.Operations + ((seed + (attempt * seed / 15)) % 15);
                Assert.True(Record.Exception(() => DataDirectory.RaiseFormat(disk, "/data/member")) is null or SimCrashException);
                disk.Crash();
                Assert.True(MadeAt(disk) == madeAt, $"seed {seed}");
                formats.Add(Format(disk));
            }

            DataDirectory.RaiseFormat(disk, "/data/member");
            disk.Crash(keepNothing: true);
            Assert.Equal(("kvactors-data 2\n", madeAt), (Format(disk), MadeAt(disk)));
            Assert.Equal(["/data/member/kvactors-created", "/data/member/kvactors-format"], disk.Files());

            SmallFile.Write(disk, "/data/member/kvactors-format", "kvactors-data 2\n"u8.ToArray());     // as a copy creates it
            Assert.NotEqual(madeAt, MadeAt(disk));
        }

        Assert.Equal(["kvactors-data 1\n", "kvactors-data 2\n"], formats.Order(StringComparer.Ordinal));

        static string Format(SimDisk disk) => System.Text.Encoding.ASCII.GetString(disk.ReadAll("/data/member/kvactors-format"));

        static long MadeAt(SimDisk disk)
        {
            using var directory = DataDirectory.Open(disk, "/data");
            return directory.MadeAt;
        }
    }

    [Fact]
    public void Etcds_directory_another_format_and_a_lost_format_file_are_refused()
    {
        var etcd = new SimDisk(1);
        etcd.CreateDirectory("/data/member/snap");
        etcd.Overwrite("/data/member/snap/db", [1]);
        Assert.Contains(
            "it was created by etcd", Assert.Throws<ForeignDirectoryException>(() => DataDirectory.Open(etcd, "/data")).Message, StringComparison.Ordinal);

        var newer = new SimDisk(1);
        DataDirectory.Open(newer, "/data").Dispose();
        newer.Overwrite("/data/member/kvactors-format", "kvactors-data 3\n"u8.ToArray());
        Assert.Contains(
            "its format is 3", Assert.Throws<ForeignDirectoryException>(() => DataDirectory.Open(newer, "/data")).Message, StringComparison.Ordinal);

        var lost = new SimDisk(1);
        DataDirectory.Open(lost, "/data").Dispose();
        lost.Overwrite("/data/member/wal/0000000000000001.kvwal", [1]);
        lost.Delete("/data/member/kvactors-format");
        Assert.Contains("is missing", Assert.Throws<LostStateException>(() => DataDirectory.Open(lost, "/data")).Message, StringComparison.Ordinal);
    }

    /// <summary>Found by simulation seed 23: etcd's Raft snapshots had the same names as ours, so a start mistook ours for etcd's leftovers.</summary>
    [Fact]
    public void A_snapshot_from_a_leader_stays_where_it_is_at_the_next_start()
    {
        var disk = new SimDisk(seed: 1);
        string path;
        using (var directory = DataDirectory.Open(disk, "/data"))
        {
            path = $"{directory.SnapPath}/{SnapshotFile.NameOf(66, 3)}";
            disk.Overwrite(path, [7]);
        }

        DataDirectory.Open(disk, "/data").Dispose();
        Assert.Equal([7], disk.ReadAll(path));
    }

    [Fact]
    public void A_claimed_etcd_directory_opens_with_its_files_set_aside_after_a_crash_at_any_point()
    {
        for (var crash = 1L; ; crash++)
        {
            var disk = new SimDisk(seed: (int)crash);
            disk.CreateDirectory("/data/member/snap");
            disk.CreateDirectory("/data/member/wal");
            string[] files = ["snap/db", "snap/0000000000000001-0000000000000001.snap", "wal/0000000000000000-0000000000000000.wal"];
            foreach (var file in files)
            {
                disk.Overwrite($"/data/member/{file}", [7]);
            }

            Assert.True(DataDirectory.IsEtcds(disk, "/data"));
            disk.CrashAfter = disk.Operations + crash;
            var crashed = false;
            try
            {
                DataDirectory.Claim(disk, "/data");
                DataDirectory.Open(disk, "/data").Dispose();
            }
            catch (SimCrashException)
            {
                crashed = true;
            }

            disk.Crash();
            if (DataDirectory.IsEtcds(disk, "/data"))
            {
                foreach (var file in files)
                {
                    Assert.Equal([7], disk.ReadAll($"/data/member/{file}"));     // as if nothing had happened
                }

                DataDirectory.Claim(disk, "/data");
            }

            DataDirectory.Open(disk, "/data").Dispose();
            foreach (var file in files)
            {
                Assert.Equal([7], disk.ReadAll($"/data/member/{file}.etcd-taken-over"));
                Assert.False(disk.FileExists($"/data/member/{file}"));
            }

            if (!crashed)
            {
                return;
            }
        }
    }

    [Fact]
    public void A_log_in_a_separate_directory_is_set_aside_there()
    {
        var disk = new SimDisk(1);
        disk.CreateDirectory("/data/member/snap");
        disk.CreateDirectory("/log");
        disk.Overwrite("/data/member/snap/db", [7]);
        disk.Overwrite("/log/0000000000000000-0000000000000000.wal", [8]);
        DataDirectory.Claim(disk, "/data");
        DataDirectory.Open(disk, "/data", "/log").Dispose();
        Assert.Equal([8], disk.ReadAll("/log/0000000000000000-0000000000000000.wal.etcd-taken-over"));
        Assert.Equal([7], disk.ReadAll("/data/member/snap/db.etcd-taken-over"));
    }

    [Fact]
    public void On_the_real_disk_a_second_holder_is_refused_and_modes_are_private()
    {
        var path = Path.Combine(Path.GetTempPath(), $"kv-data-{Guid.NewGuid():n}");
        try
        {
            using (DataDirectory.Open(PhysicalDisk.Instance, path))
            {
                Assert.Contains(
                    "another process", Assert.Throws<DiskLockedException>(() => DataDirectory.Open(PhysicalDisk.Instance, path)).Message,
                    StringComparison.Ordinal);
                if (!OperatingSystem.IsWindows())
                {
                    Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute, File.GetUnixFileMode(path + "/member/wal"));
                    Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(path + "/member/kvactors-format"));
                }
            }

            DataDirectory.Open(PhysicalDisk.Instance, path).Dispose();
        }
        finally
        {
            Directory.Delete(path, recursive: true);
        }
    }
}
