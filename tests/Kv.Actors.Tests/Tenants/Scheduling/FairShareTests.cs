using Kv.Actors.Model;
using Kv.Actors.Tenants.Scheduling;
using Kv.Testing;
using Xunit;
using static Kv.Actors.Tests.Tenants.Scheduling.ClusterModel;

namespace Kv.Actors.Tests.Tenants.Scheduling;

public sealed class FairShareTests
{
    private static readonly TimeSpan _length = TimeSpan.FromSeconds(10);

    [Fact]
    public void A_tenant_that_is_alone_gets_all_the_time() => Assert.InRange(Run([new Team(1, Clients: 100, Steps: 50)])[0], 0.99, 1);

    [Fact]
    public void Busy_tenants_get_equal_time_whatever_their_clients_and_requests() => Assert.All(TestSeeds.Of(8, 200), static seed =>
    {
        var random = new Prng((ulong)seed);
        var shares = Run([new Team(1, Clients: 10, random.NextInt(5, 100)), new Team(2, Clients: 1000, random.NextInt(1, 100))]);

        Assert.All(shares, static share => Assert.InRange(share, 0.4, 0.6));
    });

    /// <summary>A large request is not charged for the time in which it waits behind small ones.</summary>
    [Theory]
    [InlineData(19, 66)]
    [InlineData(25, 70)]
    [InlineData(99, 1)]
    public void Large_and_small_requests_get_half_of_the_time_each(int fewSteps, int manySteps)
    {
        var shares = Run([new Team(1, Clients: 10, fewSteps), new Team(2, Clients: 1000, manySteps)]);

        Assert.All(shares, static share => Assert.Equal(0.5, share, tolerance: 0.02));
    }

    /// <summary>On a slow machine, each member is charged less than the whole share, although all together take most of the time.</summary>
    [Theory]
    [InlineData(3, 2)]
    [InlineData(3, 4)]
    [InlineData(3, 8)]
    [InlineData(5, 2)]
    [InlineData(5, 8)]
    public void Tenants_that_are_busy_on_all_members_each_get_more_than_a_third(int members, int slowdown) => Assert.All(TestSeeds.Of(2, 20), seed =>
    {
        var steps = new Prng((ulong)seed).NextInt(1, 50);
        Team[] teams = [new Team(1, Clients: 10, steps), new Team(2, Clients: 1000, steps)];
        var shares = new ClusterModel(members, teams) { Slowdown = slowdown }.Run();

        Assert.InRange(shares[0] / shares.Sum(), 0.35, 0.65);
    });

    [Theory]
    [InlineData(new[] { 2 }, new int[0], 0.4)]                 // a quiet tenant
    [InlineData(new[] { 2 }, new[] { 2 }, 0.5)]                // a busy one
    [InlineData(new[] { 2, 3 }, new[] { 2 }, 0.2)]             // both
    [InlineData(new[] { 1, 2 }, new[] { 1 }, 0.2)]             // a quiet one, and this tenant's own load
    [InlineData(new[] { 1 }, new[] { 1 }, 1)]
    public void The_tenants_of_another_member_count(int[] active, int[] busy, double expected)
    {
        var shares = Run([new Team(1, Clients: 16, Steps: 50)], new TenantActivity(Member: 2, active, busy));

        Assert.Equal(expected, shares[0], tolerance: 0.02);
    }

    [Fact]
    public void The_wait_for_an_election_is_not_charged()
    {
        var share = new FairShare(0.4, _length);
        var ticket = new Ticket(share.QueueOf(1), Step);
        share.TryStart(ticket, default);
        share.Finish(ticket, default(MonotonicTime).Plus(_length));

        Assert.Equal(8 * Step, ticket.Queue.Used);
    }

    [Fact]
    public void Requests_that_end_together_share_their_time_by_weight()
    {
        var share = new FairShare(0.4, _length);
        var small = new Ticket(share.QueueOf(1), Step);
        var large = new Ticket(share.QueueOf(2), 3 * Step);
        share.TryStart(small, default);
        share.TryStart(large, default);
        share.Finish(small, At(8));
        share.Finish(large, At(8));

        Assert.Equal(2 * Step, small.Queue.Used);
        Assert.Equal(6 * Step, large.Queue.Used);
    }

    [Fact]
    public void Short_reads_are_not_charged_for_a_write_that_runs_meanwhile()
    {
        var share = new FairShare(0.4, _length);
        var write = new Ticket(share.QueueOf(1), 20 * Step);
        share.TryStart(write, default);
        for (var step = 10; step < 100; step += 10)
        {
            var read = new Ticket(share.QueueOf(2), Step);
            share.TryStart(read, At(step));
            share.Finish(read, At(step + 1));
        }

        share.Finish(write, At(100));

        Assert.Equal(9 * Step, share.QueueOf(2).Used);
        Assert.InRange(write.Queue.Used, 85 * Step, 91 * Step);      // it shares its round with the last read
    }

    [Fact]
    public void A_request_costs_at_least_its_measured_time()
    {
        var share = new FairShare(0.4, _length);
        var ticket = new Ticket(share.QueueOf(1), Step) { Measured = 50 * Step };
        share.TryStart(ticket, default);
        share.Finish(ticket, At(60));

        Assert.Equal(50 * Step, ticket.Queue.Used);
    }

    [Fact]
    public void A_small_request_overtakes_large_ones_and_abandoned_or_late_ones_never_run()
    {
        var share = new FairShare(0.4, _length);
        var queue = share.QueueOf(1);
        var small = new Ticket(queue, Step);
        queue.Add(new Ticket(queue, _length) { Aborted = new CancellationToken(canceled: true) });
        queue.Add(new Ticket(queue, _length));
        queue.Add(small);

        Assert.Same(small, share.TakeNext(queue, default));
        Assert.Equal(KvError.Canceled, share.TakeNext(queue, default)!.Error);
        Assert.Equal(KvError.RequestTooManyRequests, share.TakeNext(queue, default(MonotonicTime).Plus(2 * _length))!.Error);
        Assert.Equal(Step, queue.Running);
    }

    private static MonotonicTime At(int steps) => default(MonotonicTime).Plus(steps * Step);

    private static double[] Run(Team[] teams, TenantActivity? peer = null) => new ClusterModel(members: 1, teams) { Peer = peer }.Run();
}
