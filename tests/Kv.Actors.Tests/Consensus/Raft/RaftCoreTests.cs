using Kv.Actors.Model;
using Kv.Actors.Raft;
using Xunit;

namespace Kv.Actors.Tests.Raft;

/// <summary>Tests of the core that the scenarios do not cover: order of durability, refusals, restarts.</summary>
public sealed class RaftCoreTests
{
    private static readonly ConfState s_three = new([1, 2, 3]);

    [Fact]
    public void A_write_that_was_overtaken_by_other_leaders_marks_nothing_stable()
    {
        var core = Follower();
        core.Step(Append(2, from: 2, prev: (1, 10), (2, 11), (2, 12)));
        var first = core.TakeReady();
        core.Step(Append(3, from: 3, prev: (1, 10), (3, 11)));
        core.Step(Append(4, from: 2, prev: (1, 10), (2, 11), (2, 12), (4, 13)));   // back as they were (A-B-A)
        core.Advance(first);
        Assert.Equal(10UL, core.Log.Stable);
        var second = core.TakeReady();
        Assert.Equal("[11..13]", Assert.IsType<RaftEvent.Appended>(Assert.Single(second.Events)).Entries.ToString());
        core.Advance(second);
        Assert.Equal(13UL, core.Log.Stable);
    }

    [Fact]
    public void Acknowledgements_and_votes_are_late_and_heartbeat_answers_early()
    {
        var core = Follower();
        core.Step(Append(2, from: 2, prev: (1, 10), (2, 11)));
        core.Step(new RaftMessage.Heartbeat(10, 0) { From = 2, To = 1, Term = 2 });
        core.Step(new RaftMessage.VoteRequest(false, 50, 50, Transfer: true, 0, 0) { From = 3, To = 1, Term = 5 });
        var ready = core.TakeReady();
        Assert.IsType<RaftMessage.HeartbeatReply>(Assert.Single(ready.Early));
        Assert.Equal([typeof(RaftMessage.AppendAccepted), typeof(RaftMessage.VoteReply)], ready.Late.Select(m => m.GetType()));
        Assert.Equal(new HardState(5, 3, 10), Assert.IsType<RaftEvent.Appended>(Assert.Single(ready.Events)).State);
    }

    /// <summary>
    /// Regression: two members whose disks lost a vote elected a second leader of term 3. The first leader's log was equally long, so it won their
    /// votes later, and the second leader's commits were lost.
    /// </summary>
    [Theory]
    [InlineData(7, true)]
    [InlineData(8, false)]
    [InlineData(0, true)]
    public void A_candidate_whose_last_entry_stems_from_another_election_of_the_same_term_gets_no_vote(ulong election, bool granted)
    {
        var core = Follower();
        core.Step(new RaftMessage.Append(10, 1, new LogSlice(new Entry(3, 11, EntryType.TermStart, TermHistory.ToData(7))), 10) { From = 2, To = 1, Term = 3 });
        core.Advance(core.TakeReady());
        core.Step(new RaftMessage.VoteRequest(false, 12, 3, Transfer: true, 10, 1) { From = 3, To = 1, Term = 4, LastElection = election });
        Assert.Equal(granted, Assert.Single(core.TakeReady().Late.OfType<RaftMessage.VoteReply>()).Granted);
    }

    /// <summary>etcd's force-new-cluster: uncommitted entries are committed, all other members are removed, and the remaining member leads at once.</summary>
    [Fact]
    public void A_node_forced_to_continue_alone_commits_its_whole_log_and_removes_all_others()
    {
        var core = new RaftCore(new RaftConfig { Id = 2 }, new Prng(1));
        core.Replay(new RaftEvent.Checkpoint(new SnapshotMeta(10, 3, s_three), new HardState(3, 1, 10), default));
        var added = new Entry(3, 12, EntryType.ConfChange, RaftWire.Encode(new ConfChange(ConfChangeType.AddLearner, 9)));
        core.Replay(new RaftEvent.Appended(new LogSlice(new Entry(3, 11, EntryType.Normal, new byte[] { 1 }), added), new HardState(4, 3, 10)));
        Assert.Equal([1UL, 3, 9], core.ForceAlone());
        core.Start();
        var ready = core.TakeReady();
        Assert.Equal("[13..15]", Assert.IsType<RaftEvent.Appended>(Assert.Single(ready.Events)).Entries.ToString());
        Assert.Equal("[11..15]", ready.Committed.ToString());
        foreach (var entry in ready.Committed.Where(static entry => entry.IsConfChange))
        {
            core.ApplyConfChange(entry);
        }

        core.Advance(ready);
        core.Applied(15);
        Assert.Equal("voters (2)", core.ConfState.ToString());
        core.Campaign();
        core.Advance(core.TakeReady());
        Assert.Equal(Role.Leader, core.Role);
    }

    [Fact]
    public void A_commit_alone_causes_no_write()
    {
        var core = Follower();
        core.Step(Append(2, from: 2, prev: (1, 10), (2, 11)));
        core.Advance(core.TakeReady());
        core.Step(new RaftMessage.Heartbeat(11, 0) { From = 2, To = 1, Term = 2 });
        var ready = core.TakeReady();
        Assert.Empty(ready.Events);
        Assert.Equal("[11..11]", ready.Committed.ToString());
    }

    /// <summary>Simulation, seed 1513: a removal is permanent, and the others must not count the member again after a power failure.</summary>
    [Fact]
    public void A_follower_applies_a_membership_change_only_with_a_durable_commit()
    {
        var core = Follower();
        var change = new Entry(2, 11, EntryType.ConfChange, RaftWire.Encode(new ConfChange(ConfChangeType.RemoveNode, 3)));
        core.Step(new RaftMessage.Append(10, 1, new LogSlice(change), 10) { From = 2, To = 1, Term = 2 });
        core.Advance(core.TakeReady());
        core.Step(new RaftMessage.Heartbeat(11, 0) { From = 2, To = 1, Term = 2 });
        var ready = core.TakeReady();
        Assert.Equal(new HardState(2, 0, 11), Assert.IsType<RaftEvent.HardStateChanged>(Assert.Single(ready.Events)).State);
        Assert.Equal("[11..11]", ready.Committed.ToString());
    }

    [Fact]
    public void A_leader_announces_a_committed_membership_change_once_its_own_commit_is_durable()
    {
        var core = Follower(new RaftConfig { Id = 1, PreVote = false });
        core.Campaign();
        core.Advance(core.TakeReady());
        core.Step(new RaftMessage.VoteReply(false, true, 0, 0) { From = 2, To = 1, Term = 2 });
        core.ProposeConfChange(new ConfChange(ConfChangeType.RemoveNode, 3));
        core.Advance(core.TakeReady());
        core.Propose(new byte[] { 1 });
        core.Advance(core.TakeReady());
        core.Step(new RaftMessage.AppendAccepted(10) { From = 2, To = 1, Term = 2 });
        core.Step(new RaftMessage.AppendAccepted(13) { From = 2, To = 1, Term = 2 });
        Assert.Equal(13UL, core.Log.Committed);
        core.Tick();                                       // a heartbeat does not tell either
        var ready = core.TakeReady();
        Assert.Equal(new HardState(2, 1, 13), Assert.IsType<RaftEvent.HardStateChanged>(Assert.Single(ready.Events)).State);
        Assert.Equal("[11..13]", ready.Committed.ToString());
        Assert.NotEmpty(ready.Early);
        Assert.Equal(11UL, Told(ready.Early).Max());
        Assert.Equal(new ulong[] { 2, 3 }, ready.Late.Select(static m => m.To).Order());     // the removed member too: it gets no later message
        Assert.All(Told(ready.Late), static commit => Assert.Equal(13UL, commit));
        core.Propose(new byte[] { 2 });
        core.Step(new RaftMessage.AppendAccepted(14) { From = 2, To = 1, Term = 2 });      // while the write is under way
        core.Step(new RaftMessage.AppendAccepted(14) { From = 3, To = 1, Term = 2 });
        Assert.Equal(14UL, core.Log.Committed);
        core.Tick();
        Assert.Equal(11UL, Told(core.TakeEarly()).Max());
        core.Advance(ready);
        Assert.Equal(14UL, Told(core.TakeReady().Early).Max());
    }

    [Fact]
    public void A_snapshot_and_later_entries_are_two_events_and_the_first_alone_is_valid()
    {
        var core = Follower();
        core.Step(new RaftMessage.InstallSnapshot(new SnapshotMeta(20, 3, s_three)) { From = 2, To = 1, Term = 3 });
        core.Step(new RaftMessage.Append(20, 3, new LogSlice(new Entry(3, 21, EntryType.Normal, default)), 21) { From = 2, To = 1, Term = 3 });
        var ready = core.TakeReady();
        Assert.Equal(2, ready.Events.Count);
        Assert.Equal(20UL, ready.Snapshot!.Index);
        Assert.Empty(ready.Committed);                 // only after the snapshot is in place
        var again = New();
        again.Replay(ready.Events[0]);
        again.Start();
        Assert.Equal(20UL, again.Log.Committed);
        core.Advance(ready);
        Assert.Equal("[21..21]", core.TakeReady().Committed.ToString());
    }

    /// <summary>Regression: two hundred concurrent puts of 1.4 MB each made one event that was too large for the journal, and the member stopped.</summary>
    [Fact]
    public void A_large_batch_is_split_into_events_that_each_leave_a_valid_log()
    {
        var core = Follower(new RaftConfig { Id = 1, MaxEventBytes = 2 * Entry.OverheadBytes });
        core.Step(Append(2, from: 2, prev: (1, 10), (2, 11), (2, 12), (2, 13), (2, 14), (2, 15)) with { Commit = 14 });
        var ready = core.TakeReady();
        Assert.Equal(["[11..12]", "[13..14]", "[15..15]"], ready.Events.Select(static recorded => ((RaftEvent.Appended)recorded).Entries.ToString()));
        for (var written = 1; written <= 3; written++)
        {
            var again = New();
            again.Restore(new SnapshotMeta(10, 1, s_three), new HardState(1, 0, 10), default);
            ready.Events.Take(written).ToList().ForEach(again.Replay);
            again.Start();
            Assert.Equal((2UL, Math.Min(14UL, 10 + (2 * (ulong)written))), (again.Term, again.Log.Committed));
        }

        core.Advance(ready);
        Assert.Equal(15UL, core.Log.Stable);
    }

    [Fact]
    public void A_snapshot_for_other_members_or_without_new_entries_is_ignored()
    {
        var core = Follower();
        core.Step(new RaftMessage.InstallSnapshot(new SnapshotMeta(20, 3, new ConfState([2, 3]))) { From = 2, To = 1, Term = 3 });
        core.Step(new RaftMessage.InstallSnapshot(new SnapshotMeta(9, 1, s_three)) { From = 2, To = 1, Term = 3 });
        Assert.Null(core.Log.PendingSnapshot);
        Assert.All(core.TakeReady().Late, m => Assert.Equal(10UL, Assert.IsType<RaftMessage.AppendAccepted>(m).Index));
    }

    [Fact]
    public void A_snapshot_whose_last_entry_is_here_only_moves_the_commit()
    {
        var core = Follower();
        core.Step(Append(2, from: 2, prev: (1, 10), (2, 11), (2, 12)));
        core.Step(new RaftMessage.InstallSnapshot(new SnapshotMeta(12, 2, s_three)) { From = 2, To = 1, Term = 2 });
        Assert.Null(core.Log.PendingSnapshot);
        Assert.Equal((12UL, 11UL), (core.Log.Committed, core.Log.FirstIndex));
    }

    [Fact]
    public void Messages_for_others_without_a_sender_or_without_a_term_are_refused()
    {
        var core = Follower();
        core.Step(new RaftMessage.Heartbeat(10, 0) { From = 2, To = 3, Term = 9 });
        core.Step(new RaftMessage.Heartbeat(10, 0) { From = 1, To = 1, Term = 9 });
        core.Step(new RaftMessage.Heartbeat(10, 0) { From = 0, To = 1, Term = 9 });
        core.Step(new RaftMessage.Heartbeat(10, 0) { From = 2, To = 1, Term = 0 });
        core.Step(new RaftMessage.TimeoutNow { From = 2, To = 1, Term = 0 });
        Assert.Equal((1UL, 0UL, Role.Follower, false), (core.Term, core.Leader, core.Role, core.HasReady));
    }

    [Fact]
    public void Only_one_batch_is_outstanding_and_only_it_can_be_acknowledged()
    {
        var core = Follower();
        core.Step(Append(2, from: 2, prev: (1, 10), (2, 11)));
        var ready = core.TakeReady();
        Assert.Throws<RaftBugException>(() => core.TakeReady());
        core.Advance(ready);
        Assert.Throws<RaftBugException>(() => core.Advance(ready));
    }

    [Fact]
    public void A_commit_beyond_the_log_stops_the_start()
    {
        var core = New();
        core.Replay(new RaftEvent.HardStateChanged(new HardState(3, 0, 5)));
        Assert.Throws<RaftBugException>(() => core.Start());
    }

    [Fact]
    public void A_gap_in_the_journal_stops_the_replay()
    {
        var core = New();
        var gap = new RaftEvent.Appended(new LogSlice(new Entry(1, 5, EntryType.Normal, default)), new HardState(1, 0, 0));
        Assert.Throws<RaftBugException>(() => core.Replay(gap));
    }

    [Fact]
    public void An_appended_event_that_overlaps_replaces_the_suffix()
    {
        var core = New();
        core.Replay(new RaftEvent.Appended(Slice(1, 1, 1, 1), new HardState(1, 0, 0)));
        core.Replay(new RaftEvent.Appended(Slice(2, 2), new HardState(2, 3, 1)));
        core.Start();
        Assert.Equal((2UL, 2UL, 2UL, 3UL, 1UL), (core.Log.LastIndex, core.Log.LastTerm, core.Term, core.Vote, core.Log.Committed));
        Assert.Equal(2UL, core.Log.Stable);
    }

    [Fact]
    public void A_checkpoint_stands_for_everything_before_it()
    {
        var core = Follower();
        core.Step(Append(2, from: 2, prev: (1, 10), (2, 11), (2, 12)));
        core.Step(new RaftMessage.Heartbeat(11, 0) { From = 2, To = 1, Term = 2 });
        core.Advance(core.TakeReady());
        core.Applied(11);
        var checkpoint = core.Checkpoint(new SnapshotMeta(11, 2, s_three));
        var again = New();
        again.Restore(checkpoint.Meta, checkpoint.State, checkpoint.Entries);
        again.Start();
        Assert.Equal((2UL, 12UL, 12UL, 11UL, 11UL), (again.Term, again.Log.FirstIndex, again.Log.LastIndex, again.Log.Committed, again.Log.Applied));
        Assert.Equal(s_three, again.ConfState);
    }

    /// <summary>Regression: the member failed at every start because the commit index was beyond the log.</summary>
    [Fact]
    public void A_checkpoint_never_runs_ahead_of_the_journal_so_that_a_crash_between_later_events_leaves_a_valid_log()
    {
        var core = Follower(new RaftConfig { Id = 1, MaxEventBytes = 2 * Entry.OverheadBytes });
        core.Step(Append(2, from: 2, prev: (1, 10), (2, 11)) with { Commit = 11 });
        var ready = core.TakeReady();
        core.Step(Append(2, from: 2, prev: (2, 11), (2, 12), (2, 13), (2, 14), (2, 15)) with { Commit = 15 });
        core.Advance(ready);
        core.Applied(11);
        var checkpoint = core.Checkpoint(new SnapshotMeta(11, 2, s_three));
        var events = core.TakeReady().Events;
        for (var written = 0; written <= events.Count; written++)
        {
            var again = New();
            again.Replay(checkpoint);
            events.Take(written).ToList().ForEach(again.Replay);
            again.Start();
            Assert.Equal(11 + (2 * (ulong)written), again.Log.LastIndex);
        }
    }

    [Fact]
    public void A_vote_survives_an_older_event_of_the_same_term()
    {
        var core = New();
        core.Replay(new RaftEvent.Checkpoint(new SnapshotMeta(10, 1, s_three), new HardState(4, 2, 10), default));
        core.Replay(new RaftEvent.HardStateChanged(new HardState(4, 0, 10)));
        core.Start();
        Assert.Equal(2UL, core.Vote);
    }

    [Fact]
    public void A_restart_may_be_given_the_applied_index()
    {
        var core = New();
        core.Replay(new RaftEvent.Checkpoint(new SnapshotMeta(10, 1, s_three), new HardState(1, 0, 12), Slice(11, 1, 1, 1)));
        core.Start(applied: 11, conf: new ConfState([1, 2]));
        Assert.Equal("[12..12]", core.TakeReady().Committed.ToString());
        Assert.Equal(new ConfState([1, 2]), core.ConfState);
        Assert.Equal(new ConfState([1, 2]), core.ApplyConfChange(11, new ConfChange(ConfChangeType.RemoveNode, 2).AsV2()));
    }

    [Fact]
    public void A_second_leader_in_one_term_is_ignored_and_stops_no_member()
    {
        var core = Follower();
        core.Campaign();
        core.Advance(core.TakeReady());
        core.Step(new RaftMessage.VoteReply(true, true, 0, 0) { From = 2, To = 1, Term = 2 });
        core.Advance(core.TakeReady());
        core.Step(new RaftMessage.VoteReply(false, true, 0, 0) { From = 2, To = 1, Term = 2 });
        Assert.Equal(Role.Leader, core.Role);
        core.Step(new RaftMessage.Heartbeat(10, 0) { From = 3, To = 1, Term = 2 });
        Assert.Equal(Role.Leader, core.Role);
        Assert.Equal(new PeerContradiction(3, "two leaders in term 2: 1 and 3"), Assert.Single(core.TakeContradictions()));
        Assert.Empty(core.TakeContradictions());
    }

    /// <summary>Raft paper figure 8: an entry of an earlier term may sit on a majority and still be overwritten.</summary>
    [Fact]
    public void An_entry_of_an_earlier_term_commits_only_with_one_of_this_term()
    {
        var core = Follower(new RaftConfig { Id = 1, PreVote = false });
        core.Step(Append(2, from: 2, prev: (1, 10), (2, 11)));
        core.Advance(core.TakeReady());
        core.Campaign();
        core.Campaign();
        core.Advance(core.TakeReady());
        core.Step(new RaftMessage.VoteReply(false, true, 0, 0) { From = 3, To = 1, Term = core.Term });
        core.Advance(core.TakeReady());
        Assert.Equal((Role.Leader, 12UL), (core.Role, core.Log.Stable));
        core.Step(new RaftMessage.AppendAccepted(11) { From = 3, To = 1, Term = core.Term });
        Assert.Equal(10UL, core.Log.Committed);
        core.Step(new RaftMessage.AppendAccepted(12) { From = 3, To = 1, Term = core.Term });
        Assert.Equal(12UL, core.Log.Committed);
    }

    [Fact]
    public void A_candidate_does_not_count_its_own_vote_before_it_is_durable()
    {
        var core = Follower(new RaftConfig { Id = 1, PreVote = false });
        core.Campaign();
        core.Step(new RaftMessage.VoteReply(false, true, 0, 0) { From = 2, To = 1, Term = 2 });
        Assert.Equal(Role.Candidate, core.Role);       // two of three, but one of them is not on disk
        core.Advance(core.TakeReady());
        Assert.Equal(Role.Leader, core.Role);
    }

    [Fact]
    public void Election_timeouts_are_drawn_from_one_to_two_times_the_setting()
    {
        var drawn = new HashSet<int>();
        var core = Follower();
        for (var term = 2UL; term < 200; term++)
        {
            core.Step(new RaftMessage.Heartbeat(0, 0) { From = 2, To = 1, Term = term });
            drawn.Add(core.ElectionTimeoutTicks);
        }

        Assert.Equal(Enumerable.Range(10, 10), drawn.Order());
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(3, 3)]
    public void When_the_leader_process_has_ended_its_followers_campaign_soon_and_in_turn(ulong self, int ticks)
    {
        var core = Follower(new RaftConfig { Id = self });
        core.Step(new RaftMessage.Heartbeat(0, 0) { From = 2, To = self, Term = 2 });
        core.ReportEnded(self == 1 ? 3UL : 1);                 // another follower: nothing changes
        Assert.Equal(2UL, core.Leader);
        core.ReportEnded(2);
        Assert.Equal(RaftConfig.None, core.Leader);
        for (; ticks > 0; ticks--)
        {
            Assert.Equal(Role.Follower, core.Role);
            core.Tick();
        }

        Assert.Equal(Role.PreCandidate, core.Role);
        core.Step(new RaftMessage.Heartbeat(0, 0) { From = 2, To = self, Term = 2 });      // only the connection had ended
        Assert.Equal((Role.Follower, 2UL, 2UL), (core.Role, core.Leader, core.Term));
        Assert.InRange(core.ElectionTimeoutTicks, 10, 19);
    }

    [Fact]
    public void A_configuration_out_of_bounds_is_refused_with_its_numbers()
    {
        RaftConfig[] wrong =
        [
            new() { Id = 0 },
            new() { Id = ulong.MaxValue },
            new() { Id = 1, HeartbeatTicks = 0 },
            new() { Id = 1, ElectionTicks = 1 },
            new() { Id = 1, MaxMessageBytes = 0 },
            new() { Id = 1, MaxInflightMessages = 0 },
            new() { Id = 1, MaxInflightBytes = 5 },
        ];
        Assert.All(wrong, c => Assert.Throws<ArgumentException>(() => new RaftCore(c, new Prng(1))));
        Assert.Contains("ElectionTicks is 1", Assert.Throws<ArgumentException>(() => wrong[3].Validate()).Message, StringComparison.Ordinal);
    }

    private static IEnumerable<ulong> Told(IEnumerable<RaftMessage> messages) => messages.Select(static m => m switch
    {
        RaftMessage.Append append => append.Commit,
        RaftMessage.Heartbeat heartbeat => heartbeat.Commit,
        _ => 0UL,
    });

    private static RaftCore New(RaftConfig? config = null) => new(config ?? new RaftConfig { Id = 1 }, new Prng(1));

    private static RaftCore Follower(RaftConfig? config = null)
    {
        var core = New(config);
        core.Restore(new SnapshotMeta(10, 1, s_three), new HardState(1, 0, 10), default);
        core.Start();
        return core;
    }

    private static RaftMessage.Append Append(ulong term, ulong from, (ulong Term, ulong Index) prev, params (ulong Term, ulong Index)[] entries) =>
        new(prev.Index, prev.Term, new LogSlice([.. entries.Select(e => new Entry(e.Term, e.Index, EntryType.Normal, default))]), 10)
        {
            From = from,
            To = 1,
            Term = term,
        };

    private static LogSlice Slice(ulong first, params ulong[] terms) =>
        new([.. terms.Select((term, i) => new Entry(term, first + (ulong)i, EntryType.Normal, default))]);
}
