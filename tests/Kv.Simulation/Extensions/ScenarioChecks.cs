using Kv.Actors.Extensions;
using Kv.Simulation.Machines;

namespace Kv.Simulation.Extensions;

/// <summary>Evaluates the conditions of a scenario.</summary>
internal sealed class ScenarioChecks(KvScenario scenario)
{
    /// <summary>The revision up to which the invariant has held.</summary>
    public long Checked { get; private set; } = 1;

    /// <summary>The message of the exception that the last evaluation has thrown, as the end of a sentence; otherwise empty.</summary>
    public string Reason { get; private set; } = "";

    /// <summary>The state at which the invariant was last checked.</summary>
    public KvState? Newest { get; private set; }

    /// <summary>Checks the invariant at the revisions that a member is the first to apply. One turn may apply several.</summary>
    public void CheckAlways(SimProcess process)
    {
        if (process.Node?.PublishedState.Current.Kv is not { } root)
        {
            return;
        }

        for (var revision = Math.Max(Checked + 1, root.CompactRevision); revision <= root.CurrentRevision; revision++)
        {
            revision = root.Skipped.EndOfLoss(revision + 1) ?? revision;
            Newest = new KvState(root, revision);
            switch (Evaluate(scenario.Always, Newest))
            {
                case null:
                    return;
                case false:
                    throw new ViolationException($"the invariant does not hold at revision {revision}{Reason}");
                default:
                    Checked = revision;
                    break;
            }
        }
    }

    public bool HoldsEventually(SimMachine machine) =>
        machine.Process?.Node?.Context.State is { } state && state.Revision <= Checked && Evaluate(scenario.Eventually, state) == true;

    /// <returns>Null if a fault of the member's disk prevents it.</returns>
    private bool? Evaluate(Func<KvState, bool>? condition, KvState state)
    {
        try
        {
            Reason = "";
            return condition?.Invoke(state) ?? true;
        }
        catch (Exception failure)                              // catch all: each test framework has its own type for a failed assertion
        {
            Reason = $": {failure.GetType().Name}: {failure.Message}";
            return failure is IOException ? null : false;
        }
    }
}
