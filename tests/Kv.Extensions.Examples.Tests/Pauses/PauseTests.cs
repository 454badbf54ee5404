using Kv.Testing;
using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Extensions.Examples.Tests.Pauses;

/// <summary>The cases of <see cref="PauseScenario"/>. They mostly wait, so they are divided into classes that can run side by side.</summary>
public static class PauseTests
{
    /// <summary>A paused node is evicted and then continues, in both set-ups. These cases have no time limit.</summary>
    [Heavy]
    [SystemTier(Suite.Core)]
    public sealed class Fencing(ITestOutputHelper output)
    {
        [Theory]
        [InlineData("eviction")]
        [InlineData("node-hang")]
        public Task No_acknowledged_event_is_lost_and_the_singleton_never_runs_twice(string name) => new PauseScenario(output).RunAsync(name);
    }

    /// <summary>Pauses and partitions, with a separate store.</summary>
    [Heavy]
    [SystemTier(Suite.Timing)]
    public sealed class Joined(ITestOutputHelper output)
    {
        [Theory]
        [InlineData("cluster-pauses")]
        [InlineData("cluster-leader")]
        [InlineData("cluster-cut")]
        public Task No_acknowledged_event_is_lost_and_the_singleton_never_runs_twice(string name) => new PauseScenario(output).RunAsync(name);
    }

    /// <summary>Pauses and partitions, with the members inside the applications.</summary>
    [Heavy]
    [SystemTier(Suite.Timing)]
    public sealed class Embedded(ITestOutputHelper output)
    {
        [Theory]
        [InlineData("node-pauses")]
        [InlineData("node-leader")]
        [InlineData("node-cut")]
        public Task No_acknowledged_event_is_lost_and_the_singleton_never_runs_twice(string name) => new PauseScenario(output).RunAsync(name);
    }

    /// <summary>A separate store is down or restored, or its only application is paused.</summary>
    [Heavy]
    [SystemTier(Suite.Timing)]
    public sealed class JoinedOutages(ITestOutputHelper output)
    {
        [Theory]
        [InlineData("cluster-outage")]
        [InlineData("cluster-alone")]
        [InlineData("cluster-restore")]
        public Task No_acknowledged_event_is_lost_and_the_singleton_never_runs_twice(string name) => new PauseScenario(output).RunAsync(name);
    }

    /// <summary>An embedded store is down, or the others take over from a node that hangs.</summary>
    [Heavy]
    [SystemTier(Suite.Timing)]
    public sealed class EmbeddedOutages(ITestOutputHelper output)
    {
        [Theory]
        [InlineData("node-outage")]
        [InlineData("node-alone")]
        [InlineData("node-takeover")]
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

    /// <summary>The applications are updated.</summary>
    [Heavy]
    [SystemTier(Suite.Releases)]
    public sealed class Updates(ITestOutputHelper output)
    {
        [Theory]
        [InlineData("cluster-update")]
        public Task No_acknowledged_event_is_lost_and_the_singleton_never_runs_twice(string name) => new PauseScenario(output).RunAsync(name);
    }
}
