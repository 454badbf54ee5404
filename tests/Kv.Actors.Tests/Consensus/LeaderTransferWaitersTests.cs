using Kv.Actors.Model;
using Kv.Actors.Raft;
using Kv.Actors.Replication;
using Xunit;

namespace Kv.Actors.Tests.Replication;

public sealed class LeaderTransferWaitersTests
{
    private readonly LeaderTransferWaiters _transfers = new();

    private Task<KvError> Wait(ulong target)
    {
        var transfer = new RaftCommand.TransferLeader(target, new TaskCompletionSource<KvError>());
        _transfers.Add(transfer);
        return transfer.Done.Task;
    }

    [Fact]
    public async Task Callers_waiting_for_the_new_leader_are_answered_and_others_keep_waiting()
    {
        var (second, third, again) = (Wait(2), Wait(3), Wait(2));
        _transfers.Found(2);
        Assert.Equal((KvError.None, KvError.None), (await second, await again));
        Assert.False(third.IsCompleted);
        Assert.Equal(1, _transfers.Count);
        _transfers.FailAll(KvError.Stopped);
        Assert.Equal(KvError.Stopped, await third);
        Assert.Equal(0, _transfers.Count);
    }

    [Fact]
    public void Only_a_leader_hands_over_and_only_to_another_voter()
    {
        var core = new RaftCore(new RaftConfig { Id = 1, PreVote = false }, new Prng(1));
        core.Restore(new SnapshotMeta(10, 1, new ConfState([1, 2], [3])), new HardState(1, 0, 10), default);
        core.Start();
        Assert.Equal(KvError.NotLeader, LeaderTransferWaiters.Verdict(core, 2));
        core.Campaign();
        core.Advance(core.TakeReady());
        core.Step(new RaftMessage.VoteReply(false, true, 0, 0) { From = 2, To = 1, Term = 2 });
        Assert.Equal(KvError.None, LeaderTransferWaiters.Verdict(core, 1));
        Assert.Equal(KvError.BadLeaderTransferee, LeaderTransferWaiters.Verdict(core, 3));       // a learner
        Assert.Equal(KvError.BadLeaderTransferee, LeaderTransferWaiters.Verdict(core, 9));       // nobody
        Assert.Null(LeaderTransferWaiters.Verdict(core, 2));
    }
}
