using System.Runtime.ExceptionServices;
using Akka.Event;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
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
/// <param name="aimsAtWrites">Whether there are <see cref="WriteFaults"/>.</param>
internal sealed class ScenarioRun(int seed, Type extension, KvScenario scenario, bool aimsAtWrites)
{
    private static readonly TimeSpan _startUp = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan _longestFaults = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan _longest = TimeSpan.FromMinutes(30);
    private static readonly TimeSpan _recovery = TimeSpan.FromMinutes(3);

    /// <summary>An extension that has not written for this long has done its work.</summary>
    private static readonly TimeSpan _idle = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan _longestWork = TimeSpan.FromSeconds(30);

    /// <summary>Faults that members survive without an operator: all but changes of the membership.</summary>
    private static readonly SimPlan _plan = SimPlan.Cluster with { Faults = FaultKinds.All & ~(FaultKinds.Members | FaultKinds.Lag) };

    /// <summary>Runs the seed.</summary>
    /// <exception cref="ViolationException">A condition was not met.</exception>
    public void Run()
    {
        var history = new ExtensionHistory();
        if (FindViolation(history, report: null) is not { } violation)
        {
            return;
        }

        using var report = new FailureReport();
        var replayed = new ExtensionHistory();                 // the seed is replayed for its logs, which also show the extension's restarts
        history = FindViolation(replayed, report)?.Message == violation.Message ? replayed : history;
        var replay = aimsAtWrites ? $"set Seeds = [{seed}] in the scenario" : "run the test with this seed";
        throw new ViolationException(report.Describe($"seed {seed}: {violation.Message}\nTo replay it, {replay}.", history), violation);
    }

    private static void Intercept(SimProcess process, ExtensionHistory history, WriteFaults faults)
    {
        var services = process.Node!.ExtensionServices;
        var commit = services.Commit;
        history.AddRestart(process.Machine.World.Timeline.Now, process.Machine.Number, "started the member");
        services.Commit = (requester, txn) =>
        {
            var line = history.AddWrite(process.Machine.World.Timeline.Now, process.Machine.Number, txn);
            return faults.WriteAsync(process, SendAsync, strike: () => line.IsStruck = true);

            async Task<Outcome<TxnResponse>> SendAsync()
            {
                var outcome = await commit(requester, txn).ConfigureAwait(false);
                line.Record(outcome);
                return outcome;
            }
        };
    }

    private static void Note(SimMachine machine, LogEvent logged, ExtensionHistory history, FailureReport report)
    {
        report.Add(logged);
        if (logged.LogSource.Contains("/extensions", StringComparison.Ordinal) && $"{logged.Message}".Split('\n')[0] is var text
            && (text.StartsWith("started extension", StringComparison.Ordinal) || text.StartsWith("extension ", StringComparison.Ordinal)))
        {
            history.AddRestart(machine.World.Timeline.Now, machine.Number, text);
        }
    }

    private ViolationException? FindViolation(ExtensionHistory history, FailureReport? report)
    {
        try
        {
            Run(history, report);
            return null;
        }
        catch (ViolationException violation)
        {
            return violation;
        }
    }

    /// <param name="report">Collects the trace and the extension's errors; null for a run without logs.</param>
    private void Run(ExtensionHistory history, FailureReport? report) => SimThread.Run(() =>
    {
        var random = new Prng((ulong)seed);
        var setup = SimSetup.Draw((ulong)seed, _plan, random);
        var trace = report?.Trace;

        // The supervisor learns from the log that a persistent extension has failed.
        var world = new SimWorld(setup with { LogLevel = report is null ? "ERROR" : "INFO" }, random, trace)
        {
            // Akka.Remote would open real sockets.
            PlantedHocon = $$"""
                akka.actor.provider = local
                kv.extensions = ["{{extension.FullName}}, {{extension.Assembly.GetName().Name}}"]
                kv.extension-dir = ""
                kv.extension-dispatcher.{{extension.Name}} = "akka.actor.default-dispatcher"
                """,
            UserHocon = scenario.Hocon,
            Logged = report is null ? null : (machine, logged) => Note(machine, logged, history, report),
        };
        var checks = new ScenarioChecks(scenario);
        var chosen = SeedFaults.Of(seed, scenario.Compacts);
        var writes = new WriteFaults(world, new Prng(~(ulong)seed), chosen, () => checks.Checked);
        world.AfterTurn = checks.CheckAlways;
        world.NodeStarted = process => Intercept(process, history, writes);
        world.Faulted = (kind, machine) => history.AddFault(world.Timeline.Now, machine, kind);
        try
        {
            foreach (var machine in world.Machines)
            {
                machine.Start();
            }

            Must(AllServe, _startUp, "serve");

            // Under the machines' faults the members are often down. Most seeds leave them out, so that more writes meet each other.
            var hasMachineFaults = !aimsAtWrites || chosen.HasMachineFaults;
            var faults = new FaultInjector(world, hasMachineFaults ? _plan.Faults : default, random.Fork());
            faults.Begin();
            writes.IsOn = aimsAtWrites;
            var work = scenario.Clients(new KvSimulation(new SimCaller(world, 1, random.Fork()), history));
            RunUntil(() => work.IsCompleted, _longestFaults);                  // some seeds have no majority for long enough to make progress
            faults.End();
            WaitUntilIdle();
            writes.IsOn = false;
            trace?.Write("the faults end");
            Must(() => work.IsCompleted, _longest, "bring the scenario to its end");
            if (work.Exception?.InnerException is { } thrown)
            {
                ExceptionDispatchInfo.Throw(aimsAtWrites ? new ViolationException($"the clients have failed: {thrown.Message}", thrown) : thrown);
            }

            Must(AllServe, _recovery, "serve again");
            Must(() => scenario.Eventually is not null || history.HasWrites, _recovery, "get a write from the extension");
            Must(Holds, _recovery, "bring the state to what the test expects");
            WaitUntilIdle();                                   // a late or repeated write may still spoil it
            Must(Holds, _recovery, "keep the state that the test expects");
            ThrowIfStray();
            return true;
        }
        catch (ViolationException) when (checks.Newest is { } state)
        {
            history.SetFinalKeys(state);
            throw;
        }
        finally
        {
            world.Forget();
        }

        bool AllServe() => world.Used.All(static machine => machine.IsServing);

        bool Holds() => world.Used.All(checks.HoldsEventually);

        void WaitUntilIdle()
        {
            var began = world.Timeline.Now;
            RunUntil(() => !aimsAtWrites || (!writes.IsActive && world.Timeline.Now - Math.Max(began, history.LastWrite) > _idle.Ticks), _longestWork);
        }

        void ThrowIfStray()
        {
            if (world.Timeline.Stray is { } stray)
            {
                report?.DiscardCause();
                throw new ViolationException(
                    "code ran on another thread, so the seed does not determine the run. "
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
                throw new ViolationException($"within {within} of simulated time the members did not {what}{checks.Reason}");
            }
        }
    });
}
