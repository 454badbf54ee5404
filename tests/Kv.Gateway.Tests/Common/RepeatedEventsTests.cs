using Kv.Gateway.Common;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Common;

public sealed class RepeatedEventsTests
{
    private readonly FakeTimeProvider _clock = new();

    [Fact]
    public void A_kind_is_listed_once_it_has_lasted_and_until_it_pauses()
    {
        var events = new RepeatedEvents<int>(_clock);
        Array.ForEach([1, 2, 3], number => events.Add("denied", number));
        Assert.Empty(events.List());

        _clock.Advance(TimeSpan.FromSeconds(6));
        events.Add("denied", 4);
        Assert.Equal(("denied", 4L, TimeSpan.FromSeconds(6), 4), Assert.Single(events.List()));

        _clock.Advance(TimeSpan.FromSeconds(31));
        Assert.Empty(events.List());
        events.Add("denied", 5);
        Assert.Empty(events.List());
    }

    [Fact]
    public void Many_rare_kinds_do_not_displace_a_frequent_one()
    {
        var events = new RepeatedEvents<int>(_clock);
        for (var i = 0; i < 1000; i++)
        {
            _clock.Advance(TimeSpan.FromMilliseconds(10));
            events.Add($"rare {i}", i);
            events.Add("frequent", i);
        }

        Assert.Equal(1000, Assert.Single(events.List()).Count);
    }
}
