using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Replication;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;

namespace Kv.Actors.Tests.Replication;

public sealed class ForwardWindowTests
{
    private readonly HashSet<RequestId> _unanswered = [];
    private readonly ForwardWindow _window;

    public ForwardWindowTests() => _window = new ForwardWindow(maxBytes: 1000, _unanswered.Contains);

    [Fact]
    public void A_forward_that_does_not_fit_waits_until_earlier_ones_are_answered()
    {
        var all = Enumerable.Range(1, 5).Select(i => Add((ulong)i, bytes: 450)).ToArray();
        Assert.Equal(all[..2], _window.Take());
        Assert.Empty(_window.Take());
        _unanswered.Remove(all[0].Id);
        Assert.Equal([all[2]], _window.Take());
        _window.Restart();
        Assert.Equal(all[3..], _window.Take());
        Assert.False(_window.HasWaiting);
    }

    [Fact]
    public void A_forward_larger_than_the_window_is_sent_alone()
    {
        var (small, large) = (Add(1, bytes: 100), Add(2, bytes: 5000));
        Assert.Equal([small], _window.Take());
        Assert.Empty(_window.Take());
        _unanswered.Remove(small.Id);
        Assert.Equal([large], _window.Take());
    }

    [Fact]
    public void A_forward_that_waits_too_long_is_removed()
    {
        var late = Add(1, bytes: 100, since: 5);
        Assert.False(_window.TryTakeOverdue(new MonotonicTime(5), out _));
        Assert.True(_window.TryTakeOverdue(new MonotonicTime(6), out var overdue));
        Assert.Same(late, overdue);
        Assert.Empty(_window.Take());
    }

    private Proposal<PutResponse> Add(ulong id, int bytes, long since = 0)
    {
        var request = Put("k", new string('x', bytes));
        request.Header = new RequestHeader { Id = id };
        var proposal = new Proposal<PutResponse>(request, new MonotonicTime(since));
        _unanswered.Add(proposal.Id);
        _window.Add(proposal);
        return proposal;
    }
}
