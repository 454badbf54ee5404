using Akka.Actor;
using Akka.Persistence;
using Kv.Actors.Model;
using Kv.Actors.Raft;
using Kv.Actors.Replication;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;

namespace Kv.Actors.Tests.Replication;

/// <content>The work that continues during a write.</content>
public sealed partial class RaftActorTests
{
    [Fact]
    public async Task A_leader_sends_commits_and_applies_entries_during_its_own_write()
    {
        await StartAsync(voters: 3);
        await LeadAsync();
        await CommitFirstEntryAsync();
        Receive(new RaftMessage.AppendAccepted(4) { From = 3, To = Self, Term = _status.Raft.Term });
        await _store.NextAsync<StoreCommand.Apply>();
        _journal.Hold();
        Propose(Put("first", "1"));
        await _journal.Asked.WaitAsync(Patience);
        var second = Propose(Put("second", "1"));
        var last = (await _two.NextAsync<RaftMessage.Append>(static append => append.Entries.LastIndex == 6)).Entries[^1];
        Assert.Equal(second.Bytes, last.Data.ToArray());

        Receive(new RaftMessage.AppendAccepted(6) { From = 2, To = Self, Term = _status.Raft.Term });
        await SettledAsync();
        Assert.Empty((await _store.TakeAsync()).OfType<StoreCommand.Apply>());     // one disk is no majority
        Receive(new RaftMessage.AppendAccepted(6) { From = 3, To = Self, Term = _status.Raft.Term });
        Assert.Equal(6UL, (await _store.NextAsync<StoreCommand.Apply>()).Entries.LastIndex);
    }

    [Fact]
    public async Task A_follower_applies_committed_entries_during_its_own_write_unless_a_checkpoint_is_due()
    {
        await StartAsync(voters: 3);
        await FollowTwoAsync();
        await SettledAsync();
        _journal.Hold();
        ReceiveCommitted(4);
        Assert.Equal(4UL, (await _store.NextAsync<StoreCommand.Apply>()).Entries.LastIndex);
        await _journal.Asked.WaitAsync(Patience);
        ReceiveCommitted(5);
        Assert.Equal(5UL, (await _store.NextAsync<StoreCommand.Apply>()).Entries.LastIndex);

        _raft.Tell(new RaftCommand.Checkpoint(new TaskCompletionSource()));
        ReceiveCommitted(6);
        await SettledAsync();
        Assert.Empty((await _store.TakeAsync()).OfType<StoreCommand.Apply>());

        void ReceiveCommitted(ulong index) => Receive(
            new RaftMessage.Append(index - 1, index == 4 ? 1UL : 2, new LogSlice(new Entry(2, index, EntryType.Normal, default)), index)
            {
                From = 2,
                To = Self,
                Term = 2,
            });
    }

    /// <summary>The store publishes a state before it reports it to Raft. A backup's base could otherwise have the lineage from before a restore.</summary>
    [Fact]
    public async Task A_requested_checkpoint_waits_for_the_state_that_its_caller_has_seen()
    {
        await StartAsync(voters: 3);
        await FollowTwoAsync();
        Receive(new RaftMessage.Append(3, 1, new LogSlice(new Entry(2, 4, EntryType.Normal, default)), 4) { From = 2, To = Self, Term = 2 });
        await _two.NextAsync<RaftMessage.AppendAccepted>(static accepted => accepted.Index == 4);
        _published.Publish(_published.Current with { AppliedIndex = 4 });

        var saved = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _raft.Tell(new RaftCommand.Checkpoint(saved));
        await SettledAsync();
        Assert.Null(await LoadCheckpointAsync());

        Applied(4, term: 2);
        await saved.Task.WaitAsync(Patience);
        Assert.NotNull(await LoadCheckpointAsync());

        async Task<SelectedSnapshot?> LoadCheckpointAsync()
        {
            var store = Akka.Persistence.Persistence.Instance.Apply(Sys).SnapshotStoreFor("");
            var loaded = await store.Ask<LoadSnapshotResult>(new LoadSnapshot(RaftActor.Id, SnapshotSelectionCriteria.Latest, long.MaxValue), Patience);
            return loaded.Snapshot;
        }
    }

    [Fact]
    public async Task A_read_begins_its_own_round_while_another_is_in_flight()
    {
        await StartAsync(voters: 3);
        await FollowTwoAsync();
        var first = Read();
        var one = await _two.NextAsync<RaftMessage.ReadIndex>();
        var second = Read();
        var two = await _two.NextAsync<RaftMessage.ReadIndex>();
        Receive(new RaftMessage.ReadIndexReply(2, one.Context) { From = 2, To = Self, Term = 2 });
        Receive(new RaftMessage.ReadIndexReply(3, two.Context) { From = 2, To = Self, Term = 2 });
        Assert.Equal(((2UL, KvError.None), (3UL, KvError.None)), (await AnswerOf(first), await AnswerOf(second)));
    }
}
