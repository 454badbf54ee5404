namespace Kv.Load.Latency;

/// <summary>The disks and the network of three members.</summary>
/// <param name="SyncMs">The time that is added to each sync.</param>
/// <param name="RoundTripMs">The time that is added to a round trip between two members.</param>
/// <param name="LeaderSyncMs">Replaces <paramref name="SyncMs"/> on the member that leads at the start; null for equal disks.</param>
internal sealed record Conditions(double SyncMs, double RoundTripMs, double? LeaderSyncMs = null)
{
    /// <inheritdoc/>
    public override string ToString() => LeaderSyncMs is { } slow
        ? FormattableString.Invariant($"the leader's sync {slow} ms, the others' {SyncMs} ms, round trip {RoundTripMs} ms")
        : FormattableString.Invariant($"sync {SyncMs} ms, round trip {RoundTripMs} ms");
}

/// <summary>A row of the latency table: clients that each make one call after the other at the same member.</summary>
/// <param name="Name">The name on the command line.</param>
/// <param name="Conditions">The disks and the network.</param>
/// <param name="Clients">Number of clients, each with its own connection.</param>
/// <param name="Writes">Whether the calls are puts. Otherwise they are linearizable gets.</param>
/// <param name="AtLeader">Whether the clients call the leader. Otherwise they call a follower.</param>
internal sealed record LatencyRow(string Name, Conditions Conditions, int Clients, bool Writes, bool AtLeader)
{
    private static readonly Conditions Zones = new(2, 1), SlowDisks = new(8, 1), SlowLeader = new(2, 1, LeaderSyncMs: 20), Regions = new(2, 30);

    /// <summary>The rows, in the order in which they run.</summary>
    public static IReadOnlyList<LatencyRow> All { get; } =
    [
        new("put-16-leader", Zones, 16, Writes: true, AtLeader: true),
        new("put-16-follower", Zones, 16, Writes: true, AtLeader: false),
        new("put-1-follower", Zones, 1, Writes: true, AtLeader: false),
        new("slow-disks-put-16-leader", SlowDisks, 16, Writes: true, AtLeader: true),
        new("slow-leader-put-1-leader", SlowLeader, 1, Writes: true, AtLeader: true),
        new("far-put-1-follower", Regions, 1, Writes: true, AtLeader: false),
        new("far-get-1-follower", Regions, 1, Writes: false, AtLeader: false),
        new("far-get-16-leader", Regions, 16, Writes: false, AtLeader: true),
        new("far-get-16-follower", Regions, 16, Writes: false, AtLeader: false),
    ];

    /// <summary>The least time that a call can take: one round trip, and for a write one sync on the fastest majority.</summary>
    public double LimitMs => Conditions.RoundTripMs + (Writes ? Conditions.SyncMs : 0);

    /// <summary>The workload in words.</summary>
    public string Workload =>
        $"{(Clients == 1 ? "one" : Clients)} {(Writes ? "writer" : "reader")}{(Clients == 1 ? "" : "s")} at {(AtLeader ? "the leader" : "a follower")}";
}
