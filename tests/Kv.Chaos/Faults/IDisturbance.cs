namespace Kv.Chaos.Faults;

/// <summary>Disturbs the members while clients work.</summary>
internal interface IDisturbance
{
    /// <summary>The number of actions of each kind.</summary>
    IReadOnlyDictionary<string, int> Done { get; }

    /// <summary>Violations noticed meanwhile.</summary>
    IReadOnlyList<string> Complaints { get; }

    /// <summary>Runs until it is cancelled or finishes, which ends the round. Leaves all members healthy.</summary>
    Task RunAsync(CancellationToken cancellation);
}
