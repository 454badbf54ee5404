using Kv.Actors.Model;
using Kv.Simulation.ContinuousBackups;
using Kv.Simulation.Machines;

namespace Kv.Simulation.Faults;

/// <summary>Injects faults at random moments until it is stopped, then ends those that are left. Counts them by kind.</summary>
internal sealed class FaultInjector
{
    private readonly SimWorld _world;
    private readonly Prng _random;
    private readonly SortedDictionary<string, int> _counts = new(StringComparer.Ordinal);
    private readonly List<(int Weight, Action<SimMachine> Make)> _makers = [];
    private readonly DiskFaults _disks;
    private readonly Partitions _network;
    private readonly MembershipFaults _members;
    private readonly DiskAccidents _accidents;
    private readonly FileDamage _damage;
    private readonly RollingUpdate? _update;
    private readonly Operator _operator;
    private readonly MemoryFaults _memory;
    private readonly SizeFaults? _sizes;
    private readonly PowerCuts? _cuts;
    private readonly BucketFaults? _bucket;
    private readonly int _longestGap;
    private bool _ended;

    /// <param name="world">The machines and links.</param>
    /// <param name="kinds">The kinds of faults.</param>
    /// <param name="random">Decides on the faults and their moments.</param>
    /// <param name="aimsAtWrites">Whether crashes include power failures at the stages of a write.</param>
    public FaultInjector(SimWorld world, FaultKinds kinds, Prng random, bool aimsAtWrites = false)
    {
        (_world, _random) = (world, random);
        _disks = new DiskFaults(world, random, Count);
        _network = new Partitions(world, random, Count);
        _members = new MembershipFaults(world, random, Count);
        _accidents = new DiskAccidents(world, random, Count);
        _damage = new FileDamage(world, random, Count);
        _operator = new Operator(world, random, _accidents, _damage, _members);
        _memory = new MemoryFaults(world, Count);
        Overload = new DiskOverload(world, random, Count);
        _longestGap = 500 << random.NextInt(4);
        if (kinds.HasFlag(FaultKinds.Crashes))
        {
            _makers.AddRange([(3, Kill), (2, CutPower), (1, CutAllPower), (4, _disks.CutPowerWithin)]);
        }

        if (kinds.HasFlag(FaultKinds.Crashes) && aimsAtWrites)
        {
            var cuts = _cuts = new PowerCuts(world, random, Count);
            world.Reached = cuts.Reached;
            _makers.Add((7, _ => cuts.Aim()));
        }

        if (kinds.HasFlag(FaultKinds.Disks))
        {
            _makers.AddRange([(2, _disks.FailSync), (1, _disks.FailAny), (1, _disks.Fill), (2, _disks.Stick), (2, _disks.Slow), (1, _disks.Rot)]);
        }

        if (kinds.HasFlag(FaultKinds.Full))
        {
            _makers.Add((3, new FullDisks(world, random, Count).Fill));
        }

        if (kinds.HasFlag(FaultKinds.Network))
        {
            _makers.AddRange(
                [(3, _network.Isolate), (2, _network.CutOneWay), (2, _network.CutLink), (2, _network.Clog), (2, _network.Swizzle), (2, _network.Hide)]);
        }

        if (kinds.HasFlag(FaultKinds.Members))
        {
            _makers.AddRange([(3, _members.Transfer), (3, _members.Add), (2, _members.Remove)]);
        }

        if (kinds.HasFlag(FaultKinds.Members | FaultKinds.OneVoter))
        {
            _makers.Add((8, _ => _members.Shrink()));
        }

        if (kinds.HasFlag(FaultKinds.Lag))
        {
            var lag = new StoreLag(world, random, Count);
            world.StoreDelay = lag.DelayOf;
            _makers.Add((10, lag.Stall));
        }

        if (kinds.HasFlag(FaultKinds.Overload))
        {
            _makers.Add((1, Overload.Begin));
        }

        if (kinds.HasFlag(FaultKinds.Time))
        {
            _makers.AddRange([(4, Pause), (1, JumpClock)]);
        }

        if (kinds.HasFlag(FaultKinds.Stops))
        {
            _makers.AddRange([(3, Stop)]);
        }

        if (kinds.HasFlag(FaultKinds.Sizes))
        {
            var sizes = _sizes = new SizeFaults(world, random, Count);
            _makers.AddRange([(2, _ => sizes.Scale()), (2, machine => sizes.Lose(machine, _accidents))]);
        }

        if (kinds.HasFlag(FaultKinds.Copies))
        {
            _makers.AddRange([(1, StartCopy)]);
        }

        if (kinds.HasFlag(FaultKinds.Memory))
        {
            _makers.AddRange([(1, _memory.Change)]);
        }

        if (kinds.HasFlag(FaultKinds.Damage))
        {
            world.ReceivesSegment = _damage.Interrupt;
            _makers.Add((90, _damage.Damage));                 // most attempts find a member that is down, or still has the previous damage
        }

        if (kinds == (FaultKinds.NoCopy | FaultKinds.Stops))
        {
            _makers.Add((20, new ComparedValueDamage(world, random, Count).Begin));
        }

        if (kinds.HasFlag(FaultKinds.Update))
        {
            _update = new RollingUpdate(world, random, Count);
            world.Rewrite = _update.Rewrite;
        }

        if (kinds.HasFlag(FaultKinds.Backup))
        {
            var bucket = _bucket = new BucketFaults(world, random, Count);
            _makers.AddRange([(16, bucket.Disturb), (1, bucket.OverflowBuffers), (1, _ => bucket.ChangeKey()), (6, _ => bucket.DamageUpload())]);
        }

        if (kinds.HasFlag(FaultKinds.Accidents))
        {
            _makers.AddRange(
                [
                    (6, _accidents.Copy), (3, _accidents.Lose), (4, _accidents.GoBack), (2, _accidents.GoBackUnwitnessed),
                    (1, _accidents.GoBackTogether), (1, _accidents.Hang),
                ]);
        }
    }

    /// <summary>Faults by kind.</summary>
    public IReadOnlyDictionary<string, int> Counts => _counts;

    /// <summary>The overload of all disks, which <see cref="End"/> does not end.</summary>
    public DiskOverload Overload { get; }

    /// <summary>Data that disks have lost and times that they hung, in order.</summary>
    public IReadOnlyList<string> Accidents => _accidents.Log;

    /// <summary>Whether some member can know that a majority lost acknowledged writes.</summary>
    public bool CanLossBeKnown => !_accidents.HaveAllGoneBack;

    /// <summary>Whether a member may have lost data, or has not yet confirmed that it has not.</summary>
    public bool IsUnsure(SimMachine machine) => _accidents.IsUnsure(machine);

    /// <summary>Whether a long fault is in progress that will end by itself.</summary>
    public bool IsLasting => _accidents.IsHanging;

    /// <summary>Handles a majority's loss of the end of the log. A member that still has those entries, and applied them, must be replaced.</summary>
    /// <param name="leader">The member whose log the cluster continues with. Entries that it committed after the surviving end are new.</param>
    /// <param name="kept">Index of the last surviving entry.</param>
    public void LeaveBehind(ulong leader, ulong kept)
    {
        foreach (var machine in _world.Machines)
        {
            if (machine.IsLeftBehind || (machine.Process?.Raft ?? machine.LastRaft) is not { } core || core.Id == leader || core.Log.Committed <= kept)
            {
                continue;
            }

            if (machine.Process is null && machine.HasForgotten)
            {
                continue;          // its disk is older than that
            }

            machine.LeaveBehind(kept, core.Log.Committed);
            _operator.Look(machine);
        }
    }

    /// <summary>Whether no member needs an operator, no member has diverged or uses a damaged segment, and the cluster has its wanted size.</summary>
    public bool IsMended =>
        _operator.IsDone && _damage.IsMended && _sizes?.IsDone != false
        && _world.Machines.Where(machine => machine.Differs && _world.IsMember(machine)).All(MemoryFaults.HasRightValue);

    /// <summary>Begins.</summary>
    public void Begin()
    {
        _world.ProcessEnded = RestartSoon;
        _world.MembersChanged = () =>
        {
            _members.FollowAll();
            _sizes?.LookAtMembers();
        };
        _update?.Begin();
        Next();
    }

    /// <summary>Stops injecting faults, and ends the current faults.</summary>
    public void End()
    {
        _ended = true;
        _world.Links.Heal();
        _cuts?.End();
        _bucket?.End();
        _disks.End();
        Overload.Hold();
        _damage.End();
        _members.End();
        _sizes?.End();
        foreach (var machine in _world.Machines)
        {
            machine.Resume();
            machine.Start();
        }
    }

    private void Next()
    {
        if (_makers.Count == 0)
        {
            return;
        }

        _world.Timeline.After(TimeSpan.FromMilliseconds(_random.NextInt(20, _longestGap)), () =>
        {
            if (_ended)
            {
                return;
            }

            var at = _random.NextInt(_makers.Sum(static maker => maker.Weight));
            foreach (var (weight, make) in _makers)
            {
                if ((at -= weight) >= 0)
                {
                    continue;
                }

                var used = _world.Used;
                make(used[_random.NextInt(used.Count)]);
                break;
            }

            Next();
        });
    }

    private void Kill(SimMachine machine)
    {
        if (machine.Process is null)
        {
            return;
        }

        Count("kill", machine.Number);
        machine.Kill();
    }

    private void Stop(SimMachine machine)
    {
        if (machine.Process is not { Node: not null, IsStopping: false })
        {
            return;
        }

        Count("orderly stop", machine.Number);
        machine.Stop();
    }

    private void CutPower(SimMachine machine)
    {
        Count("power failure", machine.Number);
        machine.PowerFail();
    }

    private void CutAllPower(SimMachine machine)
    {
        Count("power failure of all", 0);
        foreach (var each in _world.Machines)
        {
            each.PowerFail();
        }
    }

    private void Pause(SimMachine machine)
    {
        if (machine.Process is null || machine.IsPaused)
        {
            return;
        }

        Count("pause", machine.Number);
        machine.Pause();
        var process = machine.Process;
        _world.Timeline.After(TimeSpan.FromMilliseconds(_random.NextInt(10, 100 << _random.NextInt(8))), () =>
        {
            if (machine.Process == process)
            {
                machine.Resume();
            }
        });
    }

    /// <summary>Starts a copy of a running member. It may cut the original off from another member, which then hears the copy.</summary>
    private void StartCopy(SimMachine machine)
    {
        var spare = _world.Machines[^1];
        if (spare.Original is not null || !machine.IsServing || machine.Process?.Raft is not { ConfState.AllVoters.Length: > 1 })
        {
            return;                                            // the copy of a single member has no peer to ask, and forms its own cluster
        }

        Count("copy of a member that runs", machine.Number);
        spare.StartCopyOf(machine);
        if (_random.NextBool(0.5) && _world.Used.FirstOrDefault(each => each != machine) is { } other)
        {
            foreach (var link in (SimLink[])[_world.Links[machine.Number, other.Number], _world.Links[other.Number, machine.Number]])
            {
                link.IsCut = true;
                _world.Timeline.After(TimeSpan.FromMilliseconds(_random.NextInt(20_000)), () => link.IsCut = false);
            }
        }
    }

    private void JumpClock(SimMachine machine)
    {
        Count("clock jump", machine.Number);
        machine.Clock.Offset += TimeSpan.FromSeconds(_random.NextInt(-90_000, 90_000));
    }

    private void RestartSoon(SimMachine machine)
    {
        if (_world.Machines[^1].Original == machine)
        {
            _world.Machines[^1].DeleteCopy();   // it could legitimately replace the member now, but the checkers identify a member by its machine
        }

        machine.Disk.FailAt = long.MaxValue;
        _damage.ProcessEnded(machine);
        _operator.Look(machine);
        var isLong = _world.Setup.Plan.Faults.HasFlag(FaultKinds.Absences) && !_ended && _random.NextBool(0.3);
        _world.Timeline.After(_cuts?.TakeDowntime(machine) ?? TimeSpan.FromMilliseconds(_random.NextInt(5, isLong ? 30_000 : 4000)), machine.Start);
        _members.Follow(machine);
    }

    private void Count(string kind, int machine)
    {
        _counts[kind] = _counts.GetValueOrDefault(kind) + 1;
        _world.Happened(Happening.Fault, Fingerprint.Of(kind), machine, 0);
        _world.Faulted(kind, machine);
        _world.Trace?.Write(machine == 0 ? $"FAULT {kind}" : $"n{machine} FAULT {kind}");
    }
}
