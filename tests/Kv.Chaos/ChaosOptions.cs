using Kv.Chaos.Servers;

namespace Kv.Chaos;

/// <summary>The options of a chaos run.</summary>
internal sealed record ChaosOptions
{
    /// <summary>The server to test.</summary>
    public ServerKind Kind { get; init; } = ServerKind.KvActors;

    /// <summary>Path of another build's Kv.Gateway.dll or native program. Defaults to this build.</summary>
    public string? Build { get; init; }

    /// <summary>
    /// Path of a Kv.Gateway.dll or native program. If set, the members are updated to it one by one instead of suffering faults, and the round ends
    /// with the update.
    /// </summary>
    public string? UpdateTo { get; init; }

    /// <summary>Duration of all fault phases together.</summary>
    public TimeSpan Time { get; init; } = TimeSpan.FromSeconds(100);

    /// <summary>Duration of one round's faults. The cluster is then healed and checked, and the next round starts on it.</summary>
    public TimeSpan Round { get; init; } = TimeSpan.FromMinutes(2);

    /// <summary>Determines the faults and the clients' requests. Each round uses the next seed.</summary>
    public int Seed { get; init; }

    /// <summary>Clients that read and write.</summary>
    public int Workers { get; init; } = 8;

    /// <summary>Pause of a client between two requests.</summary>
    public TimeSpan Pace { get; init; } = TimeSpan.FromMilliseconds(25);

    /// <summary>Whether disks are filled. Needs root.</summary>
    public bool FillDisk { get; init; } = true;

    /// <summary>Whether members use TLS to each other, with certificates that are renewed during the run.</summary>
    public bool PeerTls { get; init; }

    /// <summary>Whether the members' syncs are delayed by 2 to 20 ms, differently for each member and in each round.</summary>
    public bool SlowSyncs { get; init; }

    /// <summary>Whether any faults are injected.</summary>
    public bool Faults { get; init; } = true;

    /// <summary>Directory for logs and history when a violation is found. Defaults to a temporary directory.</summary>
    public string? KeepIn { get; init; }

    /// <summary>Receives progress messages, a line at a time.</summary>
    public Action<string> Log { get; init; } = static _ => { };
}
