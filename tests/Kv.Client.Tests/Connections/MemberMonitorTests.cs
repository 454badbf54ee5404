using Grpc.Core;
using Kv.Client.Connections;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Client.Tests.Connections;

public sealed class MemberMonitorTests : IProbedMembers, IDisposable
{
    private static readonly ProbeResult _well = new(Trouble: null, Term: 7);
    private static readonly ProbeResult _leaderless = new("etcdserver: no leader");
    private readonly LateClock _clock = new();
    private readonly LogOfATest _log = new();
    private readonly EndpointChoice _choice = new(3, first: 0);
    private readonly CancellationTokenSource _closed = new();
    private readonly ProbeResult?[] _answers = [_well, _well, _well];           // null: silent
    private readonly List<TaskCompletionSource<ProbeResult>> _unanswered = [];
    private readonly List<int> _probed = [];
    private readonly List<int> _reconnected = [];
    private readonly MemberMonitor _monitor;

    public MemberMonitorTests() => _monitor = new MemberMonitor(
        3, this, _choice, new Reachability([new("http://a:1"), new("http://b:1"), new("http://c:1")], _clock, _log), _clock, _closed.Token);

    public static MatrixTheoryData<int, double> Elections => new([0, 1], Enumerable.Range(4, 10).Select(static ticks => ticks * 0.25));

    [Fact]
    public void A_silent_member_is_left_after_a_second_for_a_member_that_answers()
    {
        (_answers[0], _answers[1]) = (null, null);
        using var call = _monitor.AwaitCall(0, term: 7);
        Pass(0.75);
        Assert.False(call.Released.IsCompleted);
        Pass(0.25);
        Assert.True(call.Released.IsCompleted);
        Assert.Equal(2, _choice.Current);
        Assert.Equal([0], _reconnected);
        Assert.Equal(["Warning: http://a:1/ did not answer (no answer to a probe); switching to http://c:1/"], _log.Lines);
    }

    /// <summary>The paused leader is the client's member or another one. After a split vote, the election may end at any time.</summary>
    [Theory]
    [MemberData(nameof(Elections))]
    public void A_late_call_is_released_within_three_ticks_of_the_end_of_a_long_election(int paused, double electionSeconds)
    {
        Array.Fill(_answers, _leaderless);
        _answers[paused] = null;
        using var call = _monitor.AwaitCall(0, term: 7);
        Pass(electionSeconds);
        Assert.False(call.Released.IsCompleted);

        Array.Fill(_answers, _well with { Term = 9 });
        _answers[paused] = null;
        Pass(0.75);
        Assert.True(call.Released.IsCompleted);
        Assert.NotEqual(paused, _choice.Current);
    }

    /// <summary>The member falls silent at different times between two probes.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(2.25)]
    public void A_stream_leaves_a_silent_member_within_five_seconds(double healthySeconds)
    {
        using var stream = _monitor.AwaitStream(0);
        Pass(healthySeconds);
        Assert.False(stream.Released.IsCompleted);
        _answers[0] = null;
        Pass(5);
        Assert.True(stream.Released.IsCompleted);
        Assert.NotEqual(0, _choice.Current);
    }

    [Fact]
    public void A_stream_leaves_a_member_without_a_leader_once_another_member_has_a_leader()
    {
        Array.Fill(_answers, _leaderless);
        using var stream = _monitor.AwaitStream(0);
        Pass(10);
        Assert.False(stream.Released.IsCompleted);
        _answers[1] = _well;
        Pass(1);
        Assert.True(stream.Released.IsCompleted);
        Assert.Equal(1, _choice.Current);
    }

    [Fact]
    public void A_new_leader_releases_the_calls_that_were_forwarded_to_the_old_leader_but_no_stream()
    {
        using MemberMonitor.Waiter call = _monitor.AwaitCall(0, term: 7), first = _monitor.AwaitCall(0, term: 0), stream = _monitor.AwaitStream(0);
        Pass(10);
        Assert.False(call.Released.IsCompleted || first.Released.IsCompleted);
        _answers[0] = _well with { Term = 8 };
        Pass(0.25);
        Assert.True(call.Released.IsCompleted && first.Released.IsCompleted);
        Assert.False(stream.Released.IsCompleted);
        Assert.Equal(0, _choice.Current);
    }

    [Fact]
    public void When_all_members_are_silent_requests_wait_and_are_sent_again_on_a_new_connection()
    {
        Array.Fill(_answers, null);
        using var stream = _monitor.AwaitStream(0);
        Pass(60);
        Assert.False(stream.Released.IsCompleted);
        Array.Fill(_answers, _well);
        Pass(3);
        Assert.True(stream.Released.IsCompleted);
        Assert.Equal(
            ["Warning: The cluster is unreachable", "Information: The cluster is back"], _log.Lines.Select(static line => line[..line.IndexOf(':', 14)]));
    }

    [Fact]
    public void A_pause_of_the_client_is_not_held_against_the_member()
    {
        _answers[0] = null;
        using var call = _monitor.AwaitCall(0, term: 7);
        _clock.Lateness = TimeSpan.FromMinutes(10);
        Pass(0.25);                                              // the timer fires before the answer is read from the socket
        _answers[0] = _well;
        _unanswered.Single().SetResult(_well);
        Pass(5);
        Assert.False(call.Released.IsCompleted);
        Assert.Equal([0], _probed.Distinct());
        Assert.Empty(_log.Lines);
    }

    [Fact]
    public async Task A_pause_of_the_client_does_not_count_against_the_timeout_of_a_call()
    {
        using var call = new CallAttempt(_monitor, 0, _clock, CancellationToken.None);
        var answer = new TaskCompletionSource<int>().Task.WaitAsync(call.Token);
        var waiting = call.WaitAsync(answer, TimeSpan.FromSeconds(5), mayBeReleased: true).AsTask();
        _clock.Lateness = TimeSpan.FromMinutes(10);
        Pass(5.25);
        Assert.False(call.Token.IsCancellationRequested);
        Pass(0.25);
        Assert.True(call.Token.IsCancellationRequested);
        Assert.Equal(StatusCode.DeadlineExceeded, (await Assert.ThrowsAsync<RpcException>(() => waiting)).StatusCode);
    }

    [Fact]
    public void Streams_share_one_probe_every_two_seconds_until_they_end_or_the_client_is_closed()
    {
        var streams = Enumerable.Range(0, 100).Select(_ => _monitor.AwaitStream(0)).ToList();
        Pass(10);
        streams.ForEach(static stream => stream.Dispose());
        Pass(10);
        using var forgotten = _monitor.AwaitStream(0);
        _closed.Cancel();
        Pass(10);
        Assert.Equal([0, 0, 0, 0, 0], _probed);
    }

    [Theory]
    [InlineData(2, 0.25)]
    [InlineData(3, 0.25)]
    [InlineData(5, 1.5)]
    [InlineData(6, 2)]
    [InlineData(60, 20)]
    public void A_short_lease_is_renewed_early_enough_to_outlast_an_election(int ttl, double interval) =>
        Assert.Equal(interval, LeaseRenewal.IntervalOf(TimeSpan.FromSeconds(ttl * 0.9), TimeSpan.FromSeconds(ttl / 3.0)).TotalSeconds, precision: 3);

    Task<ProbeResult> IProbedMembers.ProbeAsync(int endpoint, CancellationToken cancellationToken)
    {
        _probed.Add(endpoint);
        if (_answers[endpoint] is { } answer)
        {
            return Task.FromResult(answer);
        }

        _unanswered.Add(new TaskCompletionSource<ProbeResult>());
        return _unanswered[^1].Task;
    }

    void IProbedMembers.Reconnect(int endpoint) => _reconnected.Add(endpoint);

    public void Dispose() => _closed.Dispose();

    private void Pass(double seconds)
    {
        for (var i = 0; i < TimeSpan.FromSeconds(seconds) / MemberMonitor.Tick; i++)
        {
            _clock.Advance(MemberMonitor.Tick);
        }
    }

    /// <summary>A clock that can jump between two timers, as it does for a paused process.</summary>
    private sealed class LateClock : FakeTimeProvider
    {
        public TimeSpan Lateness { get; set; }

        public override long GetTimestamp() => base.GetTimestamp() + Lateness.Ticks;
    }
}
