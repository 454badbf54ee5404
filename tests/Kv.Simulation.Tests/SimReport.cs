namespace Kv.Simulation;

/// <summary>The result of a run.</summary>
/// <param name="Seed">Of which seed.</param>
/// <param name="Hash">Hash of all events, in order.</param>
/// <param name="Events">How much that was.</param>
/// <param name="Simulated">Virtual time passed.</param>
/// <param name="Answers">Client calls that were answered.</param>
/// <param name="Operations">Client calls in the history that was checked.</param>
/// <param name="Messages">Messages between members.</param>
/// <param name="Snapshots">Snapshots that a client took, each checked.</param>
/// <param name="Faults">Faults by kind.</param>
internal sealed record SimReport(
    ulong Seed, ulong Hash, long Events, TimeSpan Simulated, int Answers, int Operations,
    long Messages, int Snapshots, IReadOnlyDictionary<string, int> Faults)
{
    /// <summary>Answered writes and linearizable reads, by the member's role and the number of voters.</summary>
    public IReadOnlyDictionary<string, int> Served { get; init; } = new Dictionary<string, int>();

    /// <summary>The number of each of the <see cref="StorageEvents"/>.</summary>
    public IReadOnlyDictionary<string, int> Storage { get; init; } = new Dictionary<string, int>();
}
