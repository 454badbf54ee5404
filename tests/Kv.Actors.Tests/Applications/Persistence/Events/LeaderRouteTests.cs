using Kv.Actors.EventStore;
using Kv.Actors.Model;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Actors.Tests.Events;

/// <summary>Tests when a member's journal stops waiting for a proposal. Without a synchronization context, each check runs as the clock advances.</summary>
public sealed class LeaderRouteTests
{
    private static readonly LeaderRoute _sent = new(2, new MonotonicTime(1));

    private readonly FakeTimeProvider _clock = new();
    private readonly TaskCompletionSource _answer = new();
    private LeaderRoute? _route = _sent;

    [Theory]
    [InlineData(3, 1, false)]
    [InlineData(2, 9, false)]
    [InlineData(3, 1, true)]
    public Task After_a_new_leader_or_connection_a_proposal_has_one_more_interval(ulong term, long connectedSince, bool isAnswered) => Task.Run(async () =>
    {
        var waiting = LeaderRoute.IsAnsweredAsync(_answer.Task, _sent, () => _route, _clock);
        _route = new LeaderRoute(term, new MonotonicTime(connectedSince));
        _clock.Advance(LeaderRoute.CheckInterval);
        Assert.False(waiting.IsCompleted);
        if (isAnswered)
        {
            _answer.SetResult();
        }

        _clock.Advance(LeaderRoute.CheckInterval);
        Assert.True(waiting.IsCompleted);
        Assert.Equal(isAnswered, await waiting);
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public Task A_proposal_keeps_waiting_for_a_slow_or_missing_leader(bool hasLeader) => Task.Run(async () =>
    {
        var waiting = LeaderRoute.IsAnsweredAsync(_answer.Task, _sent, () => _route, _clock);
        _route = hasLeader ? _sent : null;
        for (var check = 0; check < 20; check++)
        {
            _clock.Advance(LeaderRoute.CheckInterval);
        }

        _answer.SetResult();
        Assert.True(await waiting);
    });
}
