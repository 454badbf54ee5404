using Google.Protobuf;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Mvccpb;
using Kv.Load.Nodes;
using Xunit;

namespace Kv.Testing.Tests.Load;

public sealed class ResourceWatchTests
{
    private static readonly ByteString _value = ByteString.CopyFrom(new byte[8]);

    [Theory]
    [InlineData(6, true, null)]
    [InlineData(5, true, "revision 5 came after 5")]
    [InlineData(4, true, "revision 4 came after 5")]
    [InlineData(6, false, "revision 6 lacks its previous value")]
    public void An_event_that_is_repeated_late_or_incomplete_is_a_fault(long revision, bool hasPrevious, string? fault)
    {
        var watch = new ResourceWatch(revision: 1);
        var created = new Event { Kv = new KeyValue { ModRevision = 5, Version = 1, Value = _value } };
        var changed = new Event { Kv = new KeyValue { ModRevision = revision, Version = 2, Value = _value }, PrevKv = hasPrevious ? created.Kv : null };

        Assert.Equal(2, watch.Read(new WatchResponse { Events = { created, changed } }.ToByteArray()));
        Assert.Equal(fault, watch.Fault);
    }

    [Fact]
    public void The_keys_of_an_expired_lease_share_a_revision_and_are_not_counted()
    {
        var watch = new ResourceWatch(revision: 1);
        var previous = new KeyValue { Lease = 7, Value = _value };
        var expired = new Event { Type = Event.Types.EventType.Delete, Kv = new KeyValue { ModRevision = 5 }, PrevKv = previous };

        Assert.Equal(0, watch.Read(new WatchResponse { Events = { expired, expired } }.ToByteArray()));
        Assert.Null(watch.Fault);
    }
}
