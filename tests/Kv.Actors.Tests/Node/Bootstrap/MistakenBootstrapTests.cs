using Kv.Actors.Bootstrap;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Persistence.Io;
using Kv.Persistence.Wal;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Bootstrap;

public sealed class MistakenBootstrapTests
{
    private readonly SimDisk _disk = new(1);

    /// <summary>The member's error message tells the operator to bring its data back.</summary>
    [Theory]
    [InlineData("nothing", true)]
    [InlineData("all", false)]
    [InlineData("the log", false)]
    public void A_mistaken_bootstrap_is_deleted_unless_the_real_data_was_brought_back(string broughtBack, bool isDeleted)
    {
        using var directory = DataDirectory.Open(_disk, "/data", "/log");
        const string Segment = "/log/0000000000000001.kvwal";
        var (mistaken, own, header) = (new Guid(1, 0, 0, new byte[8]), new Guid(2, 0, 0, new byte[8]), new byte[SegmentHeader.Bytes]);
        new SegmentHeader(1, 1, SegmentHeader.Bytes, 0, broughtBack == "nothing" ? mistaken : own).Write(header);
        SmallFile.Write(_disk, Segment, header);
        IdentityFile.Write(_disk, "/data", new MemberIdentity(new NodeId(1), new ClusterId(2), [], []) { Log = broughtBack == "all" ? own : mistaken });
        MistakenBootstrap.Mark(_disk, "/data", mistaken);

        Assert.Equal(isDeleted, MistakenBootstrap.Discard(_disk, directory));
        Assert.Equal((!isDeleted, !isDeleted), (_disk.FileExists(Segment), _disk.FileExists(IdentityFile.PathIn("/data"))));
        Assert.False(MistakenBootstrap.Discard(_disk, directory));
    }
}
