using Kv.Load.Servers;

namespace Kv.Load.Workloads;

/// <summary>A named measurement.</summary>
/// <param name="Name">The name on the command line and in the table.</param>
/// <param name="About">One line for the help.</param>
/// <param name="Prepare">Fills the server before the first run; null if the workload uses an empty server.</param>
/// <param name="Run">Measures for about the given time and leaves the server usable for another run.</param>
internal sealed record Workload(
    string Name,
    string About,
    Func<Target, Task>? Prepare,
    Func<Target, TimeSpan, Task<Result>> Run)
{
    /// <summary>Whether each run needs a newly started, empty server. Such a run has no warm-up.</summary>
    public bool Fresh { get; init; }

    /// <summary>Whether a run starts and stops the server itself. It then has no warm-up and cannot use an external endpoint.</summary>
    public bool OwnsProcess { get; init; }

    /// <summary>Whether the workload also applies to a cluster.</summary>
    public bool InCluster { get; init; }

    /// <summary>Whether the workload requires a cluster.</summary>
    public bool ClusterOnly { get; init; }

    /// <summary>Whether another program writes the values, so that <see cref="StoredValues"/> cannot check them.</summary>
    public bool HasForeignValues { get; init; }

    /// <summary>Whether it can be run on a server of that many members.</summary>
    public bool Suits(int members) => members == 1 ? !ClusterOnly : InCluster || ClusterOnly;
}
