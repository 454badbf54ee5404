using System.Runtime.ExceptionServices;
using Kv.Actors.Extensions;
using Kv.Actors.Model;
using Kv.Simulation.Clients;
using Kv.Simulation.Faults;
using Kv.Simulation.Machines;

namespace Kv.Simulation.Extensions;

/// <summary>
/// Runs one seed of a scenario: members start with an extension, the extension works under faults, the faults end, and the state must then meet the
/// condition.
/// </summary>
/// <param name="seed">The source of all randomness.</param>
/// <param name="extension">The actor class.</param>
/// <param name="hocon">The test's settings.</param>
/// <param name="scenario">Writes the extension's input.</param>
/// <param name="holds">The condition that each member must meet in the end.</param>
internal sealed class ScenarioRun(ulong seed, Type extension, string hocon, Func<KvSimulation, Task> scenario, Func<KvState, bool> holds)
{
    private static readonly TimeSpan _startUp = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan _longestFaults = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan _longest = TimeSpan.FromMinutes(30);
    private static readonly TimeSpan _recovery = TimeSpan.FromMinutes(3);

    /// <summary>Faults that members survive without an operator: all but changes of the membership.</summary>
    private static readonly SimPlan _plan = SimPlan.Cluster with { Faults = FaultKinds.All & ~(FaultKinds.Members | FaultKinds.Lag) };

    /// <summary>Runs the seed.</summary>
    /// <param name="report">Collects the trace and the extension's errors; null for a run without logs.</param>
    /// <exception cref="ViolationException">The condition was not met.</exception>
    public void Run(FailureReport? report) => SimThread.Run(() =>
    {
        var random = new Prng(seed);
        var setup = SimSetup.Draw(seed, _plan, random);
        var trace = report?.Trace;
        var world = new SimWorld(report is null ? setup : setup with { LogLevel = "INFO" }, random, trace)
        {
            // Akka.Remote would open real sockets.
            PlantedHocon = $$"""
                akka.actor.provider = local
                kv.extensions = ["{{extension.FullName}}, {{extension.Assembly.GetName().Name}}"]
                kv.extension-dir = ""
                kv.extension-dispatcher.{{extension.Name}} = "akka.actor.default-dispatcher"
                """,
            UserHocon = hocon,
            Logged = report is null ? null : report.Add,
        };
        try
        {
            foreach (var machine in world.Machines)
            {
                machine.Start();
            }

            Must(AllServe, _startUp, "serve");
            var faults = new FaultInjector(world, _plan.Faults, random.Fork());
            faults.Begin();
            var work = scenario(new KvSimulation(new SimCaller(world, 1, random.Fork())));
            RunUntil(() => work.IsCompleted, _longestFaults);                  // some seeds have no majority for long enough to make progress
            faults.End();
            trace?.Write("the faults end");
            Must(() => work.IsCompleted, _longest, "bring the scenario to its end");
            if (work.IsFaulted)
            {
                ExceptionDispatchInfo.Throw(work.Exception.InnerException!);
            }

            Must(AllServe, _recovery, "serve again");
            Must(() => world.Used.All(Holds), _recovery, "bring the state to what the test expects");
            ThrowIfStray();
            return true;
        }
        finally
        {
            world.Forget();
        }

        bool AllServe() => world.Used.All(static machine => machine.IsServing);

        bool Holds(SimMachine machine) => machine.Process?.Node is { } node && holds(node.Context.State);

        void ThrowIfStray()
        {
            if (world.Timeline.Stray is { } stray)
            {
                report?.DiscardCause();
                throw new ViolationException(
                    $"seed {seed}: code ran on another thread, so the seed does not determine the run. "
                    + "Await nothing but the members and the extension's context, "
                    + $"so neither Task.Run nor Task.Delay without its Clock:\n{stray}");
            }
        }

        // Work that has left the simulation's thread may never complete, so the run ends as soon as that is noticed.
        bool RunUntil(Func<bool> so, TimeSpan within)
        {
            var isReached = world.RunUntil(() => world.Timeline.Stray is not null || so(), within);
            ThrowIfStray();
            return isReached;
        }

        void Must(Func<bool> so, TimeSpan within, string what)
        {
            if (!RunUntil(so, within))
            {
                throw new ViolationException($"seed {seed}: within {within} of simulated time the members did not {what}");
            }
        }
    });
}
