using Kv.Testing;
using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Extensions.Examples.Tests.Pauses;

/// <summary>The cases of <see cref="PauseScenario"/>. They mostly wait, so they are divided into classes that can run side by side.</summary>
public static class PauseTests
{
    /// <summary>Pauses and partitions, with a separate store.</summary>
    [Heavy]
    [SystemTier(Suite.Timing)]
    public sealed class Joined(ITestOutputHelper output)
    {
        [Theory]
        [InlineData("cluster-alone")]
        [InlineData("cluster-pauses")]
        [InlineData("cluster-leader")]
        [InlineData("cluster-cut")]
        [InlineData("eviction")]
        public Task No_acknowledged_event_is_lost_and_the_singleton_never_runs_twice(string name) => new PauseScenario(output).RunAsync(name);
    }

    /// <summary>Pauses and partitions, with the members inside the applications.</summary>
    [Heavy]
    [SystemTier(Suite.Timing)]
    public sealed class Embedded(ITestOutputHelper output)
    {
        [Theory]
        [InlineData("node-alone")]
        [InlineData("node-pauses")]
        [InlineData("node-leader")]
        [InlineData("node-cut")]
        [InlineData("node-hang")]
        public Task No_acknowledged_event_is_lost_and_the_singleton_never_runs_twice(string name) => new PauseScenario(output).RunAsync(name);
    }

    /// <summary>The store is down.</summary>
    [Heavy]
    [SystemTier(Suite.Timing)]
    public sealed class Outages(ITestOutputHelper output)
    {
        [Theory]
        [InlineData("cluster-outage")]
        [InlineData("node-outage")]
        public Task No_acknowledged_event_is_lost_and_the_singleton_never_runs_twice(string name) => new PauseScenario(output).RunAsync(name);
    }

    /// <summary>An application is killed. If it ran the leader, its lease ends after 4 of the 5 seconds that the move may take.</summary>
    [Heavy]
    [SystemTier(Suite.Timing, RunsAlone = true)]
    public sealed class Kills(ITestOutputHelper output)
    {
        [Theory]
        [InlineData("cluster-kill")]
        [InlineData("node-kill")]
        public Task No_acknowledged_event_is_lost_and_the_singleton_never_runs_twice(string name) => new PauseScenario(output).RunAsync(name);
    }

    /// <summary>The store is restored, or the applications are updated.</summary>
    [Heavy]
    [SystemTier(Suite.Timing)]
    public sealed class Operations(ITestOutputHelper output)
    {
        [Theory]
        [InlineData("cluster-restore")]
        [InlineData("cluster-update")]
        public Task No_acknowledged_event_is_lost_and_the_singleton_never_runs_twice(string name) => new PauseScenario(output).RunAsync(name);
    }
}
