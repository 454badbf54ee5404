using System.Collections.Concurrent;

namespace Kv.Simulation.Planted;

/// <summary>A deliberate bug, injected through the node's dependencies and never by a branch in the product's code.</summary>
/// <param name="Name">What is wrong.</param>
/// <param name="How">How it is planted.</param>
/// <param name="Plan">The faults under which it shows.</param>
/// <param name="Near">A seed that has exposed it. Tests start their search there, so update it when the search becomes slow.</param>
internal sealed record PlantedFault(string Name, string How, SimPlan Plan, ulong Near)
{
    /// <summary>The start of the message of the check that must find it; empty if any check may.</summary>
    public string Rule { get; init; } = "";

    /// <summary>Runs seeds, and prints the checker's message for each seed that fails.</summary>
    /// <param name="seeds">Number of seeds, starting at 1.</param>
    /// <param name="threads">How many run at once.</param>
    public IReadOnlyDictionary<ulong, string> CatchAll(ulong seeds, int threads)
    {
        var found = new ConcurrentDictionary<ulong, string>();
        Parallel.For(1L, (long)seeds + 1, new ParallelOptions { MaxDegreeOfParallelism = threads }, seed =>
        {
            if (Catch((ulong)seed, 1) is ( > 0, var what))
            {
                found[(ulong)seed] = what;
            }
        });
        return found;
    }

    /// <summary>Finds the first seed that a checker rejects.</summary>
    /// <param name="first">Where to begin.</param>
    /// <param name="most">Seeds that are tried.</param>
    /// <returns>The seed and the finding; seed 0 if there was none.</returns>
    public (ulong Seed, string Found) Catch(ulong first, ulong most)
    {
        for (var seed = first; seed < first + most; seed++)
        {
            try
            {
                SimRun.Run(seed, Plan);
            }
            catch (ViolationException e)
            {
                if (e.Message.StartsWith(Rule, StringComparison.Ordinal))
                {
                    return (seed, e.Message);
                }
            }
        }

        return (0, "");
    }
}
