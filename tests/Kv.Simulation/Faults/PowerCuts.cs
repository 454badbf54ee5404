using Kv.Actors.Model;
using Kv.Actors.Raft;
using Kv.Simulation.Machines;

namespace Kv.Simulation.Faults;

/// <summary>Cuts the power when a member reaches a chosen <see cref="WriteStage"/>: of that machine, of a second one as well, or of all.</summary>
/// <remarks>Random moments rarely hit these points, because a cluster spends most of its time between writes.</remarks>
internal sealed class PowerCuts(SimWorld world, Prng random, Action<string, int> count)
{
    private const int MaxAimed = 4;
    private static readonly WriteStage[] _stages = Enum.GetValues<WriteStage>();
    private readonly List<Aimed> _aimed = [];
    private readonly Dictionary<SimMachine, TimeSpan> _downtimes = [];
    private bool _ended;

    /// <summary>The name under which the cuts at a stage are counted.</summary>
    public static string NameOf(WriteStage stage) => $"power failure at {stage}";

    /// <summary>Chooses a stage, and whether a leader or another member must reach it. The oldest choice is dropped if too many are waiting.</summary>
    public void Aim()
    {
        if (_aimed.Count == MaxAimed)
        {
            _aimed.RemoveAt(0);
        }

        var stage = _stages[random.NextInt(_stages.Length)];
        var isLeader = stage == WriteStage.EntrySent || (stage != WriteStage.EntryAcknowledged && random.NextBool(0.5));
        _aimed.Add(new Aimed(stage, isLeader || world.Members.Count == 1) { Skips = stage < WriteStage.CheckpointWrite ? random.NextInt(4) : 0 });
        world.WantsLoad();
    }

    /// <summary>Cuts the power if the stage that a member has reached was chosen.</summary>
    public void Reached(SimMachine machine, WriteStage stage)
    {
        if (_aimed.Count == 0 || machine.Process?.Raft is not { } core || machine.Original is not null)
        {
            return;
        }

        var at = _aimed.FindIndex(aimed => aimed.Stage == stage && aimed.IsLeader == (core.Role == Role.Leader));
        if (at < 0 || _aimed[at].Skips-- > 0)
        {
            return;
        }

        _aimed.RemoveAt(at);
        count(NameOf(stage), machine.Number);
        var isQuick = random.NextBool(0.6);
        if (stage is WriteStage.LogSync or WriteStage.CheckpointWrite or WriteStage.CheckpointRenamed)
        {
            machine.Disk.CrashAfter = machine.Disk.Operations;     // within the operation that reports the stage
        }

        Cut(machine, isQuick);

        // The others fail at the same moment, or after the member's last messages have reached them.
        var delay = random.NextBool(0.6) ? TimeSpan.Zero : TimeSpan.FromMicroseconds(random.NextInt(100 << random.NextInt(10)));
        foreach (var other in OthersWith(machine))
        {
            var isOtherQuick = !isQuick || random.NextBool(0.5);    // so that those without the member's last entries often elect the next leader
            if (delay == TimeSpan.Zero)
            {
                CutWhileSyncing(other, isOtherQuick);
            }
            else
            {
                world.Timeline.After(delay, () => CutWhileSyncing(other, isOtherQuick));
            }
        }
    }

    /// <summary>Returns how long a machine stays down whose power was cut here; null for any other end of a process.</summary>
    public TimeSpan? TakeDowntime(SimMachine machine) => _downtimes.Remove(machine, out var downtime) ? downtime : null;

    /// <summary>Cuts no more power.</summary>
    public void End()
    {
        _ended = true;
        _aimed.Clear();
    }

    private List<SimMachine> OthersWith(SimMachine machine)
    {
        var others = world.Used.Where(other => other != machine && other.Process is not null).ToList();
        return others.Count == 0 ? others : random.NextInt(8) switch
        {
            0 => others,
            1 => [others[random.NextInt(others.Count)]],
            2 => [others.Find(static other => other.Process?.Raft is { Role: Role.Leader }) ?? others[0]],
            _ => [],
        };
    }

    /// <summary>A write that is waiting for the disk is lost entirely, or is torn in its sync.</summary>
    private void CutWhileSyncing(SimMachine machine, bool isQuick)
    {
        if (_ended || machine.Process is null)
        {
            return;
        }

        if (machine.Drive.IsWritingLog && random.NextBool(0.5))
        {
            machine.Disk.CrashAfter = machine.Disk.Operations + random.NextInt(2);
            _downtimes[machine] = Downtime(isQuick);
            return;
        }

        Cut(machine, isQuick);
    }

    private void Cut(SimMachine machine, bool isQuick)
    {
        _downtimes[machine] = Downtime(isQuick);
        machine.IsLosingPower = true;
    }

    /// <summary>A quick restart precedes any election timeout. Otherwise the others have time for an election.</summary>
    private TimeSpan Downtime(bool isQuick) => TimeSpan.FromMilliseconds(isQuick ? random.NextInt(1, 100) : random.NextInt(2000, 4000));

    private sealed record Aimed(WriteStage Stage, bool IsLeader)
    {
        /// <summary>The number of times that the stage passes before the cut, so that the cut also hits writes that follow others closely.</summary>
        public int Skips { get; set; }
    }
}
