using Kv.Actors.Model;
using Kv.Actors.Protos.Raft;
using Kv.Actors.Replication;
using Xunit;

namespace Kv.Actors.Tests.Replication;

/// <summary>Member 1 leads term 5 with priority 1. Member 2 has priority 2, and sends its candidacy every second.</summary>
public sealed class LeaderPreferenceTests
{
    private const int Never = 1000;

    private readonly LeaderPreference _preference = new();
    private readonly LeaderCandidacy _own = new() { Member = 1, Priority = 1, IsLeader = true, WriteMicroseconds = 2000, ConnectedVoters = 2 };
    private readonly LeaderCandidacy _candidacy = new() { Member = 2, Priority = 2, AppliedIndex = 50, WriteMicroseconds = 2000, ConnectedVoters = 2 };
    private LeaderCandidacy? _rival;
    private MonotonicTime _now, _leaderSince;
    private ulong _term = 5;
    private string? _reason;

    [Fact]
    public void A_healthy_voter_with_a_higher_priority_leads_after_ten_seconds() => Assert.Equal(10, SecondsUntilTransfer());

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void A_voter_without_a_higher_priority_never_leads(int priority)
    {
        _candidacy.Priority = priority;
        Assert.Equal((Never, ""), (SecondsUntilTransfer(), _reason));
    }

    [Theory]
    [InlineData(49, 2000, 2, "behind")]
    [InlineData(50, 12_000, 2, "disk")]
    [InlineData(50, 2000, 1, "fewer voters")]
    public void An_unhealthy_voter_leads_only_ten_seconds_after_it_has_recovered(ulong applied, long microseconds, int connected, string reason)
    {
        (_candidacy.AppliedIndex, _candidacy.WriteMicroseconds, _candidacy.ConnectedVoters) = (applied, microseconds, connected);
        Assert.Equal(Never, SecondsUntilTransfer());
        Assert.Contains(reason, _reason, StringComparison.Ordinal);

        (_candidacy.AppliedIndex, _candidacy.WriteMicroseconds, _candidacy.ConnectedVoters) = (50, 11_000, 2);
        Assert.Equal(9, SecondsUntilTransfer());
    }

    [Fact]
    public void Each_restart_lengthens_the_wait_for_an_hour()
    {
        SecondsUntilTransfer();
        Assert.Equal([30, 120, 600, 600], Enumerable.Range(0, 4).Select(_ => SecondsAfterRestart()));

        for (var second = 0; second < 3600; second++)
        {
            Send();
        }

        Assert.Equal(30, SecondsAfterRestart());
    }

    [Fact]
    public void A_silence_a_failed_transfer_and_lost_leadership_count_like_restarts()
    {
        SecondsUntilTransfer();
        _now = _now.Plus(TimeSpan.FromSeconds(6));
        Assert.Equal(30, SecondsUntilTransfer());

        _preference.TransferFailed(2, _now);
        Assert.Equal(120, SecondsUntilTransfer());

        _candidacy.IsLeader = true;
        Send();
        _candidacy.IsLeader = false;
        Assert.Equal(600, SecondsUntilTransfer());
    }

    [Fact]
    public void An_operators_choice_lasts_for_ten_minutes_or_until_the_next_election()
    {
        _preference.Hold(_term, _now);
        Assert.Equal(600, SecondsUntilTransfer());

        _preference.Hold(_term, _now);
        (_term, _leaderSince) = (_term + 1, _now);
        Assert.Equal(10, SecondsUntilTransfer());
    }

    [Fact]
    public void A_better_voter_is_preferred_unless_it_is_unhealthy()
    {
        _rival = new LeaderCandidacy(_candidacy) { Member = 3, Priority = 3 };
        Assert.Equal(Never, SecondsUntilTransfer());
        Assert.Equal(new NodeId(3), _preference.FindBest(_now));

        _rival.WriteMicroseconds = 500_000;
        Assert.Equal(0, SecondsUntilTransfer());
        Assert.Equal(new NodeId(2), _preference.FindBest(_now));
        Assert.Null(_preference.FindBest(_now.Plus(TimeSpan.FromSeconds(6))));
    }

    private int SecondsAfterRestart()
    {
        _candidacy.Incarnation++;
        return SecondsUntilTransfer();
    }

    private int SecondsUntilTransfer()
    {
        var seconds = 0;
        while (seconds < Never && Send() is not null)
        {
            seconds++;
        }

        return seconds;
    }

    private string? Send()
    {
        foreach (var candidacy in new[] { _rival, _candidacy }.OfType<LeaderCandidacy>())
        {
            _preference.Add(candidacy.Clone(), _own, leader: 1, commitIndex: 50, _now);
        }

        _reason = _preference.WhyNot(2, _own.Priority, _term, _leaderSince, _now);
        _now = _now.Plus(TimeSpan.FromSeconds(1));
        return _reason;
    }
}
