using Kv.Actors.Bootstrap;
using Kv.Actors.Node;
using Kv.Actors.Settings;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Bootstrap;

public sealed class UnusableDataTests
{
    private readonly SimDisk _disk = new(1);

    [Fact]
    public void A_member_that_was_forced_to_continue_alone_keeps_its_data()
    {
        _disk.CreateDirectory("/data/member");
        UnusableData.Mark(_disk, "/data", "they differ");
        Assert.Equal("they differ", UnusableData.ReasonIn(_disk, "/data"));
        ForcedCluster.Done(_disk, KvSettings.Read(NodeBootstrapper.Merge(["kv.data-dir = \"/data\""])));
        Assert.Null(UnusableData.ReasonIn(_disk, "/data"));
    }
}
