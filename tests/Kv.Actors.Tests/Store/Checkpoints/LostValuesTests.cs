using Kv.Actors.Model;
using Kv.Actors.Snapshots;
using Kv.Actors.Tests.Apply;
using Xunit;

namespace Kv.Actors.Tests.Snapshots;

public sealed class LostValuesTests
{
    /// <summary>The Raft actor learns of a state after the readers do. A start from the older state would replay a write that may need the value.</summary>
    [Fact]
    public void A_checkpoint_from_before_the_superseding_write_is_followed_by_another()
    {
        var member = new SegmentMember(memoryBytes: 0);
        member.Apply(TestRequests.Put("k", "superseded".PadRight(400, 'v')));
        member.Save();
        member.Start();
        var older = member.Root;
        var version = older.Kv.Get("k"u8)!;
        member.Apply(TestRequests.Put("k", "new"));
        member.State.PublishedState.Publish(member.Root);
        member.Segments.Lost = new LostValues(member.State.PublishedState, new NodeId(1), leadsIn: static _ => true, report: static _ => { });
        var segment = Assert.Single(member.Files(".kvseg"));
        var bytes = member.Disk.ReadAll(segment);
        bytes[bytes.AsSpan().IndexOf("superseded"u8)] ^= 1;
        member.Disk.Overwrite(segment, bytes);
        Assert.Throws<LostValueException>(() => version.ReadValue());

        member.Save(older);
        Assert.Equal(TimeSpan.Zero, member.Checkpoints.WantedAfter(member.Root));

        member.Save();
        Assert.NotEqual(TimeSpan.Zero, member.Checkpoints.WantedAfter(member.Root));
    }
}
