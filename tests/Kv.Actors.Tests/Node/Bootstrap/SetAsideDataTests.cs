using Kv.Actors.Bootstrap;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Persistence.Io;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Bootstrap;

public sealed class SetAsideDataTests
{
    private const string Log = "/data/member/wal/0000000000000001.kvwal", Checkpoint = "/data/member/snap/1.db";
    private readonly SimDisk _disk = new(1);

    [Fact]
    public void Data_is_renamed_and_unrelated_files_stay()
    {
        using var directory = DataDirectory.Open(_disk, "/data", "/log");
        string[] own = [Checkpoint, "/log/0000000000000001.kvwal", "/log/kvactors-run", "/data/member/kvactors-run"];
        string[] others = ["/log/notes.txt", "/data/member/snap/db.etcd-taken-over", $"/data/member/{ForcedCluster.FileName}"];
        foreach (var path in own.Concat(others))
        {
            SmallFile.Write(_disk, path, [1]);
        }

        IdentityFile.Write(_disk, "/data", Identity(7));
        Assert.Equal(1, SetAsideData.SetAside(_disk, directory));
        Assert.All(own, path => Assert.Equal((false, true), (_disk.FileExists(path), _disk.FileExists($"{path}.set-aside"))));
        Assert.All(others, path => Assert.True(_disk.FileExists(path)));
        Assert.Equal(Identity(7), IdentityFile.Read(_disk, "/data"));              // a crash now must not look like a first start
    }

    [Fact]
    public void A_repair_deletes_only_sets_of_the_lineage_that_runs()
    {
        using var directory = DataDirectory.Open(_disk, "/data");
        foreach (var lineage in (byte[])[0, 7, 8, 7])
        {
            Fill(lineage);
            SetAsideData.SetAside(_disk, directory);
        }

        SetAsideData.DeleteReplicated(_disk, directory, Lineage.None);
        Assert.Equal([1, 2, 3, 4], SetAsideData.Sets(_disk, directory));
        SetAsideData.DeleteReplicated(_disk, directory, Identity(7).Lineage);
        Assert.Equal([1, 3], SetAsideData.Sets(_disk, directory));
        Assert.Equal([8], SmallFile.Read(_disk, $"{Log}.set-aside-3"));
    }

    [Fact]
    public void Putting_a_set_back_exchanges_it_with_the_data_in_use()
    {
        using var directory = DataDirectory.Open(_disk, "/data");
        Fill(7);
        SetAsideData.SetAside(_disk, directory);
        Fill(8);
        Assert.Equal(2, SetAsideData.PutBack(_disk, directory, 1));
        AssertHolds(7);
        Assert.Equal(3, SetAsideData.PutBack(_disk, directory, 2));
        AssertHolds(8);
        Assert.Equal([3], SetAsideData.Sets(_disk, directory));
    }

    [Fact]
    public void A_set_that_a_crash_left_half_put_back_is_completed()
    {
        using var directory = DataDirectory.Open(_disk, "/data");
        Fill(7);
        SetAsideData.SetAside(_disk, directory);
        Fill(8);
        SetAsideData.SetAside(_disk, directory);
        SmallFile.Write(_disk, "/data/member/kvactors-putting-back", "1"u8.ToArray());
        _disk.Rename($"{Log}.set-aside", Log);

        Assert.Equal(1, SetAsideData.Unfinished(_disk, directory));
        SetAsideData.PutBack(_disk, directory, 1);
        AssertHolds(7);
        Assert.Null(SetAsideData.Unfinished(_disk, directory));
        Assert.Equal([2], SetAsideData.Sets(_disk, directory));
    }

    [Fact]
    public void Data_stays_as_it_is_where_there_is_no_room_for_a_copy_beside_it()
    {
        using var directory = DataDirectory.Open(_disk, "/data");
        SmallFile.Write(_disk, Checkpoint, new byte[100_000]);
        var before = _disk.Files().ToList();
        _disk.CapacityBytes = _disk.Space("/data").TotalBytes - _disk.Space("/data").FreeBytes + 60_000;
        var refused = Assert.Throws<IOException>(() => SetAsideData.RequireRoom(_disk, directory, Lineage.None));
        Assert.Contains("40000 more bytes have to be free", refused.Message, StringComparison.Ordinal);
        Assert.Equal(before, _disk.Files());
        _disk.CapacityBytes += 40_000;
        SetAsideData.RequireRoom(_disk, directory, Lineage.None);
    }

    private static MemberIdentity Identity(byte lineage) => new(new NodeId(1), new ClusterId(2), [], []) { Lineage = Lineage.None with { Id = lineage } };

    private void Fill(byte lineage)
    {
        SmallFile.Write(_disk, Log, [lineage]);
        SmallFile.Write(_disk, Checkpoint, [lineage]);
        IdentityFile.Write(_disk, "/data", Identity(lineage));
    }

    private void AssertHolds(byte lineage)
    {
        Assert.Equal([lineage, lineage], [.. SmallFile.Read(_disk, Log), .. SmallFile.Read(_disk, Checkpoint)]);
        Assert.Equal(Identity(lineage), IdentityFile.Read(_disk, "/data"));
    }
}
