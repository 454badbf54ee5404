using Kv.Actors.Model;
using Kv.Simulation.Machines;

namespace Kv.Simulation;

/// <summary>The sizes and times of a world, drawn from its seed and printed with a failure.</summary>
/// <param name="Seed">The source of all randomness.</param>
/// <param name="Plan">The settings that all seeds of a run share.</param>
/// <param name="SegmentBytes">Size of a log segment: small, so that logs roll and are removed.</param>
/// <param name="CheckpointEntries">Entries after which a checkpoint is due.</param>
/// <param name="CatchUpEntries">Applied entries that the log keeps in memory.</param>
/// <param name="LogLevel">Log level of the nodes: OFF, unless the log is read.</param>
/// <param name="StrictReconfigCheck">Whether members refuse changes that endanger the quorum.</param>
/// <param name="MaxLearners">Learners at a time.</param>
internal sealed record SimSetup(
    ulong Seed, SimPlan Plan, int SegmentBytes, int CheckpointEntries, int CatchUpEntries, string LogLevel, bool StrictReconfigCheck, int MaxLearners)
{
    /// <summary>Draws one.</summary>
    public static SimSetup Draw(ulong seed, SimPlan plan, Prng random) => new(
        seed,
        plan,
        SegmentBytes: 4096 << random.NextInt(5),
        CheckpointEntries: 20 << random.NextInt(6),
        CatchUpEntries: 5 << random.NextInt(6),
        LogLevel: plan.WaitsForDisks ? "ERROR" : "OFF",
        StrictReconfigCheck: random.NextBool(0.5),
        MaxLearners: random.NextInt(1, 3))
    {
        StoreSegmentBytes = random.NextBool(0.15) ? 64 << 20 : 512 << random.NextInt(6),
        ValueMemoryBytes = random.NextInt(4) switch { 0 => 4096, 1 => 1 << 20, _ => 0 },
        RewriteBytesPerSecond = 512 << (4 * random.NextInt(4)),
        ScrubSeconds = 2 << random.NextInt(4),
    };

    /// <summary>Size of a checkpoint's segment: mostly a few records, so that segments become sparse and are rewritten.</summary>
    public int StoreSegmentBytes { get; init; }

    /// <summary>Bytes of values in memory: none, the newest values, or all.</summary>
    public int ValueMemoryBytes { get; init; }

    /// <summary>The rate at which segments are rewritten.</summary>
    public int RewriteBytesPerSecond { get; init; }

    /// <summary>The time between two scrubs.</summary>
    public int ScrubSeconds { get; init; }

    /// <summary>The limit of bytes that a member applies ahead of its disk: none, a few entries, or the default.</summary>
    public long MaxUnsyncedBytes => (Seed % 7) switch { 0 => 0, 1 or 2 => 512, _ => 16 << 20 };

    /// <summary>The memory of a machine. The tiny ones have room for one, two or four proposals. No seed depends on the real machine's memory.</summary>
    public MemoryBudget MemoryOf(int machine)
    {
        var tinyBytes = 32L * 1024 << (int)((Seed + (ulong)machine) % 3);
        var usualBytes = Plan.Faults.HasFlag(FaultKinds.KeyLimit) ? 5 * KeyMemoryOf(machine) : 16L << 30;
        return new MemoryBudget(Plan.Faults.HasFlag(FaultKinds.Budgets) ? tinyBytes : usualBytes);
    }

    /// <summary>The limit for a machine's keys. The small ones differ by less than would stop a member.</summary>
    public long KeyMemoryOf(int machine) => Plan.Faults.HasFlag(FaultKinds.KeyLimit) ? (2000L << (int)(Seed % 2)) + (100 * (machine % 3)) : 1L << 30;

    /// <summary>Whether a machine's member runs with <c>kv.cluster.replica</c>. It keeps that setting after a promotion.</summary>
    public bool IsReplica(int machine) => machine > Plan.MostMembers && machine <= Plan.MostMembers + Plan.Replicas;

    /// <summary>The leader priority of a machine's member.</summary>
    public int PriorityOf(int machine) => Plan.Faults.HasFlag(FaultKinds.Sites) ? (int)((Seed + (ulong)machine) % 3) : 0;

    /// <summary>Peer URL of a machine. The host of a StatefulSet's pod has the pod's name.</summary>
    public string UrlOf(int machine) => Plan.Faults.HasFlag(FaultKinds.Sizes) ? $"http://n{machine}.kv:2380" : $"http://10.0.0.{machine}:2380";

    /// <summary>With small limits, the history fills them in a short run, and the leader must make room in a long one.</summary>
    private string Retention => Plan.Faults.HasFlag(FaultKinds.KeyLimit) && Plan.FaultTime >= TimeSpan.FromMinutes(5) ? "auto" : "";

    /// <summary>HOCON of a process, highest priority first. A user's settings override the drawn sizes, but not the simulated machine.</summary>
    public IReadOnlyList<string> HoconOf(SimProcess process) =>
    [
        process.Machine.World.PlantedHocon,
        process.Machine.World.HoconOfMachine(process.Machine.Number),
        process.Machine.Flags(),
        $$"""
        akka {
          loglevel = {{LogLevel}}
          stdout-loglevel = OFF
          loggers = []
          test.calling-thread-dispatcher {
            type = "Akka.TestKit.CallingThreadDispatcherConfigurator, Akka.TestKit"
          }
          scheduler {
            implementation = "Kv.Simulation.Machines.SimTimers, Kv.Simulation"
            process = "{{process.Id}}"
          }
          coordinated-shutdown.run-by-actor-system-terminate = off
          actor {
            default-dispatcher {
              type = "Kv.Simulation.Machines.SimDispatcherConfigurator, Kv.Simulation"
              process = "{{process.Id}}"
            }
            internal-dispatcher = "akka.actor.default-dispatcher"
            default-blocking-io-dispatcher = "akka.actor.default-dispatcher"
          }
          stream.materializer.dispatcher = "akka.actor.stream-dispatcher"
          actor.stream-dispatcher {
            type = "Kv.Simulation.Machines.SimDispatcherConfigurator, Kv.Simulation"
            process = "{{process.Id}}"
            tasks = on
          }
          persistence.dispatchers {
            default-plugin-dispatcher = "akka.actor.default-dispatcher"
            default-replay-dispatcher = "akka.actor.default-dispatcher"
          }
        }
        kv {
          name = "{{process.Machine.Name}}"
          data-dir = "/{{process.Machine.Name}}"
          peer.listen-urls = []
          peer.snapshot-chunk-bytes = 4096
          peer.advertise-urls = ["{{process.Machine.Url}}"]
          cluster {
            initial-members = [{{string.Join(", ", process.Machine.InitialMembers.Select(n => $"\"n{n}={UrlOf(n)}\""))}}]
            initial-state = {{(process.Machine.Founds ? "new" : "existing")}}
            strict-reconfig-check = {{(StrictReconfigCheck ? "on" : "off")}}
            max-learners = {{MaxLearners}}
            replica = {{(IsReplica(process.Machine.Number) ? "on" : "off")}}
            leader-priority = {{PriorityOf(process.Machine.Number)}}
            manage = {{(Plan.Faults.HasFlag(FaultKinds.Managed) ? "on" : "off")}}
            size = {{(Plan.Faults.HasFlag(FaultKinds.Sizes) ? "statefulset/n" : "0")}}
          }
          raft.max-unsynced-bytes = {{MaxUnsyncedBytes}}
          store.key-memory-bytes = {{KeyMemoryOf(process.Machine.Number)}}
          compaction.auto-retention = "{{Retention}}"
          node-dispatcher = "akka.actor.default-dispatcher"
          watch-dispatcher = "akka.actor.default-dispatcher"
          persistence.journal-dispatcher = "akka.actor.default-dispatcher"
        }
        """,
        process.Machine.World.UserHocon,
        process.Machine.World.Bucket?.Hocon ?? "",
        process.Machine.World.ZooKeeper?.Hocon ?? "",
        $$"""
        kv {
          corruption.keys-per-second = {{(Seed % 2 == 0 || Plan.Faults.HasFlag(FaultKinds.Memory) ? 5 : 0)}}
          persistence.journal {
            segment-bytes = {{SegmentBytes}}
            first-segment-bytes = 4096
            {{(Plan.WaitsForDisks ? "" : "circuit-breaker.call-timeout = 1h")}}
          }
          store.value-memory-bytes = {{ValueMemoryBytes}}
          store.segment-bytes = {{StoreSegmentBytes}}
          store.rewrite-bytes-per-second = {{RewriteBytesPerSecond}}
          store.scrub-bytes-per-second = 4096
          watch.queue-bytes = {{((Plan.Faults & (FaultKinds.Budgets | FaultKinds.KeyLimit)) != 0 ? "1024" : "auto")}}
          store.scrub-interval = {{ScrubSeconds}}s
          store.apply-turn = {{(Seed % 3 == 0 ? "0s" : "5ms")}}
          raft {
            catch-up-entries = {{CatchUpEntries}}
            rollback-mark-interval = 2s
            max-read-rounds = {{(Seed % 5 == 0 ? 2 : 32)}}
            slow-leader-timeout = {{(Plan.Faults.HasFlag(FaultKinds.Members) || Plan.WaitsForDisks ? "2s" : "0s")}}
            checkpoint-max-entries = {{CheckpointEntries}}
          }
        }
        """,
    ];
}
