using Kv.Actors.Raft;
using Kv.Actors.Snapshots;
using Kv.Persistence.Io;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Snapshots;

/// <summary>Tests which received snapshots are kept for a start.</summary>
public sealed class ReceivedSnapshotsTests
{
    [Fact]
    public void A_start_that_needs_a_missing_snapshot_names_it_and_the_remedy()
    {
        var lost = Assert.Throws<LostStateException>(() =>
            new ReceivedSnapshots(new SimDisk(1), "/snap").MembersOf(new SnapshotMeta(0x54, 2, new ConfState([1, 2, 3]))));
        Assert.Contains("/snap/0000000000000054-0000000000000002.kvsnap", lost.Message, StringComparison.Ordinal);
        Assert.Contains("member remove", lost.Message, StringComparison.Ordinal);
    }
}
