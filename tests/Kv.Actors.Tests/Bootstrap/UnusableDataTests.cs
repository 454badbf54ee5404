using Kv.Actors.Bootstrap;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Settings;
using Kv.Persistence.Io;
using Kv.Persistence.Wal;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Bootstrap;

public sealed class UnusableDataTests
{
    private readonly SimDisk _disk = new(1);

    [Fact]
    public void A_member_that_was_forced_to_go_on_alone_keeps_to_its_data()
    {
        _disk.CreateDirectory("/data/member");
        UnusableData.Mark(_disk, "/data", "they differ");
        Assert.Equal("they differ", UnusableData.ReasonIn(_disk, "/data"));
        ForcedCluster.Done(_disk, KvSettings.Read(NodeBootstrapper.Merge(["kv.data-dir = \"/data\""])));
        Assert.Null(UnusableData.ReasonIn(_disk, "/data"));
    }

    /// <summary>The message of such a member advises to bring its data back.</summary>
    [Theory]
    [InlineData("nothing", true)]
    [InlineData("all", false)]
    [InlineData("the log", false)]
    public void What_a_member_founded_without_its_data_is_deleted_but_not_what_was_brought_back_since(string broughtBack, bool isDeleted)
    {
        using var directory = DataDirectory.Open(_disk, "/data", "/log");
        const string Segment = "/log/0000000000000001.kvwal";
        var (founded, own, header) = (new Guid(1, 0, 0, new byte[8]), new Guid(2, 0, 0, new byte[8]), new byte[SegmentHeader.Bytes]);
        new SegmentHeader(1, 1, SegmentHeader.Bytes, 0, broughtBack == "nothing" ? founded : own).Write(header);
        SmallFile.Write(_disk, Segment, header);
        IdentityFile.Write(_disk, "/data", new MemberIdentity(new NodeId(1), new ClusterId(2), [], []) { Log = broughtBack == "all" ? own : founded });
        UnusableData.MarkFounding(_disk, "/data", founded);

        Assert.Equal(isDeleted, UnusableData.DiscardFounding(_disk, directory));
        Assert.Equal((!isDeleted, !isDeleted), (_disk.FileExists(Segment), _disk.FileExists(IdentityFile.PathIn("/data"))));
        Assert.False(UnusableData.DiscardFounding(_disk, directory));
    }
}
