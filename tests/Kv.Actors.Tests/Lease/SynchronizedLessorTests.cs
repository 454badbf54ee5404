using Kv.Actors.Lease;
using Kv.Actors.Model;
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
}
