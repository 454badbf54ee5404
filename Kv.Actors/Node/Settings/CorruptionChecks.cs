namespace Kv.Actors.Settings;

/// <summary>When members compare their data with each other: <c>kv.corruption</c>.</summary>
public sealed record CorruptionChecks
{
    /// <summary>Before a member serves clients, it compares its data with the others'.</summary>
    public required bool AtStart { get; init; }

    /// <summary>Number of keys per second that the leader continuously compares with the other members; 0 disables it.</summary>
    public int KeysPerSecond { get; init; }

    /// <summary>Interval at which the leader compares all keys at once; zero is never.</summary>
    public required TimeSpan KeysInterval { get; init; }

    /// <summary>Whether the leader compares the hashes that compactions computed.</summary>
    public required bool ComparesCompactions { get; init; }

    /// <summary>The interval of that comparison.</summary>
    public required TimeSpan CompactionsInterval { get; init; }
}
