using Kv.Actors.Clustering;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Raft;
using Kv.Actors.Remoting;
using Kv.Actors.Settings;
using Kv.Persistence.Io;
using Kv.Persistence.Objects;
using Kv.Persistence.Threading;

namespace Kv.Actors.Bootstrap;

/// <summary>The disk, clock, network and threads that a node runs on. Tests and the simulation replace them.</summary>
public sealed record HostServices
{
    /// <summary>The services of the real machine.</summary>
    public static HostServices Real { get; } = new();

    /// <summary>The file system.</summary>
    public IDisk Disk { get; init; } = PhysicalDisk.Instance;

    /// <summary>The memory that the node may use.</summary>
    internal MemoryBudget Memory { get; init; } = MemoryBudget.OfProcess;

    /// <summary>Wall and monotonic time.</summary>
    public TimeProvider Clock { get; init; } = TimeProvider.System;

    /// <summary>Called when the start waits for another process to release the data directory, with the maximum waiting time.</summary>
    public Action<DiskLockedException, TimeSpan>? WaitsForDirectory { get; init; }

    /// <summary>Cancelled when the process is told to stop; ends the waits of a start.</summary>
    internal CancellationToken Stopping { get; init; }

    /// <summary>Creates the network that listens on the peer URLs and connects to other members. Required for a node with peer URLs.</summary>
    public Func<KvSettings, IPeerNetwork>? Network { get; init; }

    /// <summary>Reads a StatefulSet from Kubernetes by name, or throws <see cref="IOException"/>. Required if <c>kv.cluster.size</c> names one.</summary>
    public Func<string, CancellationToken, Task<WantedMembers>>? ReadStatefulSet { get; init; }

    /// <summary>
    /// Opens the bucket (<c>s3://…</c>) or directory of a continuous backup, without contacting it. Throws <see cref="InvalidDataException"/> for a malformed
    /// location. Required for a node that writes or restores such a backup.
    /// </summary>
    internal Func<string, IObjectStore>? OpenObjectStore { get; init; }

    /// <summary>Replaces <see cref="Network"/> in simulations: carries messages between members.</summary>
    public IPeerTransport? Transport { get; init; }

    /// <summary>For an embedded member: the application's own actor system, which joins the Akka cluster. The node runs in a separate one.</summary>
    internal AkkaSide? Akka { get; init; }

    /// <summary>Whether the node only reads a copy of a stopped member's directory. It then accepts incomplete data and applies the whole log.</summary>
    internal bool IsCopy { get; init; }

    /// <summary>Whether the damaged log of such a copy is truncated at the damage, instead of being ignored, and damaged values are accepted.</summary>
    internal bool SalvagesLog { get; init; }

    /// <summary>Runs work outside actors: on threads, or on the single thread of a simulation.</summary>
    public BackgroundExecutor Executor { get; init; } = BackgroundExecutor.Threads;

    /// <summary>Receives the Raft core when it starts, so that a test can check invariants after every step. The test must not change the core.</summary>
    public Action<RaftCore>? Inspect { get; init; }

    /// <summary>Seed of the random numbers; null for one from the current time.</summary>
    public ulong? Seed { get; init; }

    /// <summary>Calls <see cref="OpenObjectStore"/>.</summary>
    /// <exception cref="InvalidDataException">The location is malformed, or this host has no object stores.</exception>
    internal IObjectStore OpenStore(string location) => (OpenObjectStore ?? throw new InvalidDataException(
        $"A setting cannot be used: {location} is a continuous backup, which only the server and an embedded member support"))(location);
}
