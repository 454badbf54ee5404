using Xunit;
using static Kv.Simulation.ZooKeeper.ClientRequest;

namespace Kv.Simulation.ZooKeeper;

/// <summary>Examples of histories that ZooKeeper's guarantees allow, and of a violation of each. They begin with two sessions and the node /a.</summary>
public sealed class ZooHistoryTests
{
    private readonly ExampleHistory _example = new();
    private readonly ConnectionHistory _first, _second;

    public ZooHistoryTests()
    {
        (_first, _second) = (_example.Open(), _example.Open());
        _example.Call(_first, new Create("/a", "0"));
    }

    [Fact]
    public void Stale_reads_unanswered_writes_and_a_timely_expiry_are_allowed()
    {
        var before = _example.Zxid;
        Assert.Equal("/a/n0000000000", _example.Call(_first, new Create("/a/n", "1", IsEphemeral: true, IsSequential: true)).Text);
        Assert.Equal(AnswerCode.NotEmpty, _example.Call(_first, new Multi([new SetData("/a", "2"), new Delete("/a")])).Code);
        _example.ReplyAt(_example.Send(_second, new GetChildren("/a", SetsWatch: true)), before);
        _example.Notify(_second, NodeChange.ChildrenChanged, "/a");
        _example.Send(_first, new Delete("/missing"));
        _example.Apply(_example.Send(_first, new SetData("/a", "3")));
        _example.Send(_first, new SetData("/a", "never applied"));
        _example.Wait(ExampleHistory.Timeout);
        _example.Expire(_first.Session);
        Assert.Equal("", _example.Call(_second, new GetChildren("/a")).Text);
        _example.History.Check();
    }

    [Fact]
    public void An_acknowledged_write_that_no_member_has_is_detected()
    {
        _example.Reply(_example.Send(_first, new Delete("/a")), ClientAnswer.Ok, _example.Zxid + 1);
        AssertBroken(ZooRules.Writes);
    }

    [Fact]
    public void Half_a_multi_is_detected()
    {
        _example.Send(_first, new Multi([new SetData("/a", "1"), new Create("/b", "2")]));
        _example.Commit(TreeModel.Run(_example.State, _first.Session.Id, new SetData("/a", "1"), _example.Zxid + 1).After);
        AssertBroken(ZooRules.Writes);
    }

    [Fact]
    public void A_write_that_is_applied_twice_is_detected()
    {
        var write = _example.Send(_first, new SetData("/a", "1"));
        _example.Apply(write);
        _example.Apply(write);
        AssertBroken(ZooRules.Writes);
    }

    [Fact]
    public void A_reply_out_of_order_is_detected()
    {
        var (earlier, later) = (_example.Send(_first, new Sync()), _example.Send(_first, new Sync()));
        _example.Reply(earlier, ClientAnswer.Ok, xid: later.Xid);
        AssertBroken(ZooRules.Order);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_read_that_sees_the_write_after_it_is_detected(bool isWriteAnswered)
    {
        var (read, write) = (_example.Send(_first, new GetData("/a")), _example.Send(_first, new SetData("/a", "1")));
        var answer = _example.Apply(write);
        _example.Reply(read, _example.Apply(read));
        if (isWriteAnswered)
        {
            _example.Reply(write, answer);
        }

        AssertBroken(ZooRules.Order);
    }

    [Fact]
    public void A_write_that_takes_effect_without_the_one_before_it_is_detected()
    {
        _example.Send(_first, new SetData("/a", "1"));
        _example.Apply(_example.Send(_first, new SetData("/a", "2")));
        AssertBroken(ZooRules.Order);
    }

    [Fact]
    public void A_write_that_takes_effect_after_its_session_has_moved_is_detected()
    {
        var late = _example.Send(_first, new SetData("/a", "1"));
        _example.Call(_example.Connect(_first.Session), new GetData("/a"));
        _example.Apply(late);
        AssertBroken(ZooRules.Order);
    }

    [Fact]
    public void Going_back_in_time_on_another_member_is_detected()
    {
        _example.ReplyAt(_example.Send(_example.Connect(_first.Session), new GetData("/a")), _example.Zxid - 1);
        AssertBroken(ZooRules.Reads);
    }

    [Fact]
    public void A_sync_that_does_not_catch_up_is_detected()
    {
        _example.ReplyAt(_example.Send(_second, new Sync()), _example.Zxid - 1);
        AssertBroken(ZooRules.Reads);
    }

    [Fact]
    public void A_read_of_a_state_that_never_existed_is_detected()
    {
        var read = _example.Send(_second, new GetData("/a"));
        _example.Reply(read, _example.Apply(read) with { Text = "other" });
        AssertBroken(ZooRules.Reads);
    }

    [Fact]
    public void A_reply_that_shows_a_change_before_its_notification_is_detected()
    {
        _example.Call(_first, new GetData("/a", SetsWatch: true));
        _example.Call(_first, new SetData("/a", "1"));
        _example.Notify(_first, NodeChange.DataChanged, "/a");
        AssertBroken(ZooRules.Notifications);
    }

    [Fact]
    public void A_notification_before_the_reply_that_sets_its_watch_is_detected()
    {
        var read = _example.Send(_second, new GetData("/a", SetsWatch: true));
        _example.Call(_first, new SetData("/a", "1"));
        _example.Notify(_second, NodeChange.DataChanged, "/a");
        _example.ReplyAt(read, _example.Zxid - 1);
        AssertBroken(ZooRules.Notifications);
    }

    [Fact]
    public void A_recursive_watch_that_skips_a_change_is_detected()
    {
        _example.Call(_second, new AddWatch("/", IsRecursive: true));
        _example.Call(_first, new Create("/a/b", "1"));
        _example.Call(_first, new Delete("/a/b"));
        _example.Notify(_second, NodeChange.Deleted, "/a/b");
        AssertBroken(ZooRules.Notifications);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_one_time_watch_must_fire_for_a_change_during_a_reconnect(bool fires)
    {
        _example.Call(_second, new GetData("/a", SetsWatch: true));
        var seen = _example.Zxid;
        _example.Call(_first, new SetData("/a", "1"));
        var moved = _example.Connect(_second.Session);
        var request = _example.Send(moved, new SetWatches(seen, [new ClientWatch(ClientWatchKind.Data, "/a")]));
        if (fires)
        {
            _example.Notify(moved, NodeChange.DataChanged, "/a");
        }

        _example.Reply(request, ClientAnswer.Ok);
        Assert.Equal(fires ? null : ZooRules.Reconnects, BrokenRule());
    }

    [Theory]
    [InlineData(3.9, ZooRules.Sessions)]
    [InlineData(4.1, null)]
    public void A_session_must_outlive_the_last_frame_by_two_thirds_of_its_timeout(double seconds, string? rule)
    {
        _example.Wait(ExampleHistory.Timeout);
        _example.Call(_first, new GetData("/a"));
        _example.Wait(TimeSpan.FromSeconds(seconds));
        _example.Expire(_first.Session);
        Assert.Equal(rule, BrokenRule());
    }

    [Fact]
    public void An_open_session_that_is_reported_as_expired_is_detected()
    {
        _first.Session.ToldExpired = TimeSpan.FromSeconds(1);
        AssertBroken(ZooRules.Sessions);
    }

    [Fact]
    public void A_write_that_takes_effect_despite_its_error_is_detected()
    {
        var write = _example.Send(_first, new SetData("/a", "1"));
        _example.Apply(write);
        _example.Reply(write, new ClientAnswer(AnswerCode.SessionMoved));
        AssertBroken(ZooRules.Errors);
    }

    [Fact]
    public void An_ephemeral_node_that_outlives_its_session_is_detected()
    {
        _example.Call(_first, new Create("/a/e", "1", IsEphemeral: true));
        _example.Commit(_example.State with { Sessions = _example.State.Sessions.Remove(_first.Session.Id) });
        AssertBroken(ZooRules.Tree);
    }

    [Theory]
    [InlineData("/a")]                                         // leaves an orphan
    [InlineData("/a/b")]                                       // leaves a wrong number of children
    public void A_node_that_vanishes_alone_is_detected(string path)
    {
        _example.Call(_first, new Create("/a/b", "1"));
        _example.Commit(_example.State with { Nodes = _example.State.Nodes.Remove(path) });
        AssertBroken(ZooRules.Tree);
    }

    private void AssertBroken(string rule) => Assert.Equal(rule, BrokenRule());

    private string? BrokenRule() =>
        Record.Exception(_example.History.Check) is { } failure ? Assert.IsType<ViolationException>(failure).Message.Split(':')[0] : null;
}
