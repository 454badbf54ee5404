using Kv.Actors.Lease;
using Kv.Actors.Model;
using Kv.Testing;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Actors.Tests.Lease;

public sealed class SynchronizedLessorTests
{
    private readonly FakeTimeProvider _clock = new();
    private readonly SynchronizedLessor _lessor;

    public SynchronizedLessorTests()
    {
        _lessor = new SynchronizedLessor(_clock, new LessorLimits());
        _lessor.Promote(TimeSpan.FromSeconds(1), LeaseView.Empty);
    }

    private static LeaseId Id(long id) => new(id);

    private static LeaseChange Granted(long id, long ttl) => new(LeaseChangeKind.Granted, Id(id), ttl);

    [Fact]
    public void The_list_is_ordered_by_remaining_ttl()
    {
        _lessor.Apply([Granted(3, 30), Granted(9, 10), Granted(1, 30)]);
        Assert.Equal([Id(9), Id(1), Id(3)], _lessor.InOrderOfExpiry());
        _clock.Advance(TimeSpan.FromSeconds(9));
        _lessor.Renew(Id(9), out _);
        _lessor.Renew(Id(1), out _);
        Assert.Equal([Id(9), Id(3), Id(1)], _lessor.InOrderOfExpiry());
    }

    [Fact]
    public void A_delayed_renewal_does_not_undo_a_later_one()
    {
        var clock = new OvertakenClock();
        var lessor = WithLeaseOfTenSeconds(clock);
        clock.Overtake(stalled: () => lessor.Renew(Id(1), out _), TimeSpan.FromSeconds(4), later: () => lessor.Renew(Id(1), out _));
        Assert.True(lessor.TryRemaining(Id(1), out var remaining, out _));
        Assert.Equal(TimeSpan.FromSeconds(10), remaining);
    }

    [Fact]
    public void A_delayed_reader_never_sees_more_time_than_the_ttl()
    {
        var clock = new OvertakenClock();
        var lessor = WithLeaseOfTenSeconds(clock);
        var remaining = TimeSpan.Zero;
        clock.Overtake(stalled: () => lessor.TryRemaining(Id(1), out remaining, out _), TimeSpan.FromSeconds(4), later: () => lessor.Renew(Id(1), out _));
        Assert.Equal(TimeSpan.FromSeconds(10), remaining);
    }

    [Fact]
    public void A_delayed_hold_does_not_revive_a_lease_that_was_reported_as_expiring()
    {
        var clock = new OvertakenClock();
        var lessor = WithLeaseOfTenSeconds(clock);
        var during = Renewal.Gone;
        clock.Overtake(stalled: () => lessor.Hold([Id(1)]), TimeSpan.FromSeconds(11), later: () => during = lessor.Renew(Id(1), out _));
        Assert.Equal(during, lessor.Renew(Id(1), out _));
    }

    private static SynchronizedLessor WithLeaseOfTenSeconds(TimeProvider clock)
    {
        var lessor = new SynchronizedLessor(clock, new LessorLimits());
        lessor.Promote(TimeSpan.FromSeconds(1), LeaseView.Empty);
        lessor.Apply([Granted(1, 10)]);
        return lessor;
    }
}
