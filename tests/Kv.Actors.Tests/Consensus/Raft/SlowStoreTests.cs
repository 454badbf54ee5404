using Kv.Actors.Raft;
using Xunit;

namespace Kv.Actors.Tests.Raft;

/// <summary>Tests how far a node's log gets ahead of its state machine.</summary>
public sealed class SlowStoreTests
{
    private const int EntryBytes = 1000, BacklogBytes = 5 * EntryBytes, WindowBytes = 2 * EntryBytes;
    private readonly CoreCluster _nodes = new(new ConfState([1, 2, 3]), maxBacklogBytes: BacklogBytes, windowBytes: WindowBytes);

    [Fact]
    public void A_follower_receives_one_window_beyond_its_limit_and_resumes_without_a_heartbeat()
    {
        _nodes.PauseStore(2);
        for (var i = 0; i < 50; i++)
        {
            Write(member: 1);
            _nodes[1].Tick();
        }

        _nodes.Settle();
        Assert.Equal(61UL, _nodes[1].Log.Applied);
        Assert.Equal(BacklogBytes + WindowBytes, _nodes[2].Log.BacklogBytes);

        _nodes.ResumeStore(2);
        _nodes.Settle();
        Assert.Equal((61UL, 0L), (_nodes[2].Log.Applied, _nodes[2].Log.BacklogBytes));
    }

    [Fact]
    public void A_slow_store_on_the_leader_does_not_stop_the_writes_of_a_follower()
    {
        _nodes.PauseStore(1);
        for (var i = 0; i < 8; i++)
        {
            Write(member: 2);
        }

        Assert.Equal(19UL, _nodes[2].Log.Applied);
    }

    [Fact]
    public void An_entry_above_the_limit_is_committed()
    {
        _nodes[1].Propose(new byte[3 * BacklogBytes]);
        _nodes.Settle();
        Assert.Equal(12UL, _nodes[2].Log.Applied);
    }

    private void Write(ulong member)
    {
        _nodes[member].Propose(new byte[EntryBytes - Entry.OverheadBytes]);
        _nodes.Settle();
    }
}
