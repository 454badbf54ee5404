using Akka.Actor;
using Akka.Configuration;
using Akka.TestKit;
using Kv.Actors.Bootstrap;
using Kv.Actors.Extensions;
using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Settings;
using Kv.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Kv.Simulation.Extensions;

/// <summary>
/// Base class for tests of an extension. It runs the extension beside a node in this process, with TestKit's probes and virtual time, or on three
/// simulated members with faults.
/// </summary>
/// <example><code>
/// public class AuditTrailTests : KvExtensionTest
/// {
///     [Fact]
///     public async Task A_change_is_written_down()
///     {
///         var kv = await StartNodeAsync();
///         Sys.ActorOf(Props.Create(() => new AuditTrail(kv)));
///         kv.Subscribe(TestActor, KeyRange.Prefix("audit/"));
///         await kv.CommitAsync(new KvTxn().Put("config/a", "1"));
///         await ExpectMsgAsync&lt;KvChanges>();
///     }
///
///     [Fact]
///     public void No_change_is_missing_whatever_happens() => Simulate&lt;AuditTrail>(new KvScenario
///     {
///         Clients = members => members.CommitAsync(new KvTxn().Put("config/a", "1")),
///         Eventually = state => state.Count(KeyRange.Prefix("audit/")) > 0,
///     });
/// }
/// </code></example>
public abstract class KvExtensionTest : PatientTestKit
{
    private static readonly TimeSpan _step = TimeSpan.FromMilliseconds(10);

    private readonly FakeTimeProvider _clock = new();
    private readonly string _hocon;

    /// <summary>Creates an actor system that can host a node.</summary>
    /// <param name="hocon">Settings and serializers of the extension or the node, which override the defaults. Simulated members have them too.</param>
    protected KvExtensionTest(string hocon = "")
        : base(Configure(hocon)) => _hocon = hocon;

    /// <summary>Starts a node with an empty store in <c>Sys</c>, on a disk in memory.</summary>
    /// <returns>The context for the extension's constructor and for the test itself.</returns>
    protected async Task<KvContext> StartNodeAsync()
    {
        var starting = KvNode.StartAsync(
            Sys, new NodeMetrics(new MetricsRegistry()), HostServices.Real with { Disk = new SimDisk(1), Clock = _clock, Seed = 1 });
        await AdvanceUntilAsync(starting);
        var node = await starting;
        var publishing = node.PublishAsync();
        await AdvanceUntilAsync(publishing);
        return await publishing == KvError.None ? node.Context : throw new InvalidOperationException($"the node does not serve: {await publishing}");
    }

    /// <summary>Advances time for the node, for actors' timers and for all users of <see cref="KvContext.Clock"/>.</summary>
    protected void Advance(TimeSpan span)
    {
        // Advance in steps, because a repeating timer fires only once per step.
        for (var left = span; left > TimeSpan.Zero; left -= _step)
        {
            var step = left < _step ? left : _step;
            _clock.Advance(step);
            ((TestScheduler)Sys.Scheduler).Advance(step);
        }
    }

    /// <summary>Calls <see cref="KvSimulation.Run"/> with the settings of this test, which those of the scenario override.</summary>
    /// <inheritdoc cref="KvSimulation.Run" path="/*[not(self::summary)]"/>
    protected void Simulate<TExtension>(KvScenario scenario)
        where TExtension : ActorBase
    {
        ArgumentNullException.ThrowIfNull(scenario);
        KvSimulation.Run<TExtension>(scenario with { Hocon = $"{_hocon}\n{scenario.Hocon}" });
    }

    /// <summary>Runs one seed with faults of machines, disks and the network only.</summary>
    /// <typeparam name="TExtension">The actor class.</typeparam>
    /// <param name="seed">Determines the history.</param>
    /// <param name="scenario">See <see cref="KvScenario.Clients"/>.</param>
    /// <param name="holds">See <see cref="KvScenario.Eventually"/>.</param>
    /// <exception cref="ViolationException">The condition was not met.</exception>
    [Obsolete("Pass a KvScenario. This overload never compacts, and aims no fault at the extension's writes, so it misses common bugs.")]
    protected static void Simulate<TExtension>(int seed, Func<KvSimulation, Task> scenario, Func<KvState, bool> holds)
        where TExtension : ActorBase
    {
        // The method is static in the released API, so it finds the test's settings through xunit.
        var hocon = (Xunit.TestContext.Current.TestClassInstance as KvExtensionTest)?._hocon ?? "";
        new ScenarioRun(seed, typeof(TExtension), new KvScenario { Clients = scenario, Eventually = holds, Hocon = hocon }, aimsAtWrites: false).Run();
    }

    private static Config Configure(string hocon) => KvNode.ConfigFor(
        "kv.akka.cluster = off",                               // the node runs in the test's own actor system
        hocon,
        """
        akka.scheduler.implementation = "Akka.TestKit.TestScheduler, Akka.TestKit"
        kv {
          data-dir = "/kv"
          peer.listen-urls = []
          persistence.journal {
            segment-bytes = 64 KiB
            first-segment-bytes = 64 KiB
          }
        }
        """).WithFallback(ReferenceConfig.EventPlugins);

    private async Task AdvanceUntilAsync(Task task)
    {
        while (!task.IsCompleted)
        {
            Advance(_step);
            await Task.WhenAny(task, Task.Delay(1));           // real time, for the node's threads
        }
    }
}
