using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Simulation.Consul;

/// <summary>Runs Consul's sessions, locks and health checks under crashes, partitions and pauses, and while the membership changes.</summary>
[Heavy]
public sealed class ConsulTests
{
    [Fact]
    public void A_lock_has_one_holder_and_the_locks_of_expired_sessions_are_released()
    {
        var tenures = Seeds().SelectMany(static seed => ConsulWorld.Run(seed, LockScenario.Run)).ToList();
        Assert.True(tenures.Count > 30, $"the lock was held only {tenures.Count} times");
        Assert.Contains(tenures, static tenure => tenure.LockDelay > TimeSpan.Zero);
    }

    [Fact]
    public void The_health_checks_of_a_dead_member_are_taken_over() => Assert.All(Seeds(), static seed => ConsulWorld.Run(seed, HealthScenario.Run));

    [Fact]
    public void A_lock_has_one_holder_while_stores_lag_and_the_cluster_shrinks_to_one_voter()
    {
        var seen = Seeds().SelectMany(static seed => ConsulWorld.Run(seed, RunLocks, plan: SimPlan.OneVoter)).ToList();
        Assert.Contains(ConsulWorld.AtLearner, seen);
        Assert.Contains(ConsulWorld.AtOnlyVoter, seen);

        static IEnumerable<string> RunLocks(ConsulWorld consul)
        {
            LockScenario.Run(consul);
            return consul.World.Served.Keys;
        }
    }

    [Fact]
    public void The_health_checks_of_removed_members_are_taken_over() =>
        Assert.All(Seeds(), static seed => ConsulWorld.Run(seed, HealthScenario.RunWithMembershipChanges, plan: SimPlan.OneVoter));

    [Fact]
    public void A_seed_gives_the_same_history_every_time()
    {
        Assert.Equal(ConsulWorld.Run(1, HealthScenario.Run), ConsulWorld.Run(1, HealthScenario.Run));
        Assert.Equal(ConsulWorld.Run(1, LockScenario.Run), ConsulWorld.Run(1, LockScenario.Run));
    }

    [Fact]
    public void Members_without_lock_cleanup_are_detected()
    {
        var violation = Assert.Throws<ViolationException>(static () => ConsulWorld.Run(1, LockScenario.Run, startsActors: false));
        Assert.Contains("their locks are released", violation.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_lock_that_is_lost_while_its_session_lives_is_detected()
    {
        var violation = Assert.Throws<ViolationException>(static () => ConsulWorld.Run(1, LockScenario.RunWithLostLocks));
        Assert.Matches("two holders|lock-delay ignored", violation.Message);
    }

    [Theory]
    [InlineData(4, "two holders")]
    [InlineData(6, "lock-delay ignored")]
    public void A_tenure_that_begins_too_early_is_detected(int from, string expected)
    {
        LockTenure[] tenures =
        [
            new("a", TimeSpan.Zero, TimeSpan.FromSeconds(5), TimeSpan.FromSeconds(2)),
            new("b", TimeSpan.FromSeconds(from), TimeSpan.FromSeconds(9), TimeSpan.Zero),
        ];
        Assert.StartsWith(expected, Assert.Throws<ViolationException>(() => LockTenure.CheckExclusive(tenures)).Message, StringComparison.Ordinal);
    }

    private static IEnumerable<ulong> Seeds() => SimSeeds.Of(6, 100);
}
