using Kv.Actors.Model;
using Kv.Actors.Raft;
using Xunit;

namespace Kv.Actors.Tests.Raft;

/// <summary>Tests members whose disks may have been rolled back: when they vote again, and whose messages are dropped.</summary>
public sealed partial class RollbackDetectorTests
{
    private const int Grace = 20;
    private static readonly ConfState _three = new([1, 2, 3]);

    // Entries 1 to 10 of term 2, then 11 to last of term 3; a term is won by member 1 unless said otherwise.
    private static Node Member(
        ulong id, ulong last = 20, ulong commit = 20, ulong election = 3, ulong term = 3, IncarnationRecord? evidence = null, ConfState? conf = null) =>
        new(id, last, commit, election, term, evidence ?? IncarnationRecord.First(new Incarnation(id * 100)), conf ?? _three);

    [Fact]
    public void Two_members_talk_once_each_knows_the_run_of_the_other()
    {
        var (a, b) = (Member(1), Member(2));
        Assert.False(a.Peers.MaySendTo(2));
        Assert.False(b.Peers.Admits(new RaftMessage.Heartbeat(0, 0) { From = 1, To = 2, Term = 3, Incarnation = 100 }));
        Assert.Equal(4, ShakeHands(a, b));
        Assert.True(a.Peers.MaySendTo(2) && b.Peers.MaySendTo(1));
        Assert.True(b.Peers.Admits(new RaftMessage.Heartbeat(0, 0) { From = 1, To = 2, Term = 3, Incarnation = 100 }));
        Assert.Empty(a.Due(2));
        Assert.Empty(b.Due(1));
    }

    [Fact]
    public void A_lost_handshake_is_repeated_until_both_know()
    {
        var (a, b) = (Member(1), Member(2));
        a.Due(2);                                              // lost
        b.Take(Assert.Single(a.Due(2)));                       // the answer is lost
        Assert.Equal(3, ShakeHands(b, a));
        Assert.True(a.Peers.MaySendTo(2) && b.Peers.MaySendTo(1));
    }

    [Fact]
    public void A_first_handshake_that_arrives_last_changes_nothing()
    {
        var (a, b) = (Member(1), Member(2));
        var overtaken = Assert.Single(a.Due(2));
        ShakeHands(a, b);

        b.Take(overtaken);

        Assert.True(b.Peers.Admits(new RaftMessage.Heartbeat(0, 0) { From = 1, To = 2, Term = 3, Incarnation = 100 }));
    }

    [Fact]
    public void Messages_from_an_earlier_run_are_ignored()
    {
        var (a, b) = (Member(1), Member(2));
        ShakeHands(a, b);
        var again = Member(1, evidence: Incarnations(100, 101));
        ShakeHands(again, b);
        Assert.False(b.Peers.Admits(new RaftMessage.AppendAccepted(20) { From = 1, To = 2, Term = 3, Incarnation = 100 }));
        Assert.True(b.Peers.Admits(new RaftMessage.AppendAccepted(20) { From = 1, To = 2, Term = 3, Incarnation = 101 }));
        Assert.False(again.Peers.IsInDoubt);
    }

    /// <summary>A leader relies on what the previous incarnation had on disk. Regression: a late heartbeat made the member exclude its leader.</summary>
    [Fact]
    public void Messages_to_an_earlier_run_are_ignored()
    {
        var (a, again) = (Member(1), Member(2, last: 12, commit: 12, evidence: Incarnations(200, 201)));
        ShakeHands(again, a);
        Assert.Equal(201UL, a.Peers.IncarnationOf(2));
        Assert.False(again.Peers.Admits(new RaftMessage.Heartbeat(20, 0) { From = 1, To = 2, Term = 3, Incarnation = 100, ToIncarnation = 200 }));
        Assert.True(again.Peers.Admits(new RaftMessage.Heartbeat(12, 0) { From = 1, To = 2, Term = 3, Incarnation = 100, ToIncarnation = 201 }));
    }

    [Fact]
    public void Members_with_conflicting_committed_entries_exclude_each_other_and_those_that_agree_continue()
    {
        var (a, b, c) = (Member(1, election: 9), Member(2), Member(3));
        ShakeHands(a, b);
        ShakeHands(a, c);
        ShakeHands(b, c);
        Assert.Equal((true, true, false), (a.Peers.IsLeftOut(2), a.Peers.IsLeftOut(3), b.Peers.IsLeftOut(3)));
        Assert.Equal((true, true, false), (b.Peers.IsLeftOut(1), c.Peers.IsLeftOut(1), c.Peers.IsLeftOut(2)));
        Assert.Equal((true, false, false), (a.Peers.IsLeftOutByMajority(a.Core), b.Peers.IsLeftOutByMajority(b.Core), c.Peers.IsLeftOutByMajority(c.Core)));
        Assert.False(a.Peers.MaySendTo(2) || b.Peers.MaySendTo(1));
    }

    [Fact]
    public void Entries_that_are_not_committed_on_both_may_differ()
    {
        var (a, b) = (Member(1, election: 9, commit: 10), Member(2));
        ShakeHands(a, b);
        Assert.False(a.Peers.IsLeftOut(2) || b.Peers.IsLeftOut(1));
    }

    [Fact]
    public void A_directory_that_does_not_know_its_last_run_is_an_old_copy()
    {
        var (b, c) = (Member(2), Member(3));
        ShakeHands(Member(1, evidence: Incarnations(100, 101)), b);
        var old = Member(1, last: 12, commit: 12, evidence: Incarnations(100, 102));
        ShakeHands(old, b);
        Assert.True(old.Peers.IsInDoubt);
        Assert.False(old.Resumes(out _));                      // the third might know more
        ShakeHands(old, c);
        Assert.True(old.Resumes(out var isLossy));
        Assert.Equal((false, true, 1UL), (isLossy, old.Core.IsCatchingUpForVote, old.Core.Vote));
        Assert.Contains(101UL, old.Peers.Record(old.Core).Incarnations);
        Assert.NotNull(old.Peers.Record(old.Core).Doubt);   // a restart now must not forget it
        ShakeHands(old, b);
        Assert.False(old.Peers.IsInDoubt);                     // a known fact is not reported again
    }

    /// <summary>
    /// Regression: only sixteen incarnations were remembered, and a service manager restarts a member more often than that. Seed 764 of the disk
    /// accidents lost an entry.
    /// </summary>
    [Fact]
    public void An_old_copy_is_noticed_though_it_was_restarted_forty_times_before_it_met_the_others()
    {
        var b = Member(2);
        ShakeHands(Member(1, evidence: Incarnations(100, 101)), b);
        var restarted = Enumerable.Range(0, 40).Aggregate(
            Incarnations(100),
            static (record, start) =>
                IncarnationRecord.Next(record, new Incarnation(10_000_000UL * (ulong)(start + 1)), record.DirectoryMadeAt, isFirst: false));
        var old = Member(1, last: 12, commit: 12, evidence: restarted);
        ShakeHands(old, b);
        Assert.True(old.Peers.IsInDoubt);
    }

    /// <summary>Two members lose data one after the other. The second may never start again, and the first has already heard from it.</summary>
    [Fact]
    public void A_member_that_was_answered_once_need_not_ask_again_after_a_restart_and_still_votes_only_for_logs_as_long()
    {
        var old = Member(1, last: 12, commit: 12, evidence: Doubtful(1));
        ShakeHands(old, Member(2));
        ShakeHands(old, Member(3));
        Assert.True(old.Resumes(out _));
        Assert.NotNull(old.Peers.Record(old.Core).Doubt);      // its disk does not rule out its possible earlier votes yet
        old.Core.Advance(old.Core.TakeReady());
        var record = old.Peers.Record(old.Core);
        Assert.Equal((null, (3UL, 20UL)), (record.Doubt, record.LeastLogForVote));

        var again = Member(1, last: 12, commit: 12, evidence: IncarnationRecord.Next(record, new Incarnation(1000), 0, isFirst: false));
        ShakeHands(again, Member(2));
        Assert.False(again.Peers.IsInDoubt);
        Assert.False(Votes(again.Core, term: 8, lastIndex: 15));
        Assert.True(Votes(again.Core, term: 9, lastIndex: 20));
    }

    /// <summary>
    /// Otherwise it would doubt again at the next handshake although it has caught up. With a third member permanently gone, it would doubt forever.
    /// </summary>
    [Fact]
    public void A_member_already_in_doubt_learns_of_the_runs_that_its_directory_does_not_know()
    {
        var b = Member(2);
        ShakeHands(Member(1, evidence: Incarnations(100, 101)), b);
        var old = Member(1, last: 12, commit: 12, evidence: Incarnations(100, 102) with { Doubt = "it was copied" });
        ShakeHands(old, b);
        Assert.Equal("it was copied", old.Peers.Doubt);
        Assert.Contains(101UL, old.Peers.Record(old.Core).Incarnations);
    }

    /// <summary>
    /// A virtual machine ran for weeks and is rolled back to last night's image. Its incarnation is the same, and the leader that knows its
    /// acknowledgements may be down.
    /// </summary>
    [Fact]
    public void An_old_image_of_the_same_run_lacks_the_last_rollback_marker_that_others_know()
    {
        var (a, b, c) = (Member(1), Member(2), Member(3));
        ShakeHands(a, b);
        ShakeHands(a, c);
        var image = a.Peers.Record(a.Core);
        a.Peers.Mark(a.Core, new Incarnation(5000));
        Assert.Empty(a.Due(2));                                // it is not on disk yet
        a.Peers.Saved(a.Peers.Record(a.Core));
        Assert.Equal((1, 1), (ShakeHands(a, b), ShakeHands(a, c)));
        a.Peers.Mark(a.Core, new Incarnation(6000));             // it has promised nothing since
        Assert.Equal(5000UL, a.Peers.Record(a.Core).Incarnations[^1]);

        var old = Member(1, last: 12, commit: 12, evidence: IncarnationRecord.Next(image, new Incarnation(9000), 0, isFirst: false));
        ShakeHands(old, b);
        Assert.True(old.Peers.IsInDoubt);
        var whole = Member(1, evidence: IncarnationRecord.Next(a.Peers.Record(a.Core), new Incarnation(9001), 0, isFirst: false));
        ShakeHands(whole, c);
        Assert.False(whole.Peers.IsInDoubt);
    }

    [Fact]
    public void A_copy_from_before_a_new_member_knew_the_voters_uses_the_voters_that_it_was_given()
    {
        var old = Member(1, last: 10, commit: 10, evidence: Doubtful(1), conf: ConfState.Empty);
        Assert.False(old.Resumes(out _));
        old.Peers.Due(old.Core, [2, 3]);
        ShakeHands(old, Member(2));
        Assert.Equal([3UL], old.Peers.Missing(old.Core));
        Assert.False(old.Resumes(out _));
        ShakeHands(old, Member(3));
        Assert.True(old.Resumes(out _));
        Assert.True(old.Core.IsCatchingUpForVote);
    }

    [Fact]
    public void A_member_that_acknowledged_more_than_it_has_learns_that_from_the_leader_which_resends_it()
    {
        var (a, b) = (Member(1), Member(2));
        ShakeHands(a, b);
        Lead(a, b);
        Assert.Equal(21UL, a.Core.ProgressOf(2)!.Match);
        var old = Member(2, last: 12, commit: 12, evidence: Incarnations(200, 201));
        ShakeHands(old, a);
        Assert.True(old.Peers.IsInDoubt);
        Assert.Equal((0UL, 13UL), (a.Core.ProgressOf(2)!.Match, a.Core.ProgressOf(2)!.Next));
    }

    [Fact]
    public void A_member_in_doubt_votes_only_in_terms_that_others_have_not_seen_and_for_logs_as_long_as_theirs()
    {
        var old = Member(1, last: 12, commit: 12, evidence: Incarnations(100, 101) with { Doubt = "it was copied" });
        ShakeHands(old, Member(2, last: 15, commit: 12));
        ShakeHands(old, Member(3, last: 20, commit: 20, term: 6));
        Assert.True(old.Resumes(out _));
        Assert.Equal(6UL, old.Core.Term);
        Assert.False(Votes(old.Core, term: 6, lastIndex: 20));
        Assert.False(Votes(old.Core, term: 7, lastIndex: 15));
        Assert.True(Votes(old.Core, term: 8, lastIndex: 20));
    }

    [Fact]
    public void A_majority_in_doubt_continues_after_a_grace_period_and_reports_what_may_be_lost()
    {
        var (b, c) = (Member(2, last: 12, commit: 12, evidence: Doubtful(2)), Member(3, last: 12, commit: 12, evidence: Doubtful(3)));
        ShakeHands(b, c);
        for (var tick = 0; tick < Grace; tick++)
        {
            Assert.False(b.Resumes(out _));
            b.Peers.Tick();
        }

        Assert.True(b.Resumes(out var isLossy));
        Assert.True(isLossy);
        Assert.True(Votes(b.Core, term: b.Core.Term + 1, lastIndex: 12));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_image_that_has_answered_another_old_copy_reports_the_loss_when_it_is_detected(bool restarts)
    {
        var image = Member(1, evidence: Incarnations(100, 250));
        var copy = Member(3, evidence: Doubtful(3));
        ShakeHands(copy, image);
        ShakeHands(copy, Member(2));
        Assert.True(copy.Resumes(out var isLossy));
        Assert.False(isLossy || image.Peers.WasRolledBackWithMajority);

        if (restarts)
        {
            image = Member(1, evidence: image.Peers.Record(image.Core) with { Incarnations = [100, 250, 900] });
        }

        ShakeHands(image, WitnessOf(member: 1, run: 200));
        Assert.True(image.Peers.WasRolledBackWithMajority);
    }

    [Fact]
    public void An_image_reports_no_loss_for_a_member_that_was_in_doubt_before_the_image_was_taken()
    {
        var record = Incarnations(100, 250);
        var image = Member(1, evidence: record with { Fences = record.Fences.Add(3, 150) });
        ShakeHands(image, WitnessOf(member: 1, run: 200));
        Assert.True(image.Peers.IsInDoubt);
        Assert.False(image.Peers.WasRolledBackWithMajority);
    }

    /// <summary>Regression: the member that was away won an election with one uncommitted entry of a forgotten term, and overwrote new writes.</summary>
    [Fact]
    public void A_member_that_was_away_gets_no_vote_for_an_entry_of_a_term_that_the_majority_has_forgotten()
    {
        var (b, c) = (Member(2, last: 12, commit: 12, evidence: Doubtful(2)), Member(3, last: 12, commit: 12, evidence: Doubtful(3)));
        ShakeHands(b, c);
        foreach (var member in (Node[])[b, c])
        {
            Wait(member, Grace);
            Assert.True(member.Resumes(out _));
        }

        Lead(c, b);
        Assert.Equal(13UL, c.Core.Log.Committed);
        Assert.False(Votes(b.Core, term: b.Core.Term + 100, lastIndex: 13, lastTerm: 50));
    }

    [Fact]
    public void Copies_of_all_members_continue_in_their_term()
    {
        var a = Member(1, evidence: Doubtful(1));
        var b = Member(2, evidence: Doubtful(2));
        var c = Member(3, evidence: Doubtful(3));
        ShakeHands(a, b);
        ShakeHands(a, c);
        Assert.True(a.Resumes(out _));
        Assert.Equal(3UL, a.Core.Term);
    }

    /// <summary>Regression: the second member assumed that the first had lost nothing, and waited for the third, which never came.</summary>
    [Fact]
    public void A_member_that_continued_despite_a_loss_clears_no_doubt_before_a_leader_has_committed_something()
    {
        var (b, c) = (Member(2, last: 12, commit: 12, evidence: Doubtful(2)), Member(3, last: 12, commit: 12, evidence: Doubtful(3)));
        ShakeHands(b, c);
        Wait(b, Grace);
        Assert.True(b.Resumes(out _));
        b.Core.Advance(b.Core.TakeReady());
        Assert.Equal(3 + RollbackDetector.SkippedTerms, b.Peers.Record(b.Core).LossyTerm);

        var again = Member(2, last: 12, commit: 12, evidence: IncarnationRecord.Next(b.Peers.Record(b.Core), new Incarnation(1000), 0, isFirst: false));
        ShakeHands(again, c);
        Wait(c, Grace);
        Assert.True(c.Resumes(out var isLossy));
        Assert.True(isLossy);
        Lead(c, again);
        Assert.Equal(0UL, c.Peers.Record(c.Core).LossyTerm);
    }

    /// <summary>The first handshake may be outdated: the other member may have noticed since that its disk was rolled back too.</summary>
    [Fact]
    public void A_member_in_doubt_asks_again_from_time_to_time()
    {
        var (b, c) = (Member(2, last: 12, commit: 12, evidence: Incarnations(200, 202)), Member(3, last: 12, commit: 12, evidence: Doubtful(3)));
        ShakeHands(b, c);
        var a = Member(
            1, evidence: IncarnationRecord.First(new Incarnation(100)) with { Peers = IncarnationRecord.First(new Incarnation(1)).Peers.Add(2, [200, 201]) });
        ShakeHands(b, a);
        Assert.True(b.Peers.IsInDoubt);
        Wait(c, Grace);
        Assert.False(c.Resumes(out _));
        var asked = 0;
        for (var tick = 0; tick < Grace; tick++)
        {
            Wait(c, 1);
            asked += ShakeHands(c, b);
        }

        Assert.Equal(2, asked);
        Assert.True(c.Resumes(out _));
    }

    /// <summary>Machines are installed one after another. Regression: the second assumed that the first had lost nothing, and waited for the third.</summary>
    [Fact]
    public void Initial_members_start_without_a_missing_one_however_far_apart_they_start()
    {
        var (a, b, c) = (InitialNode(1), InitialNode(2), InitialNode(3));
        Wait(a, 10 * Grace);
        Assert.False(a.Resumes(out _));
        ShakeHands(b, a);
        Assert.True(a.Resumes(out var isLossy));
        ShakeHands(a, b);
        Assert.False(b.Resumes(out _));                        // the third may answer yet
        Wait(b, Grace / 2);
        Assert.True(b.Resumes(out var isLossyToo));
        Assert.False(isLossy || isLossyToo);                   // initial members have nothing to lose

        Lead(b, a);
        ShakeHands(c, a);
        Wait(c, 10 * Grace);
        Assert.False(c.Resumes(out _));                        // only b can know what it acknowledged before its disk was emptied
        ShakeHands(c, b);
        Assert.True(c.Resumes(out _));
    }

    /// <summary>
    /// A member in doubt continues without the others when a majority seems to have lost data. So it must learn quickly that another member has
    /// caught up.
    /// </summary>
    [Fact]
    public void The_others_are_told_when_a_member_has_recovered_its_data()
    {
        var (old, b) = (Member(1, evidence: Doubtful(1)), Member(2));
        ShakeHands(old, b);
        ShakeHands(old, Member(3));
        Assert.Empty(old.Due(2));
        Assert.True(old.Resumes(out _));
        Assert.False(Assert.IsType<RaftMessage.Handshake>(Assert.Single(old.Due(2))).InDoubt);
        Assert.Empty(old.Due(2));
    }

    [Fact]
    public void One_in_doubt_and_one_that_is_not_wait_for_the_third()
    {
        var (b, c) = (Member(2, last: 12, commit: 12), Member(3, last: 12, commit: 12, evidence: Doubtful(3)));
        ShakeHands(b, c);
        for (var tick = 0; tick < 10 * Grace; tick++)
        {
            c.Peers.Tick();
            Assert.False(c.Resumes(out _));
        }

        Assert.Equal([1UL], c.Peers.Missing(c.Core));
        ShakeHands(c, Member(1));
        Assert.True(c.Resumes(out var isLossy));
        Assert.False(isLossy);
    }

    /// <summary>Regression: the log reminder named no member if the others had answered an earlier incarnation, or were excluded.</summary>
    [Fact]
    public void The_members_that_a_member_in_doubt_waits_for_are_named()
    {
        var old = Member(1, last: 12, commit: 12, evidence: Doubtful(1));
        old.Take(Assert.Single(Member(2).Due(1)));             // a handshake to nobody in particular
        ShakeHands(old, Member(3));
        Assert.False(old.Resumes(out _));
        Assert.Equal([2UL], old.Peers.Missing(old.Core));
        old.Peers.LeaveOut(3, "it has another history");
        Assert.Equal([2UL, 3UL], old.Peers.Missing(old.Core));
    }

    /// <summary>Regression: the other member lost power before writing them. The member in doubt never voted again, and no member could lead.</summary>
    [Fact]
    public void Entries_that_are_not_on_the_others_disk_yet_are_not_waited_for()
    {
        var (old, b) = (Member(1, last: 12, commit: 12, evidence: Doubtful(1)), Member(2, last: 15, commit: 12));
        b.Core.Step(new RaftMessage.Append(15, 3, new LogSlice(new Entry(3, 16, EntryType.Normal, default)), 12) { From = 3, To = 2, Term = 3 });
        Assert.Equal(16UL, b.Core.Log.LastIndex);
        ShakeHands(old, b);
        ShakeHands(old, Member(3, last: 12, commit: 12));
        Assert.True(old.Resumes(out _));
        Assert.Equal((3UL, 15UL), old.Core.LeastLogForVote);
    }

    [Fact]
    public void An_old_copy_whose_clock_was_set_back_is_heard_though_its_run_has_a_lower_number()
    {
        var b = Member(2);
        ShakeHands(Member(1, evidence: Incarnations(100, 900)), b);
        var old = Member(1, last: 12, commit: 12, evidence: Incarnations(100, 500));
        ShakeHands(old, b);
        Assert.True(old.Peers.IsInDoubt);
        Assert.True(b.Peers.MaySendTo(1));
        Assert.Equal([3UL], old.Peers.Missing(old.Core));
        Assert.Equal([100UL, 500, 900], old.Peers.Record(old.Core).Incarnations.ToArray());
    }

    [Fact]
    public void A_late_handshake_of_a_finished_run_is_corrected_by_the_next()
    {
        var (a, b) = (Member(1, evidence: Incarnations(50, 100)), Member(2));
        var late = Assert.Single(Member(1, evidence: Incarnations(50)).Due(2));
        ShakeHands(a, b);
        b.Take(late);
        Assert.False(b.Peers.MaySendTo(1));
        ShakeHands(b, a);
        Assert.True(b.Peers.MaySendTo(1));
        Assert.True(b.Peers.Admits(new RaftMessage.Heartbeat(0, 0) { From = 1, To = 2, Term = 3, Incarnation = 100 }));
        Assert.False(a.Peers.IsInDoubt);
    }

    /// <summary>
    /// A copy of a member's directory starts elsewhere while another member cannot hear the original. Regression: the original concluded that its own
    /// disk had been rolled back.
    /// </summary>
    [Fact]
    public void A_copy_that_took_no_part_leaves_no_trace_and_the_member_is_heard_again()
    {
        var (a, b) = (Member(1), Member(2));
        ShakeHands(a, b);
        ShakeHands(Member(1, evidence: Incarnations(100, 900) with { Doubt = "it was copied" }), b);
        var heartbeat = new RaftMessage.Heartbeat(0, 0) { From = 1, To = 2, Term = 3, Incarnation = 100 };
        Assert.False(b.Peers.Admits(heartbeat));
        b.Peers.Note(heartbeat);
        ShakeHands(b, a);
        Assert.True(b.Peers.Admits(heartbeat));
        Assert.False(a.Peers.IsInDoubt);
    }

    [Fact]
    public void A_copy_that_took_part_is_known()
    {
        var (a, b) = (Member(1), Member(2));
        ShakeHands(a, b);
        ShakeHands(Member(1, evidence: Incarnations(100, 900) with { Doubt = "it was copied" }), b);
        b.Peers.Note(new RaftMessage.AppendAccepted(20) { From = 1, To = 2, Term = 3, Incarnation = 900 });
        var heartbeat = new RaftMessage.Heartbeat(0, 0) { From = 1, To = 2, Term = 3, Incarnation = 100 };
        b.Peers.Note(heartbeat);
        var answer = Assert.IsType<RaftMessage.Handshake>(a.Take(Assert.Single(b.Due(1))));
        Assert.False(answer.InDoubt);
        var told = b.Take(answer);
        Assert.False(b.Peers.Admits(heartbeat));               // not before it has heard of the copy
        b.Take(a.Take(told!)!);
        Assert.True(a.Peers.IsInDoubt);
    }

    /// <summary>Member 3 and the copy may have committed entries that 1 and 2 lack, and the answer of 3 is from before that.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_process_that_returns_after_a_copy_took_part_does_not_rely_on_earlier_answers(bool hasMetTheWitness)
    {
        var paused = Member(1);
        var witness = Member(2);
        var third = Member(3);
        ShakeHands(paused, third);
        if (hasMetTheWitness)
        {
            ShakeHands(paused, witness);
        }

        var copy = Member(1, evidence: Incarnations(100, 900));
        ShakeHands(copy, witness);
        ShakeHands(copy, third);
        witness.Peers.Note(new RaftMessage.Heartbeat(0, 0) { From = 1, To = 2, Term = 3, Incarnation = 100 });
        ShakeHands(witness, paused);

        Assert.True(paused.Peers.IsInDoubt);
        paused.Reachable.Remove(3);
        Assert.False(paused.Resumes(out _));
        ShakeHands(paused, third);
        Assert.True(paused.Resumes(out _));
    }

    [Fact]
    public void A_copy_resumes_only_when_its_fence_is_on_the_disks_of_the_others()
    {
        var copy = Member(1, evidence: Doubtful(1));
        Node[] others = [Member(2), Member(3)];
        Array.ForEach(others, other => ShakeHands(copy, other));
        foreach (var other in others)
        {
            Assert.False(copy.Peers.TryEndDoubt(copy.Core, out _));
            ShakeHands(copy, other);
            Assert.Contains(other.Core.Id, copy.Peers.Missing(copy.Core));
            other.Peers.Saved(other.Peers.Record(other.Core));
            ShakeHands(copy, other);
        }

        Assert.True(copy.Peers.TryEndDoubt(copy.Core, out _));
    }

    /// <summary>Otherwise the leader would commit with the original and this member, while the copy forms a majority with the other two.</summary>
    [Fact]
    public void A_member_passes_a_fence_on_before_it_acknowledges_to_a_leader_that_the_copy_cannot_reach()
    {
        var five = new ConfState([1, 2, 3, 4, 5]);
        var original = Member(1, conf: five);
        var leader = Member(2, conf: five);
        var witness = Member(3, conf: five);
        ShakeHands(original, leader);
        ShakeHands(witness, leader);
        var copy = Member(1, evidence: Incarnations(100, 900) with { Doubt = "it was copied" }, conf: five);
        Array.ForEach([witness, Member(4, conf: five), Member(5, conf: five)], other => ShakeHands(copy, other));
        Assert.True(copy.Resumes(out _));
        var ofWitness = new RaftMessage.AppendAccepted(20) { From = 3, To = 2, Term = 3, Incarnation = 300 };
        Assert.False(witness.Peers.MaySend(ofWitness));

        ShakeHands(witness, leader);

        Assert.True(witness.Peers.MaySend(ofWitness));
        Assert.False(leader.Peers.Admits(ofWitness with { From = 1, Incarnation = 100 }));
        ShakeHands(leader, original);
        Assert.True(original.Peers.IsInDoubt);
    }

    [Fact]
    public void Members_of_release_0_4_0_end_a_doubt_without_a_fence()
    {
        var copy = Member(1, evidence: Doubtful(1));
        foreach (var other in (Node[])[Member(2), Member(3)])
        {
            var answer = (RaftMessage.Handshake)other.Take(Assert.Single(copy.Due(other.Core.Id)))!;
            copy.Take(answer with { Number = 0, AnswersNumber = 0 });
        }

        Assert.True(copy.Peers.TryEndDoubt(copy.Core, out _));
        Assert.True(copy.Peers.MaySendTo(2));
    }

    [Fact]
    public void A_copy_from_before_others_joined_asks_a_majority_of_the_current_members()
    {
        var five = new ConfState([1, 2, 3, 4, 5]);
        var old = Member(3, last: 12, commit: 12, evidence: Doubtful(3));
        ShakeHands(old, Member(1, conf: five));
        ShakeHands(old, Member(2, conf: five));
        Assert.False(old.Resumes(out _));                      // it may have acknowledged entries that otherwise only 4 and 5 have
        Assert.Equal([4UL, 5UL], old.Peers.Missing(old.Core));
        ShakeHands(old, Member(4, last: 25, commit: 20, conf: five));
        Assert.True(old.Resumes(out _));
        Assert.False(Votes(old.Core, term: 9, lastIndex: 20));
    }

    [Fact]
    public void A_lone_member_has_nobody_to_ask()
    {
        var alone = Member(1, evidence: Doubtful(1), conf: new ConfState([1]));
        Assert.True(alone.Resumes(out var isLossy));
        Assert.False(isLossy || alone.Core.IsCatchingUpForVote);
    }

    /// <summary>Two of three volumes are lost, and the third member answers late. The two must not bootstrap an empty cluster.</summary>
    [Fact]
    public void Initial_members_that_need_all_others_wait_for_the_last_however_long_it_takes()
    {
        var (a, b) = (InitialNode(1, needsAll: true), InitialNode(2, needsAll: true));
        ShakeHands(a, b);
        for (var tick = 0; tick < 100 * Grace; tick++)
        {
            a.Peers.Tick();
            Assert.False(a.Resumes(out _));
        }

        ShakeHands(a, InitialNode(3, needsAll: true));
        Assert.True(a.Resumes(out _));
    }
}
