using Kv.Actors.Model;
using Kv.Actors.Raft;
using Xunit;

namespace Kv.Actors.Tests.Raft;

/// <summary>Tests that a follower gets a separate commit message only if a caller on that follower waits for it.</summary>
public sealed class CommitMessageTests
{
    private readonly RaftCore _leader = Node(1);

    public CommitMessageTests()
    {
        _leader.Campaign();
        Turn();
        _leader.Step(new RaftMessage.VoteReply(false, true, 0, 0) { From = 2, To = 1, Term = 2 });
        Turn();
        Accept(2, 11, commitCanWait: true);
        Accept(3, 11, commitCanWait: false);                   // or one of an earlier release, which does not say so
        Turn();
    }

    [Fact]
    public void A_follower_that_can_wait_learns_the_commit_with_the_next_entry_or_heartbeat()
    {
        Propose(12);
        Assert.Equal([(3UL, 12UL)], Told(Turn()));
        _leader.Propose(new byte[] { 2 });
        Assert.Equal([(2UL, 12UL), (3UL, 12UL)], Told(Turn()));
        Accept(2, 13, commitCanWait: true);
        Turn();
        _leader.Tick();
        Assert.Contains((2UL, 13UL), Told(Turn()));
    }

    [Fact]
    public void An_idle_leader_announces_the_commit_once_to_the_followers_that_lack_it()
    {
        Propose(12);
        Turn();
        Assert.True(_leader.WithholdsCommit());
        _leader.AnnounceCommit();
        Assert.Equal([(2UL, 12UL)], Told(Turn()));
        Assert.False(_leader.WithholdsCommit());
    }

    [Fact]
    public void A_leader_with_entries_in_flight_is_not_idle()
    {
        _leader.Propose(new byte[] { 1 });
        Propose(12);
        Turn();
        Assert.False(_leader.WithholdsCommit());
    }

    [Fact]
    public void The_commit_of_a_forwarded_write_is_sent_at_once()
    {
        _leader.Step(new RaftMessage.Propose([new Entry(0, 0, EntryType.Normal, new byte[] { 1 })]) { From = 2, To = 1, Term = 2 });
        Turn();
        Accept(2, 12, commitCanWait: true);
        Assert.Contains((2UL, 12UL), Told(Turn()));
        Propose(13);
        Assert.DoesNotContain(Told(Turn()), static told => told.To == 2);
    }

    [Fact]
    public void A_commit_that_a_read_needs_is_sent_at_once_even_if_the_follower_acknowledges_it_later()
    {
        _leader.Propose(new byte[] { 1 });
        Turn();
        Accept(3, 12, commitCanWait: false);                   // committed by the other two
        Turn();
        _leader.Step(new RaftMessage.ReadIndex(7) { From = 2, To = 1 });
        Turn();
        Accept(2, 12, commitCanWait: true);                    // sent before the read began
        Assert.Contains((2UL, 12UL), Told(Turn()));
    }

    [Fact]
    public void A_follower_that_asks_for_commits_gets_those_that_were_withheld()
    {
        Propose(12);
        Turn();
        Accept(2, 12, commitCanWait: false);
        Assert.Equal([(2UL, 12UL)], Told(Turn()));
    }

    [Fact]
    public void A_membership_change_is_sent_to_every_member()
    {
        _leader.ProposeConfChange(new ConfChange(ConfChangeType.AddLearner, 4));
        Turn();
        Accept(2, 12, commitCanWait: true);
        Assert.Contains((2UL, 12UL), Told([.. Turn(), .. Turn()]));
    }

    [Fact]
    public void A_follower_asks_once_and_only_if_it_said_that_it_could_wait()
    {
        var follower = Node(1);
        follower.Step(new RaftMessage.Append(10, 1, new LogSlice(new Entry(2, 11, EntryType.Normal, default)), 10) { From = 2, To = 1, Term = 2 });
        follower.Advance(follower.TakeReady());
        follower.CallForCommits();
        Assert.False(follower.HasReady);
        follower.CommitCanWait = true;
        follower.Step(new RaftMessage.Append(11, 2, new LogSlice(new Entry(2, 12, EntryType.Normal, default)), 10) { From = 2, To = 1, Term = 2 });
        var ready = follower.TakeReady();
        Assert.True(Assert.IsType<RaftMessage.AppendAccepted>(Assert.Single(ready.Late)).CommitCanWait);
        follower.Advance(ready);
        follower.CallForCommits();
        ready = follower.TakeReady();
        Assert.Equal(
            (10UL, false), Assert.IsType<RaftMessage.AppendAccepted>(Assert.Single(ready.Late)) is var called ? (called.Index, called.CommitCanWait) : default);
        follower.Advance(ready);
        follower.CallForCommits();
        Assert.False(follower.HasReady);
    }

    private void Propose(ulong index)
    {
        _leader.Propose(new byte[] { 1 });
        Turn();
        Accept(2, index, commitCanWait: true);
        Accept(3, index, commitCanWait: false);
    }

    private void Accept(ulong from, ulong index, bool commitCanWait) =>
        _leader.Step(new RaftMessage.AppendAccepted(index) { From = from, To = 1, Term = 2, CommitCanWait = commitCanWait });

    private List<RaftMessage> Turn()
    {
        var ready = _leader.TakeReady();
        _leader.Advance(ready);
        return [.. ready.Early, .. ready.Late];
    }

    private static IEnumerable<(ulong To, ulong Commit)> Told(IEnumerable<RaftMessage> messages) => messages.Select(static message => message switch
    {
        RaftMessage.Append append => (append.To, append.Commit),
        RaftMessage.Heartbeat heartbeat => (heartbeat.To, heartbeat.Commit),
        _ => default,
    }).Where(static told => told.Commit > 0).OrderBy(static told => told.To);

    private static RaftCore Node(ulong id)
    {
        var core = new RaftCore(new RaftConfig { Id = id, PreVote = false }, new Prng(1));
        core.Restore(new SnapshotMeta(10, 1, new ConfState([1, 2, 3])), new HardState(1, 0, 10), default);
        core.Start();
        return core;
    }
}
