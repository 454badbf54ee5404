using Kv.Actors.Extensions;

namespace Kv.Simulation.Extensions;

/// <summary>The input of a simulated extension, and the conditions that the store must meet. A condition may return false or throw.</summary>
/// <example><code>
/// KvSimulation.Run&lt;PortAllocator>(new KvScenario
/// {
///     Clients = members => members.CommitAsync(new KvTxn().Put("requests/web", "")),
///     Always = state => state.Range(KeyRange.Prefix("ports/")).CountBy(port => port.Value).All(port => port.Value == 1),
///     Eventually = state => state.Get("ports/web") is not null,
/// });
/// </code></example>
public sealed record KvScenario
{
    /// <summary>Writes the extension's input. It runs again for each seed, and must await only the members that it is given.</summary>
    public required Func<KvSimulation, Task> Clients { get; init; }

    /// <summary>An invariant, which is checked after every revision.</summary>
    public Func<KvState, bool>? Always { get; init; }

    /// <summary>The condition that every member must meet some time after the clients and the faults have ended.</summary>
    public Func<KvState, bool>? Eventually { get; init; }

    /// <summary>The runs, by default 1 to 10. Each has other kinds of faults. The same seed always gives the same history.</summary>
    public IReadOnlyList<int> Seeds { get; init; } = SeedFaults.DefaultSeeds;

    /// <summary>Whether history is compacted before the extension has read it. Turn it off for a condition that needs every single change.</summary>
    public bool Compacts { get; init; } = true;

    /// <summary>Settings and serializers for the members. Their names, addresses, directories, threads and loggers are fixed.</summary>
    public string Hocon { get; init; } = "";
}
