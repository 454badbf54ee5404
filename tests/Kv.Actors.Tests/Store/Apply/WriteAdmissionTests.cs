using Kv.Actors.Apply;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;

namespace Kv.Actors.Tests.Apply;

public sealed class WriteAdmissionTests
{
    private static readonly string _value = new('x', 10_000);
    private readonly StateMachine _machine = new(new NodeId(1), quotaBytes: 100_000);

    [Fact]
    public void Events_do_not_count_against_the_quota_of_the_store()
    {
        for (var i = 0; i < 30; i++)
        {
            Assert.Equal(KvError.None, _machine.Apply(Put($"akka/events/cart/{i:D16}", _value)).Error);
        }

        Assert.InRange(_machine.Store.Stats.EventBytes, 300_000, 310_000);
        Assert.Equal(KvError.None, _machine.Apply(Put("other", _value)).Error);
        Assert.False(_machine.TakeSpaceExceeded());
    }

    [Theory]
    [InlineData("akka/events/a/1", 5_000, false)]
    [InlineData("akka/events/a/1", 10_000, true)]
    [InlineData("akka/event-tags/a/1", 10_000, true)]
    [InlineData("akka/snapshots/a/1", 10_000, false)]                     // an eighth more, so that events can be deleted after it
    [InlineData("akka/snapshots/a/1", 30_000, true)]
    [InlineData("akka/writers/a", 20_000, false)]                         // otherwise no actor could recover
    [InlineData("other", 20_000, false)]
    public void Events_have_a_quota_of_their_own(string key, int bytes, bool isOver)
    {
        while (_machine.Store.Stats.EventBytes < 90_000)
        {
            _machine.Apply(Put($"akka/events/cart/{_machine.Store.CurrentRevision:D16}", _value));
        }

        var put = Put(key, new string('x', bytes));
        var txn = new InternalRaftRequest
        {
            Txn = new TxnRequest { Success = { new RequestOp { RequestTxn = new TxnRequest { Success = { new RequestOp { RequestPut = put.Put } } } } } },
        };
        Assert.Equal(isOver, WriteAdmission.IsOverEventQuota(WriteCost.Of(put), _machine.Store.Stats, 100_000));
        Assert.Equal(isOver, WriteAdmission.IsOverEventQuota(WriteCost.Of(txn), _machine.Store.Stats, 100_000));
    }

    [Fact]
    public void Deleted_events_make_room_once_they_are_compacted()
    {
        _machine.Apply(Put("akka/events/cart/0", _value));
        _machine.Apply(new InternalRaftRequest { DeleteRange = new DeleteRangeRequest { Key = Text("akka/events/"), RangeEnd = Text("akka/events0") } });
        _machine.Apply(Put("other", "1"));
        Assert.InRange(_machine.Store.Stats.EventBytes, 10_000, 11_000);
        _machine.Apply(Compact(_machine.Store.CurrentRevision));
        while (_machine.Store.CompactStep())
        {
        }

        Assert.Equal(0, _machine.Store.Stats.EventBytes);
    }
}
