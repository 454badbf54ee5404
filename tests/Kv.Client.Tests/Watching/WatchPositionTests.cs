using Kv.Client.Watching;
using Xunit;

namespace Kv.Client.Tests.Watching;

/// <summary>Tests the revision at which a watch resumes (docs/reference/semantics/watch.md §2 to §6).</summary>
public sealed class WatchPositionTests
{
    [Fact]
    public void A_watch_from_now_on_begins_after_the_revision_at_its_creation()
    {
        var position = new WatchPosition(0);
        Assert.Equal(WatchStep.None, position.Take(Responses.Created(7)));
        Assert.Equal(8, position.Next);
    }

    [Fact]
    public void A_watch_resumes_after_the_last_event_or_progress_notification_regardless_of_the_header()
    {
        var position = new WatchPosition(5);
        position.Take(Responses.Created(40));
        Assert.Equal(WatchStep.Events, position.Take(Responses.Events(header: 40, 5, 9)));
        Assert.Equal(10, position.Next);                         // a catch-up batch: 10 to 40 are still to come
        Assert.Equal(WatchStep.None, position.Take(Responses.Progress(50)));
        Assert.Equal(51, position.Next);
    }

    [Fact]
    public void Compaction_and_refusal_are_distinguished()
    {
        Assert.Equal(WatchStep.Compacted, new WatchPosition(2).Take(Responses.Cancelled(compacted: 9, "")));
        Assert.Equal(WatchStep.Compacted, new WatchPosition(-1).Take(Responses.Cancelled(0, "etcdserver: mvcc: required revision has been compacted")));
        Assert.Equal(
            WatchStep.Refused, new WatchPosition(2).Take(Responses.Cancelled(0, "rpc error: code = PermissionDenied desc = etcdserver: permission denied")));
    }

    [Fact]
    public void A_lagging_server_and_a_different_cluster_are_detected()
    {
        var position = new WatchPosition(0);
        position.Take(Responses.Created(100));
        Assert.Equal(WatchStep.Ahead, position.Take(Responses.Created(99)));
        Assert.False(position.IsOtherCluster);
        Assert.Equal(WatchStep.None, position.Take(Responses.Created(100)));
        Assert.Equal(WatchStep.Ahead, position.Take(Responses.Created(200, cluster: 2)));
        Assert.True(position.IsOtherCluster);
        position.ReadAt(200);
        Assert.Equal((201L, false), (position.Next, position.IsOtherCluster));
    }
}
