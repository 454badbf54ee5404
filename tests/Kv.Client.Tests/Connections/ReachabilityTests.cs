using Kv.Client.Connections;
using Kv.Testing;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Client.Tests.Connections;

public sealed class ReachabilityTests
{
    private readonly FakeTimeProvider _clock = new();
    private readonly LogOfATest _log = new();

    [Fact]
    public void Losing_and_regaining_the_cluster_are_each_logged_once()
    {
        var members = Of("http://a:1", "http://b:1");
        members.Answered(0, Now());
        for (var i = 0; i < 100; i++)
        {
            members.Failed(i % 2, Now(), "refused");
        }

        Assert.Equal((true, 1, false), (members.IsLost, members.Losses, members.Recovered.IsCompleted));
        members.Answered(1, Now());
        members.Answered(0, Now());
        Assert.Equal((false, true), (members.IsLost, members.Recovered.IsCompleted));
        Assert.Collection(
            _log.Lines,
            static line => Assert.Equal("Warning: The cluster is unreachable: none of a:1, b:1 answers (refused); retrying until one does", line),
            static line => Assert.Equal("Information: The cluster is back: http://b:1/ answers after 99.0 s", line));
    }

    [Fact]
    public void A_failover_is_logged_when_another_member_answers()
    {
        var members = Of("http://a:1", "http://b:1");
        members.Failed(0, Now(), "refused");
        Assert.Empty(_log.Lines);
        members.Answered(1, Now());
        members.Answered(1, Now());
        Assert.Equal("Warning: http://a:1/ did not answer (refused); switching to http://b:1/", Assert.Single(_log.Lines));
    }

    [Fact]
    public void A_failure_of_a_member_that_gets_no_calls_is_no_failover_but_counts_for_an_outage()
    {
        var members = Of("http://a:1", "http://b:1");
        members.Failed(0, Now(), "no leader", wasCurrent: false);
        members.Answered(1, Now());
        Assert.Empty(_log.Lines);
        members.Failed(0, Now(), "no leader", wasCurrent: false);
        members.Failed(1, Now(), "no leader");
        Assert.True(members.IsLost);
    }

    [Fact]
    public void One_slow_call_among_answered_calls_does_not_count_as_an_outage()
    {
        var members = Of("http://a:1");
        var begin = Now();
        members.Answered(0, Now());
        members.Failed(0, begin, "no answer in time");
        members.Answered(0, Now());
        Assert.Empty(_log.Lines);
    }

    [Fact]
    public async Task An_answer_at_the_moment_of_an_earlier_calls_failure_leaves_no_outage()
    {
        Uri[] endpoints = [new("http://a:1")];
        var rounds = await Race.RunAsync(
            50_000,
            () => new Reachability(endpoints, TimeProvider.System, NullLogger.Instance),
            static members => members.Answered(0, since: 2),
            static members => members.Failed(0, since: 1, "no answer in time"));
        Assert.Equal(0, rounds.Count(static members => members.IsLost));
    }

    [Fact]
    public async Task Of_two_answers_at_the_same_moment_the_later_call_counts()
    {
        Uri[] endpoints = [new("http://a:1")];
        var rounds = await Race.RunAsync(
            50_000,
            () => new Reachability(endpoints, TimeProvider.System, NullLogger.Instance),
            static members => members.Answered(0, since: 1),
            static members => members.Answered(0, since: 3));
        Array.ForEach(rounds, static members => members.Failed(0, since: 2, "no answer in time"));
        Assert.Equal(0, rounds.Count(static members => members.IsLost));
    }

    private Reachability Of(params string[] endpoints) => new([.. endpoints.Select(static endpoint => new Uri(endpoint))], _clock, _log);

    private long Now()
    {
        _clock.Advance(TimeSpan.FromSeconds(1));
        return _clock.GetTimestamp();
    }
}
